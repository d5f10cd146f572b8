#include "produce/produce_hints.h"

#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

namespace spool {

namespace {

/// `produce access.log`, where the topic was forgotten.
bool topic_may_be_file(const ProduceOptions& options) {
  struct stat st{};
  return options.topic && options.read_input && options.files.empty() && options.command.empty() &&
         ::stat(options.topic->c_str(), &st) == 0 && S_ISREG(st.st_mode);
}

void say_topic_first(const std::string& topic, std::string_view what) {
  say(
      fmt::format("'{0}' is the topic here, and {1}; to append the file of that name: "
                  "spool produce TOPIC {0}",
                  topic, what));
}

}  // namespace

void hint_before_input(const ProduceOptions& options, const Common& common) {
  if (!common.quiet && ::isatty(STDIN_FILENO) == 1 && topic_may_be_file(options))
    say_topic_first(*options.topic, "records are read from the terminal");
}

void hint_after_input(const ProduceOptions& options, const Common& common, const Framer& framer,
                      std::int64_t taken) {
  if (common.quiet) return;
  if (taken == 0 && ::isatty(STDIN_FILENO) != 1 && topic_may_be_file(options))
    say_topic_first(*options.topic, "standard input was empty");
  if (framer.lines_in_one() > 0)
    say(
        fmt::format("{} lines became one record because -F '{}' has no final delimiter; "
                    "for one record per line, use -F '{}\\n'",
                    framer.lines_in_one(), options.framing.format, options.framing.format));
}

}  // namespace spool

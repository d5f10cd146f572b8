#include "commands.h"

#include <algorithm>
#include <csignal>
#include <fcntl.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/long_wait.h"
#include "cli/context.h"
#include "cli/help.h"
#include "cli/hints.h"
#include "cli/upkeep_process.h"
#include "endpoint/complete.h"
#include "endpoint/endpoint.h"
#include "endpoint/named_job.h"
#include "reader/variable_args.h"
#include "runtime/child.h"
#include "runtime/job_guard.h"
#include "runtime/process_limits.h"
#include "version.h"

namespace spool {

namespace {

/// A closed standard descriptor would be the next file that is opened, and that file would get our
/// output.
void keep_standard_descriptors() {
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) {
    if (::fcntl(fd, F_GETFD) >= 0) continue;
    // Opened so that reads and writes fail, as they do on a closed descriptor.
    [[maybe_unused]] const int got = ::open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
  }
}

/// The last --color, before the options are known to make sense: messages about them have colours
/// too.
std::string color_asked_for(const std::vector<std::string>& args) {
  constexpr std::string_view kName = "--color";
  std::string when = "auto";
  for (std::size_t i = 0; i < args.size() && args[i] != "--"; ++i) {
    if (args[i] == kName && i + 1 < args.size()) when = args[i + 1];
    if (args[i].starts_with("--color=")) when = args[i].substr(kName.size() + 1);
  }
  return when;
}

Error misuse(std::string what, std::string hint) {
  return {.code = Errc::kUsage, .context = std::move(what), .hints = {std::move(hint)}};
}

/// `-X list`, with or without a command.
bool asks_for_properties(const Args& args) {
  const auto properties = args.list("property");
  return std::find(properties.begin(), properties.end(), "list") != properties.end();
}

int run_command(std::string_view name, const Args& args) {
  if (asks_for_properties(args)) return print_properties();
  for (const std::string& property : args.list("property"))
    if (const std::string hint = property_hint(property);
        !hint.empty() && !schema::is_registry_property(property.substr(0, property.find('='))))
      return usage_error(name,
                         misuse(fmt::format("'{}' is not a librdkafka property", property), hint));
  if (const auto fits = check_combination(*find_command(name), args); !fits)
    return usage_error(name, fits.error());
  if (args.has("exec") || args.has("transaction")) note_inherited_descriptors();
  const auto on_cluster = asks_for_cluster(name, args);
  if (!on_cluster) return usage_error(name, on_cluster.error());
  if (const auto set = configure_expressions(name, args); !set)
    return usage_error(name, set.error());
  if (name == "produce") return run_produce(args);

  if (name == "consume") return run_consume(args);

  if (name == "groups") return run_groups(args);

  if (name == "reset-offsets") return run_reset_offsets(args);

  if (name == "replay") return run_replay(args);

  if (name.starts_with("serve ")) return run_security_command(name, args);
  if (name == "serve" && !args.words().empty()) {
    const std::string& word = args.words().front();
    return usage_error(
        name, misuse(fmt::format("unexpected '{}'", word), action_hint(*find_command(name), word)));
  }
  if (name == "serve") return run_serve(args);
  return run_topics(args);
}

/// `spool -C -t x` and `spool -C x`: the mode says what was meant, not the word behind it.
Error unknown_command(const CommandLine& line) {
  const std::string what = fmt::format("unknown command '{}'", line.command);
  for (const std::string& word : line.rest)
    if (const OptionWord seen = read_option_word(nullptr, word);
        is_option(word) && !seen.unknown.empty())
      if (std::string hint = option_hint(CommandDef{}, seen.unknown); !hint.empty())
        return misuse(fmt::format("{}, and unknown option '{}'", what, seen.unknown), hint);
  return misuse(what, command_hint(line.command));
}

/// The word in the place of an action. Empty if there is none, or an unknown option precedes it.
std::string_view action_word(const CommandDef& command, const std::vector<std::string>& words) {
  std::size_t at = 0;
  while (at < words.size() && is_option(words[at])) {
    const OptionWord seen = read_option_word(&command, words[at]);
    if (!seen.unknown.empty()) return {};
    at += seen.takes;
  }
  if (at >= words.size() || actions_of(command).empty()) return {};
  return words[at] == "ls" ? "list" : std::string_view(words[at]);
}

/// Another tool's action comes with that tool's options, which are not the mistake.
std::optional<Error> unknown_action(const CommandDef& command, std::string_view word) {
  if (word.empty() || !typed_action.empty()) return std::nullopt;
  std::string hint = action_hint(command, word);
  if (hint.empty()) return std::nullopt;
  return misuse(fmt::format("unknown action '{}'", word), std::move(hint));
}

void end_command(int exit_status) {
  end_named_job(exit_status);
  RecordCounters::end();
  compact_what_was_kept();
}

}  // namespace

int run_program(int argc, char** argv) {
  keep_standard_descriptors();
  raise_file_limit();
  limit_malloc_arenas();
  // The only signal that die_of() gets without having caught it is SIGPIPE.
  before_signal_exit = [] {
    end_command(status::kSignal + (pending_signal() != 0 ? pending_signal() : SIGPIPE));
  };
  std::signal(SIGXFSZ, SIG_IGN);  // a file that may grow no more is an error like a full disk
  const std::vector<std::string> args(argv + 1, argv + argc);
  if (!args.empty() && args.front() == "__complete")
    return run_complete({args.begin() + 1, args.end()});
  if (args.size() == 1 && args.front() == kJobGuardWord) run_job_guard();
  set_color(color_asked_for(args));
  const CommandLine line = split_command(args);
  if (line.command.empty()) {
    // No command: only --help and --version make sense.
    const auto parsed = parse_options(CommandDef{}, line.rest);
    if (!parsed) return usage_error("", parsed.error());
    if (parsed->has("version")) return print_out(version_text(parsed->has("verbose")));
    if (parsed->has("--help")) return print_out(program_help());
    if (parsed->has("help")) return print_out(brief_program_help());
    if (asks_for_properties(*parsed)) return print_properties();
    const int result = usage_error("", Error{Errc::kUsage, 0, "no command"});
    (void)write_all(STDERR_FILENO, '\n' + command_list());
    return result;
  }
  if (line.command == "help") {
    const auto about = help_about(line.rest);
    return about ? print_out(*about) : usage_error("", about.error());
  }
  const CommandDef* command = find_command(line.command);
  if (command == nullptr) return usage_error("", unknown_command(line));
  const std::string_view word = action_word(*command, line.rest);
  for (const ActionDef& action : actions_of(*command))
    if (action.name == word) typed_action = action.name;
  const auto parsed = parse_options(*command, line.rest);
  if (!parsed) {
    name_misused_job(*command, line.rest);
    const int result =
        usage_error(command->name, unknown_action(*command, word).value_or(parsed.error()));
    report_misused_job(*command, line.rest);
    return result;
  }
  set_color(parsed->value("color").value_or("auto"));
  if (parsed->has("--help")) return print_out(help_text(*command, parsed->words()));
  if (parsed->has("help")) return print_out(brief_help(*command, parsed->words()));
  if (parsed->has("version")) return print_out(version_text(parsed->has("verbose")));
  configure_console(command->name, *parsed);
  for (const Diagnostic& advice : parsed->advice())
    console().report(advice);
  if (command->name != "serve") LongWait::report_by(console());
  int result = run_command(command->name, *parsed);
  if (const auto printed = JsonQuery::check_appends(); !printed && result != status::kUsage)
    result = usage_error(command->name, printed.error());
  if (result == status::kNotFound)
    if (const std::string hint = format_word_hint(*parsed); !hint.empty())
      console().error(hint, {"use -J for JSON"});
  if (result == status::kUsage) report_misused_job(*command, line.rest);
  end_command(result);
  return result;
}

}  // namespace spool

#include "cli/progress.h"

#include <algorithm>
#include <array>
#include <unistd.h>

#include <fmt/format.h>

#include "cli/context.h"

namespace spool {

namespace {

constexpr std::int64_t kFirstMs = 1000;
constexpr std::int64_t kEveryMs = 200;
constexpr std::int64_t kLineEveryMs = 10'000;

}  // namespace

Progress::Progress(const Args& args, bool fits, bool in_lines) : in_lines_(in_lines) {
  const std::string when = args.value("progress").value_or("auto");
  forced_ = when == "always";
  enabled_ = forced_ || (when == "auto" && fits && shows_progress());
  if (!enabled_) return;
  begin_ms_ = steady_ms();
  next_ms_ = begin_ms_ + (forced_ ? 0 : kFirstMs);
}

Progress::~Progress() {
  clear();
}

std::string progress_line(std::int64_t bytes, std::int64_t records, const Progress::Part& part,
                          std::int64_t elapsed_ms) {
  const double seconds = static_cast<double>(std::max<std::int64_t>(elapsed_ms, 1)) / 1000;
  std::string text = fmt::format("{} records", records);
  if (part.matched) text += fmt::format(", {} matched", *part.matched);
  const bool in_bytes = bytes > 0 || (records == 0 && !part.matched);
  if (in_bytes) text += ", " + human_bytes(bytes);
  const bool known = part.total > 0 && part.done <= part.total;  // a file may have grown
  const double done = known ? static_cast<double>(part.done) / static_cast<double>(part.total) : 0;
  if (known) text += fmt::format(", {}%", static_cast<int>(done * 100));
  const double rate = static_cast<double>(in_bytes ? bytes : records) / seconds;
  text += in_bytes ? fmt::format(", {}/s", human_bytes(static_cast<std::int64_t>(rate)))
                   : fmt::format(", {:.{}f}/s", rate, rate < 10 ? 1 : 0);
  if (part.backlog) text += fmt::format(", backlog {}", *part.backlog);
  if (known && done > 0)
    text += fmt::format(
        ", {} left", human_seconds(static_cast<std::int64_t>(seconds * (1 - done) / done + 0.5)));
  return text;
}

void Progress::update(std::int64_t bytes, std::int64_t records, const Part& part) {
  if (!enabled_) return;
  const std::int64_t now = steady_ms();
  if (now < next_ms_) return;
  next_ms_ = now + (in_lines_ ? kLineEveryMs : kEveryMs);
  std::string text = progress_line(bytes, records, part, now - begin_ms_);
  if (in_lines_) return console().answer(text);
  // A longer line would wrap, and could not be wiped.
  text.resize(std::min(text.size(), terminal_columns(STDERR_FILENO).value_or(SIZE_MAX) - 1));
  show_status(text);
}

void Progress::make_way(bool for_good) {
  if (!enabled_ || forced_) return;
  clear();
  next_ms_ = steady_ms() + kFirstMs;
  enabled_ = !for_good;
}

void Progress::clear() {
  if (enabled_) show_status("");
}

}  // namespace spool

#include "pipeline/records/event_times.h"

#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "format/escapes.h"

namespace spool {
namespace {

constexpr const char* kFormatHint =
    "spell out how the times are written, as in --timestamp-format '%d.%m.%Y %T'";

}  // namespace

std::optional<TimestampMs> modification_time(const std::string& path) {
  struct stat file{};
  const int failed = path.empty() ? ::fstat(STDIN_FILENO, &file) : ::stat(path.c_str(), &file);
  if (failed != 0 || !S_ISREG(file.st_mode)) return std::nullopt;
  return TimestampMs(std::int64_t{file.st_mtime} * 1000);
}

void EventTimes::select(const std::string& log, std::optional<TimestampMs> modified,
                        bool is_trial) {
  if (log != log_name_) log_ = LogTimes::key_of(log_name_ = log);
  modified_ = modified;
  is_trial_ = is_trial;
}

Result<std::optional<TimestampMs>> EventTimes::find(std::string_view text) {
  const bool was_told = !format_->foreign_zone().empty();
  auto found = format_->find(text, modified_ ? *modified_ : SystemClock().now());
  if (!was_told && !format_->foreign_zone().empty())
    reporter_.warning(fmt::format("--timestamp-format reads times in {} as local times, although "
                                  "that is not the local zone",
                                  format_->foreign_zone()),
                      {"set TZ to the zone of the log, as in TZ=America/New_York"});
  return found;
}

TimestampMs EventTimes::remember(TimestampMs time) {
  if (is_trial_) {
    first_of_trial_ = first_of_trial_.value_or(time);
  } else if (options_.inherits_times) {
    logs.set(log_, time);
    if (!timeless_.empty()) timeless_.erase(log_);
  }
  return time;
}

std::optional<TimestampMs> EventTimes::inherited() {
  if (!options_.inherits_times) return std::nullopt;
  if (const auto own = logs.of(log_)) return own;
  return logs.latest() ? logs.latest() : first_of_trial_;
}

Result<TimestampMs> EventTimes::keep_or_fail(Error why, TimestampMs usual) {
  if (!options_.timed_program.empty())
    why.hints.push_back(fmt::format("the time is read from the result of {}, not from its input",
                                    options_.timed_program));
  if (options_.offers_keyless)
    why.hints.emplace_back("to keep records without a time, add --on-bad keyless");
  if (!options_.keeps_incomplete) return fail(std::move(why));
  if (!is_trial_) ++kept_;
  return inherited().value_or(usual);
}

Result<TimestampMs> EventTimes::of_line(std::string_view line, TimestampMs usual) {
  const bool continues = line.empty() || line.front() == ' ' || line.front() == '\t';
  if (!continues) {
    const auto found = find(line);
    if (!found) return keep_or_fail(found.error(), usual);
    if (*found) return remember(**found);
  }
  if (const auto time = inherited()) {
    if (!continues && !is_trial_ && !logs.of(log_)) timeless_.try_emplace(log_, log_name_);
    return *time;
  }
  const std::string why =
      continues ? "the line is empty or indented"
                : fmt::format("no time in the first {} bytes", TimeFormat::kSearchedBytes);
  return keep_or_fail({.code = Errc::kInvalid,
                       .context = "--timestamp-format: " + why + ", and no earlier line has a time",
                       .hints = {!continues && format_->is_auto() ? kFormatHint : ""}},
                      usual);
}

Result<TimestampMs> EventTimes::read_field(const JsonInput& input) {
  const JsonQuery& query = *options_.timestamp_from;
  if (format_) {
    TRY(query.extract(input, field_text_));
    TRY_ASSIGN(const auto found, find(field_text_));
    if (found) return *found;
    if (!format_->is_auto())
      return fail(Errc::kInvalid,
                  fmt::format("--timestamp-from: {} does not match --timestamp-format",
                              in_quotes(field_text_)));
  }
  auto time = fields_.read(query, input, reporter_, [&] {
    return place ? place() : fmt::format("offset {}", input.record->offset.value());
  });
  if (!time && query.extract(input, field_text_))
    time.error().hints.push_back(
        format_ ? std::string("or ") + kFormatHint
                : "for the usual spellings of logs, add --timestamp-format auto");
  return time;
}

Result<TimestampMs> EventTimes::of_field(const JsonInput& input, TimestampMs usual) {
  const auto time = read_field(input);
  return time ? remember(*time) : keep_or_fail(time.error(), usual);
}

void EventTimes::report() const {
  if (kept_ > 0)
    reporter_.event(
        fmt::format("--timestamp-{} found no time in {} record{}; used {}the current time",
                    options_.timestamp_from ? "from" : "format", kept_, kept_ == 1 ? "" : "s",
                    options_.inherits_times ? "the previous record's, or else " : ""));
  if (!timeless_.empty())
    reporter_.event(
        fmt::format(
            "--timestamp-format found no time in '{}'{}; used the latest time of the other logs",
            timeless_.begin()->second,
            timeless_.size() > 1 ? fmt::format(" and {} more", timeless_.size() - 1) : ""),
        {"load logs with another format in a job of their own"});
}

}  // namespace spool

#include "engine/shaping/event_times.h"

#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "format/escapes.h"
#include "format/local_zone.h"

namespace spool {
namespace {

constexpr const char* kFormatHint =
    "spell out how the times are written, as in --timestamp-format '%d.%m.%Y %T'";
constexpr const char* kZoneHint = "set TZ to the zone of the log, as in TZ=America/New_York";

std::string refused_time_text(TimestampMs time, const Error& why) {
  return fmt::format("the topic does not accept the time {}: {}", iso_text(time), why.context);
}

}  // namespace

std::optional<TimestampMs> modification_time(const std::string& path) {
  struct stat file{};
  const int failed = path.empty() ? ::fstat(STDIN_FILENO, &file) : ::stat(path.c_str(), &file);
  if (failed != 0 || !S_ISREG(file.st_mode)) return std::nullopt;
  return TimestampMs(std::int64_t{file.st_mtime} * 1000);
}

void EventTimes::select(const std::string& log, std::optional<TimestampMs> modified,
                        bool is_trial) {
  if (log != log_name_) {
    log_ = LastEventTimes::key_of(log_name_ = log);
    unparsed_.select(log);
  }
  modified_ = modified;
  is_trial_ = is_trial;
}

/// Chooses between the two meanings of a time in the hour that the end of summer time repeats.
TimestampMs EventTimes::in_order(TimestampMs first, std::int64_t repeat_ms) const {
  // A server's threads may log this far out of order.
  constexpr std::int64_t kDisorderMs = 300'000;
  const auto previous = repeat_ms != 0 ? logs.of(log_) : std::nullopt;
  return previous && first.value() < previous->value() - kDisorderMs
             ? TimestampMs(first.value() + repeat_ms)
             : first;
}

/// Call it after a parser has read a local time.
Result<void> EventTimes::on_local_time() {
  if (has_checked_zone_) return {};
  TRY(check_local_zone());
  warn_of_posix_offset(reporter_);
  logs.zone.has_read_local = has_checked_zone_ = true;
  return {};
}

Result<std::optional<TimestampMs>> EventTimes::find(TimeFormat& format, std::string_view text,
                                                    TimeFormat::Scope scope) {
  auto found = format.find(text, modified_ ? *modified_ : SystemClock().now(), scope);
  if (format.has_read_local()) TRY(on_local_time());
  if (const std::int64_t repeat_ms = format.take_repeat_ms(); found && *found)
    **found = in_order(**found, repeat_ms);
  return found;
}

Result<void> EventTimes::check_storable(TimestampMs time) const {
  if (!check_target || options_.keeps_incomplete) return {};
  const auto allowed = check_target(time);
  if (allowed) return {};
  return fail(Errc::kInvalid, refused_time_text(time, allowed.error()),
              {fmt::format("to store such records with the {} time, add --on-bad keyless",
                           format_ ? "previous" : "previous or the current"),
               std::string("if all times are off by hours, ") + kZoneHint});
}

/// Returns the timestamp for a record in which `time` was found, and remembers it for the next
/// ones.
TimestampMs EventTimes::accept(TimestampMs time, TimestampMs fallback) {
  if (const auto allowed = check_target ? check_target(time) : Result<void>(); !allowed) {
    if (options_.keeps_incomplete) {
      const auto previous = inherited();
      if (!is_trial_ && !std::exchange(warned_of_refusal_, true))
        reporter_.event(fmt::format("{}; used the {} time instead",
                                    refused_time_text(time, allowed.error()),
                                    previous ? "previous" : "current"));
      return previous.value_or(fallback);
    }
    // The checkpoint keeps the previous time, for a rerun with --on-bad keyless.
    if (inherited()) return time;
  }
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
  auto time = logs.of(log_);
  if (!time) time = logs.latest() ? logs.latest() : first_of_trial_;
  return time && options_.keeps_incomplete && is_refused(*time) ? std::nullopt : time;
}

Result<TimestampMs> EventTimes::keep_or_fail(Error why, TimestampMs fallback) {
  if (why.code == Errc::kUsage) return fail(std::move(why));
  if (!options_.timed_program.empty())
    why.hints.push_back(fmt::format("the time is read from the result of {}, not from its input",
                                    options_.timed_program));
  if (options_.offers_keyless)
    why.hints.emplace_back("to keep records without a time, add --on-bad keyless");
  if (!options_.keeps_incomplete) return fail(std::move(why));
  if (!is_trial_) ++kept_without_time_;
  return inherited().value_or(fallback);
}

Result<TimestampMs> EventTimes::of_line(std::string_view line, TimestampMs fallback) {
  const bool continues = line.empty() || line.front() == ' ' || line.front() == '\t';
  if (!is_trial_) unparsed_.count_line();
  if (!continues) {
    const auto found = find(*format_, line, TimeFormat::Scope::kLine);
    if (!found) return keep_or_fail(found.error(), fallback);
    if (*found) return accept(**found, fallback);
  }
  if (const auto time = inherited()) {
    if (!continues && !is_trial_ && !logs.of(log_)) timeless_.try_emplace(log_, log_name_);
    if (!is_trial_) unparsed_.on_inherited(line, *format_);
    return *time;
  }
  const std::string why =
      continues ? "the line is empty or indented"
                : fmt::format("no time in the first {} bytes", TimeFormat::kSearchedBytes);
  return keep_or_fail({.code = Errc::kInvalid,
                       .context = "--timestamp-format: " + why + ", and no earlier line has a time",
                       .hints = {UnparsedTimeNotice::is_json(line)  ? UnparsedTimeNotice::kJsonHint
                                 : !continues && format_->is_auto() ? kFormatHint
                                                                    : ""}},
                      fallback);
}

Result<TimestampMs> EventTimes::read_field(const JsonInput& input) {
  const JsonQuery& query = *options_.timestamp_from;
  if (format_) {
    TRY(query.extract(input, field_text_));
    TRY_ASSIGN(const auto found, find(*format_, field_text_, TimeFormat::Scope::kField));
    if (!format_->partial_match().empty() && !std::exchange(warned_of_unread_text_, true))
      reporter_.warning(
          fmt::format("--timestamp-format reads only {} of the field {}",
                      in_quotes(format_->partial_match()), in_quotes(field_text_)),
          {kFormatHint, "or select only the time, as in --timestamp-from '.message[0:19]'"});
    if (found) return *found;
    if (!format_->is_auto())
      return fail(Errc::kInvalid,
                  fmt::format("--timestamp-from: {} does not match --timestamp-format",
                              in_quotes(field_text_)));
  }
  auto time = fields_.read(query, input, reporter_, [&] {
    return place ? place() : fmt::format("offset {}", input.record->offset.value());
  });
  if (fields_.civil().has_read_local()) TRY(on_local_time());
  if (const std::int64_t repeat_ms = fields_.civil().take_repeat_ms(); time)
    *time = in_order(*time, repeat_ms);
  if (time || !query.extract(input, field_text_)) return time;
  if (!format_) {
    TRY_ASSIGN(const auto found, find(usual_shapes_, field_text_, TimeFormat::Scope::kField));
    if (found && usual_shapes_.partial_match().empty()) return *found;
  }
  time.error().hints.push_back(std::string("or ") + kFormatHint);
  return time;
}

Result<TimestampMs> EventTimes::of_field(const JsonInput& input, TimestampMs fallback) {
  const auto time = read_field(input);
  return time ? accept(*time, fallback) : keep_or_fail(time.error(), fallback);
}

void EventTimes::report() const {
  unparsed_.report();
  if (kept_without_time_ > 0)
    reporter_.event(
        fmt::format("--timestamp-{} found no time in {} record{}; used {}the current time",
                    options_.timestamp_from ? "from" : "format", kept_without_time_,
                    kept_without_time_ == 1 ? "" : "s",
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

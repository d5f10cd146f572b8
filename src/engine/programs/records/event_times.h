#pragma once
/// Finds the timestamps of records for --timestamp-from, in a JSON field, and for
/// --timestamp-format, in that field or in the text of a line. The RecordShaper owns it. A line
/// without a time, as in a stack trace, inherits the last time of its log (a file with its
/// rotations), or else the latest time of any log. With --on-bad keyless, a record that gets no
/// time is kept; otherwise it is bad.

#include <map>
#include <optional>
#include <string>

#include "engine/consume/shape_options.h"
#include "engine/programs/records/field_time.h"
#include "engine/programs/records/unparsed_time_notice.h"
#include "runtime/last_event_times.h"

namespace spool {

/// Call select() when the source of the records changes, of_line() or of_field() for each record,
/// and report() at the end of the command. It is not thread-safe.
class EventTimes {
 public:
  /// Borrows `options`.
  EventTimes(const ShapeOptions& options, Reporter reporter)
      : options_(options), reporter_(std::move(reporter)), format_(options.timestamp_format) {}

  /// This names the present record in a warning. If it is empty, the record's offset does.
  std::function<std::string()> place;
  /// This fails for a time that the target would refuse. If it is empty, times are not checked
  /// here.
  std::function<Result<void>(TimestampMs)> check_target;
  /// If set, a field that was a bad record up to 0.7.0 stays one, so that the records of a job that
  /// began then keep their numbers.
  bool keeps_old_shapes = false;
  LastEventTimes logs;  ///< The last time of each log, which FileLoader saves and restores.

  /// Says which log the next records are from. `modified` is its file's mtime, which completes a
  /// time without a year; for a pipe it is unset, and the clock does that. With `is_trial`, the
  /// records are only checked and will come again, so their times are not saved or counted.
  void select(const std::string& log, std::optional<TimestampMs> modified, bool is_trial = false);
  /// Returns the time near the start of `line`, or the inherited time. An empty or indented line is
  /// not searched. Returns `fallback` for a record that is kept without any time. An error makes
  /// the record a bad one.
  [[nodiscard]] Result<TimestampMs> of_line(std::string_view line, TimestampMs fallback);
  /// Returns the time in the field of --timestamp-from. If there is none, it fails, or with
  /// --on-bad keyless returns the inherited time or else `fallback`.
  [[nodiscard]] Result<TimestampMs> of_field(const JsonInput& input, TimestampMs fallback);
  /// Fails, which makes the record a bad one, if `check_target` refuses its final timestamp. It
  /// never fails with --on-bad keyless, where the two functions above have replaced such a time.
  [[nodiscard]] Result<void> check_storable(TimestampMs time) const;
  /// Reports the records that got a time other than their own.
  void report() const;

 private:
  [[nodiscard]] Result<std::optional<TimestampMs>> find(std::string_view text,
                                                        TimeFormat::Scope scope);
  [[nodiscard]] TimestampMs in_order(TimestampMs first, std::int64_t repeat_ms) const;
  [[nodiscard]] Result<TimestampMs> read_field(const JsonInput& input);
  [[nodiscard]] bool is_refused(TimestampMs time) const {
    return check_target && !check_target(time);
  }
  [[nodiscard]] TimestampMs accept(TimestampMs time, TimestampMs fallback);
  [[nodiscard]] std::optional<TimestampMs> inherited();
  [[nodiscard]] Result<TimestampMs> keep_or_fail(Error why, TimestampMs fallback);

  const ShapeOptions& options_;
  const Reporter reporter_;
  std::optional<TimeFormat> format_;
  FieldTimes fields_;
  UnparsedTimeNotice unparsed_{reporter_};
  bool warned_of_unread_text_ = false;
  bool warned_of_refusal_ = false;
  std::string field_text_;  ///< It is scratch space.
  std::string log_name_;
  std::uint32_t log_ = 0;  ///< The key of `log_name_` in `logs`.
  std::optional<TimestampMs> modified_;
  bool is_trial_ = false;
  /// The first time found in a trial. It is inherited while `logs` is empty.
  std::optional<TimestampMs> first_of_trial_;
  /// The names of the logs that have only inherited the times of other logs so far.
  std::map<std::uint32_t, std::string> timeless_;
  std::int64_t kept_without_time_ = 0;  ///< The records that --on-bad keyless has kept.
};

/// Returns the mtime of a regular file, in whole seconds, and otherwise nullopt. An empty path
/// stands for standard input.
[[nodiscard]] std::optional<TimestampMs> modification_time(const std::string& path);

}  // namespace spool

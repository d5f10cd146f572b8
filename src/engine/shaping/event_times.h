#pragma once
/// Finds each record's timestamp: in a JSON field with --timestamp-from, or in the text of a line
/// with --timestamp-format alone. With both options, the format applies to the field. The
/// RecordShaper owns the EventTimes.
///
/// A log here is an input file with its rotations. A line without a time, as in a stack trace,
/// inherits the last time of its log, or else the latest time of any log. A record that still has
/// no time is a bad record.
///
/// Despite its name, `--on-bad keyless` covers times as well as keys. It keeps a record whose time
/// is missing, or is one that the target would refuse. Such a record gets the inherited time, or
/// else the `fallback` that the caller passes.

#include <map>
#include <optional>
#include <string>

#include "engine/options/shape_options.h"
#include "engine/shaping/field_time.h"
#include "engine/shaping/unparsed_time_notice.h"
#include "runtime/last_event_times.h"

namespace spool {

/// Call select() when the source of the records changes, of_line() or of_field() for each record,
/// and report() at the end of the command. It is not thread-safe.
class EventTimes {
 public:
  /// Borrows `options`.
  EventTimes(const ShapeOptions& options, Reporter reporter)
      : options_(options), reporter_(std::move(reporter)), format_(options.timestamp_format) {}

  /// Returns the current record's position in the input, such as its line, for a warning. If this
  /// function is empty, the warning gives the record's offset.
  std::function<std::string()> place;
  /// Fails for a time that the target would refuse. If this function is empty, all times pass.
  std::function<Result<void>(TimestampMs)> check_target;
  LastEventTimes logs;  ///< The last time of each log, which FileLoader saves and restores.

  /// Says which log the next records are from.
  /// - `modified` is the file's mtime, which supplies the year of a time such as "Jan 31 10:00:00".
  ///   For a pipe it is unset, and the clock is used.
  /// - `is_trial` says that the records are only being validated and will come again. Their times
  ///   are then not saved in `logs`, and report() does not count them.
  void select(const std::string& log, std::optional<TimestampMs> modified, bool is_trial = false);
  /// Returns the time in the first 128 bytes of `line`, or else the inherited time. An empty or
  /// indented line is not searched. If there is no time at all, it returns `fallback` with --on-bad
  /// keyless, and otherwise fails. An error makes the record a bad one.
  [[nodiscard]] Result<TimestampMs> of_line(std::string_view line, TimestampMs fallback);
  /// Returns the time in the field of --timestamp-from. If there is none, it fails, or with
  /// --on-bad keyless returns the inherited time or else `fallback`.
  [[nodiscard]] Result<TimestampMs> of_field(const JsonInput& input, TimestampMs fallback);
  /// Checks a record's final timestamp with `check_target`. An error makes the record a bad one.
  /// With --on-bad keyless it never fails, because of_line() and of_field() have already replaced
  /// any time that the target would refuse.
  [[nodiscard]] Result<void> check_storable(TimestampMs time) const;
  /// Tells the user about the records in which no time was found, and which time they got instead.
  void report() const;

 private:
  [[nodiscard]] Result<void> on_local_time();
  [[nodiscard]] Result<std::optional<TimestampMs>> find(TimeFormat& format, std::string_view text,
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
  TimeFormat usual_shapes_;  ///< This is `auto`, for the fields that `fields_` cannot read.
  bool has_checked_zone_ = false;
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

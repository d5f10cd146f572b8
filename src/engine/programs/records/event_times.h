#pragma once
/// The timestamps of --timestamp-from and --timestamp-format, and those that records inherit.

#include <map>
#include <optional>
#include <string>

#include "engine/consume/shape_options.h"
#include "engine/programs/records/field_time.h"
#include "engine/programs/records/unparsed_time_notice.h"
#include "runtime/last_event_times.h"

namespace spool {

/// Not thread-safe.
class EventTimes {
 public:
  /// Borrows `options`.
  EventTimes(const ShapeOptions& options, Reporter reporter)
      : options_(options), reporter_(std::move(reporter)), format_(options.timestamp_format) {}

  /// Names the present record in a warning. If it is empty, the offset does.
  std::function<std::string()> place;
  /// Why the target would refuse a time. If it is empty, that is left to the target.
  std::function<Result<void>(TimestampMs)> check_target;
  /// Fields that were bad records up to 0.7.0 stay so, to keep the numbers of a job's records.
  bool keeps_old_shapes = false;
  LastEventTimes logs;

  /// Where the next records are from. `modified` is unset for a pipe. `is_trial`: they are only
  /// checked, and come again.
  void select(const std::string& log, std::optional<TimestampMs> modified, bool is_trial = false);
  /// These return `usual` for a record that is kept without any time. An error makes it a bad one.
  [[nodiscard]] Result<TimestampMs> of_line(std::string_view line, TimestampMs usual);
  [[nodiscard]] Result<TimestampMs> of_field(const JsonInput& input, TimestampMs usual);
  /// For a record that is about to be stored. An error makes it a bad one.
  [[nodiscard]] Result<void> check_storable(TimestampMs time) const;
  /// At the end of the command.
  void report() const;

 private:
  [[nodiscard]] Result<std::optional<TimestampMs>> find(std::string_view text,
                                                        TimeFormat::Scope scope);
  [[nodiscard]] TimestampMs in_order(TimestampMs first, std::int64_t repeat_ms) const;
  [[nodiscard]] Result<TimestampMs> read_field(const JsonInput& input);
  [[nodiscard]] bool is_refused(TimestampMs time) const {
    return check_target && !check_target(time);
  }
  [[nodiscard]] TimestampMs take(TimestampMs time, TimestampMs usual);
  [[nodiscard]] std::optional<TimestampMs> inherited();
  [[nodiscard]] Result<TimestampMs> keep_or_fail(Error why, TimestampMs usual);

  const ShapeOptions& options_;
  const Reporter reporter_;
  std::optional<TimeFormat> format_;
  FieldTimes fields_;
  UnparsedTimeNotice missed_{reporter_};
  bool told_of_unread_text_ = false;
  bool told_of_refusal_ = false;
  std::string field_text_;
  std::string log_name_;
  std::uint32_t log_ = 0;
  std::optional<TimestampMs> modified_;
  bool is_trial_ = false;
  std::optional<TimestampMs> first_of_trial_;
  std::map<std::uint32_t, std::string> timeless_;  ///< logs that have only borrowed times so far
  std::int64_t kept_ = 0;                          ///< by --on-bad keyless
};

/// When a regular file was last written. An empty path stands for standard input.
[[nodiscard]] std::optional<TimestampMs> modification_time(const std::string& path);

}  // namespace spool

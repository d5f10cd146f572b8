#pragma once
/// Tells the user when --timestamp-format gives lines the time of an earlier line although they
/// have their own, because they are indented or their time is too far from their start. EventTimes
/// calls it. A stack trace may quote a time, so one such line proves nothing unless it is JSON.
/// Otherwise they must be more than half of a log's lines, and at least 200, or 3 at the end of the
/// command.

#include <map>
#include <string>

#include "base/reporter.h"
#include "format/time_format.h"

namespace spool {

/// Gives at most one notice. It is not thread-safe.
class UnparsedTimeNotice {
 public:
  static constexpr const char* kJsonHint =
      "for JSON lines, name the field, as in --timestamp-from .time";
  /// Returns whether the line begins like a JSON object.
  [[nodiscard]] static bool is_json(std::string_view line) {
    return line.starts_with("{\"") || line.starts_with("{ \"");
  }

  explicit UnparsedTimeNotice(Reporter reporter) : reporter_(std::move(reporter)) { select({}); }

  /// Says which log the next lines are from. An empty name stands for standard input.
  void select(const std::string& log);
  /// Counts a line of that log. Call it for every line.
  void count_line() { ++log_->second.lines; }
  /// Is called for a line that has inherited its time. If `format` occurs anywhere in the line,
  /// this counts it, and may give the notice at once.
  void on_inherited(std::string_view line, const TimeFormat& format);
  /// Gives the notice, if it is due and was not given. Call it at the end of the command.
  void report() const;

 private:
  struct Counts {
    std::int64_t lines = 0;
    std::int64_t unparsed = 0;  ///< The lines that had a time, and inherited another.
  };
  using Logs = std::map<std::string, Counts>;

  [[nodiscard]] bool report_if_most(const Logs::value_type& log, std::int64_t least) const;

  const Reporter reporter_;
  Logs logs_;
  Logs::iterator log_;  ///< The selected log.
  bool warned_ = false;
};

}  // namespace spool

#pragma once
/// Tells the user when --timestamp-format overlooks the times in a log. The option skips indented
/// lines, and searches only the first 128 bytes of other lines. A line whose time is overlooked
/// inherits the time of an earlier line. EventTimes calls this class.
///
/// One such line proves nothing, because a stack trace may quote a time. So the notice is due:
/// - at once, for a JSON line;
/// - once 200 or more such lines make up over half of a log's lines so far;
/// - at the end of the command, if 3 or more such lines make up over half of a log's lines.

#include <map>
#include <string>

#include "base/reporter.h"
#include "format/time_format.h"

namespace spool {

/// Counts the overlooked times of each log. After the first notice it gives no other, provided that
/// report() is called only once, and last. It is not thread-safe.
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
  /// Counts a line of the selected log. Call it for every line.
  void count_line() { ++log_->second.lines; }
  /// Checks a line that has inherited its time. If `format` matches anywhere in the line, counts an
  /// overlooked time, and gives the notice if that is due.
  void on_inherited(std::string_view line, const TimeFormat& format);
  /// Gives the notice if it is due at the end of the command, unless on_inherited() has given it.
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

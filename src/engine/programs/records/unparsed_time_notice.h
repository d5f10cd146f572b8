#pragma once
/// The one notice about lines that inherit a time although they have one. A stack trace may quote
/// a time, so it takes a JSON line, or most lines of a log.

#include <map>
#include <string>

#include "base/reporter.h"
#include "format/time_format.h"

namespace spool {

/// Not thread-safe.
class UnparsedTimeNotice {
 public:
  static constexpr const char* kJsonHint =
      "for JSON lines, name the field, as in --timestamp-from .time";
  [[nodiscard]] static bool is_json(std::string_view line) {
    return line.starts_with("{\"") || line.starts_with("{ \"");
  }

  explicit UnparsedTimeNotice(Reporter reporter) : reporter_(std::move(reporter)) { select({}); }

  /// The log of the next lines.
  void select(const std::string& log);
  void count_line() { ++log_->second.lines; }
  void note_inherited(std::string_view line, const TimeFormat& format);
  /// At the end of the command.
  void report() const;

 private:
  struct Counts {
    std::int64_t lines = 0;
    std::int64_t missed = 0;
  };
  using Logs = std::map<std::string, Counts>;

  [[nodiscard]] bool report_if_most(const Logs::value_type& log, std::int64_t least) const;

  const Reporter reporter_;
  Logs logs_;
  Logs::iterator log_;
  bool told_ = false;
};

}  // namespace spool

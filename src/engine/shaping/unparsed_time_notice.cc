#include "engine/shaping/unparsed_time_notice.h"

#include <fmt/format.h>

namespace spool {
namespace {

/// Fewer lines say nothing about a log.
constexpr std::int64_t kUnparsedAtEnd = 3;
/// A command with -f has no end to wait for, so this many lines give the notice at once.
constexpr std::int64_t kUnparsedBeforeEnd = 200;
constexpr std::size_t kCountedLogsMax = 10'000;

std::string counted_log_name(const std::string& log) {
  return log.empty() ? "the input" : "'" + log + "'";
}

}  // namespace

void UnparsedTimeNotice::select(const std::string& log) {
  if (logs_.size() >= kCountedLogsMax) logs_.clear();
  log_ = logs_.try_emplace(log).first;
}

void UnparsedTimeNotice::on_inherited(std::string_view line, const TimeFormat& format) {
  if (warned_ || !format.occurs_in(line)) return;
  ++log_->second.unparsed;
  warned_ = is_json(line) || report_if_most(*log_, kUnparsedBeforeEnd);
  if (is_json(line))
    reporter_.event(fmt::format("--timestamp-format: a JSON line of {} got the time of an earlier "
                                "line, because its own is beyond the first {} bytes",
                                counted_log_name(log_->first), TimeFormat::kSearchedBytes),
                    {kJsonHint});
}

bool UnparsedTimeNotice::report_if_most(const Logs::value_type& log, std::int64_t least) const {
  const auto& [lines, unparsed] = log.second;
  if (unparsed < least || unparsed * 2 <= lines) return false;
  reporter_.event(
      fmt::format("--timestamp-format: {} of {} lines of {} got the time of an earlier line, "
                  "because they are indented or their own is beyond the first {} bytes",
                  unparsed, lines, counted_log_name(log.first), TimeFormat::kSearchedBytes),
      {R"(to remove padding, load the log with --pipe "sed 's/^ *//'")"});
  return true;
}

void UnparsedTimeNotice::report() const {
  for (const auto& log : logs_)
    if (warned_ || report_if_most(log, kUnparsedAtEnd)) return;
}

}  // namespace spool

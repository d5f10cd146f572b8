#include "engine/health/job_report.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/printable.h"
#include "format/json_record.h"
#include "format/json_value.h"

namespace spool {
namespace {

constexpr std::int64_t kReportVersion = 1;
constexpr std::size_t kReportedErrorBytesMax = 500;
/// This limit keeps sums and differences of a report's numbers from overflowing.
constexpr std::int64_t kReportNumberMax = std::int64_t{1} << 60;
/// JobReport::Run indexes these.
constexpr auto kRunNames =
    std::to_array<std::string_view>({"running", "succeeded", "failed", "stopped"});

/// Calls `field` with the name of each member and a reference to it, in the order of the JSON.
void for_report_fields(auto& r, auto&& field) {
  field("command", r.command);
  field("host", r.host);
  field("follow", r.job.follow);
  field("group", r.job.group);
  field("sources", r.job.sources);
  field("targets", r.job.targets);
  field("dead_letter_topic", r.job.dead_letter_topic);
  field("expect_run_ms", r.expect_run_ms);
  field("expect_result_ms", r.expect_result_ms);
  field("time", r.time);
  field("run", r.run);
  field("exit_status", r.exit_status);
  field("retrying_ms", r.retrying_ms);
  field("last_result", r.last_result);
  field("failed_at", r.failed_at);
  field("failed_status", r.failed_status);
  field("error", r.error);
}

/// Does the same for the members that a report of spool 0.9.0 lacks.
void for_optional_report_fields(auto& r, auto&& field) {
  field("caught_up", r.caught_up);
  field("refused_file", r.refused_file);
  field("has_had_result", r.has_had_result);
  field("last_activity", r.last_activity);
  field("lost_at", r.lost_at);
  field("lost_offsets", r.lost_offsets);
}

/// Gives a report of spool 0.9.0 the values that raise no false alarm.
void assume_optional_fields(JobReport& r) {
  r.has_had_result = true;
  r.last_activity = r.time;
  if (r.lost > 0) r.lost_at = r.time;
  r.lost_offsets = r.lost;
}

/// Appends the values of a report as JSON.
struct ReportWriter {
  std::string out;

  void add(bool value) { out += value ? "true" : "false"; }
  void add(std::int64_t value) { out += std::to_string(value); }
  void add(TimestampMs value) { add(value.value()); }
  void add(const std::string& value) { append_json_bytes(value, out); }
  void add(JobReport::Run run) { add(std::string(kRunNames.at(static_cast<std::size_t>(run)))); }
  void add(const std::vector<std::string>& values) {
    out += '[';
    for (const std::string& value : values) {
      if (&value != &values.front()) out += ',';
      add(value);
    }
    out += ']';
  }
  template <class T>
  void add(const std::optional<T>& value) {
    if (value) return add(*value);
    out += "null";
  }
};

/// Reads the values of a report from JSON. Each function returns false for an invalid value.
struct ReportReader {
  static bool read(JsonElement json, bool& out) { return json.get(out) == simdjson::SUCCESS; }
  static bool read(JsonElement json, std::int64_t& out) {
    if (json.get(out) != simdjson::SUCCESS || out < 0) return false;
    out = std::min(out, kReportNumberMax);
    return true;
  }
  static bool read(JsonElement json, TimestampMs& out) {
    std::int64_t ms = 0;
    if (!read(json, ms)) return false;
    out = TimestampMs(ms);
    return true;
  }
  static bool read(JsonElement json, std::string& out) {
    std::string_view text;
    if (json.get(text) != simdjson::SUCCESS) return false;
    out = text;
    return true;
  }
  static bool read(JsonElement json, JobReport::Run& out) {
    std::string name;
    if (!read(json, name)) return false;
    const auto* const found = std::ranges::find(kRunNames, name);
    if (found == kRunNames.end()) return false;
    out = static_cast<JobReport::Run>(found - kRunNames.begin());
    return true;
  }
  static bool read(JsonElement json, std::vector<std::string>& out) {
    simdjson::dom::array values;
    if (json.get(values) != simdjson::SUCCESS) return false;
    for (const JsonElement value : values)
      if (!read(value, out.emplace_back())) return false;
    return true;
  }
  template <class T>
  static bool read(JsonElement json, std::optional<T>& out) {
    return json.is_null() || read(json, out.emplace());
  }
  /// Also returns false if `object` lacks the member.
  static bool read_member(JsonElement object, std::string_view name, auto& out) {
    JsonElement member;
    return object[name].get(member) == simdjson::SUCCESS && read(member, out);
  }
};

}  // namespace

std::string JobReport::json() const {
  ReportWriter writer{fmt::format(R"({{"version":{})", kReportVersion)};
  const auto add_member = [&](std::string_view name, const auto& value) {
    writer.out += fmt::format(R"(,"{}":)", name);
    writer.add(value);
  };
  for_report_fields(*this, add_member);
  for_optional_report_fields(*this, add_member);
  if (lost_files > 0) add_member("lost_files", lost_files);
  if (slot_bytes) add_member("slot_bytes", slot_bytes);
  return fmt::format(R"({},"summary":{}}})", writer.out, summary);
}

Result<JobReport> JobReport::parse(std::string_view json) {
  JsonDocument document;
  const JsonElement* const root = document.parse(json);
  std::int64_t version = 0;
  if (root == nullptr || !ReportReader::read_member(*root, "version", version))
    return fail(Errc::kInvalid, "its last record is not a report");
  if (version != kReportVersion)
    return fail(Errc::kInvalid,
                fmt::format("its report has version {}, which needs a newer spool", version));
  JobReport out;
  std::string_view bad;
  const auto read_member = [&](std::string_view name, auto& value) {
    if (!ReportReader::read_member(*root, name, value)) bad = name;
  };
  for_report_fields(out, read_member);
  JsonElement summary;
  if ((*root)["summary"].get(summary) != simdjson::SUCCESS ||
      !ReportReader::read_member(summary, "lost", out.lost))
    bad = "summary";
  if ((*root)["last_activity"].error() == simdjson::NO_SUCH_FIELD) {
    assume_optional_fields(out);
  } else {
    for_optional_report_fields(out, read_member);
  }
  if ((*root)["lost_files"].error() != simdjson::NO_SUCH_FIELD)
    read_member("lost_files", out.lost_files);
  if ((*root)["slot_bytes"].error() != simdjson::NO_SUCH_FIELD)
    read_member("slot_bytes", out.slot_bytes);
  if (!bad.empty()) return fail(Errc::kInvalid, fmt::format("its report has no valid '{}'", bad));
  out.summary = simdjson::minify(summary);
  return out;
}

void JobReport::carry_over(const std::optional<JobReport>& earlier) {
  const JobReport before = earlier.value_or(JobReport());
  const bool has_recovered = run == Run::kSucceeded || caught_up || last_result;
  if (run == Run::kFailed) {
    failed_at = time;
    failed_status = exit_status;
  } else if (!has_recovered && before.failed_at) {
    failed_at = before.failed_at;
    failed_status = before.failed_status;
    if (!error) error = before.error;
  }
  has_had_result = last_result || before.has_had_result;
  if (!last_result) last_result = before.last_result.value_or(time);
  if (!last_activity) last_activity = before.last_activity.value_or(time);
  const bool has_lost = lost > 0 || lost_files > 0;
  lost_at = has_lost ? time : before.lost_at;
  lost_offsets = has_lost ? lost : before.lost_offsets;
}

std::string reportable_error(std::string_view text) {
  const std::string line(text.substr(0, text.find('\n')));
  return printable(
      line.size() > kReportedErrorBytesMax ? line.substr(0, kReportedErrorBytesMax) + "..." : line);
}

}  // namespace spool

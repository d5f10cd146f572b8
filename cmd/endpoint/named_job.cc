#include "endpoint/named_job.h"

#include <algorithm>
#include <csignal>
#include <filesystem>

#include <fmt/format.h>

#include "base/host_name.h"
#include "base/long_wait.h"
#include "base/printable.h"
#include "cli/console.h"
#include "cli/upkeep_process.h"
#include "engine/health/job_reporter.h"
#include "engine/health/status_topic.h"
#include "format/values.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

constexpr std::size_t kJobNameBytesMax = 255;
/// Below the wait for the last report, so that the warning can say why a cluster was not reached.
constexpr std::int64_t kReportReachMs = 3000;

/// Not destroyed by exit(), which may run on any thread.
JobReporter* named_job = nullptr;
bool job_has_begun = false;

/// An error can quote a program that could not be started, and a mistake in the quoting can put a
/// whole command or an assignment there.
void hide_command_words(const Args& args, std::optional<std::string>& error) {
  for (const auto& words : {args.list("run"), args.list("--")})
    for (const std::string& word : words)
      if (const std::size_t at = error ? error->find(word.substr(0, kJobNameBytesMax)) : word.npos;
          at != word.npos && word.find_first_of(" =") != word.npos)
        error->replace(at, word.size(), "...");
}

/// The words that say how and where a job reports, and nothing else.
std::vector<std::string> reporting_words(const CommandDef& command,
                                         const std::vector<std::string>& words, bool with_gaps) {
  constexpr auto kKept = std::to_array<std::string_view>(
      {"name", "dir", "bootstrap-server", "property", "command-config", "connect-to", "profile",
       "follow", "dry-run", "backlog", "set-cursor", "peek"});
  std::vector<std::string> out;
  for (std::size_t at = 0; at < words.size() && words[at] != "--";) {
    const OptionWord seen =
        is_option(words[at]) ? read_option_word(&command, words[at]) : OptionWord();
    const OptionDef* const option = seen.defs.empty() ? nullptr : seen.defs.back();
    if (option != nullptr && option->kind == OptionKind::kRest) break;
    const bool is_kept = option != nullptr && seen.unknown.empty() &&
                         (std::ranges::count(kKept, option->name) > 0 ||
                          (with_gaps && option->name.starts_with("expect-")));
    for (const std::size_t end = std::min(at + seen.takes, words.size()); at < end; ++at)
      if (is_kept) out.push_back(words[at]);
  }
  return out;
}

/// The job's directory or cluster, without what belongs to the job itself.
Endpoint endpoint_for_reports(const Endpoint& of_job) {
  Endpoint out{.engine = EngineContext(Reporter()), .cluster = of_job.cluster};
  out.engine.dir = of_job.engine.dir;
  out.engine.timeout_ms = kReportReachMs;
  if (!out.cluster) return out;
  // These would fence the job, or let a report be lost or wait.
  constexpr auto kOfJob = std::to_array<std::string_view>(
      {"transactional.id", "group.id", "group.instance.id", "acks", "request.required.acks",
       "linger.ms", "queue.buffering.max.ms"});
  std::erase_if(out.cluster->properties, [&](const auto& property) {
    return std::ranges::count(kOfJob, property.first) > 0;
  });
  return out;
}

/// Runs in the ReportProcess. It connects anew each time, and holds no lock in between.
Result<void> store_at(Endpoint endpoint, const Args& args, const std::string& json,
                      std::optional<JobReport>& earlier) {
  LongWait::report_by(Reporter());
  TRY_ASSIGN(JobReport report, JobReport::parse(json));
  hide_command_words(args, report.error);
  const std::string topic(kStatusTopic);
  TRY(endpoint.follow_leaders({.written = {topic}, .read = {topic}}));
  TRY_ASSIGN(const auto backend, endpoint.open(Intent::kWrite));
  return store_job_report(*backend, args.value("name").value_or(""), std::move(report), earlier);
}

Result<std::optional<std::int64_t>> read_expected_gap(const Args& args, OptionName option) {
  const auto text = args.value(option);
  if (!text) return std::nullopt;
  TRY_ASSIGN(const std::int64_t ms, args.named(option, parse_duration_ms(*text)));
  if (ms < 1000)
    return fail(Errc::kUsage, fmt::format("--{} must be at least 1s, not '{}'", option, *text),
                {"give a unit, as in 15m or 25h"});
  return std::optional(ms);
}

}  // namespace

Result<void> begin_named_job(std::string_view command, const Args& args, const Endpoint& endpoint) {
  const auto name = args.value("name");
  if (!name) return {};
  if (name->empty() || name->size() > kJobNameBytesMax || printable(*name) != *name)
    return fail(Errc::kUsage, fmt::format("--name needs 1 to {} bytes of printable text, not '{}'",
                                          kJobNameBytesMax, *name));
  if (name->starts_with("--"))
    return fail(Errc::kUsage, fmt::format("--name needs a name, not the option '{}'", *name));
  JobReport report{.command = std::string(command), .host = host_name()};
  report.job.follow = args.has("follow");
  TRY_ASSIGN(report.expect_run_ms, read_expected_gap(args, "expect-run"));
  TRY_ASSIGN(report.expect_result_ms, read_expected_gap(args, "expect-result"));
  job_has_begun = true;
  // None of these is a run of the job.
  if (args.has("dry-run") || args.has("backlog") || args.has("set-cursor") || args.has("peek"))
    return {};
  // So that a closed pipe ends the command through die_of(), with a report.
  std::signal(SIGPIPE, SIG_IGN);
  std::optional<JobReport> earlier;
  const auto store = [&](const std::string& json) {
    return store_at(endpoint_for_reports(endpoint), args, json, earlier);
  };
  const bool has_resume_file =
      args.has("resume") || args.has("offsets-file") || args.has("offsets-from");
  named_job = new JobReporter(*name, ReportTracker(std::move(report), has_resume_file, steady_ms()),
                              endpoint.engine.counters, console(), {store, compact_what_was_kept});
  return {};
}

void name_misused_job(const CommandDef& command, const std::vector<std::string>& words) {
  const auto args = parse_options(command, reporting_words(command, words, false));
  if (args && args->has("name")) configure_console(command.name, *args);
}

void report_misused_job(const CommandDef& command, const std::vector<std::string>& words) {
  const bool is_backup = command.name == "topics" && std::ranges::count(words, "backup") > 0;
  if (!is_backup && command.name != "produce" && command.name != "consume" &&
      command.name != "replay")
    return;
  for (const bool with_gaps : {true, false}) {
    const auto args = parse_options(command, reporting_words(command, words, with_gaps));
    if (job_has_begun || !args || !args->has("name")) continue;
    if (const auto endpoint = read_endpoint(command.name, *args);
        endpoint && begin_named_job(is_backup ? "backup" : command.name, *args, *endpoint))
      end_named_job(status::kUsage);
  }
}

void describe_named_job(JobDescription job) {
  if (named_job != nullptr) named_job->describe(std::move(job));
}

void set_named_job_slot(std::int64_t bytes) {
  if (named_job != nullptr) named_job->set_slot_bytes(bytes);
}

void end_named_job(int exit_status) {
  const std::unique_ptr<JobReporter> job(std::exchange(named_job, nullptr));
  if (job) job->finish(exit_status);
}

JobDescription reading_job(const ConsumeOptions& options) {
  const JobOptions& group = options.group;
  JobDescription out{.follow = options.follow,
                     .group = group.name,
                     .sources = options.topics,
                     .targets = {group.other_outputs.begin(), group.other_outputs.end()},
                     .dead_letter_topic = group.dead_letter};
  if (options.include) out.sources.push_back(fmt::format("(topics like {})", *options.include));
  out.targets.insert(out.targets.end(), group.to_patterns.begin(), group.to_patterns.end());
  if (group.to && !group.to_patterns.contains(*group.to)) out.targets.push_back(*group.to);
  return out;
}

std::string reported_path(const std::string& path) {
  std::error_code failed;
  const auto absolute = std::filesystem::absolute(path, failed);
  return failed ? "./" + path : absolute.lexically_normal().string();
}

}  // namespace spool

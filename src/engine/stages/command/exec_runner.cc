/// The Runner for --exec without --stream, and for --pipe with --batch. It collects records into
/// jobs, runs a command for each, and completes the jobs of a partition in offset order. Only
/// finish() waits for a job or a retry delay, so the caller's loop keeps polling the group.

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "engine/child_processes/line_limit.h"
#include "engine/stages/command/circuit_breaker.h"
#include "engine/stages/command/command_output.h"
#include "engine/stages/command/external_offsets.h"
#include "engine/stages/command/job_log.h"
#include "engine/stages/command/job_notices.h"
#include "engine/stages/command/partition_jobs.h"
#include "engine/stages/command/poison_pill_detector.h"
#include "engine/stages/command/reader_watch.h"
#include "engine/stages/core/program_state.h"
#include "engine/stages/core/runner.h"
#include "engine/stages/failures/failure_hints.h"
#include "engine/stages/results/finished_job_cache.h"
#include "engine/stages/results/result_transaction.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr int kJobPollMs = 50;
/// Without -j, so many partitions are processed at once.
constexpr std::int64_t kParallelPartitions = 16;
/// With -j, a partition reads ahead until so many jobs for each command could run, or memory
/// forbids it. As many jobs that fail in a row open the CircuitBreaker.
constexpr std::size_t kOpenJobsPerCommand = 2;
constexpr std::size_t kJobsAheadBytes = std::size_t{32} << 20;
constexpr std::size_t kNarrowPipeBytes = std::size_t{64} << 10;
constexpr std::int64_t kNsPerMs = 1'000'000;

/// Each poll() first collects the commands that have ended, moves the finished jobs at the front of
/// each partition into the transaction, and commits if that is due. It then starts the runnable
/// jobs, oldest first. After a job has failed for good, finish() still completes the earlier jobs
/// of its partition.
class ExecRunner final : public Runner {
 public:
  explicit ExecRunner(RunnerContext& context)
      : context_(context),
        options_(context.rules.options),
        launcher_(options_, context.engine, context.scratch_dir),
        results_(context),
        reader_(context),
        poison_pills_(context),
        log_(context.counters(), context.reporter()) {}

  bool accept(const InputRecord& record) override;
  void reject(const InputRecord& record, const Failure& why) override;
  std::int64_t lines_wanted(int id) const override;
  void accept_lines(const InputLines& lines) override;
  void end_run() override {
    for (auto& [id, partition] : partitions_)
      partition.jobs.back().close();
  }
  bool accepts(int id) const override;
  bool busy(int id) const override;
  void release(int id) override { poison_pills_.leave(id); }
  bool idle() const override {
    return partitions_.empty() && results_.empty() && reader_.empty() &&
           !(results_.holds_dead_letters() && context_.input.ended());
  }
  bool working() const override {
    return !partitions_.empty() || !reader_.empty() || (!idle() && !results_.lingers());
  }
  std::int64_t finished_ahead() const override {
    std::int64_t records = results_.staged_records();
    for (const auto& [id, partition] : partitions_)
      records += partition.finished_records;
    return records;
  }

  Result<void> poll() override {
    if (working()) context_.input.on_activity();
    if (!partitions_.empty()) results_.on_work();
    TRY(collect());
    offer_trial();
    return start_jobs();
  }
  void prepare_wait(WaitSet& wait) override;
  Result<void> resolve_commit() override {
    TRY(log_.open(options_.joblog));
    return results_.resolve_commit();
  }
  Result<void> finish(bool clean) override;

 private:
  using Job = QueuedJob;
  using Stage = QueuedJob::Stage;
  using Pass = ResultBuilder::Pass;

  static bool has_filling_job(const PartitionJobs& partition) {
    return !partition.jobs.empty() && partition.jobs.back().stage == Stage::kNew &&
           !partition.jobs.back().full();
  }
  bool caught_up() const { return partitions_.empty() && !context_.input.has_records(); }
  std::int64_t commands_max() const { return options_.jobs.value_or(kParallelPartitions); }
  std::size_t open_jobs_max() const {
    return static_cast<std::size_t>(options_.jobs.value_or(0)) * kOpenJobsPerCommand;
  }
  Job& filling_job(PartitionJobs& partition, const TopicPartition& at);
  void on_records_added(int id, PartitionJobs& partition, Job& job);
  bool has_room(const PartitionJobs& partition, bool retries_make_room) const;
  void offer_trial();
  void count_failure(Job& job);
  void find_runnable(int id, PartitionJobs& partition, std::vector<std::pair<Job*, int>>& out);
  bool reuse(int id, Job& job);
  Result<void> start_jobs();
  Result<void> start(PartitionJobs& partition, Job& job);
  Result<void> collect();
  Result<void> poll_command(int id, PartitionJobs& partition, Job& job);
  Result<void> check_input_was_read(Job& job);
  Result<void> on_failure(Job& job, Outcome outcome, const CommandEnd& end, std::string why);
  Result<void> complete_front(int id, PartitionJobs& partition);
  Result<void> complete_taken();
  bool will_repeat(const Job& job) const;
  Result<void> resolve_unknown_outcome(int id, PartitionJobs& partition);
  /// Returns whether each partition runs one job at a time, so that keys need no tracking.
  bool in_order() const { return !options_.jobs || options_.commits_each || external_offsets_; }
  bool awaits_commit(int id) const;
  /// A dead letter is committed with its offset, which would pass the results that are unread.
  bool awaits_reader(const Job& front) const {
    return front.failure ? !reader_.empty() : reader_.is_behind();
  }
  bool may_complete(const Job& front) const {
    const bool has_final_result = front.stage == Stage::kDone && !front.outcome_unknown;
    return has_final_result && !results_.full() && results_.accepts() && !awaits_reader(front);
  }
  Result<void> validate_output(int id, PartitionJobs& partition, Job& job);
  Result<void> refuse_output(Job& job, Error why);
  void remember_end(int id, PartitionJobs& partition, Job& job);
  Result<void> add_output(int id, Job& job, Pass pass);

  RunnerContext& context_;
  const JobOptions& options_;
  CommandLauncher launcher_;
  ResultTransaction results_;
  ReaderWatch reader_;
  PoisonPillDetector poison_pills_;
  JobLog log_;
  ExternalOffsets* const external_offsets_ = context_.external_offsets;
  FinishedJobCache* const job_cache_ = context_.job_cache;
  ProgramState* const state_ = context_.output.program_state();
  std::map<int, PartitionJobs> partitions_;  ///< The key is the assignment's ID. No queue is empty.
  std::int64_t serial_ = 0;
  std::int64_t running_ = 0;
  CircuitBreaker breaker_{open_jobs_max(), retry_backoff(options_)};
  /// It counts dropped jobs that will_repeat(), until the warning.
  std::int64_t dropped_jobs_ = 0;
  std::int64_t next_start_ns_ = 0;  ///< --rate lets no command start before this time.
  bool finishing_ = false;
  bool warned_of_unread_ = false;
  bool warned_of_short_batch_ = false;
  bool reported_outage_ = false;
  Buffer output_;
  Job::Buffers spare_;
  /// These are the failures that stop the runner, by serial.
  std::map<std::int64_t, Result<void>> stops_;
};

QueuedJob& ExecRunner::filling_job(PartitionJobs& partition, const TopicPartition& at) {
  if (!has_filling_job(partition))
    partition.add(options_, at, ++serial_).reuse(std::exchange(spare_, {}));
  return partition.jobs.back();
}

bool ExecRunner::accept(const InputRecord& record) {
  if (const auto refusal = results_.refusal(record)) {
    reject(record, *refusal);
    return true;
  }
  PartitionJobs& partition = partitions_[record.id];
  if (context_.rules.bypasses_command(record)) {
    Job& job = partition.add(options_, record.at, ++serial_);
    job.add(record, false);
    job.stage = Stage::kUnparsed;
    partition.recount(job);
    return true;
  }
  results_.records.note_input(record);
  results_.records.warnings.check_input(record, options_.batch > 1);
  if (job_cache_ != nullptr && has_filling_job(partition) &&
      job_cache_->ends_before(partition.jobs.back(), record.stored.offset))
    partition.jobs.back().close();
  Job& job = filling_job(partition, record.at);
  job.add(record, record.decoded_key && results_.records.needs_keys(record.id));
  if (record.decoded_key && !in_order()) partition.add_key(*record.decoded_key);
  on_records_added(record.id, partition, job);
  return true;
}

std::int64_t ExecRunner::lines_wanted(int id) const {
  if (options_.batch == 1 || options_.dead_letter || context_.rules.key_delimiter) return 0;
  if (job_cache_ != nullptr && job_cache_->expects_records(id)) return 0;
  const auto found = partitions_.find(id);
  if (found == partitions_.end() || !has_filling_job(found->second)) return options_.batch;
  return found->second.jobs.back().lines_wanted();
}

void ExecRunner::accept_lines(const InputLines& lines) {
  PartitionJobs& partition = partitions_[lines.id];
  Job& job = filling_job(partition, lines.at);
  job.add_lines(lines, context_.rules.delimiter.front());
  on_records_added(lines.id, partition, job);
}

void ExecRunner::on_records_added(int id, PartitionJobs& partition, Job& job) {
  // A job that waits for its key cannot serve as a trial.
  if (job.blocking_keys == 0) breaker_.on_new_job(id);
  partition.recount(job);
  if (job.fills_memory() && job.count() < options_.batch &&
      !std::exchange(warned_of_short_batch_, true))
    context_.reporter().advice(
        fmt::format("--batch {}: a run ends after {} record{}, to bound its memory", options_.batch,
                    job.count(), job.count() == 1 ? "" : "s"));
}

void ExecRunner::reject(const InputRecord& record, const Failure& why) {
  PartitionJobs& partition = partitions_[record.id];
  Job& job = partition.add(options_, record.at, ++serial_);
  job.add(record, false);
  job.failure = why;
  job.stage = Stage::kDone;
  partition.recount(job);
}

bool ExecRunner::accepts(int id) const {
  const auto found = partitions_.find(id);
  if (found == partitions_.end() || has_filling_job(found->second)) return true;
  if (in_order()) return false;
  // What an earlier run has left unfinished is being retried, and so is not held back.
  return has_room(found->second, breaker_.admits(id) || (job_cache_ != nullptr &&
                                                         job_cache_->next_precedes_finished(id)));
}

/// Returns whether the partition may add a job. With `retries_make_room`, the jobs that wait for a
/// retry do not count.
bool ExecRunner::has_room(const PartitionJobs& partition, bool retries_make_room) const {
  const std::size_t room = open_jobs_max() + (retries_make_room ? partition.retrying : 0);
  // Each partition has its share of the memory, so one that is held up leaves room for the others.
  return partition.unblocked.size() < room &&
         partition.bytes < kJobsAheadBytes / partitions_.size();
}

/// Lets the breaker choose among the partitions whose records it holds back.
void ExecRunner::offer_trial() {
  if (in_order() || !breaker_.is_open()) return;
  std::vector<int> held;
  for (const auto& [id, partition] : partitions_) {
    const auto input = context_.input.find(id);
    if (input && input->has_records && !accepts(id) && has_room(partition, true))
      held.push_back(id);
  }
  if (!held.empty() && !std::exchange(reported_outage_, true))
    context_.reporter().event(
        fmt::format("-j: {} jobs in a row have failed; assuming an outage, and trying few new jobs "
                    "until one succeeds",
                    open_jobs_max()));
  breaker_.offer_trial(held, steady_ms());
}

/// Counts a job's first failure in the breaker. A job that precedes a kept one was already tried by
/// an earlier process, so its failure counts as a retry.
void ExecRunner::count_failure(Job& job) {
  const bool is_retry = std::exchange(job.has_ever_failed, true) ||
                        (job_cache_ != nullptr && job_cache_->precedes_finished(job));
  if (!is_retry) breaker_.on_first_failure(steady_ms());
}

/// Work that has begun is completed, unless that takes long. The rest is left to the next owner.
bool ExecRunner::busy(int id) const {
  if (reader_.has(id)) return true;
  const auto found = partitions_.find(id);
  if (results_.has(id) || found == partitions_.end()) return results_.has(id);
  const PartitionJobs& partition = found->second;
  if (std::ranges::any_of(partition.unblocked,
                          [](const auto& job) { return job.second->running(); }))
    return true;
  const Job& front = partition.jobs.front();
  if (front.stage == Stage::kDone || front.stage == Stage::kSignalled) return true;
  const std::int64_t starts = front.stage == Stage::kWaiting ? front.due_ms : 0;
  return front.serial <= partition.last_started &&
         (!partition.revoked_ms ||
          std::max(starts, steady_ms()) <= *partition.revoked_ms + kRevokedJobMs);
}

bool ExecRunner::awaits_commit(int id) const {
  return options_.commits_each &&
         (options_.state
              ? !results_.empty()
              : results_.has(id) || reader_.has(id) || context_.output.has_uncommitted_release(id));
}

/// A new job is ready when it is full, or its partition has no more records and --linger is over.
void ExecRunner::find_runnable(int id, PartitionJobs& partition,
                               std::vector<std::pair<Job*, int>>& out) {
  const std::int64_t now = steady_ms();
  const ProgramInput::Status p = *context_.input.find(id);
  const bool revoked = !finishing_ && p.revoking;
  const bool ended = finishing_ || p.finished;
  // What --pipe prints must not depend on when its input pauses.
  const bool may_end_at_pause = !options_.pipes() || context_.rules.follows;
  const bool blocks_input = context_.input.needs_commit() && partition.jobs.size() == 1;
  const bool pauses = p.caught_up && (may_end_at_pause || blocks_input);
  partition.revoked_ms = revoked ? std::optional(partition.revoked_ms.value_or(now)) : std::nullopt;
  if (revoked && now > *partition.revoked_ms + kRevokedJobMs) return;
  for (const auto& [serial, job] : partition.unblocked) {
    // While finishing after a failure, only the jobs before it are still needed.
    if (serial >= partition.stop_serial || serial > partition.streak_end ||
        (revoked && serial > partition.last_started))
      break;
    bool ready = job->stage == Stage::kWaiting && job->due_ms <= now;
    if (job->stage == Stage::kNew) {
      const bool has_all_records = job->full() || ended || job != &partition.jobs.back();
      ready = has_all_records || (pauses && now >= job->due_ms + options_.linger_ms);
    }
    if (ready && !job->outcome_unknown && !awaits_commit(id)) out.emplace_back(job, id);
    if (in_order()) break;
  }
}

Result<void> ExecRunner::start(PartitionJobs& partition, Job& job) {
  const bool captured = options_.to || options_.pipes() || options_.jobs > 1;
  job.command = launcher_.make();
  if (options_.to) job.command->line_limit = line_limit_of(context_.rules.framing);
  const bool whole = options_.commits_each || external_offsets_;
  if (context_.rules.heading) job.csv_input = context_.rules.heading().append(job.input());
  const std::string_view text = job.text();
  if (whole) TRY(job.command->set_input_file(text));
  TRY_ASSIGN(job.bytes_written, whole ? text.size() : job.command->write_ahead(text));
  JobVariables variables = job.variables();
  if (state_) variables.state = state_->path();
  if (context_.rules.on_start) context_.rules.on_start(job.first());
  TRY(job.command->start(captured ? Command::Output::kCaptured : Command::Output::kInherited,
                         variables));
  if (options_.pipes() && job.input().size() > kNarrowPipeBytes) job.command->widen_pipes();
  ++running_;
  if (options_.rate) {
    // Waits are in whole milliseconds, so up to 2 ms of lateness are made up for.
    next_start_ns_ = std::max(next_start_ns_, steady_ns() - 2 * kNsPerMs) +
                     static_cast<std::int64_t>(1e9 / *options_.rate);
  }
  job.schedule(Stage::kRunning);
  partition.last_started = std::max(partition.last_started, job.serial);
  log_.running(job.serial, job.variables(), job.count(), job.due_ms);
  job.bytes_written += job.command->write(text.substr(job.bytes_written));
  if (job.bytes_written == text.size()) job.command->close_input();
  return {};
}

/// Finishes a new job with the output that an earlier run has kept, if there is any.
bool ExecRunner::reuse(int id, Job& job) {
  if (job.stage != Stage::kNew || std::exchange(job.cache_lookup_count, job.count()) == job.count())
    return false;
  job.command = job_cache_->reuse(job);
  if (job.command && options_.to && !add_output(id, job, Pass::kValidate)) {
    job_cache_->discard(job.at);
    job.command.reset();
  }
  if (!job.command) return false;
  job.schedule(Stage::kDone);
  partitions_.at(id).recount(job, job.command->shrink());
  return true;
}

Result<void> ExecRunner::start_jobs() {
  if (pending_signal() != 0) return {};
  std::vector<std::pair<Job*, int>> runnable;
  for (auto& [id, partition] : partitions_) {
    if (!context_.input.find(id))
      return {};  // A lost partition's commands must end first, since it may be assigned again.
    TRY_ASSIGN(const bool entered, poison_pills_.enter(id, partition.jobs.front().at));
    if (entered) find_runnable(id, partition, runnable);
  }
  std::ranges::sort(runnable, {}, [](const auto& one) { return one.first->turn(); });
  if (job_cache_ != nullptr) {
    std::set<int> ids;
    for (const auto& [job, id] : runnable)
      ids.insert(id);
    TRY_ASSIGN(const bool entered, job_cache_->enter(ids));
    if (!entered) return {};
    std::erase_if(runnable, [this](const auto& one) { return reuse(one.second, *one.first); });
  }
  const bool cautious = poison_pills_.cautious();
  if (cautious && running_ == 0) TRY(results_.commit());
  for (const auto& [job, id] : runnable) {
    if (running_ >= (cautious ? 1 : commands_max()) || steady_ns() < next_start_ns_) break;
    PartitionJobs& partition = partitions_.at(id);
    if (!context_.input.find(id) ||
        (cautious && (!results_.empty() || !reader_.empty() || job != &partition.jobs.front())))
      continue;
    TRY_ASSIGN(const bool ready, state_ ? state_->prepare_file() : true);
    if (!ready) break;
    if (const auto records = results_.bisect_limit()) job->limit(*records);
    if (poison_pills_.suspects(id)) job->limit(poison_pills_.limit(id));
    TRY_ASSIGN(const auto verdict,
               poison_pills_.begin(id, job->first(), job->count(), results_.holds_dead_letters()));
    if (verdict == PoisonPillDetector::Verdict::kRun) TRY(start(partition, *job));
    if (verdict != PoisonPillDetector::Verdict::kDeadLetter) continue;
    job->failure = PoisonPillDetector::crash();
    job->schedule(Stage::kDone);
  }
  return {};
}

/// Handles a command that has succeeded without reading all its input. A single record may be left
/// unread. If --exec has stopped exactly at the end of a record, as `read` in place of `while read`
/// does, the rest goes to the next command.
Result<void> ExecRunner::check_input_was_read(Job& job) {
  const std::int64_t count = job.count();
  const std::size_t heading = job.text().size() - job.input().size();
  const auto [read, exactly] =
      job.records_within(std::max(job.bytes_written - job.command->unread(), heading) - heading);
  if (read == count) return {};
  const std::string what =
      fmt::format("{}: the command read only {} of the {} records of its batch",
                  context_.place(job.at, job.first()), read, count);
  if (read > 0 && exactly && !options_.pipes()) {
    job.limit(read);
    if (!std::exchange(warned_of_unread_, true))
      context_.reporter().report(
          {level_of_unread_input(options_), what + "; the others go to the next command"});
    return {};
  }
  if (options_.pipes() || (count > 1 && (read + 1 < count || exactly)))
    TRY(context_.skip_unread(what, job.at, job.first()));
  return {};
}

/// Retries, halves or dead-letters the job's range, or returns the error that stops the runner.
/// `why` is empty if the command's status is the reason.
Result<void> ExecRunner::on_failure(Job& job, Outcome outcome, const CommandEnd& end,
                                    std::string why) {
  using Action = ExecJob::Action;
  const Action action = job.on_failure(outcome);
  job.outcome_unknown = external_offsets_ && action != Action::kStop;
  const std::int64_t failures = job.attempts().failures;
  if (why.empty()) why = describe_failure(end, options_, failures, context_.stdout_closed());
  switch (action) {
    case Action::kRetry:
      job.schedule(Stage::kWaiting, context_.plan_retry(job.attempts(), outcome,
                                                        context_.place(job.at, job.first()), why));
      return {};
    case Action::kRunFirstHalf:
      job.failure_unexplained = job.failure_unexplained || (options_.pipes() && !end.timed_out);
      if (end.timed_out)
        context_.reporter().event(fmt::format("{}: {}; running its batch again in halves",
                                              context_.place(job.at, job.first()), why));
      job.schedule(Stage::kWaiting);
      return {};
    case Action::kDeadLetter:
      job.failure = Failure{std::move(why), end, failures};
      job.schedule(shutdown_skew_ms(end) > 0 ? Stage::kSignalled : Stage::kDone,
                   shutdown_skew_ms(end));
      return {};
    case Action::kStop:
      break;
  }
  job.schedule(Stage::kFailed);
  job.fails_alone = job.count() == 1 && outcome == Outcome::kBadRecord;
  return stops_[job.serial] = fail(program_failure(
             fmt::format("{}: {}; {}", options_.flag(), why,
                         context_.uncommitted(job.at, job.first())),
             hints_for_failure(context_.rules, context_.input.place(job.at, job.first()), outcome,
                               end)));
}

Result<void> ExecRunner::poll_command(int id, PartitionJobs& partition, Job& job) {
  Process& command = *job.command;
  const std::string_view input = job.text();
  job.bytes_written += command.write(input.substr(job.bytes_written));
  if (job.bytes_written == input.size()) command.close_input();
  const auto& end = command.poll();
  if (!end) {
    if (options_.exec_timeout_ms && steady_ms() - job.due_ms >= *options_.exec_timeout_ms)
      command.stop(true);
    return {};
  }
  --running_;
  poison_pills_.survived(id, job.count());
  log_.ended(job.serial);
  // An interrupted job runs again, so the log must not show it as a success.
  const int logged =
      end->interrupted && end->status == 0 ? status::kSignal + pending_signal() : end->status;
  log_.add(job.variables(), job.count(), logged, job.due_ms);
  job.schedule(Stage::kDone);
  if (!context_.input.find(id)) return {};  // The next owner runs it again.
  if (auto capture = command.capture_status(); !capture) {
    if (capture.error().code == Errc::kTooLarge)
      return refuse_output(job, line_limit_error(options_.flag(), context_.rules.framing));
    job.stage = Stage::kFailed;
    return capture;
  }
  const Outcome outcome = outcome_of(*end, options_, context_.stopping());
  if (outcome == Outcome::kDone)
    if (auto read = check_input_was_read(job); !read) {
      job.stage = Stage::kFailed;
      return read;
    }
  std::string().swap(job.csv_input);
  partition.recount(job, command.shrink());
  if (outcome == Outcome::kDone) breaker_.on_success();
  if (outcome != Outcome::kDone) {
    count_failure(job);
    const bool discards =
        options_.to || (options_.pipes() && (options_.may_retry() || options_.dead_letter));
    const auto printed = discards
                             ? Result<void>()
                             : print_captured_output(command, context_.rules.raw, options_.pipes());
    TRY(on_failure(job, outcome, *end, {}));
    return printed;
  }
  return options_.to ? validate_output(id, partition, job) : Result<void>();
}

/// Checks a job's results before any is added, because the transaction also has the results of
/// earlier jobs, and cannot drop only these.
Result<void> ExecRunner::validate_output(int id, PartitionJobs& partition, Job& job) {
  const bool waits = context_.rules.dialect && &job != &partition.jobs.front();
  job.stage = waits ? Stage::kUnparsed : Stage::kDone;
  if (waits) return {};
  const auto valid = add_output(id, job, Pass::kValidate);
  return valid ? valid : refuse_output(job, valid.error());
}

Result<void> ExecRunner::refuse_output(Job& job, Error why) {
  if (options_.bad_records.dead_letters(RecordFault::kRefused) && is_bad_record(why))
    return on_failure(job, Outcome::kRejected, job.command ? *job.command->poll() : CommandEnd(),
                      why.message());
  job.stage = Stage::kFailed;
  why.context += "; " + context_.uncommitted(job.at, job.first());
  if (!is_bad_record(why)) return fail(why);
  job.fails_alone = job.count() == 1;
  return fail(why.with_hint(dead_letter_hint(context_.rules, job.at)));
}

/// Counts an ended job towards --max-failures, and caches its output. It is called after
/// poll_command(), and before the job log shows that the command has ended.
void ExecRunner::remember_end(int id, PartitionJobs& partition, Job& job) {
  if ((job.stage != Stage::kDone && job.stage != Stage::kSignalled) || !context_.input.find(id))
    return;
  if (job.failure && options_.max_failures) partition.on_dead_letter(job, *options_.max_failures);
  if (job_cache_ == nullptr) return;
  if (job.failure) return job_cache_->leave_out(job);
  job_cache_->keep(job, *job.command);
}

Result<void> ExecRunner::add_output(int id, Job& job, Pass pass) {
  ResultBuilder& records = results_.records;
  const ResultOrigin origin = job.origin(id);
  if (!job.command) return records.add_tombstone(origin, pass);  // It has bypassed the command.
  CommandOutput output(context_.rules, records, origin, pass);
  const std::int64_t before = records.added.results;
  job.command->rewind();
  output_.clear();
  for (bool end = false; !end;) {
    TRY_ASSIGN(const std::size_t got, job.command->read(output_));
    end = got == 0;
    TRY(output.parse(output_, end));
  }
  // A command may well make one line of a record that has several.
  const std::string& delimiter = context_.rules.delimiter;
  if (job.count() == 1 && records.added.results > before + 1 && !delimiter.empty() &&
      job.input().find(delimiter) < job.input().rfind(delimiter))
    records.warnings.warn_of_split(job.at, job.first());
  return {};
}

/// Moves the results or the dead letter of the first job's range into the transaction, or prints
/// its output, and goes on to the next range or job.
Result<void> ExecRunner::complete_front(int id, PartitionJobs& partition) {
  Job& job = partition.jobs.front();
  job.stage = Stage::kFailed;  // The job stays failed unless all of this succeeds.
  if (job.failure) {
    job.failure_unexplained = false;
    TRY(results_.dead_letter(
        {id, job.at, job.original(), *std::exchange(job.failure, std::nullopt)}));
  } else {
    TRY(results_.end_failure_streak());
    if (job.failure_unexplained && job.is_last()) warn_of_vanished_failure(context_, job);
    if (!options_.to) TRY(print_captured_output(*job.command, context_.rules.raw));
    if (options_.to)
      if (const auto added = add_output(id, job, Pass::kAdd); !added) {
        if (job_cache_ != nullptr && is_bad_record(added.error())) job_cache_->discard(job.at);
        return results_.fail_permanently(added.error());
      }
    if (!reader_.defer({id, job.at, job.next(), job.count()}))
      results_.complete(id, job.at, job.next(), job.count());
  }
  job.advance();
  job.schedule(Stage::kWaiting);
  if (job.remaining() > 0) return {};
  partition.finish(job);
  if (options_.batch > 1) spare_ = job.release_buffers();
  partition.drop_front();
  return {};
}

/// Completes the records whose printed results the reader of standard output has taken.
Result<void> ExecRunner::complete_taken() {
  using enum ReaderWatch::Runs;
  auto polled = reader_.poll(running_ > 0          ? kRunning
                             : partitions_.empty() ? kSucceeded
                                                   : kUnfinished);
  while (results_.accepts()) {
    const auto taken = reader_.next_taken();
    if (!taken) break;
    if (context_.input.find(taken->id)) {
      results_.complete(taken->id, taken->at, taken->next, taken->count);
    } else {
      context_.input.give_back(taken->count);
    }
  }
  return polled;
}

/// Asks --offsets-from before a failed job runs again or is dead-lettered, and skips the records
/// that the user's store has all the same.
Result<void> ExecRunner::resolve_unknown_outcome(int id, PartitionJobs& partition) {
  Job& job = partition.jobs.front();
  if (!job.outcome_unknown || pending_signal() != 0 || reader_.has(id)) return {};
  const bool awaits_retry = job.stage == Stage::kWaiting && job.due_ms > steady_ms();
  if (awaits_retry || job.stage == Stage::kSignalled) return {};
  const auto own = external_offsets_->ask();
  job.outcome_unknown = own && !*own;
  if (!own) job.stage = Stage::kFailed;
  TRY(own);
  if (!*own || !(*own)->contains(job.at) || (*own)->at(job.at) <= job.first()) return {};
  const TopicPartition at = job.at;
  const Offset next = (*own)->at(at);
  context_.reporter().event(
      fmt::format("{}: --offsets-from has the records below offset {}; continuing there",
                  job.name(), next.value()));
  TRY(results_.end_failure_streak());
  for (; !partition.jobs.empty(); partition.drop_front())
    context_.input.give_back(partition.jobs.front().remaining());
  context_.input.rewind(id, next);
  results_.complete(id, at, next, 0);
  return {};
}

bool ExecRunner::will_repeat(const Job& job) const {
  const bool has_run = job.command && (job.stage == Stage::kDone || job.stage == Stage::kUnparsed);
  return has_run && (job_cache_ == nullptr || !job_cache_->has(job));
}

/// Polls the commands, completes the jobs that are next in order, and commits if that is due. It
/// does all that even after an error, and returns the first one.
Result<void> ExecRunner::collect() {
  Result<void> result;
  const auto keep_first_error = [&](const Result<void>& done) {
    if (result) result = done;
  };
  launcher_.relay_daemons();
  keep_first_error(complete_taken());
  for (auto& [id, partition] : partitions_) {
    const std::int64_t now = steady_ms();
    partition.retrying = 0;
    for (auto next = partition.unblocked.begin(); next != partition.unblocked.end();) {
      Job& job = *next++->second;
      if (job.running()) {
        keep_first_error(poll_command(id, partition, job));
        remember_end(id, partition, job);
      }
      if (job.stage == Stage::kWaiting) context_.retries.check(job.attempts(), now);
      if ((job.stage == Stage::kWaiting && job.due_ms > now) || job.is_postponed())
        ++partition.retrying;
      if (job.stage == Stage::kUnparsed) keep_first_error(validate_output(id, partition, job));
      if (job.stage == Stage::kSignalled && job.due_ms <= steady_ms() && pending_signal() == 0)
        job.stage = Stage::kDone;
      if (job.stage == Stage::kFailed)
        partition.stop_serial = std::min(partition.stop_serial, job.serial);
      if (job.stage == Stage::kDone && job.is_last()) partition.finish(job);
    }
    const bool lost = !context_.input.find(id);
    while (lost && !partition.jobs.empty() && !partition.jobs.front().running()) {
      dropped_jobs_ += will_repeat(partition.jobs.front()) ? 1 : 0;
      context_.input.give_back(partition.jobs.front().remaining());
      partition.drop_front();
    }
    if (lost && partition.jobs.empty() && !in_order())
      warn_of_repeated_jobs(context_, std::exchange(dropped_jobs_, 0));
    if (!lost && !partition.jobs.empty() && results_.accepts())
      keep_first_error(resolve_unknown_outcome(id, partition));
    while (!lost && !partition.jobs.empty() && may_complete(partition.jobs.front()))
      keep_first_error(complete_front(id, partition));
    if (!partition.jobs.empty() && partition.jobs.front().stage == Stage::kFailed)
      partition.stop_serial = 0;
    report_slow_front(context_, partition);
  }
  keep_first_error(log_.flush());
  std::erase_if(partitions_, [](const auto& partition) { return partition.second.jobs.empty(); });
  const bool only_failures_wait =
      partitions_.empty() && reader_.empty() && results_.holds_dead_letters();
  const bool may_go_on = result && results_.accepts() && pending_signal() == 0;
  if (only_failures_wait && may_go_on && context_.input.is_exhausted())
    keep_first_error(results_.end_failure_streak());
  keep_first_error(results_.commit_if_due(caught_up()));
  if (options_.commits_each) keep_first_error(context_.output.commit_released());
  return result;
}

void ExecRunner::prepare_wait(WaitSet& wait) {
  launcher_.prepare_wait(wait);
  if (working()) wait.at_most(kJobPollMs);
  results_.prepare_wait(wait, caught_up());
  reader_.prepare_wait(wait);
  if (const std::int64_t ns = next_start_ns_ - steady_ns(); ns > 0) wait.at_most(ns / kNsPerMs + 1);
  const std::int64_t now = steady_ms();
  for (const auto& [id, partition] : partitions_) {
    const Job& front = partition.jobs.front();
    if (front.stage == Stage::kUnparsed) wait.at_most(0);
    if (front.stage == Stage::kDone && !front.outcome_unknown && results_.accepts() &&
        !awaits_reader(front))
      wait.at_most(0);
    for (const auto& [serial, job] : partition.unblocked) {
      if (job->running()) job->command->prepare_wait(wait, true, false);
      // The next poll frees its keys.
      if (job->stage == Stage::kDone && job->is_last()) wait.at_most(0);
      const std::int64_t due = job->due_ms + (job->stage == Stage::kNew ? options_.linger_ms : 0);
      if (due > now) wait.at_most(due - now);
    }
  }
}

Result<void> ExecRunner::finish(bool clean) {
  finishing_ = true;
  Result<void> result;
  // After a failure, only the partition that has it goes on, up to the failed job.
  for (bool in_group = true;;) {
    if (!clean || !result)
      for (auto& [id, partition] : partitions_)
        if (partition.stop_serial == INT64_MAX) partition.stop_serial = 0;
    const auto started = in_group ? start_jobs() : Result<void>();
    if (result) result = started;
    const auto goes_on = [](const auto& entry) {
      const Job& front = entry.second.jobs.front();
      return front.serial < entry.second.stop_serial || front.stage == Stage::kDone ||
             front.stage == Stage::kSignalled;
    };
    const bool may_start_jobs = started && in_group && pending_signal() == 0;
    const bool pending =
        may_start_jobs && results_.accepts() && std::ranges::any_of(partitions_, goes_on);
    const bool awaits_taking = !reader_.empty() && results_.accepts();
    if (running_ == 0 && (reader_.failed() || (!pending && !awaits_taking))) break;
    WaitSet wait;
    prepare_wait(wait);
    wait.wait();
    if (auto collected = collect(); result) result = collected;
    if (!in_group) continue;
    const auto polled = context_.input.keep_alive();
    in_group = polled.has_value();
    if (result) result = polled;
  }
  // A later job may have failed sooner, but the results end at the earliest one.
  if (stops_.size() > 1 && (result || result.error().code == Errc::kCancelled))
    result = stops_.begin()->second;
  const auto finished = results_.finish();
  if (result) result = finished;
  const bool all_is_committed = finished && results_.accepts() && reader_.empty();
  context_.input.give_back(reader_.clear());
  for (const auto& [id, partition] : partitions_)
    if (const Job& job = partition.jobs.front();
        job.fails_alone && all_is_committed && context_.input.find(id) && !context_.failed_record)
      context_.failed_record = context_.input.place(job.at, job.first());
  if (!results_.in_doubt()) poison_pills_.finish();
  for (const auto& [id, partition] : partitions_)
    dropped_jobs_ +=
        std::ranges::count_if(partition.jobs, std::bind_front(&ExecRunner::will_repeat, this));
  if (!in_order()) warn_of_repeated_jobs(context_, dropped_jobs_);
  if (clean && result && pending_signal() == 0)
    for (const auto& [id, partition] : partitions_)
      for (const Job& job : partition.jobs)
        context_.input.give_back(job.remaining());
  return result;
}

}  // namespace

std::unique_ptr<Runner> make_exec_runner(RunnerContext& context) {
  return std::make_unique<ExecRunner>(context);
}

}  // namespace spool

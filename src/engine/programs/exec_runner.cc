/// --exec without --stream, and --pipe with --batch: collects records into jobs, runs a command for
/// each, and completes the jobs of a partition in offset order. Nothing here blocks on a command or
/// a delay, so the loop keeps polling the group.

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "engine/programs/circuit_breaker.h"
#include "engine/programs/command_output.h"
#include "engine/programs/external_offsets.h"
#include "engine/programs/failure_hints.h"
#include "engine/programs/job_log.h"
#include "engine/programs/kept/finished_job_cache.h"
#include "engine/programs/partition_jobs.h"
#include "engine/programs/poison_pill_detector.h"
#include "engine/programs/program_state.h"
#include "engine/programs/result_transaction.h"
#include "engine/programs/runner.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr int kJobPollMs = 50;
/// Without -j, so many partitions are processed at once.
constexpr std::int64_t kParallelPartitions = 16;
/// With -j, a partition reads ahead until so many jobs could run, or memory forbids it. So many
/// jobs that fail in a row open the CircuitBreaker.
constexpr std::size_t kOpenJobsPerCommand = 2;
constexpr std::size_t kJobsAheadBytes = std::size_t{32} << 20;
/// The user is told of a job that keeps finished ones from being committed for so long.
constexpr std::int64_t kHoldsUpMs = 10'000;
constexpr std::size_t kNarrowPipeBytes = std::size_t{64} << 10;
constexpr std::int64_t kNsPerMs = 1'000'000;

class ExecRunner final : public Runner {
 public:
  explicit ExecRunner(RunnerContext& context)
      : context_(context),
        options_(context.rules.options),
        launcher_(options_, context.common, context.scratch_dir),
        results_(context),
        crashes_(context),
        log_(context.account(), context.reporter()) {}

  bool take(const InputRecord& record) override;
  void reject(const InputRecord& record, const Failure& why) override;
  std::int64_t lines_wanted(int id) const override;
  void take_lines(const InputLines& lines) override;
  void end_run() override {
    for (auto& [id, lane] : lanes_)
      lane.jobs.back().close();
  }
  bool accepts(int id) const override;
  bool busy(int id) const override;
  void release(int id) override { crashes_.leave(id); }
  bool idle() const override {
    return lanes_.empty() && results_.empty() && !(results_.holds_back() && context_.input.ended());
  }
  bool working() const override { return !lanes_.empty() || (!idle() && !results_.lingers()); }
  std::int64_t finished_ahead() const override {
    std::int64_t records = results_.staged_records();
    for (const auto& [id, lane] : lanes_)
      records += lane.finished_records;
    return records;
  }

  Result<void> poll() override {
    if (working()) context_.input.note_activity();
    if (!lanes_.empty()) results_.note_work();
    TRY(collect());
    offer_trial();
    return start_jobs();
  }
  void prepare_wait(WaitSet& wait) override;
  Result<void> settle() override {
    TRY(log_.open(options_.joblog));
    return results_.settle();
  }
  Result<void> finish(bool clean) override;

 private:
  using Job = QueuedJob;
  using Stage = QueuedJob::Stage;
  using Pass = ResultBuilder::Pass;

  static bool fills(const PartitionJobs& lane) {
    return !lane.jobs.empty() && lane.jobs.back().stage == Stage::kNew && !lane.jobs.back().full();
  }
  bool caught_up() const { return lanes_.empty() && !context_.input.has_records(); }
  std::int64_t commands_max() const { return options_.jobs.value_or(kParallelPartitions); }
  std::size_t open_jobs_max() const {
    return static_cast<std::size_t>(options_.jobs.value_or(0)) * kOpenJobsPerCommand;
  }
  Job& filling_job(PartitionJobs& lane, const TopicPartition& at);
  void note_added(int id, PartitionJobs& lane, Job& job);
  bool has_room(const PartitionJobs& lane, bool retries_make_room) const;
  void offer_trial();
  void count_failure(Job& job);
  void find_runnable(int id, PartitionJobs& lane, std::vector<std::pair<Job*, int>>& out);
  bool reuse(int id, Job& job);
  Result<void> start_jobs();
  Result<void> start(PartitionJobs& lane, Job& job);
  Result<void> collect();
  Result<void> poll_command(int id, PartitionJobs& lane, Job& job);
  Result<void> check_input_was_read(Job& job);
  Result<void> on_failure(Job& job, Outcome outcome, const CommandEnd& end, std::string why);
  Result<void> complete_front(int id, PartitionJobs& lane);
  void tell_of_front(PartitionJobs& lane);
  bool will_repeat(const Job& job) const;
  void warn_of_repeated_jobs(std::int64_t finished) const;
  void warn_of_vanished_failure(const Job& job);
  Result<void> settle_doubt(int id, PartitionJobs& lane);
  bool in_order() const { return !options_.jobs || options_.commits_each || own_offsets_; }
  bool awaits_commit(int id) const;
  Result<void> validate_output(int id, PartitionJobs& lane, Job& job);
  Result<void> refuse_output(Job& job, Error why);
  void note_end(int id, PartitionJobs& lane, Job& job);
  Result<void> add_output(int id, Job& job, Pass pass);

  RunnerContext& context_;
  const GroupOptions& options_;
  CommandLauncher launcher_;
  ResultTransaction results_;
  PoisonPillDetector crashes_;
  JobLog log_;
  ExternalOffsets* const own_offsets_ = context_.own_offsets;
  FinishedJobCache* const kept_ = context_.kept;
  ProgramState* const state_ = context_.output.program_state();
  std::map<int, PartitionJobs> lanes_;  ///< by assignment; none is empty
  std::int64_t serial_ = 0;
  std::int64_t running_ = 0;
  CircuitBreaker breaker_{open_jobs_max(), retry_backoff(options_)};
  std::int64_t dropped_jobs_ = 0;   ///< that will_repeat(), and are not reported yet
  std::int64_t next_start_ns_ = 0;  ///< for --rate
  bool finishing_ = false;
  bool told_unread_ = false;
  bool told_short_batch_ = false;
  bool told_outage_ = false;
  Buffer output_;
  Job::Buffers spare_;
  std::map<std::int64_t, Result<void>> stops_;  ///< the failures that end the run, by serial
};

QueuedJob& ExecRunner::filling_job(PartitionJobs& lane, const TopicPartition& at) {
  if (!fills(lane)) lane.add(options_, at, ++serial_).reuse(std::exchange(spare_, {}));
  return lane.jobs.back();
}

bool ExecRunner::take(const InputRecord& record) {
  if (const auto refusal = results_.refusal(record)) {
    reject(record, *refusal);
    return true;
  }
  results_.records.warn_if_split(record, options_.batch > 1);
  PartitionJobs& lane = lanes_[record.id];
  if (kept_ != nullptr && fills(lane) && kept_->ends_before(lane.jobs.back(), record.stored.offset))
    lane.jobs.back().close();
  Job& job = filling_job(lane, record.at);
  job.add(record, record.shown_key && results_.records.needs_keys(record.id));
  if (record.shown_key && !in_order()) lane.add_key(*record.shown_key);
  note_added(record.id, lane, job);
  return true;
}

std::int64_t ExecRunner::lines_wanted(int id) const {
  if (options_.batch == 1 || options_.dead_letter || options_.keep_metadata ||
      context_.rules.key_delimiter || (kept_ != nullptr && kept_->expects_records(id)))
    return 0;
  const auto found = lanes_.find(id);
  if (found == lanes_.end() || !fills(found->second)) return options_.batch;
  return found->second.jobs.back().lines_wanted();
}

void ExecRunner::take_lines(const InputLines& lines) {
  PartitionJobs& lane = lanes_[lines.id];
  Job& job = filling_job(lane, lines.at);
  job.add_lines(lines, context_.rules.delimiter.front());
  note_added(lines.id, lane, job);
}

void ExecRunner::note_added(int id, PartitionJobs& lane, Job& job) {
  // A job that waits for its key cannot serve as a trial.
  if (job.blockers == 0) breaker_.on_new_job(id);
  lane.recount(job);
  if (job.fills_memory() && job.count() < options_.batch && !std::exchange(told_short_batch_, true))
    context_.reporter().advice(
        fmt::format("--batch {}: a run ends after {} record{}, to bound its memory", options_.batch,
                    job.count(), job.count() == 1 ? "" : "s"));
}

void ExecRunner::reject(const InputRecord& record, const Failure& why) {
  PartitionJobs& lane = lanes_[record.id];
  Job& job = lane.add(options_, record.at, ++serial_);
  job.add(record, false);
  job.failure = why;
  job.stage = Stage::kDone;
  lane.recount(job);
}

bool ExecRunner::accepts(int id) const {
  const auto found = lanes_.find(id);
  if (found == lanes_.end() || fills(found->second)) return true;
  if (in_order()) return false;
  // What an earlier run has left unfinished is being retried, and so is not held back.
  return has_room(found->second,
                  breaker_.admits(id) || (kept_ != nullptr && kept_->next_precedes_finished(id)));
}

/// Whether the partition may add a job. With `retries_make_room`, the jobs that wait for a retry do
/// not count.
bool ExecRunner::has_room(const PartitionJobs& lane, bool retries_make_room) const {
  const std::size_t room = open_jobs_max() + (retries_make_room ? lane.retrying : 0);
  // Each has its share, so that one that is held up leaves room for the others.
  return lane.open.size() < room && lane.bytes < kJobsAheadBytes / lanes_.size();
}

/// Lets the breaker choose among the partitions whose records it holds back.
void ExecRunner::offer_trial() {
  if (in_order() || !breaker_.is_open()) return;
  std::vector<int> held;
  for (const auto& [id, lane] : lanes_) {
    const auto input = context_.input.find(id);
    if (input && input->has_records && !accepts(id) && has_room(lane, true)) held.push_back(id);
  }
  if (!held.empty() && !std::exchange(told_outage_, true))
    context_.reporter().event(
        fmt::format("-j: {} jobs in a row have failed; assuming an outage, and trying few new jobs "
                    "until one succeeds",
                    open_jobs_max()));
  breaker_.offer_trial(held, steady_ms());
}

/// An earlier run has already tried a job that comes before one that it finished.
void ExecRunner::count_failure(Job& job) {
  const bool is_retry =
      std::exchange(job.has_failed, true) || (kept_ != nullptr && kept_->precedes_finished(job));
  if (!is_retry) breaker_.on_first_failure(steady_ms());
}

/// Work that has begun is completed, unless that takes long. The rest is left to the next owner.
bool ExecRunner::busy(int id) const {
  const auto found = lanes_.find(id);
  if (results_.has(id) || found == lanes_.end()) return results_.has(id);
  const PartitionJobs& lane = found->second;
  if (std::ranges::any_of(lane.open, [](const auto& job) { return job.second->running(); }))
    return true;
  const Job& front = lane.jobs.front();
  if (front.stage == Stage::kDone || front.stage == Stage::kSignalled) return true;
  const std::int64_t starts = front.stage == Stage::kWaiting ? front.due_ms : 0;
  return front.serial <= lane.last_begun &&
         (!lane.revoked_ms || std::max(starts, steady_ms()) <= *lane.revoked_ms + kRevokedJobMs);
}

bool ExecRunner::awaits_commit(int id) const {
  return options_.commits_each &&
         (options_.state ? !results_.empty()
                         : results_.has(id) || context_.output.has_uncommitted_release(id));
}

/// A new job is ready when it is full, or its partition has no more records and --linger is over.
void ExecRunner::find_runnable(int id, PartitionJobs& lane,
                               std::vector<std::pair<Job*, int>>& out) {
  const std::int64_t now = steady_ms();
  const ProgramInput::Status p = *context_.input.find(id);
  const bool revoked = !finishing_ && p.revoking;
  const bool ended = finishing_ || p.finished;
  // What --pipe prints must not depend on when its input pauses.
  const bool pauses = p.caught_up && (!options_.pipe || context_.rules.follows ||
                                      (context_.input.pressed() && lane.jobs.size() == 1));
  lane.revoked_ms = revoked ? std::optional(lane.revoked_ms.value_or(now)) : std::nullopt;
  if (revoked && now > *lane.revoked_ms + kRevokedJobMs) return;
  for (const auto& [serial, job] : lane.open) {
    // While finishing after a failure, only the jobs before it are still needed.
    if (serial >= lane.failed || serial > lane.streak_end || (revoked && serial > lane.last_begun))
      break;
    bool ready = job->stage == Stage::kWaiting && job->due_ms <= now;
    if (job->stage == Stage::kNew)
      ready = job->full() || ended || job != &lane.jobs.back() ||
              (pauses && now >= job->due_ms + options_.linger_ms);
    if (ready && !job->doubtful && !awaits_commit(id)) out.emplace_back(job, id);
    if (in_order()) break;
  }
}

Result<void> ExecRunner::start(PartitionJobs& lane, Job& job) {
  const bool captured = options_.to || options_.pipe || options_.jobs > 1;
  job.command = launcher_.make();
  if (options_.to) job.command->line_limit = line_limit_of(context_.rules.framing);
  const bool whole = options_.commits_each || own_offsets_;
  if (context_.rules.heading) job.headed = context_.rules.heading().append(job.input());
  const std::string_view text = job.text();
  if (whole) TRY(job.command->give_whole(text));
  TRY_ASSIGN(job.written, whole ? text.size() : job.command->write_ahead(text));
  JobVariables variables = job.variables();
  if (state_) variables.state = state_->path();
  if (context_.rules.on_start) context_.rules.on_start(job.first());
  TRY(job.command->start(captured ? Command::Output::kKept : Command::Output::kOurs, variables));
  if (options_.pipe && job.input().size() > kNarrowPipeBytes) job.command->widen_pipes();
  ++running_;
  if (options_.rate) {
    // A wait is in whole milliseconds, so so much lateness is made up for.
    next_start_ns_ = std::max(next_start_ns_, steady_ns() - 2 * kNsPerMs) +
                     static_cast<std::int64_t>(1e9 / *options_.rate);
  }
  job.schedule(Stage::kRunning);
  lane.last_begun = std::max(lane.last_begun, job.serial);
  log_.running(job.serial, job.variables(), job.count(), job.due_ms);
  job.written += job.command->write(text.substr(job.written));
  if (job.written == text.size()) job.command->close_input();
  return {};
}

/// Finishes a new job with the output that an earlier run has kept, if there is any.
bool ExecRunner::reuse(int id, Job& job) {
  if (job.stage != Stage::kNew || std::exchange(job.looked_up, job.count()) == job.count())
    return false;
  job.command = kept_->reuse(job);
  if (job.command && options_.to && !add_output(id, job, Pass::kValidate)) {
    kept_->discard(job.at);
    job.command.reset();
  }
  if (!job.command) return false;
  job.schedule(Stage::kDone);
  lanes_.at(id).recount(job, job.command->shed());
  return true;
}

Result<void> ExecRunner::start_jobs() {
  if (pending_signal() != 0) return {};
  std::vector<std::pair<Job*, int>> runnable;
  for (auto& [id, lane] : lanes_) {
    if (!context_.input.find(id))
      return {};  // its commands must end first, since it may be assigned again
    TRY_ASSIGN(const bool entered, crashes_.enter(id, lane.jobs.front().at));
    if (entered) find_runnable(id, lane, runnable);
  }
  std::ranges::sort(runnable, {}, [](const auto& one) { return one.first->serial; });
  if (kept_ != nullptr) {
    std::set<int> ids;
    for (const auto& [job, id] : runnable)
      ids.insert(id);
    TRY_ASSIGN(const bool entered, kept_->enter(ids));
    if (!entered) return {};
    std::erase_if(runnable, [this](const auto& one) { return reuse(one.second, *one.first); });
  }
  const bool cautious = crashes_.cautious();
  if (cautious && running_ == 0) TRY(results_.commit());
  for (const auto& [job, id] : runnable) {
    if (running_ >= (cautious ? 1 : commands_max()) || steady_ns() < next_start_ns_) break;
    PartitionJobs& lane = lanes_.at(id);
    if (!context_.input.find(id) || (cautious && (!results_.empty() || job != &lane.jobs.front())))
      continue;
    TRY_ASSIGN(const bool ready, state_ ? state_->prepare() : true);
    if (!ready) break;
    if (const auto records = results_.narrowed()) job->limit(*records);
    if (crashes_.suspects(id)) job->limit(crashes_.limit(id));
    TRY_ASSIGN(const auto verdict,
               crashes_.begin(id, job->first(), job->count(), results_.holds_back()));
    if (verdict == PoisonPillDetector::Verdict::kRun) TRY(start(lane, *job));
    if (verdict != PoisonPillDetector::Verdict::kDeadLetter) continue;
    job->failure = PoisonPillDetector::crash();
    job->schedule(Stage::kDone);
  }
  return {};
}

/// A command need not read its input. But `read` in place of `while read` must not lose a batch.
Result<void> ExecRunner::check_input_was_read(Job& job) {
  const std::int64_t count = job.count();
  const std::size_t heading = job.text().size() - job.input().size();
  const auto [read, exactly] =
      job.records_within(std::max(job.written - job.command->unread(), heading) - heading);
  if (read == count) return {};
  const std::string what =
      fmt::format("{}: the command read only {} of the {} records of its batch",
                  context_.place(job.at, job.first()), read, count);
  if (read > 0 && exactly && !options_.pipe) {
    job.limit(read);
    if (!std::exchange(told_unread_, true))
      context_.reporter().report(
          {level_of_unread_input(options_), what + "; the others go to the next command"});
    return {};
  }
  if (options_.pipe || (count > 1 && (read + 1 < count || exactly)))
    TRY(context_.skip_unread(what, job.at, job.first()));
  if (context_.rules.on_doubt)
    context_.rules.on_doubt(KeepReason::kUnreadByProgram, job.first() + read, job.next());
  return {};
}

/// `why` is empty if the command's status says it.
Result<void> ExecRunner::on_failure(Job& job, Outcome outcome, const CommandEnd& end,
                                    std::string why) {
  using Action = ExecJob::Action;
  const Action action = job.on_failure(outcome);
  job.doubtful = own_offsets_ && action != Action::kStop;
  const std::int64_t failures = job.attempts().failures;
  if (why.empty()) why = describe_failure(end, options_, failures, context_.stdout_closed());
  switch (action) {
    case Action::kRetry:
      job.schedule(Stage::kWaiting, context_.plan_retry(job.attempts(), outcome,
                                                        context_.place(job.at, job.first()), why));
      return {};
    case Action::kRunFirstHalf:
      job.failure_unexplained = job.failure_unexplained || (options_.pipe && !end.timed_out);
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

Result<void> ExecRunner::poll_command(int id, PartitionJobs& lane, Job& job) {
  Process& command = *job.command;
  const std::string_view input = job.text();
  job.written += command.write(input.substr(job.written));
  if (job.written == input.size()) command.close_input();
  const auto& end = command.poll();
  if (!end) {
    if (options_.exec_timeout_ms && steady_ms() - job.due_ms >= *options_.exec_timeout_ms)
      command.stop(true);
    return {};
  }
  --running_;
  crashes_.survived(id, job.count());
  log_.ended(job.serial);
  // An interrupted job runs again, so the log must not show it as a success.
  const int logged =
      end->interrupted && end->status == 0 ? status::kSignal + pending_signal() : end->status;
  log_.add(job.variables(), job.count(), logged, job.due_ms);
  job.schedule(Stage::kDone);
  if (!context_.input.find(id)) return {};  // its next owner runs it again
  if (auto kept = command.kept_whole(); !kept) {
    if (kept.error().code == Errc::kTooLarge)
      return refuse_output(job, line_limit_error(options_.flag(), context_.rules.framing));
    job.stage = Stage::kFailed;
    return kept;
  }
  const Outcome outcome = outcome_of(*end, options_, context_.stopping());
  if (outcome == Outcome::kDone)
    if (auto read = check_input_was_read(job); !read) {
      job.stage = Stage::kFailed;
      return read;
    }
  context_.report_ignored_failure(*end, job.at, job.first());
  std::string().swap(job.headed);
  lane.recount(job, command.shed());
  if (outcome == Outcome::kDone) breaker_.on_success();
  if (outcome != Outcome::kDone) {
    count_failure(job);
    const bool discards =
        options_.to || (options_.pipe && (options_.may_retry() || options_.dead_letter));
    const auto printed =
        discards ? Result<void>() : print_kept_output(command, context_.rules.raw, options_.pipe);
    TRY(on_failure(job, outcome, *end, {}));
    return printed;
  }
  return options_.to ? validate_output(id, lane, job) : Result<void>();
}

/// Before it is added, because the transaction also has the results of earlier jobs.
Result<void> ExecRunner::validate_output(int id, PartitionJobs& lane, Job& job) {
  const bool waits = context_.rules.dialect && &job != &lane.jobs.front();
  job.stage = waits ? Stage::kUnparsed : Stage::kDone;
  if (waits) return {};
  const auto valid = add_output(id, job, Pass::kValidate);
  return valid ? valid : refuse_output(job, valid.error());
}

Result<void> ExecRunner::refuse_output(Job& job, Error why) {
  if (options_.bad_records.sets_aside(RecordFault::kRefused) && is_bad_record(why))
    return on_failure(job, Outcome::kRejected, *job.command->poll(), why.message());
  job.stage = Stage::kFailed;
  why.context += "; " + context_.uncommitted(job.at, job.first());
  if (!is_bad_record(why)) return fail(why);
  job.fails_alone = job.count() == 1;
  return fail(why.with_hint(dead_letter_hint(context_.rules, job.at)));
}

/// After poll_command(), and before the job log shows that the command has ended.
void ExecRunner::note_end(int id, PartitionJobs& lane, Job& job) {
  if ((job.stage != Stage::kDone && job.stage != Stage::kSignalled) || !context_.input.find(id))
    return;
  if (job.failure && options_.max_failures) lane.note_failure(job, *options_.max_failures);
  if (kept_ == nullptr) return;
  if (job.failure || job.command->poll()->has_failed_stage) return kept_->leave_out(job);
  kept_->keep(job, *job.command);
}

Result<void> ExecRunner::add_output(int id, Job& job, Pass pass) {
  ResultBuilder& records = results_.records;
  const ResultOrigin origin = job.origin(id);
  CommandOutput output(context_.rules, records, origin, pass);
  const std::int64_t before = records.added.results;
  job.command->rewind();
  output_.clear();
  for (bool end = false; !end;) {
    TRY_ASSIGN(const std::size_t got, job.command->read(output_));
    end = got == 0;
    TRY(output.take(output_, end));
  }
  // A command may well make one line of a record that has several.
  const std::string& delimiter = context_.rules.delimiter;
  if (job.count() == 1 && records.added.results > before + 1 && !delimiter.empty() &&
      job.input().find(delimiter) < job.input().rfind(delimiter))
    records.warn_of_split(job.at, job.first());
  return {};
}

void ExecRunner::warn_of_vanished_failure(const Job& job) {
  context_.reporter().warning(
      fmt::format("--pipe: the batch that ends at {} failed as a whole, but its parts succeeded "
                  "and are committed",
                  context_.place(job.at, job.next() - 1)),
      {"if the command needs a header or earlier lines, their results are wrong"});
  if (context_.rules.on_doubt)
    context_.rules.on_doubt(KeepReason::kVanishedFailure, job.next() - 1, job.next());
}

Result<void> ExecRunner::complete_front(int id, PartitionJobs& lane) {
  Job& job = lane.jobs.front();
  job.stage = Stage::kFailed;  // unless all of this succeeds
  if (job.failure) {
    job.failure_unexplained = false;
    TRY(results_.set_aside(
        {id, job.at, job.original(), *std::exchange(job.failure, std::nullopt)}));
  } else {
    TRY(results_.end_failures());
    if (job.failure_unexplained && job.is_last()) warn_of_vanished_failure(job);
    if (!options_.to) TRY(print_kept_output(*job.command, context_.rules.raw));
    if (options_.to)
      if (const auto added = add_output(id, job, Pass::kAdd); !added) {
        if (kept_ != nullptr && is_bad_record(added.error())) kept_->discard(job.at);
        return results_.spoil(added.error());
      }
    results_.complete(id, job.at, job.next(), job.count());
  }
  job.advance();
  job.schedule(Stage::kWaiting);
  if (job.remaining() > 0) return {};
  lane.finish(job);
  if (options_.batch > 1) spare_ = job.release_buffers();
  lane.drop_front();
  return {};
}

/// Before a failed batch runs again or is set aside: skips what its store has all the same.
Result<void> ExecRunner::settle_doubt(int id, PartitionJobs& lane) {
  Job& job = lane.jobs.front();
  if (!job.doubtful || job.stage == Stage::kSignalled || pending_signal() != 0 ||
      (job.stage == Stage::kWaiting && job.due_ms > steady_ms()))
    return {};
  const auto own = own_offsets_->ask();
  job.doubtful = own && !*own;
  if (!own) job.stage = Stage::kFailed;
  TRY(own);
  if (!*own || !(*own)->contains(job.at) || (*own)->at(job.at) <= job.first()) return {};
  const TopicPartition at = job.at;
  const Offset next = (*own)->at(at);
  context_.reporter().event(
      fmt::format("{}: --offsets-from has the records below offset {}; continuing there",
                  job.name(), next.value()));
  TRY(results_.end_failures());
  for (; !lane.jobs.empty(); lane.drop_front())
    context_.input.give_back(lane.jobs.front().remaining());
  context_.input.rewind(id, next);
  results_.complete(id, at, next, 0);
  return {};
}

void ExecRunner::tell_of_front(PartitionJobs& lane) {
  if (lane.jobs.empty() || lane.told_of_front || steady_ms() - lane.front_ms < kHoldsUpMs) return;
  const Job& front = lane.jobs.front();
  if (lane.last_begun <= front.serial || front.stage == Stage::kDone) return;
  const auto done = std::ranges::count(lane.jobs, Stage::kDone, &Job::stage);
  lane.told_of_front = done > 0;
  if (done > 0)
    context_.reporter().event(
        fmt::format("{} has not finished for {} s, and holds up the commit of {} later job{}",
                    context_.place(front.at, front.first()), (steady_ms() - lane.front_ms) / 1000,
                    done, done == 1 ? "" : "s"));
}

bool ExecRunner::will_repeat(const Job& job) const {
  return job.command && (job.stage == Stage::kDone || job.stage == Stage::kUnparsed) &&
         (kept_ == nullptr || !kept_->has(job));
}

/// Without a saved position, the next run repeats everything anyway.
void ExecRunner::warn_of_repeated_jobs(std::int64_t finished) const {
  const bool resumes = options_.commits() || (options_.to && !context_.rules.rerun_repeats);
  if (in_order() || !resumes) return;
  if (finished > 0)
    context_.reporter().warning(
        fmt::format("-j: {} finished job{} will run again, because an earlier job is not committed",
                    finished, finished == 1 ? "" : "s"));
}

Result<void> ExecRunner::collect() {
  Result<void> result;
  const auto note = [&](const Result<void>& done) {
    if (result) result = done;
  };
  launcher_.relay_daemons();
  for (auto& [id, lane] : lanes_) {
    const std::int64_t now = steady_ms();
    lane.retrying = 0;
    for (auto next = lane.open.begin(); next != lane.open.end();) {
      Job& job = *next++->second;
      if (job.running()) {
        note(poll_command(id, lane, job));
        note_end(id, lane, job);
      }
      if (job.stage == Stage::kWaiting) context_.retries.check(job.attempts(), now);
      if (job.stage == Stage::kWaiting && job.due_ms > now) ++lane.retrying;
      if (job.stage == Stage::kUnparsed) note(validate_output(id, lane, job));
      if (job.stage == Stage::kSignalled && job.due_ms <= steady_ms() && pending_signal() == 0)
        job.stage = Stage::kDone;
      if (job.stage == Stage::kFailed) lane.failed = std::min(lane.failed, job.serial);
      if (job.stage == Stage::kDone && job.is_last()) lane.finish(job);
    }
    const bool lost = !context_.input.find(id);
    while (lost && !lane.jobs.empty() && !lane.jobs.front().running()) {
      dropped_jobs_ += will_repeat(lane.jobs.front()) ? 1 : 0;
      context_.input.give_back(lane.jobs.front().remaining());
      lane.drop_front();
    }
    if (lost && lane.jobs.empty()) warn_of_repeated_jobs(std::exchange(dropped_jobs_, 0));
    if (!lost && !lane.jobs.empty() && results_.accepts()) note(settle_doubt(id, lane));
    while (!lost && !lane.jobs.empty() && lane.jobs.front().stage == Stage::kDone &&
           !lane.jobs.front().doubtful && !results_.full() && results_.accepts())
      note(complete_front(id, lane));
    if (!lane.jobs.empty() && lane.jobs.front().stage == Stage::kFailed) lane.failed = 0;
    tell_of_front(lane);
  }
  note(log_.flush());
  std::erase_if(lanes_, [](const auto& lane) { return lane.second.jobs.empty(); });
  if (result && lanes_.empty() && results_.holds_back() && results_.accepts() &&
      context_.input.stands() && pending_signal() == 0)
    note(results_.end_failures());
  note(results_.commit_if_due(caught_up()));
  if (options_.commits_each) note(context_.output.commit_released());
  return result;
}

void ExecRunner::prepare_wait(WaitSet& wait) {
  launcher_.prepare_wait(wait);
  if (working()) wait.at_most(kJobPollMs);
  results_.prepare_wait(wait, caught_up());
  if (const std::int64_t ns = next_start_ns_ - steady_ns(); ns > 0) wait.at_most(ns / kNsPerMs + 1);
  const std::int64_t now = steady_ms();
  for (const auto& [id, lane] : lanes_) {
    const Job& front = lane.jobs.front();
    if (front.stage == Stage::kUnparsed) wait.at_most(0);
    if (front.stage == Stage::kDone && !front.doubtful && results_.accepts()) wait.at_most(0);
    for (const auto& [serial, job] : lane.open) {
      if (job->running()) job->command->prepare_wait(wait, true, false);
      if (job->stage == Stage::kDone && job->is_last()) wait.at_most(0);  // it frees its keys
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
      for (auto& [id, lane] : lanes_)
        if (lane.failed == INT64_MAX) lane.failed = 0;
    const auto started = in_group ? start_jobs() : Result<void>();
    if (result) result = started;
    const auto goes_on = [](const auto& entry) {
      const Job& front = entry.second.jobs.front();
      return front.serial < entry.second.failed || front.stage == Stage::kDone ||
             front.stage == Stage::kSignalled;
    };
    const bool pending = started && in_group && pending_signal() == 0 && results_.accepts() &&
                         std::ranges::any_of(lanes_, goes_on);
    if (running_ == 0 && !pending) break;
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
  for (const auto& [id, lane] : lanes_)
    if (const Job& job = lane.jobs.front(); job.fails_alone && finished && results_.accepts() &&
                                            context_.input.find(id) && !context_.failed_record)
      context_.failed_record = context_.input.place(job.at, job.first());
  if (!results_.in_doubt()) crashes_.finish();
  for (const auto& [id, lane] : lanes_)
    dropped_jobs_ +=
        std::ranges::count_if(lane.jobs, std::bind_front(&ExecRunner::will_repeat, this));
  warn_of_repeated_jobs(dropped_jobs_);
  if (clean && result && pending_signal() == 0)
    for (const auto& [id, lane] : lanes_)
      for (const Job& job : lane.jobs)
        context_.input.give_back(job.remaining());
  return result;
}

}  // namespace

std::unique_ptr<Runner> make_exec_runner(RunnerContext& context) {
  return std::make_unique<ExecRunner>(context);
}

}  // namespace spool

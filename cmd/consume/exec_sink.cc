/// --exec: collects records into jobs, runs one command at a time for each partition, and commits
/// those that succeed. Output for --to and dead letters are committed in one transaction with the
/// offsets. Nothing here blocks on a command or a delay, so the loop keeps polling the group.

#include <algorithm>
#include <csignal>
#include <deque>
#include <map>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "consume/exec.h"
#include "consume/exec_job.h"
#include "consume/exec_topic.h"
#include "consume/sink.h"
#include "format/record_output.h"

namespace spool {
namespace {

constexpr int kJobPollMs = 50;
/// A job may start further commands for this long after its partition is revoked.
constexpr std::int64_t kRevokedJobMs = 10'000;
/// A supervisor may signal the command this much earlier than it signals spool.
constexpr std::int64_t kShutdownSkewMs = 250;

class ExecSink final : public Sink {
 public:
  ExecSink(SinkContext& context, std::unique_ptr<ExecTopic> topics, const std::string& scratch_dir)
      : context_(context),
        options_(context.options.group),
        subscription_(context.subscription),
        topics_(std::move(topics)),
        pool_(*options_.exec, options_.to ? std::optional(scratch_dir) : std::nullopt,
              options_.exec_timeout_ms) {}
  ~ExecSink() override {
    for (auto& [id, job] : jobs_)
      job.close_output();
  }

  bool deliver(ConsumedPartition& p, const RecordView& record, bool /*bulk*/) override {
    const auto [job, is_new] = jobs_.try_emplace(p.id, options_, p.at());
    if (is_new) queue_.push_back(p.id);
    context_.printer.print(record_context(p, record, ++context_.records),
                           job->second.add(p.record()));
    p.delivered = p.record().offset + 1;
    return true;
  }
  bool accepts(const ConsumedPartition& p) const override {
    const auto job = jobs_.find(p.id);
    return job == jobs_.end() || (job->second.stage == Stage::kFilling && !job->second.full());
  }
  bool busy(int id) const override {
    const auto job = jobs_.find(id);
    return job != jobs_.end() && job->second.stage != Stage::kFilling && !job->second.yields();
  }
  bool idle() const override { return jobs_.empty(); }
  bool working() const override {
    return pool_.running() > 0 || std::ranges::any_of(queue_, [&](int id) {
             return jobs_.at(id).stage != Stage::kFilling;
           });
  }

  Result<void> poll() override {
    const bool worked = working();
    TRY(collect());
    if (worked) context_.activity_ms = steady_ms();
    return start_jobs(false);
  }
  void prepare_wait(WaitSet& wait) override {
    pool_.add_fds(wait.fds);
    if (!idle()) wait.at_most(uncommitted_.empty() ? kJobPollMs : Committer::kPipeTickMs);
    const std::int64_t now = steady_ms();
    for (const int id : queue_)
      if (const std::int64_t left = jobs_.at(id).due_ms - now; left > 0) wait.at_most(left);
  }
  Result<void> settle() override;
  Result<void> finish(bool clean) override;

 private:
  enum class Stage : std::uint8_t {
    kFilling,     ///< in queue_; takes more records
    kWaiting,     ///< in queue_; runs again at due_ms
    kSignalled,   ///< in queue_; is dead-lettered at due_ms unless spool is signalled too
    kRunning,     ///< in pool_
    kCommitting,  ///< in uncommitted_
  };
  struct Job : ExecJob {
    using ExecJob::ExecJob;

    Stage stage = Stage::kFilling;
    std::int64_t due_ms = 0;
    std::optional<std::int64_t> revoked_ms;
    ExecEnd last;  ///< of the latest run

    /// Whether the remaining records are left to the partition's next owner.
    bool yields() const {
      return stage == Stage::kWaiting && revoked_ms && due_ms > *revoked_ms + kRevokedJobMs;
    }
    void close_output() {
      if (last.output >= 0) ::close(std::exchange(last.output, -1));
    }
  };

  void notice(const std::string& text) const {
    if (!context_.common.quiet) say(text);
  }
  bool stdout_closed() const { return !options_.to && context_.delivery.reader_gone(); }
  /// Whether commands may now fail whatever their records are.
  bool interrupted() const { return pending_signal() != 0 || stdout_closed(); }
  std::string describe_failure(const Job& job) const;
  void schedule(int id, Stage stage, std::int64_t delay_ms = 0);
  Result<void> start_jobs(bool all);
  Result<void> collect();
  Result<void> on_failure(int id);
  void complete(int id);
  void drop(int id);
  Result<void> commit_transaction();

  SinkContext& context_;
  const GroupOptions& options_;
  Subscription& subscription_;
  const std::unique_ptr<ExecTopic> topics_;
  std::map<int, Job> jobs_;  ///< by assignment
  ExecPool pool_;
  std::deque<int> queue_;        ///< oldest first
  std::deque<int> uncommitted_;  ///< jobs with output or a dead letter to commit
  std::size_t in_doubt_ = 0;     ///< so many of them are in a commit that got no answer
  std::int64_t dead_letters_ = 0;
};

std::string ExecSink::describe_failure(const Job& job) const {
  std::string text =
      job.last.timed_out
          ? fmt::format("the command timed out after {} ms", *options_.exec_timeout_ms)
          : fmt::format("the command exited with status {}", job.last.status);
  if (command_cannot_run(job.last.status)) return text + " (not found or not executable)";
  if (stdout_closed()) return text + " (standard output is closed)";
  if (options_.retries > 0 && pending_signal() == 0)
    text += fmt::format(" (attempt {} of {})", job.failures(), options_.retries + 1);
  return text;
}

void ExecSink::schedule(int id, Stage stage, std::int64_t delay_ms) {
  Job& job = jobs_.at(id);
  job.stage = stage;
  job.due_ms = steady_ms() + delay_ms;
  (stage == Stage::kCommitting ? uncommitted_ : queue_).push_back(id);
}

/// A job starts when it is full or its partition has no more records for now; with `all`, anyway.
Result<void> ExecSink::start_jobs(bool all) {
  const std::int64_t now = steady_ms();
  for (auto id = queue_.begin(); id != queue_.end() && pool_.room() && pending_signal() == 0;) {
    Job& job = jobs_.at(*id);
    const ConsumedPartition* const p = subscription_.find(*id);
    const bool revoked = !all && p != nullptr && p->state == ConsumedPartition::State::kRevoking;
    job.revoked_ms = revoked ? std::optional(job.revoked_ms.value_or(now)) : std::nullopt;
    if (p == nullptr) {
      context_.records -= job.remaining();
      drop(*id);
    } else if (job.due_ms > now || job.yields() ||
               (job.stage == Stage::kFilling && !all && !job.full() && !p->caught_up)) {
      ++id;
      continue;
    } else if (job.stage == Stage::kSignalled) {
      schedule(*id, Stage::kCommitting);
    } else {
      TRY(pool_.start(*id, job.input()));
      job.stage = Stage::kRunning;
    }
    id = queue_.erase(id);
  }
  return {};
}

void ExecSink::drop(int id) {
  jobs_.at(id).close_output();
  jobs_.erase(id);
}

/// The job's current range has been processed or dead-lettered.
void ExecSink::complete(int id) {
  Job& job = jobs_.at(id);
  job.close_output();
  if (job.last.status != 0) {
    ++dead_letters_;
    notice(fmt::format("{} offset {}: {}; sent to '{}'", job.name(), job.first().value(),
                       describe_failure(job), *options_.dead_letter));
  }
  if (ConsumedPartition* const p = subscription_.find(id)) {
    p->processed = job.next();
    context_.committer.done(id, job.next());
    subscription_.consume_skipped(*p);
  }
  job.advance();
  if (job.remaining() > 0) {
    schedule(id, Stage::kWaiting);
  } else {
    drop(id);
  }
}

Result<void> ExecSink::on_failure(int id) {
  using Action = ExecJob::Action;
  Job& job = jobs_.at(id);
  job.close_output();
  switch (interrupted() ? Action::kStop : job.on_failure(job.last.status)) {
    case Action::kRetry:
      notice(fmt::format("{} offset {}: {}; retrying in {} ms", job.name(), job.first().value(),
                         describe_failure(job), job.retry_delay_ms()));
      schedule(id, Stage::kWaiting, job.retry_delay_ms());
      return {};
    case Action::kRunFirstHalf:
      schedule(id, Stage::kWaiting);
      return {};
    case Action::kDeadLetter:
      if (const int n = job.last.status - status::kSignal;
          n == SIGINT || n == SIGTERM || n == SIGHUP) {
        schedule(id, Stage::kSignalled, kShutdownSkewMs);
      } else {
        schedule(id, Stage::kCommitting);
      }
      return {};
    case Action::kStop:
      break;
  }
  const std::string message = fmt::format("--exec: {}; {} is not committed from offset {}",
                                          describe_failure(job), job.name(), job.first().value());
  drop(id);
  return fail(Errc::kCancelled, message);
}

Result<void> ExecSink::collect() {
  Result<void> result;
  for (const ExecEnd& end : pool_.step()) {
    jobs_.at(end.lane).last = end;
    if (end.status != 0) {
      if (auto handled = on_failure(end.lane); result) result = handled;
    } else if (options_.to) {
      schedule(end.lane, Stage::kCommitting);
    } else {
      complete(end.lane);
    }
  }
  const auto committed = commit_transaction();
  return result ? committed : result;
}

Result<void> ExecSink::settle() {
  if (in_doubt_ == 0) return {};
  TRY_ASSIGN(const bool committed, topics_->producer().settle());
  for (std::size_t n = std::exchange(in_doubt_, 0); committed && n > 0; --n) {
    complete(uncommitted_.front());
    uncommitted_.pop_front();
  }
  return {};
}

/// Commits outputs, dead letters and their offsets. During a rebalance they are kept.
Result<void> ExecSink::commit_transaction() {
  if (uncommitted_.empty()) return {};
  TRY(settle());
  // The next owner of a lost partition runs its command again.
  std::erase_if(uncommitted_, [&](int id) {
    if (subscription_.find(id) != nullptr) return false;
    drop(id);
    return true;
  });
  Producer& producer = topics_->producer();
  if (uncommitted_.empty()) return producer.abort_transaction();
  // An older offset that was committed after a transaction in doubt would rewind the group, and the
  // transaction's records could be written twice. So older offsets go first.
  const auto flushed = [&](int id) { return context_.committer.up_to_date(id, Extent::kTaken); };
  if (!std::ranges::all_of(uncommitted_, flushed)) TRY(context_.committer.commit_now());
  if (!std::ranges::all_of(uncommitted_, flushed)) return {};
  producer.discard();
  std::vector<LaneCommit> commits;
  for (const int id : uncommitted_) {
    const Job& job = jobs_.at(id);
    TRY(job.last.status == 0 ? topics_->hold(job.last.output)
                             : topics_->hold_dead_letter(job, job.last.status));
    commits.push_back({id, job.next()});
  }
  const auto done = context_.committer.commit_by(
      commits, [&](const auto& all) { return subscription_.commit(all, &producer); });
  if (!done) {
    in_doubt_ = uncommitted_.size();
    return done.error().code == Errc::kRebalancing ? Result<void>() : done;
  }
  for (const int id : std::exchange(uncommitted_, {}))
    complete(id);
  return {};
}

Result<void> ExecSink::finish(bool clean) {
  Result<void> result;
  bool in_group = true;
  for (std::int64_t since = steady_ms();;) {
    if (clean && result) result = start_jobs(true);
    const bool active =
        pool_.running() > 0 || (clean && result && pending_signal() == 0 && !queue_.empty());
    if (!active && (!result || uncommitted_.empty())) break;
    WaitSet wait;
    prepare_wait(wait);
    wait.wait();
    if (active) since = steady_ms();
    if (auto collected = collect(); result) result = collected;
    if (in_group && !idle()) {
      const auto polled = subscription_.poll_group();
      in_group = polled.has_value();
      if (result) result = polled;
    }
    if (result && !active && !uncommitted_.empty() &&
        (steady_ms() - since > kFinalCommitMs || signal_overdue())) {
      const Result<void> timed_out =
          fail(Errc::kTimeout,
               "the group is rebalancing: the output of the last commands is not stored and "
               "their offsets are not committed; run again to retry");
      result = timed_out;  // GCC 12 reports a false overread for a move
    }
  }
  if (topics_) (void)topics_->producer().close();  // all that counts is committed
  if (dead_letters_ > 0)
    notice(fmt::format("{} record{} dead-lettered to '{}'", dead_letters_,
                       dead_letters_ == 1 ? "" : "s", *options_.dead_letter));
  return result;
}

}  // namespace

Result<std::unique_ptr<Sink>> make_exec_sink(SinkContext& context, Backend& backend) {
  std::unique_ptr<ExecTopic> topics;
  if (context.options.group.to || context.options.group.dead_letter) {
    TRY_ASSIGN(topics, ExecTopic::open(backend, context.options));
  }
  return std::make_unique<ExecSink>(context, std::move(topics), backend.scratch_dir());
}

}  // namespace spool

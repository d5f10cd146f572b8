/// --exec: collects records into jobs, runs one command at a time for each partition, and commits
/// those that succeed. With --to, their output is committed in the same transaction.

#include <algorithm>
#include <deque>
#include <map>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "consume/exec.h"
#include "consume/exec_topic.h"
#include "consume/sink.h"
#include "format/record_output.h"

namespace spool {
namespace {

constexpr std::size_t kJobBytesMax = std::size_t{4} << 20;
constexpr int kJobPollMs = 50;

class ExecSink final : public Sink {
 public:
  ExecSink(SinkContext& context, std::unique_ptr<ExecTopic> to, const std::string& scratch_dir)
      : context_(context),
        subscription_(context.subscription),
        to_(std::move(to)),
        pool_(*context.options.group.exec, to_ ? std::optional(scratch_dir) : std::nullopt) {}
  ~ExecSink() override {
    for (const ExecEnd& end : outputs_)
      ::close(end.output);
  }

  bool deliver(ConsumedPartition& p, bool /*bulk*/) override {
    Job& job = jobs_[p.id];
    if (job.records++ == 0) {
      job.partition = p.name();
      job.first = p.record().offset;
      queue_.push_back(p.id);
    }
    context_.printer.print(record_context(p, ++context_.records), job.input);
    p.delivered = p.record().offset + 1;
    return true;
  }
  bool accepts(const ConsumedPartition& p) const override {
    const auto job = jobs_.find(p.id);
    return job == jobs_.end() || !(job->second.started || full(job->second));
  }
  bool busy(int id) const override { return jobs_.contains(id) && jobs_.at(id).started; }
  bool idle() const override { return jobs_.empty(); }

  Result<void> poll() override {
    TRY(collect());
    return start_jobs(false);
  }
  void prepare_wait(WaitSet& wait) override {
    pool_.add_fds(wait.fds);
    if (!idle()) wait.at_most(outputs_.empty() ? kJobPollMs : Committer::kPipeTickMs);
  }
  Result<void> settle() override;
  Result<void> finish(bool clean) override;

 private:
  /// The records for one run of the command. It lasts until they are processed.
  struct Job {
    std::string partition;
    Offset first;
    std::string input;
    std::int64_t records = 0;
    bool started = false;
  };

  bool full(const Job& job) const {
    return job.records >= context_.options.group.batch || job.input.size() >= kJobBytesMax;
  }
  Result<void> start_jobs(bool all);
  Result<void> collect();
  void complete(const ExecEnd& end, bool succeeded);
  Result<void> commit_outputs();

  SinkContext& context_;
  Subscription& subscription_;
  const std::unique_ptr<ExecTopic> to_;
  ExecPool pool_;
  std::map<int, Job> jobs_;      ///< by assignment
  std::deque<int> queue_;        ///< jobs that have not started, oldest first
  std::deque<ExecEnd> outputs_;  ///< commands whose output is not committed yet
  std::size_t in_doubt_ = 0;     ///< so many outputs are in a commit that got no answer
};

/// A job starts when it is full or its partition has no more records for now; with `all`, anyway.
Result<void> ExecSink::start_jobs(bool all) {
  for (auto id = queue_.begin(); id != queue_.end() && pool_.room() && pending_signal() == 0;) {
    Job& job = jobs_.at(*id);
    const ConsumedPartition* const p = subscription_.find(*id);
    if (p == nullptr) {
      context_.records -= job.records;
      jobs_.erase(*id);
    } else if (all || full(job) || p->caught_up) {
      TRY(pool_.start(*id, std::move(job.input), job.first, p->delivered));
      job.started = true;
    } else {
      ++id;
      continue;
    }
    id = queue_.erase(id);
  }
  return {};
}

void ExecSink::complete(const ExecEnd& end, bool succeeded) {
  if (end.output >= 0) ::close(end.output);
  jobs_.erase(end.lane);
  ConsumedPartition* const p = subscription_.find(end.lane);
  if (p == nullptr || !succeeded) return;
  p->processed = end.next;
  context_.committer.done(p->id, end.next);
  subscription_.consume_skipped(*p);
}

Result<void> ExecSink::collect() {
  Result<void> result;
  for (const ExecEnd& end : pool_.step()) {
    if (end.status != 0 && result)
      result =
          fail(Errc::kCancelled,
               fmt::format(
                   "--exec: the command exited with status {}; {} is not committed from offset {}",
                   end.status, jobs_.at(end.lane).partition, end.first.value()));
    if (end.status == 0 && to_) {
      outputs_.push_back(end);
    } else {
      complete(end, end.status == 0);
    }
  }
  const auto committed = commit_outputs();
  return result ? committed : result;
}

Result<void> ExecSink::settle() {
  if (in_doubt_ == 0) return {};
  TRY_ASSIGN(const bool committed, to_->producer().settle());
  for (std::size_t n = std::exchange(in_doubt_, 0); committed && n > 0; --n) {
    complete(outputs_.front(), true);
    outputs_.pop_front();
  }
  return {};
}

/// Commits the outputs and their offsets in one transaction. During a rebalance they are kept.
Result<void> ExecSink::commit_outputs() {
  if (outputs_.empty()) return {};
  TRY(settle());
  // The next owner of a lost partition runs its command again.
  std::erase_if(outputs_, [&](const ExecEnd& end) {
    if (subscription_.find(end.lane) != nullptr) return false;
    complete(end, false);
    return true;
  });
  Producer& producer = to_->producer();
  if (outputs_.empty()) return producer.abort_transaction();
  producer.discard();
  std::vector<LaneCommit> commits;
  for (const ExecEnd& end : outputs_) {
    TRY(to_->hold(end.output));
    commits.push_back({end.lane, end.next});
  }
  const auto done = context_.committer.commit_by(
      commits, [&](const auto& all) { return subscription_.commit(all, &producer); });
  if (!done) {
    in_doubt_ = outputs_.size();
    return done.error().code == Errc::kRebalancing ? Result<void>() : done;
  }
  for (const ExecEnd& end : std::exchange(outputs_, {}))
    complete(end, true);
  return {};
}

Result<void> ExecSink::finish(bool clean) {
  Result<void> result;
  for (std::int64_t since = steady_ms();;) {
    if (clean && result) result = start_jobs(true);
    if (pool_.running() == 0 && (!result || outputs_.empty())) break;
    WaitSet wait;
    prepare_wait(wait);
    wait.wait();
    if (pool_.running() > 0) since = steady_ms();
    if (auto collected = collect(); result) result = collected;
    if (pool_.running() > 0 || !result || outputs_.empty()) continue;
    result = subscription_.poll_group();
    if (result && (steady_ms() - since > kFinalCommitMs || signal_overdue()))
      result = fail(Errc::kTimeout,
                    "the group is rebalancing: the output of the last commands is not stored and "
                    "their offsets are not committed; run again to retry");
  }
  if (to_) (void)to_->producer().close();  // all that counts is committed
  return result;
}

}  // namespace

Result<std::unique_ptr<Sink>> make_exec_sink(SinkContext& context, Backend& backend) {
  std::unique_ptr<ExecTopic> to;
  if (context.options.group.to) {
    TRY_ASSIGN(to, ExecTopic::open(backend, context.options));
  }
  return std::make_unique<ExecSink>(context, std::move(to), backend.scratch_dir());
}

}  // namespace spool

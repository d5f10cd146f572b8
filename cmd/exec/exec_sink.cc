/// --exec without --stream: collects records into jobs, runs a command for each, and completes the
/// jobs of a partition in offset order. Nothing here blocks on a command or a delay, so the loop
/// keeps polling the group.

#include <algorithm>
#include <list>
#include <map>
#include <unistd.h>
#include <unordered_set>
#include <utility>

#include <fmt/format.h>

#include "consume/sink.h"
#include "exec/crash_count.h"
#include "exec/job.h"
#include "exec/results.h"
#include "format/record_output.h"

namespace spool {
namespace {

constexpr int kJobPollMs = 50;
/// Without -j, so many partitions are processed at once.
constexpr std::int64_t kParallelPartitions = 16;
/// With -j, a partition reads this far ahead of a slow job or a busy key.
constexpr std::size_t kJobsAheadPerCommand = 8;
constexpr std::size_t kJobsAheadBytes = std::size_t{32} << 20;
/// Each finished job that waits for an earlier one has two descriptors.
constexpr std::size_t kJobsAheadMax = 256;

class ExecSink final : public Sink {
 public:
  ExecSink(SinkContext& context, Backend& backend)
      : context_(context),
        options_(context.options.group),
        runner_(options_, backend.scratch_dir()),
        results_(context, backend),
        crashes_(context) {}

  bool deliver(ConsumedPartition& p, const RecordView& record, bool /*bulk*/) override {
    Lane& lane = lanes_[p.id];
    if (!fills(lane)) {
      lane.emplace_back(options_, p.at(), ++serial_);
      ++jobs_;
    }
    Job& job = lane.back();
    bytes_ -= job.bytes();
    context_.printer.print(record_context(p, record, ++context_.records),
                           job.add(p.record(), record));
    bytes_ += job.bytes();
    p.delivered = p.record().offset + 1;
    return true;
  }
  bool accepts(const ConsumedPartition& p) const override {
    const auto lane = lanes_.find(p.id);
    if (lane == lanes_.end() || fills(lane->second)) return true;
    const auto commands = static_cast<std::size_t>(options_.jobs.value_or(0));
    return bytes_ < kJobsAheadBytes && lane->second.size() < commands * kJobsAheadPerCommand &&
           jobs_ < commands + kJobsAheadMax;
  }
  bool busy(int id) const override {
    const auto lane = lanes_.find(id);
    return results_.has(id) ||
           (lane != lanes_.end() && std::ranges::any_of(lane->second, &Job::holds_partition) &&
            (!lane->second.front().yields() || std::ranges::any_of(lane->second, &Job::running)));
  }
  bool idle() const override { return lanes_.empty() && results_.empty(); }
  bool working() const override { return !idle(); }

  Result<void> poll() override {
    if (working()) context_.activity_ms = steady_ms();
    TRY(collect());
    return start_jobs();
  }
  void prepare_wait(WaitSet& wait) override;
  Result<void> settle() override { return results_.settle(); }
  Result<void> finish(bool clean) override;

 private:
  enum class Stage : std::uint8_t {
    kNew,      ///< has not run, and may take more records
    kWaiting,  ///< runs again at due_ms
    kRunning,
    kSignalled,  ///< is dead-lettered at due_ms, unless spool is signalled too
    kDone,       ///< waits for the earlier jobs of its partition
    kFailed,     ///< ends the consumer
  };
  struct Job : ExecJob {
    Job(const GroupOptions& options, TopicPartition partition, std::int64_t number)
        : ExecJob(options, std::move(partition)), serial(number) {}

    const std::int64_t serial;
    Stage stage = Stage::kNew;
    std::int64_t due_ms = steady_ms();  ///< while it runs: when it started
    std::optional<std::int64_t> revoked_ms;
    std::unique_ptr<Command> command;  ///< of the latest run
    std::size_t written = 0;
    CommandEnd last;

    bool running() const { return stage == Stage::kRunning; }
    bool holds_partition() const { return stage != Stage::kNew; }
    /// Whether the remaining records are left to the partition's next owner.
    bool yields() const {
      return stage == Stage::kWaiting && revoked_ms && due_ms > *revoked_ms + kRevokedJobMs;
    }
  };
  using Lane = std::list<Job>;

  static bool fills(const Lane& lane) {
    return !lane.empty() && lane.back().stage == Stage::kNew && !lane.back().full();
  }
  std::int64_t commands_max() const { return options_.jobs.value_or(kParallelPartitions); }
  static void schedule(Job& job, Stage stage, std::int64_t delay_ms = 0) {
    job.stage = stage;
    job.due_ms = steady_ms() + delay_ms;
  }
  void find_runnable(ConsumedPartition& p, Lane& lane, std::vector<std::pair<Job*, int>>& out);
  Result<void> start_jobs();
  Result<void> start(Job& job);
  Result<void> collect();
  Result<void> poll_command(int id, Job& job);
  void check_input_was_read(Job& job);
  Result<void> on_failure(Job& job);
  Result<void> complete_front(int id, Lane& lane);
  Result<void> add_output(Job& job, bool send);
  Result<void> print_output(Job& job);
  void drop_front(Lane& lane);

  SinkContext& context_;
  const GroupOptions& options_;
  CommandRunner runner_;
  Results results_;
  CrashCount crashes_;
  std::map<int, Lane> lanes_;  ///< by assignment; none is empty
  std::int64_t serial_ = 0;
  std::size_t jobs_ = 0;
  std::size_t bytes_ = 0;
  std::int64_t running_ = 0;
  bool finishing_ = false;
  bool told_unread_ = false;
  Buffer output_;
};

void ExecSink::drop_front(Lane& lane) {
  bytes_ -= lane.front().bytes();
  --jobs_;
  lane.pop_front();
}

/// A new job is ready when it is full, or its partition has no more records and --linger is over.
/// It waits for all earlier jobs that have one of its keys.
void ExecSink::find_runnable(ConsumedPartition& p, Lane& lane,
                             std::vector<std::pair<Job*, int>>& out) {
  const std::int64_t now = steady_ms();
  const bool revoked = !finishing_ && p.state == ConsumedPartition::State::kRevoking;
  const bool ended = finishing_ || p.finished || context_.counted();
  // While finishing after a failure, only the jobs before it are still needed.
  const auto failed = std::ranges::find(lane, Stage::kFailed, &Job::stage);
  const auto last_begun = std::ranges::find_if(lane.rbegin(), lane.rend(), &Job::holds_partition);
  std::unordered_set<std::size_t> taken;
  for (auto job = lane.begin(); job != (revoked ? last_begun.base() : lane.end()); ++job) {
    if (job == failed) break;
    job->revoked_ms = revoked ? std::optional(job->revoked_ms.value_or(now)) : std::nullopt;
    if (job->stage == Stage::kDone && job->is_last()) continue;
    bool ready = job->stage == Stage::kWaiting && job->due_ms <= now && !job->yields();
    if (job->stage == Stage::kNew)
      ready = job->full() || ended || (p.caught_up && now >= job->due_ms + options_.linger_ms);
    if (lane.size() > 1) {
      for (const std::size_t key : job->keys())
        ready = taken.insert(key).second && ready;
    }
    if (ready) out.emplace_back(&*job, p.id);
  }
}

Result<void> ExecSink::start(Job& job) {
  const bool captured = options_.to || options_.jobs > 1;
  job.command = std::make_unique<Command>(runner_);
  TRY(job.command->start(captured ? Command::Output::kKept : Command::Output::kOurs,
                         job.variables()));
  ++running_;
  schedule(job, Stage::kRunning);
  job.written = job.command->write(job.input());
  if (job.written == job.input().size()) job.command->close_input();
  return {};
}

Result<void> ExecSink::start_jobs() {
  if (pending_signal() != 0 || running_ >= commands_max()) return {};
  std::vector<std::pair<Job*, int>> runnable;
  for (auto& [id, lane] : lanes_) {
    ConsumedPartition* const p = context_.subscription.find(id);
    if (p == nullptr) return {};  // its commands must end first, since it may be assigned again
    TRY_ASSIGN(const bool entered, crashes_.enter(*p));
    if (entered) find_runnable(*p, lane, runnable);
  }
  std::ranges::sort(runnable, {}, [](const auto& one) { return one.first->serial; });
  const bool cautious = crashes_.cautious();
  if (cautious && running_ == 0) TRY(results_.commit());
  for (const auto& [job, id] : runnable) {
    if (running_ >= (cautious ? 1 : commands_max())) break;
    ConsumedPartition* const p = context_.subscription.find(id);
    if (p == nullptr || (cautious && (!results_.empty() || job != &lanes_.at(id).front())))
      continue;
    if (crashes_.suspects(id)) job->limit(crashes_.limit(id));
    TRY_ASSIGN(const auto verdict, crashes_.begin(*p, job->first(), job->count()));
    if (verdict == CrashCount::Verdict::kRun) TRY(start(*job));
    if (verdict != CrashCount::Verdict::kDeadLetter) continue;
    job->command.reset();
    job->last = CrashCount::crash();
    schedule(*job, Stage::kDone);
  }
  return {};
}

/// A command need not read its input. But `read` in place of `while read` must not lose a batch.
void ExecSink::check_input_was_read(Job& job) {
  const std::int64_t count = job.count();
  const auto [read, exactly] = job.records_within(job.written - job.command->unread());
  if (count == 1 || read + (exactly ? 0 : 1) >= count) return;
  const bool again = read > 0 && exactly;
  if (again) job.limit(read);
  if (again && std::exchange(told_unread_, true)) return;
  say(fmt::format(
      "warning: {} offset {}: the command read only {} of the {} records of its batch; {}",
      job.name(), job.first().value(), read, count,
      again ? "the others go to the next command" : "all count as processed"));
}

Result<void> ExecSink::on_failure(Job& job) {
  using Action = ExecJob::Action;
  switch (interrupted(context_) ? Action::kStop : job.on_failure(job.last)) {
    case Action::kRetry: {
      const std::int64_t delay_ms = retry_delay_ms(options_, job.failures());
      context_.notice(fmt::format("{} offset {}: {}; retrying in {} ms", job.name(),
                                  job.first().value(),
                                  describe_failure(context_, job.last, job.failures()), delay_ms));
      schedule(job, Stage::kWaiting, delay_ms);
      return {};
    }
    case Action::kRunFirstHalf:
      schedule(job, Stage::kWaiting);
      return {};
    case Action::kDeadLetter:
      schedule(job, job.last.by_shutdown_signal() ? Stage::kSignalled : Stage::kDone,
               kShutdownSkewMs);
      return {};
    case Action::kStop:
      break;
  }
  schedule(job, Stage::kFailed);
  return fail(Errc::kCancelled, fmt::format("--exec: {}; {} is not committed from offset {}",
                                            describe_failure(context_, job.last, job.failures()),
                                            job.name(), job.first().value()));
}

Result<void> ExecSink::poll_command(int id, Job& job) {
  Command& command = *job.command;
  const std::string_view input = job.input();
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
  job.last = *end;
  schedule(job, Stage::kDone);
  if (context_.subscription.find(id) == nullptr) return {};  // its next owner runs it again
  if (auto kept = command.kept_whole(); !kept) {
    job.stage = Stage::kFailed;
    return kept;
  }
  if (end->status == 0) {
    check_input_was_read(job);
    return {};
  }
  const auto printed = options_.to ? Result<void>() : print_output(job);
  TRY(on_failure(job));
  return printed;
}

Result<void> ExecSink::print_output(Job& job) {
  for (;;) {
    output_.clear();
    TRY_ASSIGN(const std::size_t got, job.command->read(output_));
    if (got == 0) return {};
    if (!(context_.options.raw ? write_all(STDOUT_FILENO, output_.text())
                               : write_shown(output_.text())))
      return fail(system_error(errno, "cannot write to stdout"));
  }
}

Result<void> ExecSink::add_output(Job& job, bool send) {
  TRY_ASSIGN(Framer framer, results_.framer());
  framer.begin_file("--exec");
  Results::Origin origin{job.at.partition, options_.keep_metadata ? &job.original() : nullptr};
  job.command->rewind();
  output_.clear();
  for (bool first = true, end = false; !end; first = false) {
    TRY_ASSIGN(const std::size_t got, job.command->read(output_));
    end = got == 0;
    if (end && first) break;  // it has printed nothing, which is no empty record
    std::size_t used = 0;
    for (ParsedRecord record;;) {
      TRY_ASSIGN(const Framer::Step step, framer.next(output_.text().substr(used), end, record));
      origin.same_key = !record.partition || !record.key_given || job.has_key(record.key);
      if (step.got == Framer::Got::kRecord) TRY(results_.add(record, framer, origin, send));
      used += step.consumed;
      if (step.got == Framer::Got::kNeedMore || step.got == Framer::Got::kEnd) break;
    }
    output_.consume_front(used);
  }
  return {};
}

Result<void> ExecSink::complete_front(int id, Lane& lane) {
  Job& job = lane.front();
  job.stage = Stage::kFailed;  // unless all of this succeeds
  if (!job.command) {
    TRY(results_.add_dead_letter(job.at, job.original(), job.last, CrashCount::kCrashesMax,
                                 CrashCount::describe()));
  } else if (job.last.status != 0) {
    TRY(results_.add_dead_letter(job.at, job.original(), job.last, job.failures(),
                                 describe_failure(context_, job.last, job.failures())));
  } else if (options_.to) {
    // Validated first, because the transaction also has the results of earlier jobs.
    if (auto valid = add_output(job, false); !valid) {
      valid.error().context +=
          fmt::format("; {} is not committed from offset {}", job.name(), job.first().value());
      return valid;
    }
    if (const auto added = add_output(job, true); !added) return results_.spoil(added.error());
  } else {
    TRY(print_output(job));
  }
  results_.complete(id, job.next(), job.command && job.last.status == 0 ? job.count() : 0);
  job.advance();
  schedule(job, Stage::kWaiting);
  if (job.remaining() == 0) drop_front(lane);
  return {};
}

Result<void> ExecSink::collect() {
  Result<void> result;
  const auto note = [&](const Result<void>& done) {
    if (result) result = done;
  };
  runner_.relay_daemons();
  for (auto& [id, lane] : lanes_) {
    for (Job& job : lane) {
      if (job.running()) note(poll_command(id, job));
      if (job.stage == Stage::kSignalled && job.due_ms <= steady_ms() && pending_signal() == 0)
        job.stage = Stage::kDone;
    }
    const bool lost = context_.subscription.find(id) == nullptr;
    while (lost && !lane.empty() && !lane.front().running()) {
      context_.give_back(lane.front().remaining());
      drop_front(lane);
    }
    while (!lost && !lane.empty() && lane.front().stage == Stage::kDone && results_.accepts())
      note(complete_front(id, lane));
  }
  std::erase_if(lanes_, [](const auto& lane) { return lane.second.empty(); });
  const bool pauses = lanes_.empty() && !context_.has_input();
  if (results_.due() || !results_.accepts() || pauses) note(results_.commit());
  return result;
}

void ExecSink::prepare_wait(WaitSet& wait) {
  runner_.prepare_wait(wait);
  if (!idle()) wait.at_most(results_.empty() ? kJobPollMs : Committer::kPipeTickMs);
  const std::int64_t now = steady_ms();
  for (const auto& [id, lane] : lanes_) {
    if (lane.front().stage == Stage::kDone && results_.accepts()) wait.at_most(0);
    for (const Job& job : lane) {
      if (job.running()) job.command->prepare_wait(wait, true, false);
      const std::int64_t due = job.due_ms + (job.stage == Stage::kNew ? options_.linger_ms : 0);
      if (due > now) wait.at_most(due - now);
    }
  }
}

Result<void> ExecSink::finish(bool clean) {
  finishing_ = true;
  Result<void> result;
  // After a failure, only the partition that has it goes on, up to the failed job.
  for (bool in_group = true;;) {
    if (!clean || !result)
      for (auto& [id, lane] : lanes_)
        if (std::ranges::count(lane, Stage::kFailed, &Job::stage) == 0)
          for (Job& job : lane)
            if (job.stage == Stage::kNew || job.stage == Stage::kWaiting)
              job.stage = Stage::kFailed;
    const auto started = in_group ? start_jobs() : Result<void>();
    if (result) result = started;
    const bool pending = started && in_group && pending_signal() == 0 && results_.accepts() &&
                         std::ranges::any_of(lanes_, [](const auto& lane) {
                           return lane.second.front().stage != Stage::kFailed;
                         });
    if (running_ == 0 && !pending) break;
    WaitSet wait;
    prepare_wait(wait);
    wait.wait();
    if (auto collected = collect(); result) result = collected;
    if (!in_group) continue;
    const auto polled = context_.subscription.poll_group();
    in_group = polled.has_value();
    if (result) result = polled;
  }
  if (auto finished = results_.finish(); result) result = finished;
  if (!results_.in_doubt()) crashes_.finish();
  if (clean && result && pending_signal() == 0)
    for (const auto& [id, lane] : lanes_)
      for (const Job& job : lane)
        context_.give_back(job.remaining());
  return result;
}

}  // namespace

std::unique_ptr<Sink> make_exec_sink(SinkContext& context, Backend& backend) {
  return std::make_unique<ExecSink>(context, backend);
}

}  // namespace spool

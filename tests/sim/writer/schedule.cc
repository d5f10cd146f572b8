#include "schedule.h"

#include <fmt/ranges.h>

#include "backend/resume/checkpoint.h"
#include "backups.h"
#include "directory_topic.h"
#include "nemesis.h"
#include "worker.h"

namespace spool::sim {
namespace {

using enum Fault;

const std::string kResend = "--resend-doubtful";
const std::string kSkip = "--skip-doubtful";
/// The source of a follower grows, and faults happen, for this long.
constexpr std::int64_t kBusyMs = 4 * kSecond;
/// Longer than any outage and the retries after it.
constexpr std::int64_t kCatchUpMs = 2000 * kSecond;
/// Longer than metadata.max.age.ms, an election and an idle command's longest sleep together.
constexpr std::int64_t kRefreshMs = 90 * kSecond;
/// Longer than a restart, or a transaction's timeout and its markers.
constexpr std::int64_t kSettleMs = 100 * kSecond;
/// Of the batches of a target that refuses long records.
constexpr int kLimitBytes = 300;

bool mentions(const std::string& said, std::string_view text) {
  return said.find(text) != std::string::npos;
}

class Schedule {
 public:
  Schedule(World& world, const Plan& plan, const std::string& folder);
  /// Returns the ending.
  std::string run();

 private:
  void grow(int count) { source_->append(world_.pick(0, source_->streams() - 1), count); }
  void allow_repeat(const std::string& batch);
  void note_reopened_abort(kafka::TxnProducer producer);
  void grow_all();
  void feed_follower(std::int64_t& busy_ms);
  /// `probes` is the index of the first record of probe_partitions().
  void watch_follower(std::int64_t patience_ms, std::optional<std::size_t> probes = {});
  void probe_partitions();
  [[nodiscard]] int execute(std::vector<std::string> words);
  /// Whether it ended with everything copied.
  bool run_command(bool follow, bool faulty);
  /// A record that the running command should have copied by now.
  [[nodiscard]] std::optional<std::string> missing_among(std::size_t records);
  [[nodiscard]] std::int64_t stored();
  void judge_counters(std::int64_t stored_before, bool alone);
  void run_until_done();
  std::string run_transaction();
  std::string run_without_hanging();
  std::string run_with_refusals();
  void restore_backup();
  std::string run_with_backups();
  void judge_messages(const std::string& said);
  void judge_conflict(const std::string& said);
  [[nodiscard]] bool conflict_is_justified() const;

  World& world_;
  const Plan& plan_;
  Ledger ledger_{world_, plan_};
  Habits habits_ = Habits::draw(world_).fit_for(plan_.program == Plan::Program::kStream, true);
  std::optional<Cluster> cluster_;
  std::optional<Network> network_;
  std::optional<DirectoryTopic> directory_;
  Topic* target_ = nullptr;
  std::unique_ptr<Source> source_;
  std::optional<Nemesis> nemesis_;
  std::optional<Backups> backups_;
  bool may_stop_ = false;         ///< with status 4, after a restore
  int runs_ = 0;                  ///< events of an earlier one are void
  bool caught_up_ = false;        ///< the follower was stopped with everything copied
  std::set<std::string> advice_;  ///< the options for the next run
  std::set<std::string> doubts_;
  std::vector<std::string> past_refusals_;    ///< the options that get past a refused result
  int truncations_ = 0;                       ///< before the running command started
  std::shared_ptr<RecordCounters> counters_;  ///< of the last command
  bool settled_ = true;                       ///< no earlier command has a commit under way
};

Schedule::Schedule(World& world, const Plan& plan, const std::string& folder)
    : world_(world), plan_(plan) {
  habits_.slowest_ms = std::min(habits_.slowest_ms, 200);  // a follower must catch up in time
  must(world.disk.make_dir(kRoot, 0));
  must(world.disk.sync_dir("/"));
  if (plan.cluster || plan.source_cluster)
    network_.emplace(world, plan, cluster_.emplace(world, plan));
  if (plan.cluster) {
    target_ = &cluster_->target;
  } else {
    target_ = &directory_.emplace(world, plan.target_dir, kTargetTopic, plan.target_partitions,
                                  plan.faults.contains(kCompactTarget));
  }
  source_ = plan.job == Job::kProduce ? make_files(world, plan, ledger_, folder)
            : plan.source_cluster     ? make_cluster_source(world, plan, ledger_, *cluster_->source)
                                      : make_source_topic(world, plan, ledger_);
  nemesis_.emplace(world, plan, ledger_, *source_, *target_, cluster_ ? &*cluster_ : nullptr,
                   network_ ? &*network_ : nullptr);
  if (plan.is_cluster_stage())
    cluster_->group->on_rival_commit = std::bind_front(&Ledger::note_rival_commit, &ledger_);
  if (!plan.cluster) return;
  // A known limit: without transaction verification, only the log fences a late Produce request.
  // If an unclean election has lost the newer epoch, the next commit includes the late records.
  cluster_->on_unfenced = [this](const std::string& batch) {
    world_.reach("known limit: a late Produce after a truncation");
    allow_repeat(batch);
  };
  cluster_->coordinator.on_reopened_abort = std::bind_front(&Schedule::note_reopened_abort, this);
}

void Schedule::allow_repeat(const std::string& batch) {
  each_record(batch, [&](const RecordView& r) {
    const Record record{std::string(r.key.value_or("")), std::string(*r.value)};
    ledger_.repeat({&record, 1});
  });
}

/// A known limit: a late AddPartitionsToTxn begins an empty transaction under the epoch of a commit
/// that the resume file still has as pending. The job takes its abort for that of its own records.
void Schedule::note_reopened_abort(kafka::TxnProducer producer) {
  const auto state =
      parse_resume_state(world_.disk.content(kStateFile).value_or(""), kStateFile,
                         plan_.job == Job::kProduce ? ResumeKind::kProduce : ResumeKind::kReplay);
  const auto same_epoch = [&](const auto& of) {
    return of.producer_id == producer.id && of.producer_epoch == producer.epoch;
  };
  if (!state || !state->pending || !same_epoch(*state)) return;
  world_.reach("known limit: a late AddPartitionsToTxn hides a commit");
  for (int partition = 0; partition < target_->size(); ++partition)
    for (const std::string& batch : cluster_->target.at(partition).batches)
      if (const BatchHeader h = view_of(batch).header; !h.control() && same_epoch(h))
        allow_repeat(batch);
}

void Schedule::grow_all() {
  for (int i = world_.pick(1, 4); i > 0; --i)
    grow(world_.pick(1, 10));
}

void Schedule::feed_follower(std::int64_t& busy_ms) {
  const auto later = [&](std::int64_t ms, int count) {
    world_.after(ms, [this, count, run = runs_] {
      if (run == runs_) grow(count);
    });
  };
  if (!plan_.trickle || runs_ > 0) {
    for (int i = world_.pick(0, 4); i > 0; --i) {
      // Compilers evaluate arguments in different orders, and a seed must mean one schedule.
      const auto ms = world_.pick<std::int64_t>(0, busy_ms);
      later(ms, world_.pick(1, 6));
    }
    return;
  }
  // A replay looks at the clock once in 256 records.
  const int singles = world_.chance(10) ? 200 : world_.pick(1, 6);
  grow(256 - singles - static_cast<int>(ledger_.size()));
  for (int i = singles + (world_.chance(50) ? 0 : world_.pick(1, 8)); i > 0; --i)
    later(busy_ms += world_.pick<std::int64_t>(100, 2 * kSecond), 1);
}

std::optional<std::string> Schedule::missing_among(std::size_t records) {
  if (cluster_ && cluster_->coordinator.needs_repair()) return "a skipped marker is not repaired";
  // Only the next start has to notice a loss.
  return ledger_.check(*target_, nemesis_->truncations() == truncations_ ? records : 0);
}

/// Stops the follower once it has copied everything.
void Schedule::watch_follower(std::int64_t patience_ms, std::optional<std::size_t> probes) {
  world_.after(patience_ms, [this, patience_ms, probes, run = runs_] {
    if (run != runs_) return;
    judge_messages(world_.said());
    const auto missing = missing_among(ledger_.size());
    if (missing && patience_ms > kCatchUpMs) throw Broken{"a follower is idle, but " + *missing};
    if (missing || (cluster_ && cluster_->is_recovering()))
      return watch_follower(2 * patience_ms, probes);
    if (probes) {
      ledger_.check_hashed(*target_, *probes);
    } else if (world_.injected.contains(kGrowTarget) && plan_.hashes_keys() &&
               !plan_.faults.any(kStall, kOutage, kFreeze, kDelay, kLose)) {
      return probe_partitions();
    }
    caught_up_ = true;
    world_.kill();
  });
}

/// Gives the follower time to learn of the target's partitions, and then more records.
void Schedule::probe_partitions() {
  world_.after(kRefreshMs, [this, run = runs_] {
    if (run != runs_) return;
    const std::size_t first = ledger_.size();
    grow_all();
    watch_follower(kSecond, first);
  });
}

int Schedule::execute(std::vector<std::string> words) {
  habits_.piped = plan_.program == Plan::Program::kPipe;
  if (habits_.piped)
    habits_.slowest_ms = std::min(habits_.slowest_ms, 200);  // a run has all records
  if (plan_.program != Plan::Program::kNone)
    std::ranges::copy(habits_.options(false), std::back_inserter(words));
  std::ranges::copy(past_refusals_, std::back_inserter(words));
  if (habits_.piped &&
      std::ranges::count(words, "--dead-letter") > std::ranges::count(words, "--batch"))
    words.insert(words.end(), {"--batch", "7"});
  const auto add_nonce = [this](std::string line) -> std::optional<std::string> {
    constexpr std::string_view kValue = R"("value":")";
    const std::size_t value = line.find(kValue);
    return line.insert(
        value == std::string::npos ? line.size() : line.find('"', value + kValue.size()),
        kNonce + std::to_string(world_.pick(100, 999)));
  };
  return run_spool(world_, plan_.job_name(), words, [&](EngineContext& engine) {
    counters_ = engine.counters;
    if (habits_.piped && world_.chance(70)) engine.part_bytes = world_.pick<std::size_t>(100, 1000);
    engine.transport = network_ ? &*network_ : nullptr;
    engine.make_process = [&] {
      return make_worker(world_, habits_,
                         [&](const JobVariables& /*variables*/) { return Logic{add_nonce}; });
    };
  });
}

std::int64_t Schedule::stored() {
  std::int64_t sum = 0;
  for (int partition = 0; partition < target_->size(); ++partition)
    for (const Record& record : target_->history(partition))
      sum += record.value == Ledger::kForeign ? 0 : 1;
  return sum;
}

/// After status 0. Unless it ran `alone`, the command may have completed an earlier one's commit.
void Schedule::judge_counters(std::int64_t stored_before, bool alone) {
  const RecordCounters::Totals t = counters_->totals();
  const std::int64_t gained = stored() - stored_before;
  if (nemesis_->truncations() == 0 && (alone ? t.written != gained : t.written > gained))
    throw Broken{fmt::format("the account has {} written, the target {}", t.written, gained)};
  if (plan_.is_cluster_stage()) return;  // it reads records again after a rebalance
  if (t.read != (plan_.program == Plan::Program::kNone ? t.written : t.processed) + t.filtered ||
      (t.filtered > 0 && !plan_.filtered))
    throw Broken{fmt::format("the account has {} read and {} filtered", t.read, t.filtered)};
  if (t.lost > 0 && !world_.injected.any(kTrimSource, kCompactSource, kTruncateTarget))
    throw Broken{fmt::format("the account has {} lost, but none was deleted", t.lost)};
}

bool Schedule::run_command(bool follow, bool faulty) {
  std::vector<std::string> words = plan_.options(world_, follow);
  for (std::string& name : source_->names())
    words.push_back(std::move(name));
  // A follower either ends by itself, or must outlast every fault.
  const bool endless = follow && (!faulty || world_.chance(75));
  if (follow && !endless) words.insert(words.end(), {"--timeout", "3s"});
  words.insert(words.end(), advice_.begin(), advice_.end());
  if (advice_.contains(kResend)) ledger_.allow_duplicates();
  if (advice_.contains(kSkip)) ledger_.allow_losses();

  std::int64_t busy_ms = kBusyMs;
  if (follow && advice_.empty()) feed_follower(busy_ms);
  caught_up_ = false;
  truncations_ = nemesis_->truncations();
  if (endless)
    world_.after(busy_ms, [this, run = runs_] {
      if (run != runs_) return;
      nemesis_->disarm();
      watch_follower(kSecond);
    });
  const std::size_t records = ledger_.size();
  const std::int64_t stored_before = stored();
  const int withheld = cluster_ ? cluster_->withheld : 0;
  const int inits = cluster_ ? cluster_->inits : 0;
  const bool alone = std::exchange(settled_, false);
  const int accidents = world_.disk_accidents();
  World::Fate fate = faulty ? nemesis_->arm(busy_ms) : World::Fate();
  if (backups_ && faulty) backups_->arm(fate);
  const World::Exit exit = world_.run(fate, [&] { return execute(words); });
  if (backups_) backups_->note_exit(exit);
  ++runs_;
  nemesis_->disarm();

  judge_messages(exit.said);
  source_->judge_checkpoint();
  if (exit.killed || exit.status != status::kConflict) advice_.clear();
  if (exit.killed) return caught_up_;
  if (exit.status == status::kOk && !follow) {
    if (faulty && world_.chance(50)) return true;  // so that the next run may meet late markers
    // No client can tell empty replies from the end of a compacted log. That excuses no loss:
    // the next run must copy the rest.
    if (cluster_ && cluster_->withheld > withheld && plan_.faults.contains(kCompactSource))
      return false;
    world_.pass(Coordinator::kMarkerDelayMaxMs);
    if (const auto missing = missing_among(records)) throw Broken{"status 0, but " + *missing};
    if (!plan_.refuses_results) judge_counters(stored_before, alone);
    settled_ = true;
    return true;
  }
  if (exit.status == status::kFailure && world_.disk_accidents() > accidents) return false;
  if (exit.status == status::kFailure && !endless && world_.injected.contains(kTrimSource) &&
      counters_->was_overtaken())
    return false;
  if (exit.status == status::kFailure && !endless && world_.injected.contains(kReplaceFile) &&
      counters_->totals().files_lost > 0)
    return false;
  if (exit.status == status::kConflict && may_stop_) return false;
  if (exit.status == status::kBadInput && plan_.refuses_results && past_refusals_.empty())
    return false;
  // Once --timeout has expired, a worker that fails or retires is not started again.
  if (exit.status == status::kFailure && follow && !endless &&
      (habits_.accident_percent > 0 || habits_.retires_after > 0) &&
      mentions(exit.said, "spool: --stream: the command"))
    return false;
  const bool gave_up =
      (exit.status == status::kUnreachable || exit.status == status::kTimeout) && faulty &&
      (world_.injected.any(kLose, kDelay, kOutage, kFreeze, kMove, kStall, kTruncateTarget,
                           kEmptyReply, kThrottle, kLoseUncommitted, kSkipMarker) ||
       (plan_.source_cluster && world_.injected.contains(kTruncateSource)));
  if (plan_.is_cluster_stage()) {
    // Only a follower outlasts a lost transaction, and even that must reach the cluster at first.
    if (gave_up && cluster_->inits == inits) return false;
    if (exit.status == status::kConflict && faulty && !endless &&
        world_.injected.any(kRebalance, kEvict, kSkipMarker, kLose, kDelay, kRepeat, kOutage,
                            kFreeze, kMove, kStall))
      return false;
  }
  // The last commit of a failing run is not repeated, and its error decides the status.
  const bool expired =
      exit.status == status::kConflict && mentions(exit.said, "transaction timed out");
  // The next run must then find the change, or copy the new records.
  const bool saw_truncation =
      (exit.status == status::kFailure || expired) && faulty && plan_.source_cluster &&
      world_.injected.contains(kTruncateSource) &&
      (mentions(exit.said, "truncated") || mentions(exit.said, "disappeared"));
  if (exit.status == status::kConflict && !saw_truncation) {
    judge_conflict(exit.said);
  } else if (endless ||
             !(gave_up || saw_truncation || (follow && exit.status == status::kTimeout))) {
    throw Broken{fmt::format("status {}: {}", exit.status, exit.said)};
  }
  return false;
}

/// A warning of duplicates excuses them, if the evidence against them may be gone.
void Schedule::judge_messages(const std::string& said) {
  source_->read_messages(said);
  // The user's answer also applies to a truncation during the run that has it.
  if (plan_.source_cluster && mentions(said, "warning: the source has lost records"))
    advice_.contains(kResend) ? ledger_.allow_duplicates() : ledger_.allow_losses();
  if (mentions(said, "start over")) throw Broken{"advice to start over: " + said};
  if (!mentions(said, "may be stored again") && !mentions(said, "are stored a second time")) return;
  const Faults& f = world_.injected;
  // An InitProducerId that had to be repeated looks like that of another process.
  const bool guessed = f.any(kRestoreState) && !advice_.empty();  // a commit's outcome, by the user
  // Without a count of commits, another writer's open transaction hides the only evidence.
  const bool hidden = plan_.short_timeout && f.any(kOtherWriter);
  if (plan_.cluster ? !f.any(kExpire, kFence, kLose, kDelay) && !guessed && !hidden
                    : !f.any(kTrimTarget, kCompactTarget))
    throw Broken{"an unjustified warning: " + said};
  doubts_.insert("a warning of duplicates");
  if (!plan_.cluster || f.any(kRestoreState)) ledger_.allow_duplicates();
  if (mentions(said, "deleted or compacted since") && f.any(kReplaceFile, kTruncateSource))
    ledger_.allow_losses();
}

bool Schedule::conflict_is_justified() const {
  const Faults& f = world_.injected;
  if (f.any(kTruncateSource, kTruncateTarget, kRestoreState, kFence)) return true;
  // Results can be committed beyond the checkpoint of their file.
  if (plan_.program != Plan::Program::kNone && f.any(kReplaceFile)) return true;
  if (!plan_.cluster) return f.any(kReplaceFile);
  return f.any(kExpire) && f.any(kWriteOnly, kTrimTarget, kCompactTarget);
}

void Schedule::judge_conflict(const std::string& said) {
  if (!conflict_is_justified()) throw Broken{"an unjustified status 4: " + said};
  const bool resend = mentions(said, kResend) && (plan_.resends || !mentions(said, kSkip));
  if (!resend && !mentions(said, kSkip)) throw Broken{"status 4 without a way on: " + said};
  doubts_.insert("status 4, then " + *advice_.insert(resend ? kResend : kSkip).first);
}

/// Each of several doubts may take a run.
void Schedule::run_until_done() {
  constexpr int kRunsMax = 4;
  // A follower could be stopped before it has saved how a doubt was settled.
  const auto follow = [&] { return doubts_.empty() && world_.chance(plan_.follow_percent / 2); };
  for (int i = 0; !run_command(follow(), false); ++i)
    if (i == kRunsMax) throw Broken{"no run succeeds although the faults have stopped"};
}

std::string Schedule::run_transaction() {
  grow_all();
  std::vector<std::string> words = plan_.options(world_, false);
  std::ranges::copy(source_->names(), std::back_inserter(words));
  const World::Exit exit = world_.run(nemesis_->arm(kSecond), [&] { return execute(words); });
  nemesis_->disarm();
  network_->heal();
  world_.pass(Coordinator::kMarkerDelayMaxMs);
  const auto missing = ledger_.check(*target_, ledger_.size());
  if (missing && stored() > 0) throw Broken{"a part is stored, but " + *missing};
  if (exit.killed) return missing ? "killed, nothing stored" : "killed, all stored";
  if (exit.status == status::kOk && missing) throw Broken{"status 0, but " + *missing};
  if (exit.status == status::kOk) return "exactly once";
  // The answer to a commit was lost, and another producer took the random ID before the retry.
  if (!missing && exit.status == status::kConflict && world_.injected.contains(kFence) &&
      world_.injected.any(kLose, kDelay))
    return "fenced after its commit, which is a known limit";
  if (!world_.injected.any(kLose, kDelay, kRepeat, kOutage, kFreeze, kStall, kFence, kRefuse) ||
      (!missing && mentions(exit.said, "none of")))
    throw Broken{fmt::format("status {}: {}", exit.status, exit.said)};
  return missing ? "failed, nothing stored" : "in doubt, all stored";
}

std::string Schedule::run_with_refusals() {
  std::optional<DirectoryTopic> dead;  // the simulated cluster has no topic for them
  if (plan_.job == Job::kReplay || (!plan_.cluster && world_.chance(60)))
    dead.emplace(world_, kSourceDir, kDeadTopic, 1, false);
  const int rounds = world_.pick(2, 4);
  const int limited_from = world_.pick(0, 1);
  const int passed_from = world_.pick(0, rounds - 1);
  for (int round = 0; round < rounds; ++round) {
    if (round == limited_from && directory_) directory_->limit_batches(kLimitBytes);
    if (round == passed_from) {
      past_refusals_.emplace_back(dead ? "--dead-letter" : "--on-bad");
      past_refusals_.emplace_back(dead ? kDeadTopic : "skip");
    }
    grow_all();
    // Without those options, a follower holds back a file instead of stopping.
    run_command(round >= passed_from && world_.chance(plan_.follow_percent), true);
    nemesis_->strike_between_runs();
  }
  if (network_) network_->heal();
  run_until_done();
  if (caught_up_ && !run_command(false, false)) throw Broken{"the last run has failed"};
  if (dead) ledger_.check_dead_letters(*target_, *dead);
  return "exactly once, with " + past_refusals_.front();
}

void Schedule::restore_backup() {
  using enum Backups::Promise;
  settled_ = false;
  // An earlier loss may have taken the resume file, and then nothing could stop the job.
  const bool has_state = !world_.disk.content(kStateFile).value_or("").empty();
  if (has_state && backups_->has(kExactOrStop) && world_.chance(50)) {
    backups_->lose_and_restore(kExactOrStop);
    may_stop_ = true;
    const bool exact = run_command(false, false);
    may_stop_ = false;
    world_.reach(exact ? "backup without the promise: exact"
                       : "backup without the promise: status 4, so another is restored");
    if (exact) return;
  }
  backups_->lose_and_restore(kExact);
}

std::string Schedule::run_with_backups() {
  backups_.emplace(world_, plan_, ledger_);
  std::optional<DirectoryTopic> dead;
  if (plan_.refuses_results) {
    dead.emplace(world_, kSourceDir, kDeadTopic, 1, false);
    directory_->limit_batches(kLimitBytes);
    past_refusals_ = {"--dead-letter", kDeadTopic};
  }
  const auto run_round = [&](bool faulty) {
    grow_all();
    const bool done = run_command(faulty && world_.chance(plan_.follow_percent), faulty);
    if (faulty) nemesis_->strike_between_runs();
    if (!faulty || world_.chance(25))
      backups_->take(done && !caught_up_ ? "after a complete run" : "after an interrupted run");
  };
  for (int restores = world_.pick(1, 3); restores > 0; --restores) {
    for (int rounds = world_.pick(runs_ == 0 ? 1 : 0, 2); rounds > 0; --rounds)
      run_round(true);
    while (!backups_->has(Backups::Promise::kExact)) {
      run_round(false);
      run_round(true);
    }
    restore_backup();
    nemesis_->strike_between_runs();
    if (world_.chance(15)) backups_->take("after a restore");
    // A later restore would hide what this one has lost or repeated.
    if (world_.chance(60)) run_round(true);
    if (world_.chance(60)) run_until_done();
  }
  world_.trace("the faults stop");
  if (!run_command(false, false)) throw Broken{"the last run has failed"};
  if (dead) ledger_.check_dead_letters(*target_, *dead);
  for (const Fault fault : world_.injected)
    world_.reach(fmt::format("schedule with: {}", name_of(fault)));
  return dead ? "exactly once, with --dead-letter" : "exactly once";
}

std::string Schedule::run_without_hanging() {
  for (int rounds = world_.pick(1, 3); rounds > 0; --rounds) {
    grow_all();
    // Only with a backlog does --stream send one transaction while it fills the next.
    if (plan_.program == Plan::Program::kStream && world_.chance(50)) grow(world_.pick(20, 200));
    const bool done = run_command(world_.chance(plan_.follow_percent), true);
    if (plan_.is_cluster_stage() && plan_.faults.contains(kSkipMarker)) {
      world_.pass(kSettleMs);  // so that no restart meets the transaction of an earlier run
      if (!done && !plan_.static_member && cluster_->coordinator.needs_repair()) {
        (void)ledger_.check(*target_, 0);
        return "gave up during a restart, which is a known limit";
      }
    }
    nemesis_->strike_between_runs();
  }
  network_->heal();
  world_.pass(cluster_->is_recovering() ? kSettleMs : ClusterTopic::kElectionMaxMs);
  world_.trace("the faults stop");
  if (world_.chance(50)) grow_all();
  run_until_done();
  world_.pass(kSettleMs);
  if (const auto open = cluster_->coordinator.open_transaction()) throw Broken{*open};
  if (const auto missing = missing_among(ledger_.size())) throw Broken{"in the end, " + *missing};
  return doubts_.empty() ? "exactly once" : "exactly once, despite " + *doubts_.begin();
}

std::string Schedule::run() {
  if (plan_.backs_up) return run_with_backups();
  if (plan_.refuses_results) return run_with_refusals();
  if (!plan_.resumes) return run_transaction();
  if (plan_.forbids_hanging()) return run_without_hanging();
  for (int rounds = world_.pick(1, 3); rounds > 0; --rounds) {
    grow_all();
    run_command((plan_.trickle && runs_ == 0) || world_.chance(plan_.follow_percent), true);
    nemesis_->strike_between_runs();
  }
  if (network_) network_->heal();
  // Without -f, a reader gives up on a partition that has no leader sooner than a writer does.
  if (plan_.source_cluster) world_.pass(ClusterTopic::kElectionMaxMs);
  world_.trace("the faults stop");
  if (world_.chance(50)) grow_all();
  run_until_done();
  if (doubts_.empty()) return "exactly once";

  if (caught_up_) run_until_done();  // the follower may have been stopped before a checkpoint

  // No doubt extends to later records.
  const std::string ending = fmt::format("{}", fmt::join(std::exchange(doubts_, {}), "; "));
  // What was stored of a lost source tail raises its doubt only when the source has grown again.
  if (!world_.injected.contains(kTruncateSource)) world_.injected.clear();
  if (nemesis_->has_open_transaction()) world_.inject(kOtherWriter, "still has a transaction open");
  grow_all();
  run_until_done();
  return ending;
}

Outcome run_focused(Focus focus, std::uint64_t seed, bool trace, const std::string& folder) {
  World world(seed, trace);
  const Plan plan = Plan::draw(world, focus);
  Outcome out;
  out.job = plan.job_name() +
            (plan.program == Plan::Program::kPipe   ? " --pipe"
             : plan.program != Plan::Program::kNone ? " --exec"
                                                    : "") +
            (plan.transactional ? " --transaction" : "") +
            (plan.source_cluster ? " from a cluster" : "") +
            (plan.cluster ? " into a cluster" : " into a directory");
  world.trace("{}, with:{}", out.job, plan.faults.text());
  try {
    out.ending = Schedule(world, plan, folder).run();
  } catch (const Broken& broken) {
    out.ending = "broken";
    out.broken = fmt::format("{}, after{}: {}", out.job, world.injected.text(), broken.what);
  }
  out.digest = world.digest();
  out.reached = world.reached;
  return out;
}

}  // namespace

Outcome run_schedule(std::uint64_t seed, bool trace, const std::string& folder) {
  return run_focused(Focus::kNone, seed, trace, folder);
}

Outcome run_sources(std::uint64_t seed, bool trace, const std::string& folder) {
  return run_focused(Focus::kSource, seed, trace, folder);
}

Outcome run_targets(std::uint64_t seed, bool trace, const std::string& folder) {
  return run_focused(Focus::kTarget, seed, trace, folder);
}

Outcome run_refusals(std::uint64_t seed, bool trace, const std::string& folder) {
  return run_focused(Focus::kRefusal, seed, trace, folder);
}

Outcome run_transactions(std::uint64_t seed, bool trace, const std::string& folder) {
  return run_focused(Focus::kTransaction, seed, trace, folder);
}

Outcome run_backups(std::uint64_t seed, bool trace, const std::string& folder) {
  return run_focused(Focus::kBackup, seed, trace, folder);
}

Outcome run_stages(std::uint64_t seed, bool trace, const std::string& folder) {
  return run_focused(Focus::kStage, seed, trace, folder);
}

Outcome run_markers(std::uint64_t seed, bool trace, const std::string& folder) {
  return run_focused(Focus::kMarker, seed, trace, folder);
}

}  // namespace spool::sim

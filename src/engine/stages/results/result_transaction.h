#pragma once
/// Collects what a Runner will commit next: the results of the user's program, the records for
/// --dead-letter, and the positions of their input. It decides when to commit, counts the records
/// once they are committed, and implements --max-failures. Each runner owns one, through which it
/// uses its ProgramOutput.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/long_wait.h"
#include "engine/child_processes/outcome.h"
#include "engine/stages/core/record_copy.h"
#include "engine/stages/core/runner.h"
#include "engine/stages/failures/dead_letter.h"
#include "engine/stages/failures/failure_streak.h"
#include "engine/stages/results/result_builder.h"
#include "runtime/commit_policy.h"

namespace spool {

/// Call resolve_commit() first and finish() last. In between:
///
/// - For a record that has succeeded, add its results through `records`, and call complete().
/// - For a record that has failed, call dead_letter().
/// - Call commit_if_due() regularly, or commit() to commit at once.
///
/// A record is staged from complete() until its commit. Without --to there are no results to store,
/// so complete() counts the record as done at once, unless a dead letter has to be committed first.
///
/// While accepts() is false, add nothing, but keep calling commit_if_due() to repeat the commit. An
/// error of commit() is final. An `id` identifies an input partition for one assignment. One thread
/// uses the class.
class ResultTransaction {
 public:
  explicit ResultTransaction(RunnerContext& context)
      : records(context),
        context_(context),
        options_(context.rules.options),
        output_(context.output),
        policy_(CommitPolicy::for_results(context.rules.follows, linger_ms(options_))) {}

  ResultBuilder records;

  /// Opens the output's topics if need be. If the last commit was in_doubt(), finds out whether it
  /// has taken effect, and if so counts its records as committed.
  [[nodiscard]] Result<void> resolve_commit();
  /// Returns whether anything may be added. Nothing may while a commit has to be repeated or the
  /// output is not ready, or after fail_permanently().
  [[nodiscard]] bool accepts() const {
    return (state_ == State::kOpen || sent_ahead()) &&
           output_.state() == ProgramOutput::State::kReady;
  }
  /// Returns whether the last commit has failed, but may have taken effect.
  [[nodiscard]] bool in_doubt() const { return output_.state() == ProgramOutput::State::kInDoubt; }

  /// An input record that has failed, with the id and the name of its partition.
  struct Failed {
    int id = 0;
    TopicPartition at;
    RecordCopy record;
    Failure failure;
    /// If set, the partition is committed at this offset, and not after the record.
    std::optional<Offset> position = {};
  };
  /// Adds a dead letter, and completes its record. With --max-failures the dead letter is only held
  /// until end_failure_streak(). With --max-failures 3, for example, the third failure in a row
  /// returns an error, and none of the three records is dead-lettered or committed.
  [[nodiscard]] Result<void> dead_letter(Failed failed);
  /// Resets the count of failures in a row, and adds the held dead letters. Call it when a record
  /// has succeeded, or none will follow. Returns Errc::kCancelled if --max-failures was reached.
  [[nodiscard]] Result<void> end_failure_streak();
  [[nodiscard]] bool holds_dead_letters() const { return !held_.empty(); }

  // A broker refuses a whole batch without naming the bad result. So with --dead-letter, the
  // records are processed again in ever smaller transactions, until one record is refused alone.
  /// Marks a record whose result was refused. When the record is read again, the runner is to
  /// dead-letter it without processing it. Returns false if it is marked already.
  bool remember_refusal(const TopicPartition& at, Offset offset, const std::string& why) {
    return refusals_.try_emplace({at, offset}, why).second;
  }
  /// Returns why the record's result was refused, or nullopt unless remember_refusal() has marked
  /// it.
  [[nodiscard]] std::optional<Failure> refusal(const InputRecord& record) const;
  [[nodiscard]] bool has_refusals() const { return !refusals_.empty() || bisect_limit_; }
  /// Returns the most records that a transaction should have during that search, or nullopt if
  /// there is no search. Each refusal halves the limit.
  [[nodiscard]] std::optional<std::int64_t> bisect_limit() const { return bisect_limit_; }

  /// Returns whether the results so far, plus `more` bytes, are as much as one commit can send
  /// before it times out.
  [[nodiscard]] bool reaches_commit_size(std::size_t more = 0) const {
    return records.added.bytes + more >= bytes_max_;
  }
  /// Returns whether the runner should commit before it adds more.
  [[nodiscard]] bool full() const {
    return reaches_commit_size() || (bisect_limit_ && staged_records_ >= *bisect_limit_);
  }
  /// Stages the partition's records below `next`, all of whose results have been added. `count` is
  /// the number of records that this call newly stages, not counting dead-lettered ones.
  void complete(int id, const TopicPartition& at, Offset next, std::int64_t count);
  /// Returns whether a position is staged for the partition.
  [[nodiscard]] bool has(int id) const { return staged_.contains(id); }
  [[nodiscard]] bool empty() const { return staged_.empty(); }
  [[nodiscard]] std::int64_t staged_records() const { return staged_records_; }

  /// Tells the CommitPolicy, which times the commits, that records are being processed, or that
  /// their results wait.
  void on_work() {
    policy_.on_input(context_.latest_input);
    policy_.on_work(steady_ms());
  }
  /// Returns the time until the next commit. That is 0 if further work or a rebalance waits for the
  /// commit, and otherwise as the CommitPolicy says. `caught_up` says that no record is waiting or
  /// being processed.
  [[nodiscard]] std::int64_t commit_wait_ms(bool caught_up) const;
  /// Returns whether there is something to commit, which waits only for its time.
  [[nodiscard]] bool lingers() const { return !empty() && accepts(); }
  /// Calls commit() if something is staged and commit_wait_ms() is 0.
  [[nodiscard]] Result<void> commit_if_due(bool caught_up);
  /// Limits `wait` to the time when commit_if_due() should be called next.
  void prepare_wait(WaitSet& wait, bool caught_up) const;
  /// Commits what is staged. An error is permanent. In two cases it succeeds without committing:
  ///
  /// - The group is rebalancing, or the cluster is unreachable under --follow. If empty() is still
  ///   false, the caller must try again.
  /// - A partition was lost. The transaction is dropped, and its other partitions restart at their
  ///   committed offsets.
  [[nodiscard]] Result<void> commit();
  /// Starts sending the staged results in place of commit(), so that those of the next transaction
  /// can be added meanwhile. Nothing may be completed or committed until commit_ahead(). Returns
  /// false if the output cannot do that now.
  [[nodiscard]] bool send_ahead();
  [[nodiscard]] bool sent_ahead() const { return state_ == State::kSentAhead; }
  /// Commits what was sent ahead. Returns true if that has succeeded. On false or an error, the
  /// results added since send_ahead() are dropped, so the caller must read their records again.
  [[nodiscard]] Result<bool> commit_ahead();
  /// Drops what was added or staged, except what was sent ahead. It requires accepts().
  void discard();
  /// Makes sure that nothing more is committed, and returns `error`. Call it if adding the results
  /// of a record has failed part-way.
  [[nodiscard]] Result<void> fail_permanently(const Error& error);
  /// Makes the last commit. While the group rebalances it retries, and returns Errc::kTimeout after
  /// kFinalCommitMs. Records whose dead letters are still held stay uncommitted.
  [[nodiscard]] Result<void> finish();

 private:
  enum class State : std::uint8_t {
    kOpen,
    kSentAhead,   ///< `staged_` is being sent, while `records` adds to the next transaction.
    kMustRepeat,  ///< The commit has to be repeated.
    kFailed,      ///< Nothing is committed any more.
  };
  /// Returns the --linger for `policy_`. Without --to, a long --linger gives nullopt, because
  /// consume's Committer, which commits offsets in the background, does that waiting.
  [[nodiscard]] static std::optional<std::int64_t> linger_ms(const JobOptions& options) {
    const auto& ms = options.commit_linger_ms;
    return options.to || ms < CommitPolicy::kIntervalMs ? ms : std::nullopt;
  }
  void report_streak(const Failed& last);
  [[nodiscard]] Result<void> add_dead_letter(const Failed& failed);
  [[nodiscard]] bool trace_refusal(const Error& error);
  [[nodiscard]] Result<void> try_commit();
  [[nodiscard]] std::int64_t count_processed() const;
  /// Releases and counts the staged records, and begins the next transaction.
  void on_commit(std::int64_t took_ms = 0);
  void clear();
  /// Advises once if --exec has succeeded on records, but has never printed a result for --to.
  void warn_if_no_results();

  RunnerContext& context_;
  const JobOptions& options_;
  ProgramOutput& output_;
  CommitPolicy policy_;
  State state_ = State::kOpen;
  std::vector<Failed> held_;  ///< These dead letters wait for end_failure_streak().
  FailureStreak streak_{options_.max_failures};
  std::map<std::pair<TopicPartition, Offset>, std::string> refusals_;
  std::optional<std::int64_t> bisect_limit_;
  /// The number of upcoming records among which the refused result is searched for.
  std::int64_t suspects_ = 0;
  LaneCommit last_done_;  ///< This position follows the last record that has succeeded.
  InputPositions staged_;
  std::map<int, TopicPartition> staged_names_;
  DeadLetters dead_letters_{context_.counters()};
  std::int64_t staged_records_ = 0;
  ResultBuilder::Tally ahead_;  ///< These are the counts of what was sent ahead.
  std::int64_t commits_ = 0;
  std::size_t bytes_max_ = SIZE_MAX;  ///< This caches ProgramOutput::bytes_max().
  bool warned_of_no_results_ = false;
  /// It reports a long wait for the group to accept a commit.
  std::optional<LongWait> waiting_;
};

}  // namespace spool

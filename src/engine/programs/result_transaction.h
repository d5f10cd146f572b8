#pragma once
/// A runner's open transaction: its results, its dead letters, and the positions of their input.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/long_wait.h"
#include "engine/programs/dead_letter.h"
#include "engine/programs/outcome.h"
#include "engine/programs/record_copy.h"
#include "engine/programs/result_builder.h"
#include "engine/programs/runner.h"
#include "runtime/commit_policy.h"

namespace spool {

/// While it holds no record, positions are only released. Not thread-safe.
class ResultTransaction {
 public:
  explicit ResultTransaction(RunnerContext& context)
      : records(context),
        context_(context),
        options_(context.rules.options),
        output_(context.output),
        policy_(CommitPolicy::for_results(context.rules.follows, linger_ms(options_))) {}

  ResultBuilder records;

  /// As Runner::settle().
  [[nodiscard]] Result<void> settle();
  /// Whether anything may be added.
  [[nodiscard]] bool accepts() const {
    return (state_ == State::kOpen || sent_ahead()) &&
           output_.state() == ProgramOutput::State::kReady;
  }
  [[nodiscard]] bool in_doubt() const { return output_.state() == ProgramOutput::State::kInDoubt; }

  struct Failed {
    int id = 0;
    TopicPartition at;
    RecordCopy record;
    Failure failure;
  };
  /// Adds a dead letter, and completes its record. With --max-failures it is held back until
  /// end_failures(), and the one that reaches the limit is an error.
  [[nodiscard]] Result<void> set_aside(Failed letter);
  /// A record has succeeded, or none will follow.
  [[nodiscard]] Result<void> end_failures();
  [[nodiscard]] bool holds_back() const { return !held_.empty(); }
  /// Notes that a record is to be set aside when it comes again. False if that is known already.
  bool refuse(const TopicPartition& at, Offset offset, const std::string& why) {
    return refusals_.try_emplace({at, offset}, why).second;
  }
  /// What refuse() was told of the record.
  [[nodiscard]] std::optional<Failure> refusal(const InputRecord& record) const;
  /// After a broker has refused a result: the most records that a transaction should have, until
  /// one is refused alone.
  [[nodiscard]] std::optional<std::int64_t> narrowed() const { return narrowed_; }
  /// Whether what was added, with so many bytes more, is all that a commit can send in time.
  [[nodiscard]] bool fills_link(std::size_t more = 0) const {
    return records.added.bytes + more >= bytes_max_;
  }
  [[nodiscard]] bool full() const {
    return fills_link() || (narrowed_ && staged_records_ >= *narrowed_);
  }
  /// All that the partition's records below `next` have led to was added. `count` of them are new
  /// since the last call, and are no dead letters.
  void complete(int id, const TopicPartition& at, Offset next, std::int64_t count);
  [[nodiscard]] bool has(int id) const { return staged_.contains(id); }
  [[nodiscard]] bool empty() const { return staged_.empty(); }
  [[nodiscard]] std::int64_t staged_records() const { return staged_records_; }

  /// Records are being processed, or their results wait.
  void note_work() {
    policy_.note_input(context_.latest_input);
    policy_.note_work(steady_ms());
  }
  /// Until the next commit: 0 if further work waits for it, else as the CommitPolicy says.
  /// `caught_up`: no record is waiting or being processed.
  [[nodiscard]] std::int64_t commit_wait_ms(bool caught_up) const;
  /// Whether there is something to commit, which waits only for its time.
  [[nodiscard]] bool lingers() const { return !empty() && accepts(); }
  [[nodiscard]] Result<void> commit_if_due(bool caught_up);
  /// For a runner that uses commit_if_due().
  void prepare_wait(WaitSet& wait, bool caught_up) const;
  /// Commits, unless the group is rebalancing or a followed cluster is away; empty() tells. If one
  /// of the partitions was lost, the others are assigned anew, and start at their committed
  /// offsets.
  [[nodiscard]] Result<void> commit();
  /// In place of commit(): has the results sent while those of the next window are added. Nothing
  /// may be completed or committed until commit_ahead(). False if the output cannot do that now.
  [[nodiscard]] bool send_ahead();
  [[nodiscard]] bool sent_ahead() const { return state_ == State::kSentAhead; }
  /// As commit(), for what was sent ahead. Unless it returns true, that is not committed, and the
  /// next window is dropped: the caller must read its records again.
  [[nodiscard]] Result<bool> commit_ahead();
  /// Drops what was added, and not sent ahead. Requires accepts().
  void discard();
  /// After adding failed part-way, or a commit failed for good: nothing more is committed.
  [[nodiscard]] Result<void> spoil(const Error& error);
  /// For the end of the command: commits for as long as that is worth trying.
  [[nodiscard]] Result<void> finish();

 private:
  enum class State : std::uint8_t {
    kOpen,
    kSentAhead,  ///< `staged_` is being sent, and `records` adds the next window; then any other
    kRefused,    ///< its commit has to be repeated; then any other
    kSpoiled,    ///< for good
  };
  /// Without a target, it is the Committer that waits for a long --linger.
  [[nodiscard]] static std::optional<std::int64_t> linger_ms(const GroupOptions& options) {
    const auto& ms = options.commit_linger_ms;
    return options.to || ms < CommitPolicy::kIntervalMs ? ms : std::nullopt;
  }
  [[nodiscard]] Result<void> set_aside_uncounted(Failed letter);
  [[nodiscard]] Result<void> add_dead_letter(const Failed& letter);
  [[nodiscard]] bool trace_refusal(const Error& error);
  [[nodiscard]] Result<void> try_commit();
  [[nodiscard]] std::int64_t count_processed() const;
  void committed(std::int64_t took_ms = 0);
  void clear();
  void warn_if_fruitless();

  RunnerContext& context_;
  const GroupOptions& options_;
  ProgramOutput& output_;
  CommitPolicy policy_;
  State state_ = State::kOpen;
  std::vector<Failed> held_;
  std::int64_t failures_ = 0;  ///< records in a row
  std::map<std::pair<TopicPartition, Offset>, std::string> refusals_;
  std::optional<std::int64_t> narrowed_;
  std::int64_t suspects_ = 0;  ///< records, while narrowed
  LaneCommit last_done_;       ///< after the last record that has succeeded
  InputPositions staged_;
  std::map<int, TopicPartition> staged_names_;
  DeadLetters letters_{context_.account()};
  std::int64_t staged_records_ = 0;
  ResultBuilder::Tally ahead_;
  std::int64_t commits_ = 0;
  std::size_t bytes_max_ = SIZE_MAX;
  bool warned_of_nothing_ = false;
  std::optional<LongWait> waiting_;
};

}  // namespace spool

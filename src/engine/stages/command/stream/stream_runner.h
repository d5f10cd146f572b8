#pragma once
/// The Runner of `--exec CMD --stream`. It keeps the command running, sends it one line for each
/// record, and commits the lines that come back (answers) with the positions of their records.
///
/// A run lasts from the start of the command to its exit. The window is the records accepted since
/// the last commit. Its results and dead letters are committed or dropped together, and the records
/// of a dropped window are read again. With --tagged, its answered part can be committed alone.
///
/// StreamRun handles the processes, StreamAnswers makes results, and StreamScheduler decides when
/// to commit or to end a run. When the command fails, the window is dropped, and StreamRunLimit
/// plans short runs (trials) until one record fails alone. That record is then retried, becomes a
/// dead letter, or stops spool, as the options say. A wrong number of output lines stops spool.
///
/// With a backlog on a cluster, two windows overlap: the results of one are sent while the next
/// fills. If the commit of the earlier window fails in any way, the later window is dropped.
/// Windows do not overlap with --state or --dead-letter, or when the producer uses librdkafka.

#include <map>

#include "engine/child_processes/command.h"
#include "engine/stages/command/job_log.h"
#include "engine/stages/command/poison_pill_detector.h"
#include "engine/stages/command/stream/stream_answers.h"
#include "engine/stages/command/stream/stream_forecast.h"
#include "engine/stages/command/stream/stream_run.h"
#include "engine/stages/command/stream/stream_run_limit.h"
#include "engine/stages/command/stream/stream_scheduler.h"
#include "engine/stages/core/runner.h"
#include "engine/stages/results/result_transaction.h"

namespace spool {

/// The caller calls resolve_commit() first and finish() last, also after an error. In between it
/// passes in records while accepts() is true, and calls poll(). An `id` names an input partition by
/// the ID of its assignment. One thread uses the class.
///
/// `run_` is set unless the phase is Phase::kIdle, and `answered_` <= `sent_` <= `accepted_`.
class StreamRunner final : public Runner {
 public:
  explicit StreamRunner(RunnerContext& context);

  /// Queues a record for the command. Returns false if the record cannot be sent as one line and
  /// may not become a dead letter. The caller must then call finish(), which returns the error.
  bool accept(const InputRecord& record) override;
  /// Adds a record that bypasses the command and becomes a dead letter.
  void reject(const InputRecord& record, const Failure& why) override;
  /// Returns how many records accept_lines() may get, or 0 if each must go through accept().
  std::int64_t lines_wanted(int /*id*/) const override {
    const bool singly =
        options_.is_tagged() || options_.jobs > 1 || options_.dead_letter || options_.joblog;
    return singly || would_fill(kBlockBytesMax) ? 0 : allowed_ - sent_;
  }
  /// Queues a block of at most lines_wanted() records, which is faster than accept().
  void accept_lines(const InputLines& lines) override;
  /// Returns whether a record of that partition may be passed in now.
  bool accepts(int id) const override { return sent_ < allowed_ && may_send(id) && has_room(); }
  /// Returns whether a rebalance must wait for uncommitted work in the partition.
  bool busy(int id) const override {
    return (parts_.contains(id) && !answers_.blocked()) || results_.has(id);
  }
  /// Forgets a partition that goes back to its group.
  void release(int id) override { crashes_.leave(id); }
  /// Returns whether all accepted records are committed. Once the input has ended, the command must
  /// also have exited, and no dead letter may be left to store.
  bool idle() const override {
    const bool all_committed = results_.empty() && parts_.empty() && phase_ != Phase::kProbing;
    return all_committed && !((run_ || results_.holds_dead_letters()) && context_.input.ended());
  }
  /// Returns whether work is under way, so that --timeout does not count this time as idle.
  bool working() const override {
    const bool has_pending_work =
        !results_.empty() || !retries_.empty() || phase_ == Phase::kProbing;
    return has_pending_work || (sent_ > 0 && (context_.input.has_records() || run_->closing()));
  }
  /// Returns whether the window is answered, and only waits for the time of its commit.
  bool only_awaits_commit() const override {
    return options_.to && accepted_ > 0 && scheduler_.state() == StreamScheduler::State::kAnswered;
  }
  /// Opens the output, and finds out whether a commit with an unknown outcome has taken effect.
  Result<void> resolve_commit() override;
  /// Exchanges lines with the command, handles its exit, and commits if that is due.
  Result<void> poll() override;
  /// Adds the events and the timeout after which poll() has more to do.
  void prepare_wait(WaitSet& wait) override;
  /// Closes the command's input, and commits what can still be completed. `clean`, which says that
  /// the caller has met no error, is ignored.
  Result<void> finish(bool clean) override;

 private:
  /// No block of InputLines is larger, unless transactions have no limit.
  static constexpr std::size_t kBlockBytesMax = std::size_t{256} << 10;
  /// A window whose dead letters need this much memory accepts no more records.
  static constexpr std::size_t kDeadLetterBytesMax = std::size_t{4} << 20;

  enum class Phase : std::uint8_t {
    kIdle,  ///< There is no run, and the window has at most dead letters.
    /// With --dead-letter, the run waits until `crashes_` has checked whether a record of the
    /// window's partitions may have made an earlier spool process crash.
    kAdmitting,
    kRunning,
    /// The command did not exit, so its lines could not be counted. A probe now runs it without
    /// input, to see whether it prints a line at startup, which would shift all answers.
    kProbing,
  };
  /// This is one partition's part of the window.
  struct WindowPart {
    TopicPartition at;
    Offset first;     ///< Reading resumes here if the window is dropped.
    Offset next{-1};  ///< This follows the last record that has succeeded.
    std::int64_t accepted = 0;
    std::int64_t done = 0;  ///< This counts the accepted records that have succeeded.
  };
  struct PendingDeadLetter {
    std::int64_t after = 0;  ///< This counts the sent records of the window that precede it.
    bool was_sent = false;   ///< The record went to the command, whose answer was bad.
    ResultTransaction::Failed dead_letter;
  };
  /// This is a record that has failed alone. It holds up its partition until `due_ms`.
  struct Retry {
    Offset offset;
    Attempts attempts = {};
    std::int64_t due_ms = 0;
    /// If set, the record becomes a dead letter when it is read again.
    std::optional<Failure> final_failure = {};
  };
  /// This is one partition's part of a window on which the command has failed.
  struct Suspect {
    int assignment_id = 0;
    std::int64_t records = 0;
  };
  struct FirstSent {
    int assignment_id = 0;
    RecordCopy record;
    std::int64_t ms = 0;
  };

  /// Returns whether no retry or search keeps the partition's records from the command.
  bool may_send(int id) const {
    // In timestamp order, a retry holds up all partitions, and its record comes next by itself.
    if (is_by_time_ && !(only_partition_ && crashes_.suspects(*only_partition_)))
      return only_partition_ || retries_.empty();
    if (only_partition_) return *only_partition_ == id;
    return (suspects_.empty() || suspects_.front().assignment_id == id) &&
           (retries_.empty() || !retries_.contains(id));
  }
  /// Returns whether the transaction will be full once the sent records and `more_bytes` of input
  /// are answered. Sent records do not count with tags, whose answers can wait for a commit.
  bool would_fill(std::size_t more_bytes) const {
    const std::size_t owed = run_ && !options_.is_tagged() ? run_->owed_bytes() : 0;
    return results_.reaches_commit_size(forecast_.result_bytes(owed + more_bytes));
  }
  bool has_room() const {
    return dead_letter_bytes_ < kDeadLetterBytesMax && !would_fill(0) &&
           (!run_ || run_->has_room());
  }
  bool has_input() const;
  /// Returns whether spool reads answers, which it does not while standard output is congested.
  bool reads() const { return context_.printed == nullptr || !context_.printed->congested(); }
  /// Returns the SPOOL_* variables of the current run, and of this record if one is given.
  JobVariables variables(const TopicPartition* at = nullptr,
                         const RecordCopy* record = nullptr) const;
  WindowPart& part_of(int id) {
    return last_part_.first == id ? *last_part_.second
                                  : *(last_part_ = {id, &parts_.at(id)}).second;
  }
  void begin_run();
  void drop_run() {
    run_.reset();
    phase_ = Phase::kIdle;
    committable_ = false;
  }
  void add_to_window(int id, const TopicPartition& at, Offset first, std::int64_t count);
  void prepare_send(int id, const TopicPartition& at, Offset first, std::int64_t count);
  Result<LineSpan> accept_answer_lines(const StreamRun::Sent& sent, std::string_view text);
  Result<void> accept_answer(const StreamRun::Sent& sent, std::string_view answer);
  Result<void> stage_dead_letters();
  /// Commits the answered part of the window. With `may_overlap` it may only start sending the
  /// results, and commit_ahead() commits them later.
  Result<void> commit(bool may_overlap = false);
  Result<void> commit_ahead();
  /// Drops the run and the window, and rewinds the input to the window's start.
  void start_over();
  void begin_search();
  void choose_partition();
  Result<void> admit();
  Result<void> pump();
  StreamScheduler::StreamStatus observe(bool delivered);
  Result<void> schedule(bool delivered);
  Result<void> on_end();
  Result<void> on_failure(const CommandEnd& end);
  void begin_probe();
  Result<void> probe();
  Result<void> step();
  /// Sets `allowed_`, which holds until the next poll.
  void reopen();
  /// Returns the error for a wrong number of output lines.
  Error miscounted(const std::string& what) const;
  std::string uncommitted() const;

  RunnerContext& context_;
  const JobOptions& options_;
  /// The partitions come merged in timestamp order, also after a rewind.
  const bool is_by_time_;
  CommandLauncher launcher_;
  ResultTransaction results_;
  PoisonPillDetector crashes_;
  JobLog log_;
  StreamAnswers answers_;
  StreamRunLimit run_limit_;
  StreamScheduler scheduler_;
  StreamForecast forecast_;
  Phase phase_ = Phase::kIdle;
  std::optional<StreamRun> run_;
  std::int64_t run_ms_ = 0;  ///< This is when the run began; for a probe, when its wait ends.
  /// This is how long the run took to give its first answer.
  std::optional<std::int64_t> first_line_ms_;
  /// This counts the records that the run got in earlier windows.
  std::int64_t sent_before_ = 0;
  std::int64_t allowed_ = 0;  ///< This limits `sent_`.

  /// This holds the window, by each partition's assignment ID.
  std::map<int, WindowPart> parts_;
  /// This caches the last look-up in `parts_`.
  std::pair<int, WindowPart*> last_part_{-1, nullptr};
  /// This counts the window's records, including unsent dead letters.
  std::int64_t accepted_ = 0;
  std::int64_t sent_ = 0;
  std::int64_t answered_ = 0;
  std::vector<PendingDeadLetter> dead_letters_;
  std::size_t dead_letter_bytes_ = 0;
  std::optional<FirstSent> first_;  ///< This is the first record of the window that was sent.
  /// The window is answered and only waits for the time of its commit, so it is committed even if
  /// the command is stopped or fails.
  bool committable_ = false;

  std::map<int, Retry> retries_;   ///< This has at most one record for each assignment ID.
  std::vector<Suspect> suspects_;  ///< Trials search the first of these partitions.
  /// If set, only this partition's records are sent, for a retry or after a crash.
  std::optional<int> only_partition_;
  /// This counts the answers before the last probe; 0 if there was none.
  std::int64_t probed_lines_ = 0;
  /// With --state, a result was refused, so the command must start again.
  bool restart_ = false;
  bool advised_of_restarts_ = false;
  /// A command has exited, and not just to have its lines counted.
  bool has_ended_once_ = false;
  bool advised_of_forgetting_ = false;
  bool finishing_ = false;
  Result<void> refusal_;  ///< This says why a record was refused; finish() returns it.
};

}  // namespace spool

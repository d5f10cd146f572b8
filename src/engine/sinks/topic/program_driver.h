#pragma once
/// Runs the user's program (--exec, --pipe or --jq) for `spool produce` and `spool replay`. Here,
/// the command is produce or replay. It adds the records that it reads, and uses the driver in
/// place of its Producer for checkpoints and polling. The driver connects three parts:
///
///   command -> InputQueue -> Runner -> CheckpointedOutput -> the target's Producer
///
/// It has no thread. The runner works only while the command adds records, polls or waits in a
/// call.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/child_processes/command.h"
#include "engine/sinks/topic/checkpointed_output.h"

namespace spool {

/// Call open(), open the target's topics, call start(), add records and checkpoints, and end with
/// finish(). After the program or the target has failed, no more records are accepted, and finish()
/// returns the error. If both have failed, that is the target's error. The driver can recover from
/// the program's failure in two ways, both of which start a new runner: `on_failed_file` and
/// roll_back().
class ProgramDriver final : public Downstream {
 public:
  /// Makes a driver, and loads the progress of an earlier run. Call it before the target's topics
  /// are opened. It copies `options` and borrows the rest. `refusal` passes what is known of a
  /// refused result from one attempt to the next.
  [[nodiscard]] static Result<std::unique_ptr<ProgramDriver>> open(Producer& target,
                                                                   const JobOptions& options,
                                                                   Backend& backend,
                                                                   const EngineContext& engine,
                                                                   ResultRefusal& refusal);

  /// An input partition. All the files of produce are a single one.
  struct Partition {
    TopicPartition at;
    /// The offset of the first record that will be added. If unset, the offsets continue from the
    /// number of records that earlier runs have processed.
    std::optional<Offset> start;
    ResultRoute route;  ///< The target topic for the partition's results.
  };
  struct Job {
    RunnerOptions rules;
    std::vector<Partition> partitions;      ///< The index of a partition is its id.
    TopicProducer* dead_letters = nullptr;  ///< This is the topic of --dead-letter, or null.
    /// The producer of `dead_letters`; it is null if that is the target.
    Producer* dead_letter_producer = nullptr;
    /// It is called before each commit, to make the records that were read durable at their source.
    std::function<Result<void>()> before_commit = {};
  };
  /// Stores what an earlier run has sealed, and makes the runner. Call it after the topics are open
  /// and before the first checkpoint. It does nothing for a job without partitions.
  [[nodiscard]] Result<void> start(Job job);

  /// If set, this is called with the file on which the program has failed. If it returns true, the
  /// rest of that file and of its rotations is dropped, and a new runner goes on with the other
  /// files. For a job with a resume file it must not return true.
  std::function<bool(const InputFile&, const Error&)> on_failed_file;

  // The next three functions wait while too much input is queued, and skip the records that an
  // earlier run has processed. `source` says where the first record comes from, such as its file
  // and line.
  /// Adds a record. If `rejected` is set, the program does not get the record, which is
  /// dead-lettered for that reason, in input order. Returns false if the driver has stopped.
  [[nodiscard]] bool add(const InputRecord& record, const InputSource& source,
                         const Failure* rejected = nullptr);
  /// Adds a block of whole lines from the front of `text` to partition 0, and returns its size.
  /// The block ends before a line longer than `line_max`, and may be empty. Returns nullopt if the
  /// driver has stopped.
  [[nodiscard]] std::optional<LineSpan> add_lines(std::string_view text, std::size_t line_max,
                                                  TimestampMs timestamp, const InputSource& source);
  /// Adds text without a line end, for --pipe. With `goes_on`, the text is a piece of a long line
  /// that the next call continues; that is allowed only without --batch. Otherwise the text counts
  /// as a record. Returns false if the driver has stopped.
  [[nodiscard]] bool add_unended(std::string_view text, bool goes_on, const InputSource& source);
  /// Ends the input of the current run of --pipe. If `waits` is true or there is no --batch, it
  /// also waits until the run's results are committed.
  void end_run(bool waits);
  /// Stops the program with the error `why`, because its input has failed. As after any failure of
  /// the program, `on_failed_file` may let the other files go on.
  void abandon(const Error& why);
  /// Waits until all added records are committed. Returns Errc::kCancelled after a signal.
  [[nodiscard]] Result<void> drain();
  /// Holds back the results of an atomic file in `records`, while that is active, so that
  /// roll_back() can drop them. Call it before adding the file's records.
  void defer_to(DeferredRecords& records) { output_.defer_to(records); }
  /// Undoes an atomic file: drops its queued records and its progress, and starts a new runner.
  /// `records` is as for defer_to(), and `log` is the file's InputFile::log, the name that it
  /// shares with its rotations. Returns false if the target already has some of the file's results,
  /// or if the job cannot go on.
  [[nodiscard]] bool roll_back(const DeferredRecords& records, const std::string& log);
  /// Removes the records of an aborted transaction from the record counters. Call it after
  /// discard().
  void uncount_unsaved() { output_.uncount_unsaved(); }
  /// Returns whether the program has exited successfully without reading all its input, as head(1)
  /// does. Further records of that run are dropped.
  [[nodiscard]] bool drops_input() const { return runner_->drops_input(); }

  [[nodiscard]] const RunnerOptions& rules() const { return rules_; }
  [[nodiscard]] InputQueue& input() { return queue_; }
  /// Describes the latest input to the runner's CommitPolicy, which decides when to commit.
  void on_input(CommitPolicy::Input input) { context_.latest_input = input; }
  /// Returns the offset of the last record of `source` whose results are stored. Returns nullopt if
  /// there is none, or if a checkpoint already covers that record.
  [[nodiscard]] std::optional<Offset> processed(std::int32_t source) const {
    return output_.processed(source);
  }
  /// Adds a note to the resume file's checkpoint, and saves it before any further results are
  /// stored.
  void add_note(const std::string& text) { output_.add_note(text); }
  /// Returns whether the program has failed while the target has not.
  [[nodiscard]] bool program_failed() const { return !program_status_ && output_.status(); }
  /// Returns the program's error. It requires program_failed().
  [[nodiscard]] const Error& failure() const { return program_status_.error(); }
  /// Makes the last checkpoint say that the next run needs a program too. Call it if this attempt
  /// will stop early on purpose, before a record that is known to fail.
  void leave_unfinished() { output_.unfinished = true; }
  /// Returns how many records were passed in but are not committed. That includes those that add()
  /// turned away because the driver had stopped.
  [[nodiscard]] std::int64_t unprocessed() const { return queue_.uncommitted() + refused_records_; }
  /// Returns whether the program has failed, and results are stored for records beyond the last
  /// checkpoint.
  [[nodiscard]] bool stopped_within_file() const { return program_failed() && output_.is_ahead(); }

  ResumeFile* resume_file() const override { return target_.resume_file(); }
  /// Keeps the checkpoint `input`, to be saved once the records added so far are committed. Before
  /// start(), the checkpoint goes straight to the target. `save` says how long to wait:
  /// - Save::kBeside does not wait for the program.
  /// - Save::kNow waits until the checkpoint is saved.
  /// - Save::kLast calls finish().
  Result<void> checkpoint(const InputProgress& input, Save save) override;
  void prepare_wait(WaitSet& wait) override;
  void poll() override;
  /// Tells the runner that the input has paused, so that it need not wait to fill a batch. It
  /// always returns true, which means that the call need not be repeated.
  bool flush() override;
  /// Returns whether the program or the target has failed.
  bool failed() override { return !status() || target_.failed(); }
  /// Lets the program process the queued records, ends it, saves the last checkpoint, and finishes
  /// the target. A run of --pipe without --batch is complete only if end_run() was called first.
  Result<void> finish() override;
  /// Returns the input record whose result a broker has refused. Returns nullopt if there is none
  /// or it cannot be known, as with --batch or --pipe.
  std::optional<RecordOrigin> refused() override;
  /// After a failure, returns whether another attempt may get past a refused result.
  bool retries_refusal() override { return output_.retries_refusal(); }
  /// Drops the target's open transaction, and ends the program.
  void discard() override;

 private:
  enum class Phase : std::uint8_t {
    kOpening,  ///< start() has not made the runner yet.
    kRunning,  ///< The runner accepts records.
    kStopped,  ///< The runner has ended. restart_runner() leads back to kRunning.
    kSaved,    ///< finish() has tried to save the last checkpoint.
  };

  ProgramDriver(Producer& target, const JobOptions& options, Backend& backend,
                const EngineContext& engine, ResultRefusal& refusal);
  [[nodiscard]] const Result<void>& status() const {
    return output_.status() ? program_status_ : output_.status();
  }
  /// Returns whether records go straight to the runner, as they do for --pipe without --batch.
  [[nodiscard]] bool bypasses_queue() const { return rules_.options.pipes_all(); }
  [[nodiscard]] bool skip(const InputSource& source, std::int64_t count, std::uint64_t checksum);
  [[nodiscard]] bool make_room(int id);
  [[nodiscard]] bool add_block(std::string_view text, std::int64_t count, TimestampMs timestamp,
                               const InputSource& source);
  /// Adds hints to the error if the target has refused a result whose input record is unknown.
  [[nodiscard]] Result<void> with_refusal_hints(Result<void> done);
  [[nodiscard]] bool is_interrupted() const;
  void step();
  /// Polls and waits until `done` returns true, the runner stops, or a signal arrives.
  void run_until(const std::function<bool()>& done);
  void commit_until(const std::function<bool()>& done);
  void stop();
  void recover();
  void restart_runner();

  Producer& target_;
  RunnerOptions rules_;
  InputQueue queue_;
  CheckpointedOutput output_;
  RunnerContext context_;
  std::unique_ptr<Runner> runner_;  ///< It is null until start().
  Phase phase_ = Phase::kOpening;
  /// This is the topic for the results of the last record that bypassed the queue.
  const TopicProducer* last_target_ = nullptr;
  bool flowing_ = false;              ///< The caller has not called flush() since its last record.
  std::int64_t refused_records_ = 0;  ///< add() has refused so many records.
  bool checkpointed_ = false;         ///< checkpoint() has been called since start().
  bool input_ended_ = false;          ///< This is InputProgress::ended of the last checkpoint.
  Result<void> program_status_;
};

}  // namespace spool

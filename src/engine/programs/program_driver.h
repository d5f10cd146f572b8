#pragma once
/// How produce and replay give their records to a Runner, between an InputQueue and
/// CheckpointedOutput. The runner works on the caller's thread: while that adds records, polls or
/// waits.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/programs/checkpointed_output.h"
#include "engine/programs/command.h"

namespace spool {

class ProgramDriver final : public Downstream {
 public:
  /// Before the target's topics are opened. Borrows everything but `options`.
  [[nodiscard]] static Result<std::unique_ptr<ProgramDriver>> open(Producer& target,
                                                                   const GroupOptions& options,
                                                                   Backend& backend,
                                                                   const EngineContext& common,
                                                                   ResultRefusal& refusal);

  struct Partition {
    TopicPartition at;
    /// The offset of its next record. Without one, the records are numbered over all sources.
    std::optional<Offset> start;
    ResultRoute route;
  };
  struct Job {
    RunnerOptions rules;
    std::vector<Partition> partitions;  ///< their places are their ids
    TopicProducer* dead_letters = nullptr;
    Producer* aside = nullptr;  ///< has `dead_letters`, unless the target has
    /// Makes the records that were read durable at their source.
    std::function<Result<void>()> before_commit = {};
    CheckpointedOutput::SkipNote skip_note = {};
  };
  /// After the topics are open, and before the first checkpoint.
  [[nodiscard]] Result<void> start(Job job);

  /// If set, it is told on which file the program has failed. If it returns true, the rest of that
  /// log is dropped and the others go on, which a job with a resume file must not allow.
  std::function<bool(const InputFile&, const Error&)> on_failed_file;

  // These wait while too much is under way, and drop what an earlier run has processed.
  /// `rejected` says why the record is not for the program. False if the stage has stopped.
  [[nodiscard]] bool add(const InputRecord& record, const InputSource& source,
                         const Failure* rejected = nullptr);
  /// Takes a block of whole lines from the front of `text`, for partition 0. It may take none.
  /// nullopt if the stage has stopped.
  [[nodiscard]] std::optional<LineSpan> add_lines(std::string_view text, std::size_t line_max,
                                                  TimestampMs timestamp, const InputSource& source);
  /// With --pipe: text without a line end. Only without --batch may the line go on after it.
  [[nodiscard]] bool add_unended(std::string_view text, bool goes_on, const InputSource& source);
  /// With --pipe: the command has had all its input. `waits` for the commit, as one without --batch
  /// always does.
  void end_run(bool waits);
  /// Ends the program, because its input has failed.
  void abandon(const Error& why);
  /// Waits for the results of all records.
  [[nodiscard]] Result<void> drain();
  /// As CheckpointedOutput::defer_to(), before the records of a delivery.
  void defer_to(DeferredRecords& records) { commits_.defer_to(records); }
  /// Forgets that delivery, and starts another runner. False if the target has some of its results.
  [[nodiscard]] bool roll_back(const DeferredRecords& records, const std::string& log);
  /// After discard(): takes the records of that transaction out of the account.
  void uncount_unsaved() { commits_.uncount_unsaved(); }
  /// As Runner::drops_input().
  [[nodiscard]] bool drops_input() const { return runner_->drops_input(); }

  [[nodiscard]] InputQueue& input() { return queue_; }
  void note_input(CommitPolicy::Input input) { wiring_.latest_input = input; }
  /// As CheckpointedOutput::processed().
  [[nodiscard]] std::optional<Offset> processed(std::int32_t source) const {
    return commits_.processed(source);
  }
  /// Appends a note to ResumeFile::input(). It is saved before any further results are stored.
  void add_note(const std::string& text) { commits_.add_note(text); }
  [[nodiscard]] bool program_failed() const { return !program_status_ && commits_.status(); }
  [[nodiscard]] const Error& failure() const { return program_status_.error(); }
  /// This run only catches up with a failure, so the next one needs a program too.
  void leave_unfinished() { commits_.unfinished = true; }
  /// Of files: the records that were added, and whose results are not stored.
  [[nodiscard]] std::int64_t unprocessed() const { return queue_.uncommitted() + turned_away_; }
  /// Whether the program has failed, after records of a file that no checkpoint has passed.
  [[nodiscard]] bool stopped_within_file() const { return program_failed() && commits_.is_ahead(); }

  ResumeFile* resume_file() const override { return target_.resume_file(); }
  /// Save::kNow waits for the results of all records, and Save::kLast for the program's end.
  Result<void> checkpoint(const InputProgress& input, Save save) override;
  void prepare_wait(WaitSet& wait) override;
  void poll() override;
  bool flush() override;
  bool failed() override { return !status() || target_.failed(); }
  Result<void> finish() override;
  std::optional<RecordOrigin> refused() override;
  bool retries_refusal() override { return commits_.retries_refusal(); }
  /// Also ends the program.
  void discard() override;

 private:
  enum class Phase : std::uint8_t {
    kOpening,  ///< topics are opened; then kRunning
    kRunning,  ///< then kStopped
    kStopped,  ///< the program has ended, for whatever reason; then kSaved
    kSaved,    ///< the last checkpoint was tried
  };

  ProgramDriver(Producer& target, const GroupOptions& options, Backend& backend,
                const EngineContext& common, ResultRefusal& refusal);
  [[nodiscard]] const Result<void>& status() const {
    return commits_.status() ? program_status_ : commits_.status();
  }
  /// Whether the queue keeps nothing, because records go straight to the runner.
  [[nodiscard]] bool passes() const { return rules_.options.pipes_all(); }
  [[nodiscard]] bool skip(const InputSource& source, std::int64_t count, std::uint64_t checksum);
  [[nodiscard]] bool make_room(int id);
  [[nodiscard]] bool add_block(std::string_view text, std::int64_t count, TimestampMs timestamp,
                               const InputSource& source);
  [[nodiscard]] Result<void> with_refusal_hints(Result<void> done);
  void step();
  void run_until(const std::function<bool()>& done);
  void press_until(const std::function<bool()>& done);
  void stop();
  void recover();
  void restart_runner();

  Producer& target_;
  RunnerOptions rules_;
  InputQueue queue_;
  CheckpointedOutput commits_;
  RunnerContext wiring_;
  std::unique_ptr<Runner> runner_;  ///< from kRunning on
  Phase phase_ = Phase::kOpening;
  const TopicProducer* last_target_ = nullptr;  ///< of the last record that was passed
  bool flowing_ = false;                        ///< the caller has not paused since its last record
  std::int64_t turned_away_ = 0;                ///< records, after the program has stopped
  bool checkpointed_ = false;
  bool input_ended_ = false;  ///< as the last checkpoint has it
  Result<void> program_status_;
};

}  // namespace spool

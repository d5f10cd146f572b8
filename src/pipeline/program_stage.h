#pragma once
/// `produce --exec` and `replay --exec`: a Producer that gives its records to a program, and stores
/// the results through another Producer. The sinks of `consume` run the program, on the caller's
/// thread: while it sends, polls or waits.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "pipeline/command.h"
#include "pipeline/stage_commits.h"
#include "reading/record_decoder.h"
#include "reading/sink.h"

namespace spool {

class ProgramStage final : public Producer {
 public:
  /// Replaces `producer`, which was opened with `writing`, by a stage that stores through it.
  /// Borrows `backend` and `common`.
  [[nodiscard]] static Result<ProgramStage*> insert(std::unique_ptr<Producer>& producer,
                                                    const ProducerOptions& writing,
                                                    Backend& backend, const Common& common);
  ~ProgramStage() override;
  ProgramStage(const ProgramStage&) = delete;
  ProgramStage& operator=(const ProgramStage&) = delete;

  struct Input {
    TopicPartition at;
    /// The RecordOrigin::source of its records, which keep their offsets. Without one it gets all
    /// records, and numbers them.
    std::optional<std::int32_t> source;
    Offset start = {};
  };
  struct Job {
    ConsumeOptions options;  ///< of the program, and the form of its text; without filters
    Printer printer;
    std::vector<Input> inputs;
    Upstream upstream;
    schema::Serdes serdes = {};
    Producer* dead_letters = nullptr;  ///< with that topic open; null if the target has it
    /// Makes the records that were read durable at their source.
    std::function<Result<void>()> before_commit = {};
  };
  /// After the topics are open, and before the first checkpoint. A record that is sent to the
  /// dead-letter topic is set aside in its turn, for the reason in its header spool.dlq.error.
  [[nodiscard]] Result<void> start(Job job);

  /// For produce: where the next records are from.
  void begin_file(const std::string& name) { file_ = std::make_shared<const std::string>(name); }
  std::function<std::int64_t()> line;
  /// The file and line of a record that is not committed yet.
  [[nodiscard]] std::pair<const std::string&, std::int64_t> place_of(Offset offset) const {
    const InputQueue::Run& run = all_->run_of(offset);
    return {*run.file, run.line + (offset - run.first)};
  }
  [[nodiscard]] std::int32_t source_of(Offset offset) const {
    return all_->run_of(offset).origin.source;
  }
  /// Appends a note to ResumeFile::next. It is saved before any further results are stored.
  void add_note(const std::string& text) {
    if (target_status_) note(commits_->add_note(text));
  }
  [[nodiscard]] bool program_failed() const { return !program_status_ && target_status_; }
  [[nodiscard]] const Error& failure() const { return program_status_.error(); }
  /// This run only catches up with a failure, so the next one needs a program too.
  void leave_unfinished() { commits_->unfinished = true; }
  /// Records that were sent, and whose results are not stored.
  [[nodiscard]] std::int64_t unprocessed() const { return queue_.records() + turned_away_; }
  [[nodiscard]] Producer& target() { return *target_; }
  /// Whether the program has failed, after records of a file that no checkpoint has passed.
  [[nodiscard]] bool stopped_within_file() const {
    return program_failed() && commits_->is_ahead();
  }

  Result<TopicInfo> find_topic(const std::string& name) override {
    return target_->find_topic(name);
  }
  ResumeFile* resume_file() const override { return target_->resume_file(); }
  /// Save::kNow waits for the results of all records, and Save::kLast for the program's end.
  Result<void> checkpoint(Save save) override;
  Result<void> await_checkpoint() override { return note(target_->await_checkpoint()); }
  std::int64_t stored_before() const override { return target_->stored_before(); }
  int wake_fd() const override { return target_->wake_fd(); }
  void prepare_wait(WaitSet& wait) override;
  void poll() override;
  bool flush() override;
  bool failed() override { return !status() || target_->failed(); }
  Result<void> finish() override;
  std::optional<RecordOrigin> refused() override;
  std::string_view doubt() const override { return target_->doubt(); }
  Result<void> commit_transaction(const TransactionOffsets* offsets) override {
    return target_->commit_transaction(offsets);
  }
  /// Also ends the program.
  void discard() override;
  Result<void> close() override { return target_->close(); }

 private:
  class Topic;
  struct Workers;
  enum class Phase : std::uint8_t {
    kOpening,  ///< topics are opened; then kRunning
    kRunning,  ///< then kStopped
    kStopped,  ///< the program has ended, for whatever reason; then kSaved
    kSaved,    ///< the last checkpoint was tried
  };

  ProgramStage(std::unique_ptr<Producer> target, const ProducerOptions& writing, Backend& backend,
               const Common& common);
  Result<TopicInfo> create_topic(const std::string& name, const TopicSpec& spec) override {
    return target_->find_or_create(name, spec);
  }
  Result<TopicProducer*> add_topic(const TopicInfo& topic) override;
  [[nodiscard]] const Result<void>& status() const {
    return target_status_ ? program_status_ : target_status_;
  }
  const Result<void>& note(const Result<void>& done);
  [[nodiscard]] bool add(const ProducerRecord& record, bool bad, std::int64_t line);
  [[nodiscard]] Result<void> commit(const PartitionOffsets& offsets,
                                    const Consumer::CommitTarget& target);
  void make_room();
  void step();
  void run_until(const std::function<bool()>& done);
  void stop();

  const std::unique_ptr<Producer> target_;
  ProducerOptions holding_;  ///< how results get their partitions
  Backend& backend_;
  const Common& common_;
  InputQueue queue_;
  std::unique_ptr<StageCommits> commits_;
  std::vector<std::unique_ptr<Topic>> open_;
  std::unique_ptr<Workers> workers_;  ///< from kRunning on
  std::vector<InputQueue::Lane*> by_source_;
  InputQueue::Lane* all_ = nullptr;          ///< the input without a source
  std::shared_ptr<const std::string> file_;  ///< of the next record
  Phase phase_ = Phase::kOpening;
  std::size_t window_bytes_;      ///< of records that are not committed
  bool flowing_ = false;          ///< the caller has not paused since its last record
  std::int64_t turned_away_ = 0;  ///< records, after the program has stopped
  bool checkpointed_ = false;
  bool flushed_ = true;
  Result<void> program_status_;
  Result<void> target_status_;
};

}  // namespace spool

#pragma once
/// What a ProgramStage stores in its target, and what it saves in the resume file.
///
/// The command reads ahead of the program, so a checkpoint that it asks for waits here until the
/// records before it are committed. Each commit saves the last such checkpoint, and for each source
/// the last record whose results are stored. A rerun reads from the checkpoint, and drops the
/// records up to that one.

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "pipeline/held_results.h"
#include "pipeline/input_queue.h"

namespace spool {

/// For one thread. Nothing may be stored or saved after an error.
class StageCommits {
 public:
  /// Borrows both. Takes up what a killed run has sealed.
  [[nodiscard]] static Result<std::unique_ptr<StageCommits>> open(Producer& target,
                                                                  InputQueue& queue,
                                                                  const std::string& scratch_dir);

  HeldResults held;
  /// Of the results. The last one may belong to `aside`.
  std::vector<TopicProducer*> topics;
  /// Another producer that gets the dead letters, at least once.
  Producer* aside = nullptr;
  bool unfinished = false;  ///< records are left for a program, although none is queued
  /// The lane of each assignment that a result may name as its origin.
  std::function<const InputQueue::Lane&(int)> lane_of;

  /// Once the topics are open: stores the rest of what was sealed.
  [[nodiscard]] Result<void> start();
  /// The last record of a source whose results are stored.
  [[nodiscard]] std::optional<Offset> processed(std::int32_t source) const;
  /// Of all sources, so that the records of a single file are numbered alike in each run.
  [[nodiscard]] std::int64_t count_processed() const;
  /// Whether an earlier run has processed the record. Errc::kConflict if it was another one.
  [[nodiscard]] Result<bool> is_processed(const ProducerRecord& record, const std::string* file) {
    return unverified_.empty() ? Result<bool>(false) : verify(record, file);
  }
  [[nodiscard]] std::string mark_of(const TopicPartition& at) const;

  /// Stores the held results, if the target names a transaction, and saves the offsets.
  [[nodiscard]] Result<void> commit(const PartitionOffsets& offsets,
                                    const Consumer::CommitTarget& target);
  /// Keeps ResumeFile::next as it is now, until all that is queued by now is committed.
  void defer_checkpoint();
  /// Adds the note to the saved checkpoint too, and to those that wait.
  [[nodiscard]] Result<void> add_note(const std::string& text);
  [[nodiscard]] bool has_due_checkpoint() const;
  [[nodiscard]] Result<void> save(Producer::Save save);
  /// Whether the last checkpoint is before a record whose results are stored.
  [[nodiscard]] bool is_ahead() const { return !is_replay() && !program_.processed.empty(); }

 private:
  struct Checkpoint {
    std::vector<ResumePoint::Source> sources;
    std::vector<std::string> notes;
    std::vector<Offset> ends = {};  ///< of the lanes
  };

  StageCommits(Producer& target, InputQueue& queue, const std::string& scratch_dir);
  [[nodiscard]] bool is_replay() const {
    return file_ != nullptr && file_->options.kind == ResumeKind::kReplay;
  }
  [[nodiscard]] Result<void> load();
  [[nodiscard]] Result<bool> verify(const ProducerRecord& record, const std::string* file);
  [[nodiscard]] Result<void> seal();
  [[nodiscard]] Result<void> send_aside();
  [[nodiscard]] Result<void> send(const std::vector<TopicProducer*>& to);
  void advance_sources(std::vector<ResumePoint::Source>& sources) const;
  void forget_passed();

  Producer& target_;
  InputQueue& queue_;
  ResumeFile* const file_;
  ResumePoint::Program program_;
  std::set<std::int32_t> unverified_;  ///< sources whose processed record has yet to come again
  Checkpoint saved_;
  std::deque<Checkpoint> deferred_;
  /// In a directory the results are a source of their own, which numbers them; else -1.
  std::int32_t results_ = -1;
  std::optional<std::vector<std::string>> sealed_topics_;  ///< until start()
};

}  // namespace spool

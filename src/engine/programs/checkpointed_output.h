#pragma once
/// The ProgramOutput of produce and replay: what they store, and save in the resume file.
///
/// The command reads ahead of the program, so a checkpoint that it asks for waits here until the
/// records before it are committed. Each commit saves the last such checkpoint, and for each source
/// the last record whose results are stored. A rerun reads from the checkpoint, and drops the
/// records up to that one.
///
/// The output of --pipe may need several checkpoints. All but the last have the positions from
/// before the run, and count the sealed results that are stored.

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "engine/programs/held_results.h"
#include "engine/programs/input_queue.h"
#include "format/byte_scan.h"
#include "runtime/deferred_records.h"

namespace spool {

/// For one thread. Nothing may be stored or saved after an error.
class CheckpointedOutput final : public ProgramOutput {
 public:
  /// Borrows everything. `piped`: a commit may have any size.
  CheckpointedOutput(Producer& target, InputQueue& queue, Backend& backend, bool piped,
                     const EngineContext& common, ResultRefusal& refusal);

  bool unfinished = false;  ///< records are left for a program, although none is queued

  /// Takes up what a killed run has sealed.
  [[nodiscard]] Result<void> load();
  /// With --on-bad skip: the note which says that a result of this source was skipped.
  using SkipNote = std::function<std::string(std::int32_t source)>;
  struct Targets {
    std::vector<ResultRoute> routes;  ///< by input partition
    TopicProducer* dead_letters = nullptr;
    Producer* aside = nullptr;  ///< another producer that gets those, at least once
    std::function<Result<void>()> before_commit = {};
    SkipNote skip_note = {};
    BadRecordPolicy bad_records = {};
  };
  /// Once the topics are open: stores the rest of what was sealed.
  [[nodiscard]] Result<void> start(Targets targets);
  /// The target's first error, which the command deals with, and not the runner.
  [[nodiscard]] const Result<void>& status() const { return status_; }
  const Result<void>& note(const Result<void>& done) { return status_ ? status_ = done : status_; }
  void poll();
  /// Whether the last results were sent with the origins of their input.
  [[nodiscard]] bool traces_input() const { return traces_input_; }
  /// Whether the options let the job go on without a held result that the target refuses.
  [[nodiscard]] bool passes_refusals() const {
    return file_ != nullptr && !targets_.bad_records.stops(RecordFault::kRefused);
  }
  /// As Downstream::retries_refusal().
  [[nodiscard]] bool retries_refusal();
  /// Once the target has failed: takes the commits that it has not saved out of the account.
  void uncount_unsaved();
  /// How much input may wait for a commit.
  [[nodiscard]] std::size_t window_bytes() const { return window_bytes_; }

  /// The last record of a source whose results are stored.
  [[nodiscard]] std::optional<Offset> processed(std::int32_t source) const;
  /// Of all sources, so that the records of a single file are numbered alike in each run.
  [[nodiscard]] std::int64_t count_processed() const;
  /// How many records from this one on an earlier run has processed.
  [[nodiscard]] std::int64_t count_repeated(const RecordOrigin& origin) const {
    if (unverified_.empty() || !unverified_.contains(origin.source)) return 0;
    return std::max<std::int64_t>(*processed(origin.source) + 1 - origin.offset, 0);
  }
  /// At the last of them. Errc::kConflict if it was another record.
  [[nodiscard]] Result<void> verify(const InputSource& source, std::uint64_t checksum);

  /// Keeps a copy of `input` until all that is queued by now is committed.
  void defer_checkpoint(const InputProgress& input);
  /// Adds the note to the saved checkpoint too, and to those that wait.
  void add_note(const std::string& text);
  [[nodiscard]] bool has_due_checkpoint() const;
  [[nodiscard]] Result<void> save(Producer::Save save, bool input_ended = false);
  /// Whether the last checkpoint is before a record whose results are stored.
  [[nodiscard]] bool is_ahead() const { return !is_replay() && !program_.processed.empty(); }

  ResultRoute route(int id) override { return targets_.routes[static_cast<std::size_t>(id)]; }
  TopicProducer* dead_letters() override { return targets_.dead_letters; }
  Result<void> add(TopicProducer& topic, PartitionId partition,
                   const ProducerRecord& record) override {
    return held_.add(head_for(topic, partition, record.origin, record.bytes()), record);
  }
  Result<void> add_lines(TopicProducer& topic, PartitionId partition,
                         const ResultLines& lines) override;
  void discard() override;
  /// While `records` is active, it gets the committed results. Requires a transactional target.
  void defer_to(DeferredRecords& records) {
    deferred_results_ = &records;
    program_before_ = program_;
  }
  /// Forgets the commits since then.
  void roll_back() { program_ = program_before_; }
  Result<Commit> commit(const InputPositions& positions) override;
  void note_records(std::int64_t count) override { held_records_ = count; }
  Offset position(int id) override { return queue_[id].committed; }
  Result<bool> set_mark(int id, Offset position, const std::string& text) override;
  Result<std::optional<std::string>> mark(int id) override;

 private:
  /// As QueuedHead::partition: a result was removed, and its number stays unused.
  static constexpr std::int32_t kGap = -1;

  struct Deferred {
    InputProgress input;
    std::vector<Offset> ends = {};  ///< of the input partitions
  };

  [[nodiscard]] bool is_replay() const {
    return file_ != nullptr && file_->options.kind == ResumeKind::kReplay;
  }
  [[nodiscard]] Result<void> load_sealed();
  [[nodiscard]] Result<void> store_sealed();
  [[nodiscard]] QueuedHead head_for(TopicProducer& topic, PartitionId partition,
                                    const RecordOrigin& origin, std::size_t bytes);
  [[nodiscard]] Result<void> advance(const InputPositions& positions, const std::string& mark);
  [[nodiscard]] Result<void> store(const InputPositions& positions);
  [[nodiscard]] Result<void> pass(const InputPositions& positions);
  [[nodiscard]] Result<void> save_part(Producer::Save save);
  [[nodiscard]] Result<void> save_as(InputProgress& input, Producer::Save save);
  [[nodiscard]] std::string seal_note(const std::vector<TopicProducer*>& to,
                                      const InputProgress::Program& program) const;
  [[nodiscard]] Result<void> seal() { return held_.seal(seal_note(topics_, program_)); }
  [[nodiscard]] Result<void> begin_aside();
  [[nodiscard]] Result<void> send_aside();
  [[nodiscard]] Result<void> send(const std::vector<TopicProducer*>& to);
  void advance_sources(SharedList<InputProgress::Source>& sources) const;
  void forget_passed();

  // Input records count in the attempt that stores the last of their results.
  [[nodiscard]] std::int64_t total_progress(const InputProgress& input);
  void note_counts();
  [[nodiscard]] Result<std::int64_t> count_letters(const std::vector<TopicProducer*>& to);
  void count_sealed(std::int64_t letters);

  // In held_refusals.cc.
  using OnRefused =
      std::function<Result<void>(const TopicProducer&, const ProducerRecord&, const Error&)>;
  [[nodiscard]] Result<void> judge_sealed(const std::vector<TopicProducer*>& to,
                                          const HeldResults::Each& kept, const OnRefused& refused);
  [[nodiscard]] Result<void> pass_refused(const TopicProducer& topic, const ProducerRecord& record,
                                          const Error& why, QueuedHead head, HeldResults& letters);
  [[nodiscard]] Result<void> note_skipped();
  [[nodiscard]] Result<void> remove_refused(std::vector<TopicProducer*>& to);

  Producer& target_;
  InputQueue& queue_;
  const EngineContext& common_;
  ResultRefusal& refusal_;
  ResumeFile* const file_;
  const bool piped_;
  const bool follows_link_;  ///< the window is one transaction on a cluster
  std::size_t window_bytes_;
  HeldResults held_;
  Targets targets_;
  std::vector<TopicProducer*> topics_;  ///< by QueuedHead::topic
  std::size_t unrotated_bytes_ = 0;
  bool flushed_ = true;
  bool traces_input_ = false;
  bool numbers_held_ = false;  ///< the origins of the last results are their numbers in `held_`
  bool retries_ = false;
  Result<void> status_;
  std::int64_t held_records_ = 0;  ///< the input records that `held_` settles
  /// The account before each of the last commits, with the progress of the input then.
  std::deque<std::pair<std::int64_t, RecordCounters::Totals>> counts_;
  SharedList<InputProgress::Source> summed_;  ///< by total_progress()
  std::int64_t sum_ = 0;                      ///< of their positions

  InputProgress::Program program_;
  std::set<std::int32_t> unverified_;  ///< sources whose processed record has yet to come again
  InputProgress saved_;
  std::deque<Deferred> deferred_;
  /// In a directory the results are a source of their own, which numbers them; else -1.
  std::int32_t results_ = -1;
  std::optional<std::vector<std::string>> sealed_topics_;  ///< until start()
  /// While results are stored that may need several checkpoints.
  struct Parts {
    InputProgress before;
    std::int64_t stored = 0;  ///< entries of `held_`
    /// As an earlier run has sealed it. `held` has the seal before any refused result was removed.
    InputProgress::Program sealed = {};
  };
  std::optional<Parts> parts_;
  DeferredRecords* deferred_results_ = nullptr;
  InputProgress::Program program_before_;  ///< those results
};

}  // namespace spool

#pragma once
/// Stores the results of the user's program (--exec, --pipe or --jq) for `spool produce` and `spool
/// replay`, and saves in the file of --resume how far the input is processed. ProgramDriver owns
/// it, a Runner adds results to it and commits them, and it sends them to the target's Producer.
///
/// The command reads ahead of the program, so a checkpoint that it asks for is deferred until the
/// records before it are committed. Each commit saves the last such checkpoint, and for each source
/// (a file, or a replayed partition) the last record whose results are stored. A rerun of produce
/// reads from the checkpoint, and skips the records up to that one. A replay can start at any
/// offset, so it just advances the checkpoint past that record.
///
/// Results wait in HeldResults until their commit. They are sealed, which means synced to a file
/// that a rerun stores from, before they are sent to a directory with --resume. The output of one
/// run of --pipe may be too large for one checkpoint, so it is stored in parts, and is sealed by
/// the end of the first. The checkpoint of each part but the last has the input positions from
/// before the run, and the number of sealed entries that are stored.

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

/// Call load() before the target's topics are opened, and start() after that. One thread uses it.
/// After the first error, which status() keeps, nothing may be stored or saved.
class CheckpointedOutput final : public ProgramOutput {
 public:
  /// Borrows all its arguments. `piped` says that the program is --pipe, whose commits have any
  /// size.
  CheckpointedOutput(Producer& target, InputQueue& queue, Backend& backend, bool piped,
                     const EngineContext& engine, ResultRefusal& refusal);

  /// The caller sets this if records that it has not queued still need the program. The last
  /// checkpoint then keeps the program's progress, as that of an interrupted run does.
  bool unfinished = false;

  /// Reads the program's progress from the resume file, and finds results that an earlier run has
  /// sealed but not fully stored. Returns Errc::kConflict if the file is damaged, or if the rest of
  /// a partly stored output is missing and --resend-doubtful is not given.
  [[nodiscard]] Result<void> load();
  /// Returns the checkpoint note which says that --on-bad skip has left out a result of `source`.
  using SkipNote = std::function<std::string(std::int32_t source)>;
  struct Targets {
    std::vector<ResultRoute> routes;        ///< The index is the id of an input partition.
    TopicProducer* dead_letters = nullptr;  ///< This is the topic of --dead-letter, or null.
    /// The producer of `dead_letters` if that is not the target, or else null. Such dead letters
    /// are stored before the results, and at least once.
    Producer* dead_letter_producer = nullptr;
    /// It is called before each commit, unless it is empty.
    std::function<Result<void>()> before_commit = {};
    SkipNote skip_note = {};
    BadRecordPolicy bad_records = {};
  };
  /// Sets the topics, and stores the rest of the sealed results that load() has found. Returns
  /// Errc::kConflict if the target has records from an interrupted run without a program, or
  /// results that no sealed file explains.
  [[nodiscard]] Result<void> start(Targets targets);
  /// Returns the first error of the target. The command handles it, and the runner only gets
  /// Errc::kCancelled.
  [[nodiscard]] const Result<void>& status() const { return status_; }
  /// Makes `done` the status unless there is an error already, and returns the status.
  const Result<void>& remember_status(const Result<void>& done) {
    return status_ ? status_ = done : status_;
  }
  /// Lets the target work without blocking, and puts its failure into status().
  void poll();
  /// Returns whether the last results were sent with the origins of their input records, so that a
  /// broker's refusal names an input record.
  [[nodiscard]] bool traces_input() const { return origin_ == Origin::kInputOffset; }
  /// Returns whether the job may go on without a held result that the target refuses. That needs
  /// --resume, and either --dead-letter or --on-bad skip.
  [[nodiscard]] bool tolerates_refusals() const {
    return file_ != nullptr && !targets_.bad_records.stops(RecordFault::kRefused);
  }
  /// After a failure, returns whether another attempt may get past a refused result. If so, it
  /// leaves in the ResultRefusal what that attempt must do; see held_refusals.cc.
  [[nodiscard]] bool retries_refusal();
  /// Removes from the record counters the commits that the failed target has not saved. It changes
  /// nothing while the outcome of a commit is unknown.
  void uncount_unsaved();
  /// Returns how many bytes of input may wait for a commit: from 32 KiB to 24 MiB. With --resume it
  /// follows the free disk space, or on a cluster without --pipe the speed of the last commits.
  [[nodiscard]] std::size_t window_bytes() const { return window_bytes_; }

  /// Returns the offset of the last record of `source` whose results are stored, or nullopt if the
  /// checkpoint has passed that record or there is none.
  [[nodiscard]] std::optional<Offset> processed(std::int32_t source) const;
  /// Returns how many records of all sources are processed. The queue's offsets start there, so
  /// that the records of a single file get the same offsets in each run.
  [[nodiscard]] std::int64_t count_processed() const;
  /// Returns how many records from `origin` on an earlier run has processed. The caller skips them.
  [[nodiscard]] std::int64_t count_repeated(const RecordOrigin& origin) const {
    if (unverified_.empty() || !unverified_.contains(origin.source)) return 0;
    return std::max<std::int64_t>(*processed(origin.source) + 1 - origin.offset, 0);
  }
  /// Checks the last of those records against its saved checksum. Returns Errc::kConflict if the
  /// file now has another record there, unless --skip-doubtful is given.
  [[nodiscard]] Result<void> verify(const InputSource& source, std::uint64_t checksum);

  /// Keeps a copy of `input`, which becomes due once all records queued so far are committed. At
  /// most three checkpoints wait, and a further one replaces the newest.
  void defer_checkpoint(const InputProgress& input);
  /// Adds a note to the current, the saved and the deferred checkpoints, and waits until it is
  /// saved.
  void add_note(const std::string& text);
  [[nodiscard]] bool has_due_checkpoint() const;
  /// Saves the newest due checkpoint, or else the previous one, with the program's progress.
  /// Save::kLast also removes the file of results.
  [[nodiscard]] Result<void> save(Producer::Save save, bool input_ended = false);
  /// Returns whether results are stored for a record that the last checkpoint has not passed. It is
  /// always false in a replay.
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
  /// Gives committed results to `records` instead of the target while `records` is active, so that
  /// an atomic file can still be rolled back. The target must be transactional.
  void defer_to(DeferredRecords& records) {
    deferred_results_ = &records;
    program_before_ = program_;
  }
  /// Forgets the progress of the commits since defer_to().
  void roll_back() { program_ = program_before_; }
  /// Returns Commit::kDone, or Errc::kCancelled once status() is an error. The checkpoint may still
  /// be completing in the background.
  Result<Commit> commit(const InputPositions& positions) override;
  void set_record_count(std::int64_t count) override { held_input_records_ = count; }
  Offset position(int id) override { return queue_[id].committed; }
  Result<bool> commit_with_metadata(int id, Offset position, const std::string& text) override;
  Result<std::optional<std::string>> committed_metadata(int id) override;

 private:
  /// This QueuedHead::partition stands for a refused result that was removed. Its number stays
  /// unused.
  static constexpr std::int32_t kGap = -1;

  enum class Phase : std::uint8_t {
    kNew,
    kRecovered,  ///< load() has read what an earlier run has left.
    kStarted,    ///< start() has set the topics, so results may be committed.
  };
  /// Says which RecordOrigin a result is sent with. A broker's refusal names a result by it.
  enum class Origin : std::uint8_t {
    kNone,
    /// The result's number in `results_source_`, by which a rerun also finds it in a directory.
    kResultNumber,
    /// The origin of its input record, which the next attempt can then leave out. This is for a
    /// cluster, unless the program is --pipe or the results are stored in parts.
    kInputOffset,
    /// Its byte position in `held_`, where the next attempt can find it. This is for a cluster,
    /// if the results are sealed first.
    kHeldPosition,
  };

  /// A checkpoint that is due once each input partition is committed up to its entry in `ends`.
  struct Deferred {
    InputProgress input;
    std::vector<Offset> ends = {};
  };

  [[nodiscard]] bool is_replay() const {
    return file_ != nullptr && file_->options.kind == ResumeKind::kReplay;
  }
  /// Returns the source that numbers the results. It requires `results_source_`.
  [[nodiscard]] InputProgress::Source& results() const { return file_->source(*results_source_); }
  [[nodiscard]] Origin choose_origin() const;
  [[nodiscard]] Result<void> load_sealed();
  [[nodiscard]] Result<void> store_sealed();
  [[nodiscard]] QueuedHead head_for(TopicProducer& topic, PartitionId partition,
                                    const RecordOrigin& origin, std::size_t bytes);
  /// Remembers the last processed record of each source, and sets the commit metadata. It saves
  /// nothing.
  [[nodiscard]] Result<void> advance(const InputPositions& positions, const std::string& metadata);
  /// Does the work of commit(): seals the held results if need be, sends them, and saves a
  /// checkpoint.
  [[nodiscard]] Result<void> store(const InputPositions& positions);
  /// Drops the committed records from the queue and saves a checkpoint. Their results must be sent.
  [[nodiscard]] Result<void> save_positions(const InputPositions& positions);
  /// Seals the held results if need be, and saves how many of them are stored.
  [[nodiscard]] Result<void> save_part(Producer::Save save);
  /// Saves `input` with the current number of results.
  [[nodiscard]] Result<void> save_as(InputProgress& input, Producer::Save save);
  /// Returns the note that is sealed with the results: their first number, their topics, the
  /// progress that they lead to, and the number of their input records.
  [[nodiscard]] std::string seal_note(const std::vector<TopicProducer*>& to,
                                      const InputProgress::Program& program) const;
  [[nodiscard]] Result<void> seal() { return held_.seal(seal_note(topics_, program_)); }
  [[nodiscard]] Result<void> begin_separate_dead_letters();
  [[nodiscard]] Result<void> send_separate_dead_letters();
  /// Sends and clears the held results. `to` has their topics by QueuedHead::topic; a result whose
  /// topic is null there is left out.
  [[nodiscard]] Result<void> send(const std::vector<TopicProducer*>& to);
  /// Sends one entry of `held_`, which begins at the byte `position` there, with its origin.
  [[nodiscard]] Result<void> send_entry(TopicProducer& topic, const QueuedHead& head,
                                        ProducerRecord& record, std::int64_t position);
  /// Moves each source of a replay past its last processed record.
  void advance_sources(SharedList<InputProgress::Source>& sources) const;
  /// Forgets the processed records that the saved checkpoint has passed.
  void forget_checkpointed();

  // These keep the record counters right. An input record counts in the attempt that stores the
  // last of its results.
  [[nodiscard]] std::int64_t total_progress(const InputProgress& input);
  void remember_counts();
  [[nodiscard]] Result<std::int64_t> count_dead_letters(const std::vector<TopicProducer*>& to);
  void count_sealed(std::int64_t dead_letter_count);

  // These remove refused results from the sealed ones, and are defined in held_refusals.cc.
  using OnRefused =
      std::function<Result<void>(const TopicProducer&, const ProducerRecord&, const Error&)>;
  [[nodiscard]] Result<void> validate_sealed(const std::vector<TopicProducer*>& to,
                                             const HeldResults::Each& kept,
                                             const OnRefused& refused);
  [[nodiscard]] Result<void> skip_or_dead_letter(const TopicProducer& topic,
                                                 const ProducerRecord& record, const Error& why,
                                                 QueuedHead head, HeldResults& dead_letters);
  [[nodiscard]] Result<void> save_skip_notes();
  [[nodiscard]] Result<void> remove_refused(std::vector<TopicProducer*>& to);

  Producer& target_;
  InputQueue& queue_;
  const EngineContext& engine_;
  ResultRefusal& refusal_;  ///< It outlives this attempt.
  ResumeFile* const file_;  ///< It is null without --resume.
  const bool piped_;
  const bool adapts_window_;  ///< A window is one transaction on a cluster, so its size adapts.
  std::size_t window_bytes_;
  Phase phase_ = Phase::kNew;
  HeldResults held_;
  Targets targets_;
  std::vector<TopicProducer*> topics_;  ///< The index is QueuedHead::topic.
  std::size_t unrotated_bytes_ = 0;     ///< So much was added since a partitioner last moved on.
  bool flushed_ = true;            ///< It is false while Producer::flush() must be called again.
  Origin origin_ = Origin::kNone;  ///< The last results were sent with this.
  /// The last results were sealed before any was sent, so the next attempt can leave one out.
  bool sealed_first_ = false;
  bool retries_ = false;  ///< retries_refusal() has returned true, and keeps doing so.
  Result<void> status_;
  /// So many input records are complete once `held_` is stored.
  std::int64_t held_input_records_ = 0;
  /// For each of the last few commits, this has total_progress() and the counters from before it.
  std::deque<std::pair<std::int64_t, RecordCounters::Totals>> counts_;
  SharedList<InputProgress::Source> summed_;  ///< total_progress() has last seen these sources.
  std::int64_t sum_ = 0;                      ///< This is the sum of their positions.

  InputProgress::Program program_;  ///< This is the progress that the next checkpoint saves.
  /// These sources have a processed record that this run has yet to read again.
  std::set<std::int32_t> unverified_;
  InputProgress saved_;  ///< This is the newest checkpoint that has become due.
  std::deque<Deferred> deferred_;
  /// In a directory, the results are a source of their own, whose offsets number them so that a
  /// rerun finds those that are stored. This is the number of that source. A job that has moved
  /// to a cluster has it too, while results that it stored in the directory are unsaved.
  std::optional<std::int32_t> results_source_;
  /// The topics of the sealed results that load() has found for start(). "-" stands for no topic.
  std::optional<std::vector<std::string>> sealed_topics_;
  /// The state of held results that may need several checkpoints.
  struct Parts {
    InputProgress before;     ///< This is the checkpoint from before these results.
    std::int64_t stored = 0;  ///< So many entries of `held_` are sent.
    /// The progress that an earlier run has sealed with the results. Its `held` identifies the seal
    /// from before any refused result was removed.
    InputProgress::Program sealed = {};
  };
  std::optional<Parts> parts_;
  DeferredRecords* deferred_results_ = nullptr;
  InputProgress::Program program_before_;  ///< This was `program_` when defer_to() was called.
};

}  // namespace spool

#pragma once
/// Stores the results of the user's program (--exec, --pipe or --jq) for `spool produce` and `spool
/// replay`, and saves in the file of --resume how far the input is processed. ProgramDriver owns
/// it, a Runner adds results to it and commits them, and it sends them to the target's Producer.
///
/// produce and replay read ahead of the program, so their checkpoints cannot be saved at once. A
/// checkpoint is first deferred. It becomes due once all records before it are committed. Each
/// commit saves the newest due checkpoint. It also saves the program's progress, which is the last
/// record of each source whose results are stored.
///
/// For example, the checkpoint may be at line 100 of a file, and the progress at line 130. A rerun
/// of produce then reads from line 100, and skips the lines through 130. A replay can start at any
/// offset, so it just advances the checkpoint past the progress.
///
/// Results wait in HeldResults until their commit. With --resume and a directory as the target,
/// they are sealed before they are sent: synced to a file, from which a rerun can store them.
///
/// The output of one run of --pipe may be too large for one checkpoint. It is then stored in parts,
/// and all of it is sealed by the end of the first part. Until the last part, each checkpoint has
/// the input positions from before the run, and the number of sealed entries that are stored.

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "engine/sinks/topic/held_results.h"
#include "engine/sinks/topic/input_queue.h"
#include "format/byte_scan.h"
#include "runtime/deferred_records.h"

namespace spool {

/// Call load() before the target's topics are opened, and start() after that. The runner then
/// repeats add() and commit(), while the driver calls defer_checkpoint() and save(). The last call
/// is save() with Save::kLast. One thread uses the class.
///
/// After the first error, which status() keeps, nothing may be stored or saved. Call
/// uncount_unsaved() then, and ask retries_refusal() whether another attempt is worthwhile.
///
/// An `id` is the index of a partition in the InputQueue. An integer `source` is the number of a
/// source in the resume file.
class CheckpointedOutput final : public ProgramOutput {
 public:
  /// Borrows all its arguments. `piped` says that the program is --pipe, whose commits can have any
  /// size. `refusal` passes what is known of a refused result from one attempt to the next.
  CheckpointedOutput(Producer& target, InputQueue& queue, Backend& backend, bool piped,
                     const EngineContext& engine, ResultRefusal& refusal);

  /// Makes the last checkpoint say that the next run needs the program too, as after an
  /// interruption. The caller sets this if it leaves records that it has not queued.
  bool unfinished = false;

  /// Reads the program's progress from the resume file, and finds results that an earlier run has
  /// sealed but not fully stored. Returns Errc::kConflict if the file is damaged, or if the rest of
  /// a partly stored output is missing and --resend-doubtful is not given.
  [[nodiscard]] Result<void> load();
  struct Targets {
    std::vector<ResultRoute> routes;        ///< The target of each input partition, by its id.
    TopicProducer* dead_letters = nullptr;  ///< This is the topic of --dead-letter, or null.
    /// The producer of `dead_letters` if that is not the target, or else null. Such dead letters
    /// are stored before the results, and at least once.
    Producer* dead_letter_producer = nullptr;
    /// If set, this is called before each commit.
    std::function<Result<void>()> before_commit = {};
    BadRecordPolicy bad_records = {};
  };
  /// Sets the topics, and stores the rest of the sealed results that load() has found. Returns
  /// Errc::kConflict if the target has:
  /// - records from an interrupted run that had no program, or
  /// - results that neither the checkpoint nor the sealed file accounts for.
  [[nodiscard]] Result<void> start(Targets targets);
  /// Returns the first error of the target. produce or replay handles it; the runner only gets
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
  /// leaves one of two instructions for that attempt in the constructor's `refusal`:
  /// - which result to leave out, if that is known;
  /// - otherwise, to seal all results before sending any, so that the refused one can be found.
  [[nodiscard]] bool retries_refusal();
  /// Removes from the record counters the commits that the failed target has not saved. It changes
  /// nothing while the outcome of a commit is unknown.
  void uncount_unsaved();
  /// Returns how many bytes of input may wait for a commit. That is 24 MiB without --resume. With
  /// --resume it is between 32 KiB and 24 MiB:
  /// - For a directory, or with --pipe, it depends on the free disk space.
  /// - Otherwise it depends on the speed of the last commits to the cluster.
  [[nodiscard]] std::size_t window_bytes() const { return window_bytes_; }

  /// Returns the offset of the last record of `source` whose results are stored, or nullopt if the
  /// checkpoint has passed that record or there is none.
  [[nodiscard]] std::optional<Offset> processed(std::int32_t source) const;
  /// Returns how many records of all sources are processed. The queue's offsets start there, so
  /// that the records of a single file get the same offsets in each run.
  [[nodiscard]] std::int64_t count_processed() const;
  /// Returns how many records the caller must skip, starting at `origin`, because an earlier run
  /// has processed them.
  [[nodiscard]] std::int64_t count_repeated(const RecordOrigin& origin) const {
    if (unverified_.empty() || !unverified_.contains(origin.source)) return 0;
    return std::max<std::int64_t>(*processed(origin.source) + 1 - origin.offset, 0);
  }
  /// Checks that the skipped records are those that the earlier run has processed. Call it with the
  /// `checksum` of the last record that count_repeated() covers. Returns Errc::kConflict if the
  /// file now has another record there, unless --skip-doubtful is given.
  [[nodiscard]] Result<void> verify(const InputSource& source, std::uint64_t checksum);

  /// Keeps a copy of the checkpoint `input`, which becomes due once all records queued so far are
  /// committed. At most three checkpoints wait, and a further one replaces the newest.
  void defer_checkpoint(const InputProgress& input);
  /// Adds a note to the current, the saved and the deferred checkpoints, and waits until it is
  /// saved.
  void add_note(const std::string& text);
  [[nodiscard]] bool has_due_checkpoint() const;
  /// Saves the newest due checkpoint with the program's progress. If none is due, it saves the
  /// previous checkpoint again. Save::kBeside may complete in the background, and Save::kNow waits.
  /// Save::kLast ends the run, and also removes the file of results. `input_ended` says that the
  /// whole input has been read.
  [[nodiscard]] Result<void> save(Producer::Save save, bool input_ended = false);
  /// Returns whether results are stored for a record that the last checkpoint has not passed. It is
  /// always false in a replay.
  [[nodiscard]] bool is_ahead() const { return !is_replay() && !program_.processed.empty(); }

  /// Returns the target topic for the results of an input partition, with its partitioning rules.
  ResultRoute route(int id) override { return targets_.routes[static_cast<std::size_t>(id)]; }
  TopicProducer* dead_letters() override { return targets_.dead_letters; }
  KeyMismatch key_mismatch(const std::string& topic) override { return key_mismatches_[topic]; }
  /// Saves it at once as the note `other-keys TOPIC WORD`, since results may be sealed before their
  /// checkpoint.
  void raise_key_mismatch(const std::string& topic, KeyMismatch mismatch) override;
  /// Holds a result until commit() sends it or discard() drops it.
  Result<void> add(TopicProducer& topic, PartitionId partition,
                   const ProducerRecord& record) override {
    return held_.add(head_for(topic, partition, record.origin, record.bytes()), record);
  }
  Result<void> add_lines(TopicProducer& topic, PartitionId partition,
                         const ResultLines& lines) override;
  void discard() override;
  /// Prepares for an atomic file, which may have to be rolled back. While `records` is active,
  /// commit() buffers the results there instead of sending them. The target must be transactional.
  /// This has nothing to do with deferred checkpoints.
  void defer_to(DeferredRecords& records) {
    deferred_results_ = &records;
    program_before_ = program_;
  }
  /// Forgets the progress of the commits since defer_to().
  void roll_back() { program_ = program_before_; }
  /// Sends the held results, and saves that each input partition is processed below its offset in
  /// `positions`. Returns Commit::kDone, or Errc::kCancelled once status() is an error. The
  /// checkpoint may still be completing in the background.
  Result<Commit> commit(const InputPositions& positions) override;
  /// Says how many input records the next commit() completes.
  void set_record_count(std::int64_t count) override { held_input_records_ = count; }
  Offset position(int id) override { return queue_[id].committed; }
  /// Commits a position without results, and saves `text` with it. It never returns false.
  Result<bool> commit_with_metadata(int id, Offset position, const std::string& text) override;
  /// Returns the partition's saved `text`, or an empty string if there is none. It never returns
  /// nullopt.
  Result<std::optional<std::string>> committed_metadata(int id) override;

 private:
  /// As a QueuedHead::partition, this marks the place of a refused result that was removed. The gap
  /// lets the later results keep their numbers.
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
  std::size_t unrotated_bytes_ = 0;     ///< Bytes added since keyless results changed partition.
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
  /// The number of the source that stands for the results. In a directory, results count as a
  /// source of their own, whose offsets number them, so that a rerun can tell which are stored. A
  /// job that has moved to a cluster keeps this source until a checkpoint covers those results.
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
  std::map<std::string, KeyMismatch> key_mismatches_;  ///< The key is a target topic.
};

}  // namespace spool

#pragma once
/// Tracks the partitions that one attempt of `replay` reads, and how far each is replayed. The
/// command creates the sources, ReplayLoop or VerbatimRun advances them, and ReplayCheckpoints
/// saves their positions. The set is fixed: when topics or partitions come or go, the attempt ends
/// and another one resumes.

#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "backend/admin.h"
#include "backend/partition_reader.h"
#include "backend/producer.h"
#include "backend/resume/unseen_restores.h"
#include "engine/replay/replay_options.h"
#include "engine/sources/topics/follow_end.h"
#include "engine/sources/topics/topic_finder.h"
#include "runtime/progress_meter.h"

namespace spool {

/// This holds the topics that an attempt has found. The pointers are borrowed.
struct SourceTopics {
  Backend* backend = nullptr;
  Consumer* consumer = nullptr;
  TopicFinder* finder = nullptr;
  std::vector<TopicInfo> topics = {};
  /// Topics or partitions have changed on either side, so the attempt must end and another begin.
  bool outdated = false;
  /// This holds the error of each topic that a verbatim copy leaves out.
  std::map<std::string, Error> refused = {};
  /// This holds errors that do not stop a verbatim copy, but make it fail at its end. An example is
  /// that the source deleted records before they were copied.
  std::vector<Error> deferred_errors = {};
};

/// Returns a reader for each selected partition, with the range that the options give it now.
[[nodiscard]] Result<std::list<PartitionReader>> selected_ranges(const SourceTopics& from,
                                                                 const ConsumeOptions& options);

/// This is one partition that is replayed, with its reader and its progress.
struct ReplaySource : PartitionReader {
  using PartitionReader::PartitionReader;

  const TopicInfo* info = nullptr;
  std::size_t index = 0;  ///< This is its position in ReplaySources.
  /// This number identifies the source in the resume file and in origins; -1 means none.
  std::int32_t number = -1;
  bool resumed = false;       ///< It continues at the resume file's position.
  Offset* counted = nullptr;  ///< This points to its entry in ReplayTally::counted.
  /// This is a record of the last replayed batch. A rerun checks that the source still has it.
  std::optional<Witness> last;
  Offset done;    ///< Everything below this is sent or left out.
  Offset synced;  ///< Everything below this is durable in the source.
  /// This is the first offset sent since the last checkpoint.
  Offset first_unsaved = kNoLimit;
  TopicProducer* target = nullptr;       ///< It is set by ReplayTargets::open(), as is `rule`.
  const PartitionRule* rule = nullptr;   ///< This chooses the target's partition.
  SourceRetention* retention = nullptr;  ///< That of this topic; it is set with `rule`.

  /// Returns the target's partition for an unchanged copy of the current record.
  [[nodiscard]] PartitionId target_partition() const {
    return rule->choose(at().partition, record().offset, record().key);
  }
  /// Returns whether a record may be waiting, with --follow.
  [[nodiscard]] bool has_news() const { return !finished && fetcher->ready; }
  /// Returns the error with this partition's name and the offset in front.
  [[nodiscard]] Error at_offset(Offset offset, const Error& error) const;
};

/// This holds the counts and positions that outlast an attempt. The command owns it.
struct ReplayTally {
  std::int64_t records = 0;  ///< This counts the replayed records.
  std::int64_t bytes = 0;    ///< This counts the bytes given to the target or the program.
  /// This holds the offset ranges that the options selected when the source was first reached.
  /// Later attempts reuse them, so that an outage does not move a relative range such as --tail 10,
  /// or `--offset end` with --follow.
  std::map<TopicPartition, LogRange> first_ranges = {};
  /// This holds the offset up to which each partition's records were counted as read, so that a
  /// later attempt counts no record twice.
  std::map<TopicPartition, Offset> counted = {};
  /// This identifies a record by its source's number, its offset and its checksum.
  using RecordId = std::tuple<std::int32_t, Offset, std::uint64_t>;
  /// This holds the records whose dead letters are stored. If the checkpoint fails, the next
  /// attempt reads these records again, and must not store their dead letters twice.
  std::set<RecordId> stored_dead_letters = {};
  /// An attempt has begun to copy, so partitions that appear later are read from their start.
  bool begun = false;
  bool timed_out = false;  ///< The replay ended because of --timeout.
};

/// This class is for one thread, and borrows its arguments. Call open() first. Then record progress
/// with advance_past_record() and advance_to(), and call prepare_checkpoint() before each
/// checkpoint. The sources never move in memory.
class ReplaySources {
 public:
  ReplaySources(SourceTopics& from, const ConsumeOptions& options, ReplayTally& tally,
                ProgressMeter& meter)
      : from_(from), consumer_(*from.consumer), options_(options), tally_(tally), meter_(meter) {}

  /// Creates the sources and finds the start of each. The start is the position saved in the resume
  /// `file`, which may be null, or else the position that the options give. A partition that has
  /// appeared since the job first ran is read from its beginning.
  ///
  /// Fails if the file was saved with another period. Also fails if a source has
  /// lost records that were copied, unless --resend-doubtful or --skip-doubtful says what to do.
  ///
  /// `numbered` says whether to set ReplaySource::number even without a file. Pass false for a
  /// target directory, which would write separate batches for each number.
  [[nodiscard]] Result<void> open(ResumeFile* file, bool numbered);
  /// Notes in the resume file which restores of the source from a backup open() has checked for
  /// lost records, so that later runs do not check them again. Call it once the start positions are
  /// saved. Returns true if any restore was new to the file, which then needs another checkpoint.
  [[nodiscard]] bool remember_restores_seen();

  [[nodiscard]] std::list<ReplaySource>& all() { return sources_; }
  [[nodiscard]] auto begin() { return sources_.begin(); }
  [[nodiscard]] auto end() { return sources_.end(); }
  [[nodiscard]] std::size_t size() const { return sources_.size(); }
  [[nodiscard]] SourceTopics& from() const { return from_; }
  [[nodiscard]] ReplayTally& tally() const { return tally_; }
  [[nodiscard]] const Reporter& reporter() const { return consumer_.options.reporter; }

  /// Moves ReplaySource::done past the current record, which was sent or left out.
  void advance_past_record(ReplaySource& source) {
    const RecordView& record = source.record();
    // A log loses whole batches, so one record of each is witness enough.
    if (file_ != nullptr && (!source.last || source.last->offset < source.batch().base_offset ||
                             source.between_batches()))
      source.last = Witness{record.offset, source_checksum(record)};
    source.done = record.offset + 1;
    changed_ = true;
  }
  /// Raises ReplaySource::done to `offset`, for example to pass markers and aborted records.
  void advance_to(ReplaySource& source, Offset offset) {
    changed_ = changed_ || offset > source.done;
    source.done = std::max(source.done, offset);
  }
  /// Returns whether a checkpoint would save anything new.
  [[nodiscard]] bool changed() const { return changed_; }
  /// Makes changed() true, for a caller that has changed the resume file's notes.
  void set_changed() { changed_ = true; }
  /// Syncs a source directory up to each ReplaySource::done. Otherwise a power failure could remove
  /// copied records, and new records with their offsets would be skipped. Does nothing for a
  /// cluster, or if there is neither --follow nor a resume file. A deleted topic is no error.
  [[nodiscard]] Result<void> sync();
  /// Returns whether the last sync() failed. No checkpoint is saved until one succeeds.
  [[nodiscard]] bool sync_failed() const { return sync_failed_; }
  /// Calls sync(), puts the positions into the resume file's next checkpoint, and clears changed().
  [[nodiscard]] Result<void> prepare_checkpoint();

  /// Refreshes the log start and end offsets of all sources.
  [[nodiscard]] Result<void> load_ends(bool last_stable = false);
  /// With --follow, ends each range at its last stable offset once the clock passes the end time.
  [[nodiscard]] Result<void> check_end_time();
  [[nodiscard]] const FollowEnd& follow_end() const { return follow_end_; }
  /// Sets SourceTopics::outdated if topics were added, deleted or restored. Call it with --follow.
  [[nodiscard]] Result<void> check_for_changes();
  /// Handles the deletion of a source topic. Fails unless the replay can go on without the topic:
  /// with --retry, or with --follow if only --include selected the topic. In those cases it reports
  /// the unread records as lost, and sets SourceTopics::outdated.
  [[nodiscard]] Result<void> drop_deleted(const std::string& topic);

  [[nodiscard]] bool shows_progress() const { return meter_.enabled(); }
  /// Updates the progress meter. `bytes` is the total that the replay has written.
  void show_progress(std::int64_t bytes);
  /// Estimates the time from the oldest to the newest record, from a few records at both ends of
  /// each range. It ignores read errors.
  [[nodiscard]] std::int64_t time_span_ms();

 private:
  /// This groups the sources by what decides their start.
  struct Starts {
    std::vector<PartitionReader*> positioned;  ///< These start where --offset or --from says.
    /// These are resumed, followed, or have appeared later.
    std::vector<PartitionReader*> others;
    /// These are also in one of the lists above, but take their start from
    /// ReplayTally::first_ranges.
    std::vector<ReplaySource*> pinned;
  };
  [[nodiscard]] Result<Starts> add_partitions();
  [[nodiscard]] Result<std::string> change_in(ReplaySource& source,
                                              const InputProgress::Source& saved);
  [[nodiscard]] Result<void> resume_source(ReplaySource& source);
  [[nodiscard]] Result<void> recover_dead_letters();
  [[nodiscard]] bool has_unseen_restore() const;

  SourceTopics& from_;
  Consumer& consumer_;
  const ConsumeOptions& options_;
  ReplayTally& tally_;
  ProgressMeter& meter_;
  ResumeFile* file_ = nullptr;
  std::list<ReplaySource> sources_;
  /// This holds the restores of each topic.
  std::map<std::string, UnseenRestores> source_restores_;
  bool changed_ = false;
  bool sync_failed_ = false;
  FollowEnd follow_end_{options_};
};

}  // namespace spool

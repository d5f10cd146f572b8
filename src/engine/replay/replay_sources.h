#pragma once
/// The partitions that one attempt of a replay reads, and how far each is done. They start where
/// the options say, or where the resume file has left them. The set is fixed: when topics or
/// partitions come or go, the attempt ends and another one resumes.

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
#include "engine/consume/topic_finder.h"
#include "engine/replay/replay_options.h"
#include "runtime/progress_meter.h"

namespace spool {

/// The topics that an attempt has found. The pointers are borrowed.
struct SourceTopics {
  Backend* backend = nullptr;
  Consumer* consumer = nullptr;
  TopicFinder* finder = nullptr;
  std::vector<TopicInfo> topics = {};
  bool outdated = false;                      ///< topics or partitions have come or gone since
  std::map<std::string, Error> refused = {};  ///< topics that a verbatim copy leaves out
  std::vector<Error> passed = {};             ///< what it goes on after, and fails for at its end
};

/// A reader for each selected partition, with the range that the options give it now.
[[nodiscard]] Result<std::list<PartitionReader>> selected_ranges(const SourceTopics& from,
                                                                 const ConsumeOptions& options);

/// One partition that is replayed.
struct ReplaySource : PartitionReader {
  using PartitionReader::PartitionReader;

  const TopicInfo* info = nullptr;
  std::size_t index = 0;            ///< its place among the sources
  std::int32_t number = -1;         ///< in the resume file, or for a cluster's refusals
  bool resumed = false;             ///< the resume file knew it
  Offset* counted = nullptr;        ///< in ReplayTally::counted
  std::optional<Witness> last;      ///< a record of the last batch that was read
  Offset done;                      ///< everything below is replayed
  Offset synced;                    ///< everything below is durable in the source
  Offset first_unsaved = kNoLimit;  ///< of the records sent since the last checkpoint
  // Set by ReplayTargets.
  TopicProducer* target = nullptr;
  const PartitionRule* rule = nullptr;  ///< chooses the target's partition

  /// For a plain copy of the current record.
  [[nodiscard]] PartitionId target_partition() const {
    return rule->choose(at().partition, record().offset, record().key);
  }
  /// With -f: whether a record may be waiting.
  [[nodiscard]] bool has_news() const { return !finished && fetcher->ready; }
  /// The error, with the place of that record.
  [[nodiscard]] Error at_offset(Offset offset, const Error& error) const;
};

/// What all attempts of a command have read.
struct ReplayTally {
  std::int64_t records = 0;
  std::int64_t bytes = 0;  ///< given to the target
  /// What the options selected when the source was first reached, as for -n, or -f -o end.
  std::map<TopicPartition, LogRange> first_ranges = {};
  std::map<TopicPartition, Offset> counted = {};  ///< for RecordDecoder::select()
  /// The source, offset and checksum of a record.
  using RecordId = std::tuple<std::int32_t, Offset, std::uint64_t>;
  /// Those with a stored dead letter that may come again, if their checkpoint fails.
  std::set<RecordId> stored_letters = {};
  bool begun = false;  ///< the start positions were used
  bool timed_out = false;
};

/// For one thread. Borrows everything. The addresses of the sources stay.
class ReplaySources {
 public:
  ReplaySources(SourceTopics& from, const ConsumeOptions& options, ReplayTally& tally,
                ProgressMeter& meter)
      : from_(from), consumer_(*from.consumer), options_(options), tally_(tally), meter_(meter) {}

  /// Finds each start. `file` is null without --resume; the sources then have numbers only if they
  /// are `numbered`, because a directory would give each number its own batches.
  [[nodiscard]] Result<void> open(ResumeFile* file, bool numbered);
  /// Once the starts are saved: notes the restores that they have been checked against. True if
  /// there were any.
  [[nodiscard]] bool note_restores_seen();

  [[nodiscard]] auto begin() { return sources_.begin(); }
  [[nodiscard]] auto end() { return sources_.end(); }
  [[nodiscard]] std::size_t size() const { return sources_.size(); }
  [[nodiscard]] SourceTopics& from() const { return from_; }
  [[nodiscard]] ReplayTally& tally() const { return tally_; }
  [[nodiscard]] const Reporter& reporter() const { return consumer_.options.reporter; }

  /// The source's current record is replayed, or left out.
  void pass_record(ReplaySource& source) {
    const RecordView& record = source.record();
    // A log loses whole batches, so one record of each is witness enough.
    if (file_ != nullptr && (!source.last || source.last->offset < source.batch().base_offset ||
                             source.between_batches()))
      source.last = Witness{record.offset, source_checksum(record)};
    source.done = record.offset + 1;
    changed_ = true;
  }
  /// All below `offset` is done, such as markers and aborted records.
  void pass_to(ReplaySource& source, Offset offset) {
    changed_ = changed_ || offset > source.done;
    source.done = std::max(source.done, offset);
  }
  /// Whether a checkpoint would save anything new.
  [[nodiscard]] bool changed() const { return changed_; }
  void note_change() { changed_ = true; }
  /// Makes what is done durable in the source.
  [[nodiscard]] Result<void> sync();
  /// That, and puts the positions into the resume file's next checkpoint.
  [[nodiscard]] Result<void> prepare_checkpoint();

  [[nodiscard]] Result<void> load_ends();
  /// With -f: sets SourceTopics::outdated if topics were added, deleted or restored.
  [[nodiscard]] Result<void> look_for_changes();
  [[nodiscard]] Result<void> drop_deleted(const std::string& topic);

  [[nodiscard]] bool shows_progress() const { return meter_.enabled(); }
  void show_progress(std::int64_t bytes);
  /// The milliseconds from the first to the last record, judged by the ends of each range.
  [[nodiscard]] std::int64_t time_span_ms();

 private:
  /// The sources, by what decides their start.
  struct Starts {
    std::vector<PartitionReader*> positioned;  ///< -o or --from
    std::vector<PartitionReader*> others;
    std::vector<ReplaySource*> pinned;  ///< of both: ReplayTally::first_ranges
  };
  [[nodiscard]] Result<void> pin_time_range();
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
  std::map<std::string, UnseenRestores> source_restores_;
  bool changed_ = false;
};

/// For ResumeOptions::likeness, with the topics and the ResumeOptions::identity of a new replay.
[[nodiscard]] JobOverlap likeness_of_replay(const std::vector<TopicInfo>& topics,
                                            const std::vector<SavedFact>& identity,
                                            const ResumeState& saved);

}  // namespace spool

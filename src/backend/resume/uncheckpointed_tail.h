#pragma once
/// What runs with one resume file have stored in a directory beyond its checkpoint.
///
/// A file and a log cannot be updated atomically, so the log itself says: each batch has records of
/// one source only, its producer id names that source, and its last sequence number is the source
/// offset of its last record modulo 2^31. A rerun finds these batches, reads the same records from
/// the sources again, and drops each one that is equal to a stored one.
///
/// Where a job leaves out a refused record, the next one in that partition has a batch of its
/// own. Its number is thus known, which tells a gap from a record that was edited since.
///
/// One source for each batch costs time and space when a replay merges partitions. With mixed
/// batches, however, a target that has lost its end could be repaired only from the start.

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backend/producer.h"
#include "backend/resume/rewind_job.h"
#include "backend/resume/stored_batches.h"

namespace spool {

/// The offset nearest to `near` that has this sequence number. It must be within kSequenceReach.
[[nodiscard]] Offset offset_of(std::int32_t sequence, Offset near);

/// For one thread. Borrows everything.
class UncheckpointedTail {
 public:
  /// `marked` is false if batches are copied unchanged, and so cannot be found.
  UncheckpointedTail(StoredBatches& log, ResumeFile& file, bool marked);

  /// Checks the topic against the checkpoint, and searches what follows that. Returns the
  /// partitions that must be synced before the next checkpoint is saved.
  [[nodiscard]] Result<std::vector<PartitionId>> add_target(const TopicInfo& topic);
  /// The producers whose committed transactions that search has passed.
  [[nodiscard]] std::set<std::int64_t> take_committers() { return std::exchange(committers_, {}); }
  /// Instead of that on a cluster: searches what follows TargetProgress::unsaved.
  [[nodiscard]] Result<void> add_moved_target(const TopicInfo& topic);
  /// Errc::kConflict if a part of a file was found, which no transaction can take back.
  [[nodiscard]] Result<void> check_for_transactions() const;
  [[nodiscard]] bool has_witness(const TopicPartition& at) const {
    return partitions_.contains(at) && end_of(at).last;
  }
  /// As add_target() has found it, or after the last record that was noted since.
  [[nodiscard]] const TargetProgress::End& end_of(const TopicPartition& at) const {
    return partitions_.at(at).end;
  }

  /// Whether the record may have been found.
  [[nodiscard]] bool is_ahead(const RecordOrigin& origin) const {
    if (ahead_.empty()) return false;
    const auto source = ahead_.find(origin.source);
    return source != ahead_.end() && origin.offset <= source->second.last;
  }
  [[nodiscard]] std::optional<Offset> last_stored(std::int32_t source, const std::string& topic,
                                                  std::optional<PartitionId> partition) const;
  [[nodiscard]] Result<EarlierFate> fate_of(const TopicInfo& topic, PartitionId partition,
                                            const ProducerRecord& record);
  /// The record will not be sent. If another one was stored for it, this or a later has() fails.
  [[nodiscard]] Result<void> note_left_out(const TopicInfo& topic, PartitionId partition,
                                           const RecordOrigin& origin);
  /// Whether to drop the record. Errc::kConflict if another one was stored in its place.
  [[nodiscard]] Result<bool> has(const TopicInfo& topic, PartitionId partition,
                                 const ProducerRecord& record);

  /// Makes a batch that ends with this record one that can be found.
  void mark(BatchBuilder& batch, const RecordOrigin& last);
  void note_stored(const StoredRun& run);
  /// A transaction has written so many records to the partition, up to `last`.
  void note_transaction(const TopicPartition& at, Witness last, std::int64_t records);
  /// Whether any record was found that `input` has yet to pass.
  [[nodiscard]] bool has_unpassed(const InputProgress& input) const;
  void note_end(const TopicPartition& at, Offset end) { partitions_[at].end = {end}; }
  /// Records that all runs have stored.
  [[nodiscard]] std::int64_t count() const { return count_; }
  /// When no batch is open: makes ResumeFile::target() fit a checkpoint of `input`.
  void update_target(const InputProgress& input);

 private:
  struct FoundBatch {
    Offset base;
    Offset source_last;
  };
  /// The batches of one source in one partition that records have not passed yet.
  struct Found {
    std::deque<FoundBatch> batches;
    Offset last{-1};
    std::deque<std::uint64_t> checksums;  ///< of the first batch's unmatched records
    bool loaded = false;                  ///< they are
    bool aligned = false;                 ///< no unmatched record precedes the checkpoint
    std::optional<Offset> missed;  ///< the first record left out since the last complete batch
  };
  struct Ahead {
    std::map<TopicPartition, Found> partitions;
    Offset last{-1};
    bool trusted = false;  ///< the user has chosen to skip records that differ
  };
  struct Partition {
    TargetProgress::End end;   ///< as it is now
    std::int64_t records = 0;  ///< of ours beyond the checkpoint's end
    bool thinned = false;      ///< retention or compaction has removed records there
  };

  using Bounds = std::map<PartitionId, StoredBatches::Bounds>;
  [[nodiscard]] Result<void> check_ends(const TopicInfo& topic, const Bounds& bounds);
  [[nodiscard]] Result<void> find_remains(const TopicInfo& topic, const Bounds& bounds,
                                          TargetLoss& loss);
  [[nodiscard]] Result<void> scan(const TopicInfo& topic, PartitionId number, Offset from,
                                  Offset log_start);
  [[nodiscard]] Result<void> load(const TopicInfo& topic, PartitionId partition, Found& found);
  [[nodiscard]] Result<Found*> seek(const TopicInfo& topic, PartitionId partition,
                                    const RecordOrigin& origin);
  [[nodiscard]] std::optional<PartitionId> batch_ending_at(const TopicInfo& topic,
                                                           const RecordOrigin& origin) const;
  [[nodiscard]] Result<bool> accept_change(const TopicInfo& topic, PartitionId partition,
                                           const RecordOrigin& origin, Offset changed);

  StoredBatches& log_;
  ResumeFile& file_;
  const bool marked_;
  const bool interrupted_;
  std::map<std::int64_t, std::int32_t> by_producer_;  ///< the sources that the file had
  std::int64_t unused_id_;                            ///< the first that it had not given out
  std::map<std::int32_t, Ahead> ahead_;               ///< by source
  std::map<TopicPartition, Partition> partitions_;
  std::set<std::int64_t> committers_;
  std::int64_t count_ = 0;
  Decompressor decompressor_;
};

}  // namespace spool

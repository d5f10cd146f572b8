#pragma once
/// Keeps `produce --resume` and `replay --resume` from storing a record twice in a log directory. A
/// killed run leaves records beyond its last checkpoint, which are the tail. The next run finds
/// them there, reads the same records from its sources again, and drops each that equals a stored
/// one.
///
/// A resume file and a log cannot be updated atomically, so each batch is labelled with its origin.
/// It has records of one source only, its producer ID names that source, and its last sequence
/// number is the source offset of its last record modulo 2^31.
///
/// When a job leaves out a refused record, the next record for that partition gets a batch of its
/// own, whose label thus gives its exact source offset. From that, a rerun can tell that a record
/// was left out, and not edited in the source since.
///
/// One source for each batch costs time and space when a replay merges partitions. But if batches
/// mixed sources, a target that has lost its last records could be repaired only from the start.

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

/// Returns the offset nearest to `near` that has this sequence number. The true offset must be
/// within kSequenceReach of `near`.
[[nodiscard]] Offset offset_of(std::int32_t sequence, Offset near);

/// The Producer of a job with a resume file owns this object, and uses it in three steps:
///
/// 1. add_target() searches each target topic for the tail. The batches in it are "found".
/// 2. For each record that may_be_stored(), is_stored() says whether to drop it. The Producer calls
///    label() and on_batch_stored() for each batch that it writes.
/// 3. update_target() describes the target before each checkpoint.
///
/// The class is for one thread. The arguments of the constructor must outlive it.
class UncheckpointedTail {
 public:
  /// `labelled` is false if batches are copied unchanged, and so cannot be found.
  UncheckpointedTail(StoredBatches& log, ResumeFile& file, bool labelled);

  /// Checks that the topic still has what the checkpoint saw, and searches what follows that.
  /// Returns the partitions that have grown since, which must be synced before the next checkpoint.
  ///
  /// Fails with Errc::kConflict if the topic has lost records, or has records of a later run than
  /// the resume file knows. --skip-doubtful or --resend-doubtful accepts both. With
  /// --resend-doubtful, a loss moves the checkpoint back, and the error has Cause::kRewound.
  [[nodiscard]] Result<std::vector<PartitionId>> add_target(const TopicInfo& topic);
  /// Returns and forgets the producer IDs of the committed transactions that add_target() has seen.
  [[nodiscard]] std::set<std::int64_t> take_committers() { return std::exchange(committers_, {}); }
  /// Call this instead of add_target() if the job has moved from a directory to a cluster. It
  /// searches for the tail that the last run in the directory left, and does not check for a loss.
  [[nodiscard]] Result<void> add_moved_target(const TopicInfo& topic);
  /// Fails with Errc::kConflict if a tail was found. A run with --transaction calls it, because the
  /// tail may be a part of a file, which no transaction can roll back.
  [[nodiscard]] Result<void> check_for_transactions() const;
  /// Returns whether the job's last record in the partition is known.
  [[nodiscard]] bool has_witness(const TopicPartition& at) const {
    return partitions_.contains(at) && end_of(at).last;
  }
  /// Returns the partition's end as add_target() found it, or after the job's last write since.
  [[nodiscard]] const TargetProgress::End& end_of(const TopicPartition& at) const {
    return partitions_.at(at).end;
  }

  /// Returns whether the record is at or before the last one that was found of its source.
  [[nodiscard]] bool may_be_stored(const RecordOrigin& origin) const {
    if (found_.empty()) return false;
    const auto source = found_.find(origin.source);
    return source != found_.end() && origin.offset <= source->second.last;
  }
  /// Returns the source offset of the last record that was found of `source`, in the given
  /// partition or else anywhere. Returns nullopt if none was found.
  [[nodiscard]] std::optional<Offset> last_stored(std::int32_t source, const std::string& topic,
                                                  std::optional<PartitionId> partition) const;
  /// Returns whether an earlier run stored the record, left it out, or may have stored another in
  /// its place, as far as the tail shows. Unlike is_stored(), it does not mark the stored record as
  /// matched, and a difference is not an error.
  [[nodiscard]] Result<EarlierFate> fate_of(const TopicInfo& topic, PartitionId partition,
                                            const ProducerRecord& record);
  /// Reports that this run will not send the record. If an earlier run stored a record with its
  /// origin, the source has changed, and this call or a later is_stored() detects that.
  [[nodiscard]] Result<void> on_left_out(const TopicInfo& topic, PartitionId partition,
                                         const RecordOrigin& origin);
  /// Returns whether the tail has the record, so that the caller must drop it. Call it in source
  /// order, and only if may_be_stored(). It compares checksums of the key and value, but trusts the
  /// labels alone where retention or compaction has removed a part of the tail.
  ///
  /// Fails with Errc::kConflict if another record was stored in its place. With --skip-doubtful,
  /// the rest of that source's tail then counts as stored. With --resend-doubtful, it is sent
  /// again.
  [[nodiscard]] Result<bool> is_stored(const TopicInfo& topic, PartitionId partition,
                                       const ProducerRecord& record);

  /// Labels a batch whose last record has the origin `last`, so that a later run can find it.
  void label(BatchBuilder& batch, const RecordOrigin& last);
  /// Counts a labelled batch that is in the log, and reports it to ResumeFile::on_stored.
  void on_batch_stored(const StoredRun& run);
  /// Counts the `records` that a transaction has written to the partition, up to `last`.
  void on_transaction(const TopicPartition& at, Witness last, std::int64_t records);
  /// Returns whether a record was found that a checkpoint of `input` would not cover.
  [[nodiscard]] bool has_found_beyond(const InputProgress& input) const;
  /// Sets the partition's end, without a witness.
  void set_end(const TopicPartition& at, Offset end) { partitions_[at].end = {end}; }
  /// Returns the number of records that all runs have stored, including the tail.
  [[nodiscard]] std::int64_t count() const { return count_; }
  /// Updates ResumeFile::target() for a checkpoint of `input`. Call it when no batch is open. A
  /// partition keeps its old end while it has found records that `input` does not cover, so that
  /// the next run finds them again.
  void update_target(const InputProgress& input);

 private:
  struct FoundBatch {
    Offset base;         ///< Its first offset in the target.
    Offset source_last;  ///< The source offset of its last record.
  };
  /// The tail of one source in one target partition.
  struct FoundInPartition {
    std::deque<FoundBatch> batches;       ///< The batches that this run has not read past yet.
    Offset last{-1};                      ///< The greatest source offset that was found.
    std::deque<std::uint64_t> checksums;  ///< The checksums of the first batch's unmatched records.
    bool has_checksums = false;           ///< `checksums` has been read for the first batch.
    /// No unmatched record precedes the checkpoint, so this run should come across each of them.
    bool aligned = false;
    /// The first record that this run has left out since it matched the end of a batch.
    std::optional<Offset> first_left_out;
  };
  /// The tail of one source.
  struct FoundOfSource {
    std::map<TopicPartition, FoundInPartition> partitions;
    Offset last{-1};       ///< The greatest source offset that was found.
    bool trusted = false;  ///< --skip-doubtful has accepted a difference, so no more are compared.
  };
  /// The state of one target partition.
  struct Partition {
    TargetProgress::End end;   ///< Its current end.
    std::int64_t records = 0;  ///< The number of the job's records beyond the checkpoint's end.
    bool thinned = false;      ///< Retention or compaction has removed a part of the tail.
  };

  using Bounds = std::map<PartitionId, StoredBatches::Bounds>;
  [[nodiscard]] Result<void> check_ends(const TopicInfo& topic, const Bounds& bounds);
  [[nodiscard]] Result<void> find_remains(const TopicInfo& topic, const Bounds& bounds,
                                          TargetLoss& loss);
  [[nodiscard]] Result<void> scan(const TopicInfo& topic, PartitionId number, Offset from,
                                  Offset log_start);
  [[nodiscard]] Result<void> read_checksums(const TopicInfo& topic, PartitionId partition,
                                            FoundInPartition& found);
  [[nodiscard]] Result<FoundInPartition*> seek(const TopicInfo& topic, PartitionId partition,
                                               const RecordOrigin& origin);
  [[nodiscard]] std::optional<PartitionId> batch_ending_at(const TopicInfo& topic,
                                                           const RecordOrigin& origin) const;
  [[nodiscard]] Result<bool> accept_change(const TopicInfo& topic, PartitionId partition,
                                           const RecordOrigin& origin, Offset changed);

  StoredBatches& log_;
  ResumeFile& file_;
  const bool labelled_;
  const bool interrupted_;  ///< The run that saved the checkpoint had not finished.
  std::map<std::int64_t, std::int32_t> by_producer_;  ///< Maps producer IDs to the saved sources.
  std::int64_t unused_id_;  ///< The first producer ID that the saved file had not given out.
  std::map<std::int32_t, FoundOfSource> found_;  ///< The key is the source's number.
  std::map<TopicPartition, Partition> partitions_;
  std::set<std::int64_t> committers_;
  std::int64_t count_ = 0;
  Decompressor decompressor_;
};

}  // namespace spool

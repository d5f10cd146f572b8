#pragma once
/// Keeps `produce --resume` and `replay --resume` from storing a record twice in a log directory. A
/// killed run leaves records in the target beyond its last checkpoint. These are "the tail". The
/// next run reads the same records from its sources again, and drops each that the tail has.
///
/// A resume file and a log cannot be updated atomically, so each batch has a label that says where
/// it came from. The batch has records of one source only. Its producer ID names that source, and
/// its last sequence number is the source offset of its last record, modulo 2^31.
///
/// A label gives the source offset of only the last record. So after a refused record is left out,
/// the next record for that partition gets a batch of its own. A rerun then sees the exact gap, and
/// can tell a record that was left out from one that was edited in the source since.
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

/// Returns the full source offset for a label's sequence number, which has only the low 31 bits.
/// `near` is a known offset of that source, and must be within 2^30 (kSequenceReach) of the result.
[[nodiscard]] Offset offset_of(std::int32_t sequence, Offset near);

/// The Producer of a job with a resume file owns this object, and uses it in three steps:
///
/// 1. add_target() searches each target topic for the tail. "Found" below means found in the tail.
/// 2. Before sending a record, the Producer asks may_be_stored(), and if so is_stored(). It drops
///    the record if both are true. It calls label() and on_batch_stored() for each batch it writes.
/// 3. update_target() describes the target before each checkpoint.
///
/// A `source` is an index into InputProgress::sources, and a `partition` is one of the target. The
/// class is for one thread. The arguments of the constructor must outlive it.
class UncheckpointedTail {
 public:
  /// `log` reads the target. `labelled` is false if the job copies batches unchanged. They then
  /// have no labels, so no tail can be found.
  UncheckpointedTail(StoredBatches& log, ResumeFile& file, bool labelled);

  /// Checks that the topic has lost no records since the checkpoint, and searches it for the tail.
  /// Returns the partitions that have grown since, which must be synced before the next checkpoint.
  ///
  /// Fails with Errc::kConflict if the topic has lost records, or if the resume file is outdated
  /// (the topic has records of a later run). With --skip-doubtful or --resend-doubtful it goes on
  /// instead. After a loss, --resend-doubtful moves the checkpoint back and ends the attempt, with
  /// an error that has Cause::kRewound.
  [[nodiscard]] Result<std::vector<PartitionId>> add_target(const TopicInfo& topic);
  /// Returns and forgets the producer IDs of the transactions that add_target() saw committed
  /// beyond the checkpoint. The caller warns of unknown ones.
  [[nodiscard]] std::set<std::int64_t> take_committers() { return std::exchange(committers_, {}); }
  /// Call this instead of add_target() if the job has moved from a directory to a cluster. It
  /// searches for the tail that the last run in the directory left, and does not check for a loss.
  [[nodiscard]] Result<void> add_moved_target(const TopicInfo& topic);
  /// Fails with Errc::kConflict if the tail has records beyond the input position. A run with
  /// --transaction calls it after add_target(). Such a run must store files whole, but the tail may
  /// be a part of a file, which no transaction can roll back.
  [[nodiscard]] Result<void> check_for_transactions() const;
  /// Returns whether end_of() has a witness: the job's last record in this target partition.
  [[nodiscard]] bool has_witness(const TopicPartition& at) const {
    return partitions_.contains(at) && end_of(at).last;
  }
  /// Returns the partition's end as add_target() found it, or after the job's last write since.
  [[nodiscard]] const TargetProgress::End& end_of(const TopicPartition& at) const {
    return partitions_.at(at).end;
  }

  /// Returns false if the tail cannot have the record, because the record comes after all that was
  /// found of its source. This is the cheap test before is_stored().
  [[nodiscard]] bool may_be_stored(const RecordOrigin& origin) const {
    if (found_.empty()) return false;
    const auto source = found_.find(origin.source);
    return source != found_.end() && origin.offset <= source->second.last;
  }
  /// Returns the source offset of the last found record of `source`, or nullopt if there is none.
  /// With a `partition`, only that partition of `topic` counts. Without one, all targets count.
  [[nodiscard]] std::optional<Offset> last_stored(std::int32_t source, const std::string& topic,
                                                  std::optional<PartitionId> partition) const;
  /// Returns what the killed run did with the record, as far as the tail shows:
  /// - kStored: it stored the record.
  /// - kLeftOut: it left the record out, and stored a later one.
  /// - kReplaced: it may have stored a different record with the same origin.
  /// - kUnknown: the tail does not show it.
  ///
  /// This is only a query. Unlike is_stored(), it matches no record, and accepts a difference.
  [[nodiscard]] Result<EarlierFate> fate_of(const TopicInfo& topic, PartitionId partition,
                                            const ProducerRecord& record);
  /// Reports that this run leaves out the record with this origin. If the killed run stored that
  /// record, the source has changed. This call or a later is_stored() then fails as described
  /// below.
  [[nodiscard]] Result<void> on_left_out(const TopicInfo& topic, PartitionId partition,
                                         const RecordOrigin& origin);
  /// Returns whether the tail has the record, so that the caller must drop it. Call it in source
  /// order, and only if may_be_stored(). It compares checksums of the key and value. Where
  /// retention or compaction has removed a part of the tail, it goes by the labels alone.
  ///
  /// Fails with Errc::kConflict if the tail has a different record in its place. With
  /// --skip-doubtful, the rest of that source's tail counts as stored instead. With
  /// --resend-doubtful, those records are sent again.
  [[nodiscard]] Result<bool> is_stored(const TopicInfo& topic, PartitionId partition,
                                       const ProducerRecord& record);

  /// Labels a batch whose last record has the origin `last`, so that a later run can find it.
  void label(BatchBuilder& batch, const RecordOrigin& last);
  /// Counts a labelled batch that is in the log, and reports it to ResumeFile::on_stored.
  void on_batch_stored(const StoredRun& run);
  /// Counts the `records` that a transaction has written to the partition. `last` is the last of
  /// them. It replaces on_batch_stored() for a transaction, whose batches have no labels.
  void on_transaction(const TopicPartition& at, Witness last, std::int64_t records);
  /// Returns whether the tail has a record that lies beyond its source's position in `input`.
  [[nodiscard]] bool has_found_beyond(const InputProgress& input) const;
  /// Sets the partition's end, without a witness, after batches were copied to it unchanged.
  void set_end(const TopicPartition& at, Offset end) { partitions_[at].end = {end}; }
  /// Returns the number of records that all runs have stored, including the tail.
  [[nodiscard]] std::int64_t count() const { return count_; }
  /// Writes the ends and the count into ResumeFile::target(), for a checkpoint of the positions in
  /// `input`. Call it when no batch is being filled. A partition whose tail goes beyond `input`
  /// keeps its old end, so that the next run finds that tail again.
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

#include "backend/resume/stored_batches.h"

#include <algorithm>
#include <set>

#include "backend/resume/loss_verdict.h"
#include "base/clock.h"
#include "base/long_wait.h"
#include "record/marker.h"

namespace spool {
namespace {

constexpr int kMarkerPollMs = 20;
/// A dead run's transaction is ended at once. If no marker has come by then, it was removed.
constexpr std::int64_t kMarkerWaitMs = 30'000;

enum class TransactionEnd : std::uint8_t { kCommitted, kAborted, kOpen, kUnknown };

/// Returns how a transaction has ended, by its marker. `last` is its last record in the partition.
Result<TransactionEnd> read_transaction_end(StoredBatches& log, const TopicInfo& topic,
                                            PartitionId partition, Offset last,
                                            std::int64_t producer_id, std::int16_t epoch) {
  TRY_ASSIGN(const auto bounds, log.bounds(topic, partition));
  TransactionEnd out = TransactionEnd::kUnknown;
  if (bounds.end <= last) return out;
  const auto visit = [&](const BatchView& batch) -> Result<bool> {
    const BatchHeader& h = batch.header;
    if (h.producer_id != producer_id) return true;
    if (!h.control() && h.base_offset <= last) {
      out = TransactionEnd::kOpen;
      return true;
    }
    out = TransactionEnd::kUnknown;
    // A marker has the next epoch, and so have the records of the producer's next transaction.
    if (!h.control() || h.count == 0 || h.producer_epoch > epoch + 1) return false;
    TRY_ASSIGN(const std::int16_t type, control_type(batch));
    out = type == kControlCommit ? TransactionEnd::kCommitted : TransactionEnd::kAborted;
    return false;
  };
  TRY(log.read(topic, partition, std::max(last, bounds.start), visit));
  return out;
}

/// Returns how the pending checkpoint's transaction has ended. The marker in any partition decides,
/// so the result is kUnknown only if all have lost theirs.
Result<TransactionEnd> read_pending_end(StoredBatches& log, const ResumeState& state,
                                        const std::vector<TopicInfo>& targets) {
  TransactionEnd out = TransactionEnd::kUnknown;
  for (const auto& [at, end] : state.pending->target.ends) {
    const auto before = state.done.target.ends.find(at);
    if (!end.last || (before != state.done.target.ends.end() && before->second.last == end.last))
      continue;
    const auto topic = std::ranges::find(targets, at.topic, &TopicInfo::name);
    if (topic == targets.end()) continue;
    TRY_ASSIGN(const TransactionEnd found,
               read_transaction_end(log, *topic, at.partition, end.last->offset, state.producer_id,
                                    state.producer_epoch));
    if (found == TransactionEnd::kCommitted || found == TransactionEnd::kAborted) return found;
    if (found == TransactionEnd::kOpen) out = found;
  }
  return out;
}

/// Returns whether the batch has the witness's record. Returns nullopt if that cannot be decided,
/// because compaction has removed the record or the witness is kUnknownRecord.
Result<std::optional<bool>> is_witness(const BatchView& batch, const Witness& witness) {
  const BatchHeader& h = batch.header;
  if (static_cast<std::uint64_t>(h.producer_id) == witness.value) return std::optional(true);
  std::optional<bool> same;
  if (witness.value == kUnknownRecord) return same;
  if (!h.transactional()) same = false;
  TRY(with_record(batch, witness.offset, [&](const RecordView& r) {
    same = witness.value == source_checksum(r) || witness.value == record_checksum(r.key, r.value);
  }));
  return same;
}

}  // namespace

Result<bool> was_committed(StoredBatches& log, ResumeFile& file,
                           const std::vector<TopicInfo>& targets) {
  const LongWait waiting("the transaction of an interrupted run to end");
  for (const std::int64_t until = steady_ms() + kMarkerWaitMs;;) {
    TRY(log.end_abandoned());
    TRY_ASSIGN(const TransactionEnd end, read_pending_end(log, file.state(), targets));
    if (end == TransactionEnd::kCommitted || end == TransactionEnd::kAborted)
      return end == TransactionEnd::kCommitted;
    if (end == TransactionEnd::kUnknown || steady_ms() >= until) break;
    (void)wait_for({}, kMarkerPollMs);
  }
  TRY_ASSIGN(const ResumeFile::Answer answer,
             file.decide("a run was interrupted during a commit, and the target no longer shows "
                         "whether that took effect",
                         "store those records again", "take those records as stored"));
  return answer == ResumeFile::Answer::kSkip;
}

Result<void> resolve_commit_by_markers(StoredBatches& log, ResumeFile& file,
                                       const std::vector<TopicInfo>& targets) {
  if (!file.state().pending) return {};
  TRY_ASSIGN(const bool committed, was_committed(log, file, targets));
  file.settle(committed);
  return {};
}

Result<std::string> evidence_of_loss(StoredBatches& log, const TopicInfo& topic,
                                     PartitionId partition, const StoredBatches::Bounds& bounds,
                                     const TargetProgress::End& end, const UnseenRestores& unseen) {
  const Offset witnessed = end.last ? end.last->offset : Offset(-1);
  using enum TargetFindings::Record;
  const Offset reached = std::max(end.offset, witnessed + 1);
  const auto verdict = [&](Offset offset, TargetFindings::Record record) {
    return loss_verdict({reached, bounds.end, offset, record, unseen.end_of(partition)});
  };
  if (bounds.end < reached) return verdict(witnessed, kUncompared);
  std::optional<bool> same;
  // The log end offset never falls below the recovery point, so it does not show every lost end.
  for (const Offset offset : std::set{end.offset - 1, witnessed}) {
    if (offset < bounds.start) continue;
    std::optional<BatchHeader> found;
    const auto read =
        log.read(topic, partition, offset, [&](const BatchView& batch) -> Result<bool> {
          found = batch.header;
          if (offset == witnessed && found->base_offset <= offset) {
            TRY_ASSIGN(same, is_witness(batch, *end.last));
          }
          return false;
        });
    if (!read && read.error().code != Errc::kCorrupt) return fail(read.error());
    if (!read || (!found && bounds.dense)) return verdict(offset, kGone);
    if (same == false) return verdict(offset, kDifferent);
    if (offset != witnessed || !found || found->base_offset > offset || !found->transactional())
      continue;
    // A backup may have the records of a transaction, but not its commit.
    const auto read_end = [&] {
      return read_transaction_end(log, topic, partition, offset, found->producer_id,
                                  found->producer_epoch);
    };
    TRY_ASSIGN(TransactionEnd outcome, read_end());
    if (outcome == TransactionEnd::kOpen) {
      TRY(log.end_abandoned());
      TRY_ASSIGN(outcome, read_end());
    }
    if (outcome == TransactionEnd::kAborted) return verdict(offset, kAborted);
  }
  return verdict(witnessed, same.has_value() ? kSame : kUncompared);
}

}  // namespace spool

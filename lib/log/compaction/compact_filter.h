#pragma once
/// What compaction leaves of a batch. Kafka's rules:
///
/// - Of each key the newest record stays, of those that the map has seen; records behind the map
///   stay all. Records without a key go.
/// - A tombstone that is the newest of its key stays until the batch's delete horizon, which is set
///   when it is first met: so late that every reader has had delete.retention.ms to see it.
///   A topic without that limit keeps its tombstones, and they get no horizon.
/// - Batches of an aborted transaction go. A transaction's marker goes when no batch of the
///   transaction is left and its own delete horizon, set when that was first seen, has passed.
/// - A batch that a producer's state rests on stays without records: its last one, or where it has
///   none its last marker. So does the last batch below the point up to which the log is compacted.
///
/// Unlike in Kafka, a batch that stands for lost records stays too. Without it, a backup could not
/// tell lost keys from deleted ones.

#include <bitset>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "log/compaction/key_map.h"
#include "log/inventory.h"
#include "log/place.h"
#include "log/producer_replay.h"
#include "log/transactions.h"
#include "record/rewriter.h"

namespace spool {

/// Repair leaves such a batch. One that compaction has emptied keeps its timestamp.
[[nodiscard]] inline bool stands_for_lost_records(const BatchHeader& header) {
  return header.count == 0 && header.producer_id < 0 && header.max_timestamp == kNoTimestamp;
}

/// A sparse set with one bit for each offset.
class OffsetSet {
 public:
  void insert(Offset offset) { blocks_[block_of(offset)].set(bit_of(offset)); }
  [[nodiscard]] bool contains(Offset offset) const {
    const auto block = blocks_.find(block_of(offset));
    return block != blocks_.end() && block->second.test(bit_of(offset));
  }

 private:
  static constexpr std::size_t kBits = 2048;
  static std::size_t block_of(Offset o) { return static_cast<std::size_t>(o.value()) / kBits; }
  static std::size_t bit_of(Offset o) { return static_cast<std::size_t>(o.value()) % kBits; }

  std::map<std::size_t, std::bitset<kBits>> blocks_;
};

struct CompactScope {
  const KeyMap& keys;
  Offset mapped_to;  ///< the map has all keys of offsets below it
  Offset upto;       ///< nothing from here on may be compacted yet
  TimestampMs now;
  std::int64_t delete_retention_ms = 0;
  const std::map<std::int64_t, ProducerEntry>& producers;  ///< those whose state still counts
  Offset mapped_from{0};            ///< the checkpoint says that earlier runs mapped all below it
  Offset purge_below = kOffsetMax;  ///< tombstones and markers from here on stay
  Offset log_start{0};              ///< records below it are deleted already, and are not counted
  TimestampMs horizon_max{INT64_MAX};     ///< a later delete horizon counts as not reached
  const OffsetSet* superseded = nullptr;  ///< for a prediction: what earlier passes would remove
  bool keeps_tombstones = false;
};

/// For the batches of a log in order. Not thread-safe.
class CompactFilter {
 public:
  CompactFilter(const LogEnv& env, const PartitionPlace& place, const CompactScope& scope)
      : scope_(scope), transactions_(env, place) {}

  enum class Verdict { kKeep, kDrop, kReplace };
  /// Errc::kCorrupt for a batch whose records cannot be taken apart.
  [[nodiscard]] Result<Verdict> judge(const BatchView& batch);
  /// What stands for the last batch that was judged kReplace; until the next judge().
  [[nodiscard]] Bytes replacement() const { return replacement_; }

  [[nodiscard]] std::int64_t records_in() const { return records_in_; }
  [[nodiscard]] std::int64_t records_out() const { return records_out_; }
  /// Of the removed records, those that a consumer saw, and of these, those without a key.
  [[nodiscard]] std::int64_t visible_removed() const { return visible_removed_; }
  [[nodiscard]] std::int64_t keyless_removed() const { return keyless_removed_; }
  /// The tombstones that stay, and have no delete horizon from an earlier run.
  [[nodiscard]] std::int64_t new_tombstones() const { return new_tombstones_; }
  /// After the last tombstone or marker that only `purge_below` has kept.
  [[nodiscard]] Offset purge_wanted() const { return purge_wanted_; }
  /// The first tombstone below `mapped_from` without a horizon: either it had no limit so far, or
  /// the checkpoint is wrong. It gets none yet, because its key may still have older records.
  [[nodiscard]] std::optional<Offset> first_unmapped() const { return first_unmapped_; }

 private:
  [[nodiscard]] bool may_purge(const BatchHeader& header);
  [[nodiscard]] Result<bool> transaction_is_gone(const BatchView& batch);
  [[nodiscard]] bool holds_state(const BatchHeader& header) const;
  [[nodiscard]] bool survives(const BatchHeader& header, const RecordView& record);
  [[nodiscard]] Result<Verdict> judge_records(const BatchView& batch, bool may_stay_empty,
                                              bool marker_without_data);
  [[nodiscard]] Verdict empty(const BatchHeader& header);

  const CompactScope scope_;
  TransactionFilter transactions_;
  /// Producers with batches of a transaction whose marker is still to come.
  std::set<std::int64_t> committed_;
  std::set<std::int64_t> aborted_;
  Decompressor decompressor_;
  Buffer scratch_;
  std::vector<bool> stays_;
  BatchRewriter rewriter_;
  Bytes replacement_;
  Offset purge_wanted_{0};
  std::optional<Offset> first_unmapped_;
  std::int64_t records_in_ = 0;
  std::int64_t records_out_ = 0;
  std::int64_t visible_removed_ = 0;
  std::int64_t keyless_removed_ = 0;
  std::int64_t new_tombstones_ = 0;
};

}  // namespace spool

#pragma once
/// A partition's producers: their sequence numbers and their open and aborted transactions.
///
/// The snapshots and transaction indexes are caches. A snapshot counts by its own CRC, and the
/// indexes by kAbortedSumsFile; without that evidence the whole log is replayed. Loading begins
/// with a snapshot in the active segment if there is one, and goes further back only for a retry.
///
/// The broker writes a snapshot when a segment rolls and when it stops. After a crash or local
/// writes it therefore rereads at most the active segment, and for a retry of an older batch the
/// last two. It may reread a whole log once if snapshots are missing, or if local commands wrote to
/// a topic with transactions.

#include <map>
#include <vector>

#include "broker/partition/batch_validator.h"
#include "log/admissions.h"
#include "log/producer_replay.h"
#include "log/producers.h"
#include "log/slices.h"
#include "record/marker.h"

namespace spool::broker {

/// Loaded from the log on first use. Guarded by the partition's mutex.
class ProducerState {
 public:
  /// Borrows the partition's view of its log.
  ProducerState(const LogEnv& env, const PartitionPlace& place, const Offset& log_start,
                const Appender::End& end, std::optional<Slices>& slices)
      : env_(env), place_(place), log_start_(log_start), end_(end), slices_(slices) {}

  [[nodiscard]] Result<void> ensure_loaded() { return producers_ ? Result<void>() : load(); }
  /// Loads unless the log is known to have no transactions, so that readers need nothing of it.
  [[nodiscard]] Result<void> load_for_readers();
  void unload();
  /// For a log that only another appender writes: reads its new batches. False: load it again.
  [[nodiscard]] bool catch_up();
  void set_transactional_expiry(std::int64_t ms) { transactional_ms_ = ms; }
  void expire_producers() {
    if (producers_) expire(*producers_);
  }

  /// For a batch with a producer id: the rejection, a duplicate's offsets, or nullopt to append it.
  [[nodiscard]] std::optional<Appended> check(const BatchHeader& header, Rules rules);
  /// Rejects the marker of a fenced producer; otherwise ends its transaction's verification.
  [[nodiscard]] std::optional<Appended> accept_marker(const TxnMarker& marker);
  /// For every batch, with or without a producer id.
  void appended(const BatchView& placed, const Appender::End& begin);
  /// For the segment that begins now: what was known before its first batch.
  void save_snapshot();
  /// At the log end, which must be synced, when the broker stops.
  void save_final_snapshot();
  /// Rewrites the files that differ from what is loaded.
  void scrub_files();
  /// Compaction has removed the aborted records below `offset`, and earlier runs below `earlier`.
  void compacted_to(Offset offset, Offset earlier);
  void locate_open_transactions();
  void drop_aborted_before_start() {
    std::erase_if(aborted_, [&](const AbortedEntry& e) { return e.last < log_start_; });
  }

  /// The start of the first open transaction, or `high` if that comes first.
  [[nodiscard]] const Appender::End& last_stable(const Appender::End& high) const {
    if (open_.empty() || open_.begin()->second.next_offset >= high.next_offset) return high;
    return open_.begin()->second;
  }
  [[nodiscard]] std::vector<AbortedEntry> aborted(Offset from, Offset to) const;

  /// Damage in a replica that loading has passed over. It may hide the markers of the transactions
  /// that were open there, so a later marker says nothing about their records.
  struct Hole {
    Offset offset;
    Appender::End undecided;  ///< the start of those transactions
  };
  [[nodiscard]] const std::vector<Hole>& holes() const { return holes_; }
  /// The first one that has such transactions, or nullptr.
  [[nodiscard]] const Hole* hole_after(Offset offset) const;

  /// Requires ensure_loaded().
  [[nodiscard]] const auto& entries() const { return producers_->replay.producers(); }
  [[nodiscard]] Admissions& verifications() { return admitted_; }

 private:
  struct Known {
    Producers recent;
    ProducerReplay replay;
    Appender::End read_to;  ///< by load() and catch_up()
    bool abridged = false;  ///< loading skipped batches that a client may send again
  };
  enum class Replay : std::uint8_t { kShortest, kRecentBatches };
  using Snapshots = std::map<Offset, std::string>;
  [[nodiscard]] Result<void> load(Replay depth = Replay::kShortest);
  [[nodiscard]] Result<Producers::Judged> check_sequence(const BatchHeader& header);
  [[nodiscard]] std::optional<std::string> snapshot_at(Offset offset);
  [[nodiscard]] bool lacks_segments(Offset from, Offset to) const;
  void note_hole(Offset offset, const ProducerReplay& replay);
  [[nodiscard]] std::vector<Offset> intact_snapshots(const PartitionFiles& files) const;
  [[nodiscard]] bool load_aborted(const PartitionFiles& files, Offset upto, bool report);
  [[nodiscard]] Result<bool> may_have_transactions() const;
  void save(const Snapshots& snapshots, bool scrubbing = false);
  [[nodiscard]] Result<void> save_txn_indexes(const PartitionFiles& files, bool scrubbing);
  [[nodiscard]] std::optional<Appended> check_transaction(const BatchHeader& header);
  void expire(Known& known);
  void save_aborted(const AbortedEntry& entry);

  const LogEnv& env_;
  const PartitionPlace& place_;
  const Offset& log_start_;
  const Appender::End& end_;
  std::optional<Slices>& slices_;
  std::optional<Known> producers_;
  std::optional<Offset> no_ids_from_;  ///< no batch from here on has a producer id
  bool used_ = false;                  ///< was loaded or appended to since the broker started
  std::int64_t transactional_ms_ = ProducerExpiry::kDefaultMs;
  std::size_t producers_max_ = 0;         ///< above this count, idle producers are expired
  std::map<Offset, Appender::End> open_;  ///< where each open transaction starts
  std::vector<AbortedEntry> aborted_;     ///< sorted by last offset
  Offset compacted_to_{0};                ///< entries below it are in no index
  std::vector<Hole> holes_;               ///< ascending; nothing is saved until they are repaired
  Admissions admitted_;
};

}  // namespace spool::broker

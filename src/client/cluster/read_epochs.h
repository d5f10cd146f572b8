#pragma once
/// The leader epochs of the batches that a reader has fetched from one partition. After an election
/// they show whether the new leader still has those batches (KIP-320).

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "group/offset_store.h"

namespace spool::remote {

class ReadEpochs {
 public:
  /// Reading continues at `from`. What was fetched stays known unless that leaves a gap.
  void seek(Offset from);
  /// The leader of this epoch has accepted a fetch at `position`, or has confirmed the batches
  /// below it.
  void note_leader(Epoch leader, Offset position);
  /// The batch that follows the position of note_leader(), or the last one.
  void note_batch(Epoch epoch, Offset next);

  /// Of the last note_leader(); negative if there was none.
  [[nodiscard]] Epoch leader() const { return leader_; }
  /// The epoch whose end the new leader is to be asked for.
  [[nodiscard]] Epoch last_before(Offset position) const;
  /// The first offset below `position` at which the leader's log differs, given its answer: the
  /// newest epoch that it knows up to last_before(), and where that ends.
  [[nodiscard]] std::optional<Offset> divergence(Offset position, Epoch known, Offset end) const;

 private:
  struct Start {
    Epoch epoch;
    Offset offset;
  };
  std::vector<Start> starts_;  ///< ascending in both fields
  Offset end_{-1};
  Epoch leader_{-1};
};

/// Errc::kOutOfRange, for a reader at `position` whose records from `divergence` on are gone.
[[nodiscard]] Error log_truncated(const TopicPartition& at, Offset divergence, Offset position);

}  // namespace spool::remote

#pragma once
/// Where two logs of one partition part, by their leader epochs (KIP-101, KIP-595). Offsets alone
/// cannot tell: after a change of leader two logs may have other records at the same offset.

#include <optional>
#include <vector>

#include "base/ids.h"
#include "log/epochs.h"

namespace spool::cluster {

/// Where the last epoch that is not above the one asked for ends.
struct EpochEnd {
  Epoch epoch{-1};
  Offset end{-1};
  bool operator==(const EpochEnd&) const = default;
  static void fields(auto& io, auto& m) { io(m.epoch, m.end); }
};

/// In a log with `epochs`, ascending, that ends at `end`. nullopt when all its epochs are above.
[[nodiscard]] std::optional<EpochEnd> end_of_epoch(const std::vector<EpochStart>& epochs,
                                                   Offset end, Epoch epoch);

/// The epoch of the record before `offset`; -1 where there is none.
[[nodiscard]] Epoch epoch_before(const std::vector<EpochStart>& epochs, Offset offset);

/// For a leader: what a follower is told instead of records whose log ends at `offset`, with a
/// record of `last` before that. nullopt when the leader's log begins with the follower's.
[[nodiscard]] std::optional<EpochEnd> diverging(const std::vector<EpochStart>& epochs, Offset end,
                                                Offset offset, Epoch last);

/// For a follower that was told so: where to cut, so that the next answer is about older records or
/// has some. Its own log ends at `end`.
[[nodiscard]] Offset cut_for(const std::vector<EpochStart>& epochs, Offset end,
                             const EpochEnd& leader);

/// Epochs of a log that was cut to end at `end`.
void cut_epochs(std::vector<EpochStart>& epochs, Offset end);

}  // namespace spool::cluster

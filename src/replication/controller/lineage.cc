#include "replication/controller/lineage.h"

#include <algorithm>

namespace spool::cluster {

std::optional<EpochEnd> end_of_epoch(const std::vector<EpochStart>& epochs, Offset end,
                                     Epoch epoch) {
  const auto next = std::upper_bound(epochs.begin(), epochs.end(), epoch,
                                     [](Epoch e, const EpochStart& s) { return e < s.epoch; });
  if (next == epochs.begin()) return std::nullopt;
  return EpochEnd{std::prev(next)->epoch, next == epochs.end() ? end : next->start};
}

Epoch epoch_before(const std::vector<EpochStart>& epochs, Offset offset) {
  Epoch out(-1);
  for (const EpochStart& e : epochs)
    if (e.start < offset) out = e.epoch;
  return out;
}

std::optional<EpochEnd> diverging(const std::vector<EpochStart>& epochs, Offset end, Offset offset,
                                  Epoch last) {
  if (last < Epoch(0)) return offset > end ? std::optional(EpochEnd{Epoch(-1), end}) : std::nullopt;
  const auto mine = end_of_epoch(epochs, end, last);
  // All that the leader has is of newer epochs: of the follower's nothing can be kept, but what is
  // below where they begin may have expired here.
  if (!mine) return EpochEnd{last, epochs.empty() ? end : std::min(epochs.front().start, end)};
  if (mine->epoch == last && mine->end >= offset) return std::nullopt;
  return mine;
}

Offset cut_for(const std::vector<EpochStart>& epochs, Offset end, const EpochEnd& leader) {
  const auto mine = end_of_epoch(epochs, end, leader.epoch);
  // All of this log is of newer epochs: none of it is the leader's.
  const Offset begin = epochs.empty() ? end : epochs.front().start;
  return std::min({leader.end, end, mine ? mine->end : begin});
}

void cut_epochs(std::vector<EpochStart>& epochs, Offset end) {
  while (!epochs.empty() && epochs.back().start >= end)
    epochs.pop_back();
}

}  // namespace spool::cluster

#include "client/cluster/read_epochs.h"

#include <algorithm>

#include <fmt/format.h>

#include "client/cluster/session.h"

namespace spool::remote {

void ReadEpochs::seek(Offset from) {
  if (from > end_ || (from < end_ && (starts_.empty() || from <= starts_.front().offset)))
    *this = {};
}

void ReadEpochs::note_leader(Epoch leader, Offset position) {
  leader_ = leader;
  end_ = position;
  while (!starts_.empty() && starts_.back().offset >= position)
    starts_.pop_back();
}

void ReadEpochs::note_batch(Epoch epoch, Offset next) {
  if (next <= end_) return;
  // A log that was copied from elsewhere can have epochs that say nothing about this leader.
  const bool plausible = epoch >= Epoch(0) && epoch <= leader_;
  if (!plausible || (!starts_.empty() && epoch < starts_.back().epoch)) starts_.clear();
  if (plausible && (starts_.empty() || epoch > starts_.back().epoch))
    starts_.push_back({epoch, end_});
  end_ = next;
}

Epoch ReadEpochs::last_before(Offset position) const {
  const auto after = std::ranges::lower_bound(starts_, position, {}, &Start::offset);
  return after == starts_.begin() ? leader_ : std::prev(after)->epoch;
}

std::optional<Offset> ReadEpochs::divergence(Offset position, Epoch known, Offset end) const {
  if (end < Offset(0)) return std::nullopt;  // the leader cannot tell
  // The leader has none of the batches of later epochs, even if its log is longer.
  const auto later = std::ranges::upper_bound(starts_, known, {}, &Start::epoch);
  if (known >= Epoch(0) && later != starts_.end()) end = std::min(end, later->offset);
  return end < position ? std::optional(end) : std::nullopt;
}

Error log_truncated(const TopicPartition& at, Offset divergence, Offset position) {
  return {Errc::kOutOfRange, 0,
          fmt::format("{0} has lost records: it was read up to offset {1}, but a new leader has "
                      "truncated it to offset {2}; the records that it has now from offset {2} on "
                      "were not read",
                      name_of(at), position.value(), divergence.value())};
}

}  // namespace spool::remote

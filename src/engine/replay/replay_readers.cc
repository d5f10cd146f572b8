#include "engine/replay/replay_readers.h"

namespace spool {
namespace {

constexpr std::int64_t kFollowedTurnBytes = std::int64_t{1} << 20;
/// No partition is so large, and the sum with the bytes of earlier turns does not overflow.
constexpr std::int64_t kWholePartitionBytes = INT64_MAX / 2;

}  // namespace

ReplayReaders::Source ReplayReaders::make_source() {
  // The check of a resumed source's last record may have finished its reader.
  if (follower_ == nullptr)
    for (ReplaySource& s : sources_)
      s.finished = false;
  return {sources_.all(), *this, *sources_.from().consumer, sources_.follow_end(),
          follower_ != nullptr ? kFollowedTurnBytes : kWholePartitionBytes};
}

ReplayReaders::Source::Readers ReplayReaders::all() const {
  Source::Readers out;
  for (ReplaySource& s : sources_)
    out.push_back(&s);
  return out;
}

ReplayReaders::Source::Readers ReplayReaders::take_next_merge(Source::Readers& waiting) {
  if (!options_.group.pipes_all()) return std::exchange(waiting, {});
  const auto taken = std::ranges::stable_partition(
      waiting, [first = waiting.front()->target](const auto* other) { return other != first; },
      &ReplaySource::target);
  Source::Readers out(taken.begin(), taken.end());
  waiting.erase(taken.begin(), taken.end());
  return out;
}

/// A follower passes the markers that it has read. Any other run has come to the end of the range.
void ReplayReaders::on_unmerged(ReplaySource& s) {
  if (follower_ != nullptr) {
    sources_.advance_to(s, s.position());
  } else {
    s.finished = true;
  }
}

}  // namespace spool

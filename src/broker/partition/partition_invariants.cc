// The rules that a partition's offsets obey between any two calls.

#include <algorithm>

#include <fmt/format.h>

#include "broker/partition/partition.h"

namespace spool::broker {

Result<void> Partition::check_invariants() const {
  const std::lock_guard guard(mutex_);
  if (!appender_ && !parked_) return {};
  const Offset last_stable = stable().next_offset;
  const Offset high = shown().next_offset;
  const Offset end = end_.next_offset;
  const auto require = [&](bool holds, const char* rule) -> Result<void> {
    if (holds) return {};
    return fail(Errc::kCorrupt,
                fmt::format("{}: expected {}; start {}, local start {}, last stable offset {}, "
                            "high watermark {}, synced end {}, log end {}",
                            place_.name(), rule, start_.value(), log_start_.value(),
                            last_stable.value(), high.value(), on_disk_.value(), end.value()));
  };
  TRY(require(Offset(0) <= start_ && start_ <= log_start_, "0 <= start <= local start"));
  // A follower that has lost its log up to the start restarts it with the next fetch.
  const bool restarts = replicas_ && !replicas_->leader() && end < start_;
  TRY(require(start_ <= last_stable || restarts, "start <= last stable offset"));
  TRY(require(last_stable <= high, "last stable offset <= high watermark"));
  TRY(require(high <= end, "high watermark <= log end"));
  TRY(require(on_disk_ <= end, "synced end <= log end"));
  TRY(require(end_.segment <= end, "active segment <= log end"));
  TRY(require(appender_ || on_disk_ == end, "a parked log to be synced"));
  TRY(require(acks_.empty() || syncing_, "a sync while requests wait for one"));
  if (!replicas_) return {};

  const auto& epochs = replicas_->epochs();
  TRY(require(std::ranges::is_sorted(epochs, {}, &EpochStart::start), "ascending epoch offsets"));
  const cluster::LeaderState* const leader = replicas_->leader();
  if (leader == nullptr) return {};
  TRY(require(!replicas_->follows() && !resync_, "a leader not to fetch"));
  return require(high <= leader->high() && leader->high() <= end,
                 "high watermark <= the end that the ISR has synced <= log end");
}

}  // namespace spool::broker

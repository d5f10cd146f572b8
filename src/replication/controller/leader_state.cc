#include "replication/controller/leader_state.h"

#include <algorithm>

namespace spool::cluster {

namespace {

/// After a proposal that came to nothing.
constexpr std::int64_t kAgainMs = 100;
constexpr std::size_t kTargetsMax = 64;

}  // namespace

LeaderState::LeaderState(NodeId me, const PartitionState& state, std::int32_t min_isr,
                         const Log& log, std::int64_t now_ms)
    : me_(me),
      leader_epoch_(state.leader_epoch),
      began_at_(log.end),
      end_(log.end),
      on_disk_(log.on_disk),
      high_(log.high) {
  for (const NodeId id : state.replicas)
    if (id != me) followers_.push_back({id, -1, Offset(-1), now_ms, {}});
  renew(state, min_isr);
}

void LeaderState::renew(const PartitionState& state, std::int32_t min_isr) {
  min_isr_ = state.min_isr(min_isr);
  if (state.partition_epoch > partition_epoch_) {
    partition_epoch_ = state.partition_epoch;
    isr_ = state.isr;
    in_flight_ = unsure_ = false;
    not_before_ms_ = 0;
    joining_.clear();
    std::erase_if(followers_, [&](const Follower& f) { return !contains(state.replicas, f.id); });
    for (const NodeId id : state.replicas)
      if (id != me_ && find(id) == nullptr) followers_.push_back({id, -1, Offset(-1), 0, {}});
  }
  raise();
}

LeaderState::Follower* LeaderState::find(NodeId id) {
  const auto at = std::find_if(followers_.begin(), followers_.end(),
                               [id](const Follower& f) { return f.id == id; });
  return at == followers_.end() ? nullptr : &*at;
}

bool LeaderState::raise() {
  if (!enough()) return false;
  Offset least = on_disk_;
  for (const Follower& f : followers_)
    if (contains(isr_, f.id) || contains(joining_, f.id)) least = std::min(least, f.end);
  if (least <= high_) return false;
  high_ = least;
  return true;
}

bool LeaderState::synced(Offset end) {
  on_disk_ = std::max(on_disk_, end);
  return raise();
}

bool LeaderState::fetched(NodeId follower, std::int64_t life, Offset end, std::int64_t now_ms) {
  Follower* const f = find(follower);
  if (f == nullptr || life < f->life) return false;
  if (life > f->life || end != f->end) f->blocked_since_ms.reset();
  if (life > f->life) {
    f->life = life;
    f->targets.clear();
    f->waiting = false;
  }
  // It may have less than before: its disk was emptied, and it left the ISR for that.
  f->end = end;
  f->notice(end_, now_ms);
  for (const EndAtFetch& target : f->targets)
    if (target.end <= end) f->caught_up_ms = std::max(f->caught_up_ms, target.ms);
  std::erase_if(f->targets, [end](const EndAtFetch& target) { return target.end <= end; });
  if (end >= end_) {
    f->caught_up_ms = now_ms;
  } else {
    if (f->targets.size() == kTargetsMax) f->targets.pop_back();
    f->targets.push_back({end_, now_ms});
  }
  return raise();
}

void LeaderState::blocked(NodeId follower, bool eligible, std::int64_t now_ms) {
  Follower* const f = find(follower);
  if (f == nullptr) return;
  // Earlier leaders may have committed more than this one knows, but eligible replicas have that.
  if (!eligible && f->end < began_at_) {
    f->blocked_since_ms.reset();
  } else if (!f->blocked_since_ms) {
    f->blocked_since_ms = now_ms;
  }
}

std::optional<IsrProposal> LeaderState::propose(std::int64_t lag_ms, std::int64_t now_ms,
                                                const std::function<bool(NodeId)>& may_join) {
  if (in_flight_ || now_ms < not_before_ms_) return std::nullopt;
  for (Follower& f : followers_)
    f.notice(end_, now_ms);
  const auto is_settled = [this](const Follower& f) { return f.waiting && contains(isr_, f.id); };
  if (!unsure_ && std::ranges::all_of(followers_, is_settled)) return std::nullopt;
  IsrProposal out{leader_epoch_, partition_epoch_, {}};
  const auto behind = [&](const Follower& f) {
    return f.end < end_ && now_ms - f.caught_up_ms > lag_ms;
  };
  for (const NodeId id : isr_) {
    const Follower* const f = id == me_ ? nullptr : find(id);
    // Life -1: not heard of in this epoch, and it was in sync before.
    if (f == nullptr || !behind(*f)) out.isr.push_back({id, f == nullptr ? -1 : f->life});
  }
  const std::size_t stay = out.isr.size();
  for (Follower& f : followers_) {
    const bool takes_over =
        !enough() && f.blocked_since_ms && now_ms - *f.blocked_since_ms > lag_ms;
    const bool caught_up = f.end >= high_ && (takes_over || (f.end >= began_at_ && !behind(f)));
    if (contains(isr_, f.id) || !caught_up || !may_join(f.id)) continue;
    f.blocked_since_ms.reset();
    out.isr.push_back({f.id, f.life});
    if (!contains(joining_, f.id)) joining_.push_back(f.id);
  }
  if (!unsure_ && out.isr.size() == stay && stay == isr_.size()) return std::nullopt;
  in_flight_ = true;
  return out;
}

void LeaderState::answered(const IsrProposal& proposal, Answer answer, std::int64_t now_ms) {
  if (proposal.partition_epoch != partition_epoch_ || answer == Answer::kAccepted) return;
  in_flight_ = false;
  not_before_ms_ = now_ms + kAgainMs;
  if (answer == Answer::kUnknown) unsure_ = true;
  if (!unsure_) joining_.clear();
}

}  // namespace spool::cluster

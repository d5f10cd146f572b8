#include "broker/partition/replica_state.h"

#include "base/clock.h"

namespace spool::broker {

void ReplicaState::assign(const cluster::PartitionState& state) {
  follows_ = false;
  state_ = state;
}

void ReplicaState::become_leader(const cluster::PartitionState& state, std::int32_t min_isr,
                                 Offset end, Offset synced) {
  starts_.clear();
  copiers_.clear();
  const cluster::LeaderState::Log log{end, std::min(synced, end), high_.next_offset};
  leader_.emplace(me_, state, min_isr, log, steady_ms());
}

void ReplicaState::step_down() {
  leader_.reset();
  reservations_.clear();
}

bool ReplicaState::lose_end() {
  checkpoint_ = std::max(checkpoint_, high_.next_offset);
  if (leader_) abandon_epoch();
  fail_pending();
  return !std::exchange(lost_end_, true);
}

bool ReplicaState::hand_over() {
  constexpr std::int64_t kBackoffMs = 30'000;
  const std::int64_t now = steady_ms();
  if (!leader_ || state_.isr.size() < 2 || now < next_hand_over_ms_) return false;
  next_hand_over_ms_ = now + kBackoffMs;
  leader_.reset();
  fail_pending();
  return true;
}

bool ReplicaState::raise_high(Offset high, const Appender::End& end, DeferredCalls& later) {
  const Offset before = high_.next_offset;
  for (; !ends_.empty() && ends_.front().next_offset <= high; ends_.pop_front())
    high_ = ends_.front();
  if (high_.next_offset == end.next_offset) high_ = end;
  reservations_.erase(reservations_.begin(), reservations_.upper_bound(high));
  if (high_.next_offset == before) return false;
  for (auto& ack : acks_.take_upto(high_.next_offset))
    later.emplace_back([done = std::move(ack.done)] { done(true); });
  return true;
}

Watermark ReplicaState::renew_checkpoint() {
  if (!checkpoint_applied_ && unverified_ > checkpoint_) return {unverified_, false};
  const bool has_all = leader_ || (follows_ && !lost_end_ && cluster::contains(state_.isr, me_));
  checkpoint_ = has_all ? high_.next_offset : std::max(checkpoint_, high_.next_offset);
  if (has_all) unverified_ = Offset(0);
  return {checkpoint_};
}

void ReplicaState::appended(const Appender::End& end) {
  ends_.push_back(end);
  if (leader_) leader_->appended(end.next_offset);
}

void ReplicaState::truncated(Offset end) {
  while (!ends_.empty() && ends_.back().next_offset > end)
    ends_.pop_back();
}

void ReplicaState::reopened(Offset start, const Appender::End& end,
                            const std::function<Appender::End(Offset)>& locate) {
  if (high_.next_offset < start) high_ = {start, 0, start, end.epoch};
  if (!checkpoint_applied_)
    checkpoint_ = std::max(checkpoint_, std::min(unverified_, end.next_offset));
  // Once: behind a log that was lost or cut other records may come than those that were there.
  if (!std::exchange(checkpoint_applied_, true) && high_.next_offset < checkpoint_)
    high_ = locate(checkpoint_);
  if (high_.next_offset >= end.next_offset) {
    high_ = end;
    ends_.clear();
  } else if (ends_.empty() || ends_.back().next_offset != end.next_offset) {
    ends_ = {end};
  }
}

void ReplicaState::hold(Offset upto, cluster::ReplicationWindows::Reservation reservation) {
  if (leader_ && leader_->enough() && !suspended_ && upto > leader_->high())
    reservations_.emplace(upto, std::move(reservation));
}

void ReplicaState::fail_pending() {
  reservations_.clear();
  for (auto& ack : acks_.take_all())
    workers_.run([done = std::move(ack.done)] { done(false); });
}

bool ReplicaState::trimmed_everywhere(Offset start) const {
  return std::all_of(state_.isr.begin(), state_.isr.end(), [&](NodeId id) {
    const auto told = starts_.find(id);
    return id == me_ || (told != starts_.end() && told->second >= start);
  });
}

}  // namespace spool::broker

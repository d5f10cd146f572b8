#pragma once
/// A replica's role, high watermark and leader epochs. replication.h has the checkpoint's rules.

#include <deque>
#include <map>
#include <set>

#include "broker/partition/replication.h"
#include "broker/partition/waiting_requests.h"
#include "net/executor.h"
#include "replication/controller/leader_state.h"
#include "replication/controller/replication_window.h"

namespace spool::broker {

/// Callbacks to run once the partition's mutex is released.
using DeferredCalls = std::vector<std::function<void()>>;

/// Does no I/O. Guarded by the partition's mutex.
class ReplicaState {
 public:
  ReplicaState(NodeId me, net::Executor& workers) : me_(me), workers_(workers) {}

  [[nodiscard]] NodeId me() const { return me_; }
  [[nodiscard]] const cluster::PartitionState& state() const { return state_; }
  /// nullptr unless this replica leads.
  [[nodiscard]] cluster::LeaderState* leader() { return leader_ ? &*leader_ : nullptr; }
  [[nodiscard]] bool leads_in(std::int32_t epoch) const {
    return leader_ && leader_->leader_epoch() == epoch;
  }
  [[nodiscard]] bool follows() const { return follows_; }
  [[nodiscard]] bool suspended() const { return suspended_; }
  [[nodiscard]] bool enough_in_sync() const { return leader_ && leader_->enough(); }
  [[nodiscard]] bool may_lead(std::int32_t epoch) const {
    return epoch > lost_epoch_ && !lost_end_;
  }

  /// Adopts the controller's decision, and stops following until become_follower().
  void assign(const cluster::PartitionState& state);
  void become_follower() { follows_ = true; }
  void become_leader(const cluster::PartitionState& state, std::int32_t min_isr, Offset end,
                     Offset synced);
  /// Stops leading. Pending acks stay, because this replica may lead the next epoch too.
  void step_down();
  /// Stops leading after losing records, whose offsets must not be reused in the same epoch.
  void abandon_epoch() { lost_epoch_ = std::exchange(leader_, std::nullopt)->leader_epoch(); }
  /// The log has lost synced records: stops leading until left_isr(). False if that was known.
  [[nodiscard]] bool lose_end();
  void left_isr() { lost_end_ = false; }
  /// Steps down after a write error, unless the ISR has no other member or it did so recently.
  [[nodiscard]] bool hand_over();
  /// Returns whether that changed anything.
  bool suspend(bool on) { return std::exchange(suspended_, on) != on; }

  [[nodiscard]] const Appender::End& high() const { return high_; }
  /// Returns whether the high watermark moved. `end` is the log end.
  bool raise_high(Offset high, const Appender::End& end, DeferredCalls& later);
  [[nodiscard]] Offset checkpoint() const { return checkpoint_; }
  void set_checkpoint(Offset high) { checkpoint_ = high; }
  /// Counts once the log is open, as far as that reaches.
  void set_unverified_checkpoint(Offset high) { unverified_ = high; }
  /// Whether such a checkpoint says that the log has lost its end.
  [[nodiscard]] bool end_in_doubt(Offset end) const { return unverified_ > end; }
  Watermark renew_checkpoint();

  void appended(const Appender::End& end);
  void truncated(Offset end);
  /// The log was opened or its files changed. `locate` finds an offset's batch boundary.
  void reopened(Offset start, const Appender::End& end,
                const std::function<Appender::End(Offset)>& locate);
  /// Lets `update` correct the file positions of the high watermark and of the batches beyond it.
  void relocate(const std::function<void(Appender::End&)>& update) {
    update(high_);
    std::ranges::for_each(ends_, update);
  }
  [[nodiscard]] std::vector<EpochStart>& epochs() { return epochs_; }

  void when_replicated(PendingAcks::Ack ack) { acks_.add(std::move(ack)); }
  void hold(Offset upto, cluster::ReplicationWindows::Reservation reservation);
  /// Frees the reservations and fails pending acks, in a worker because they may need the mutex.
  void fail_pending();

  /// Whether the follower was sent the records at `offset` last time too. `end` is the log end.
  [[nodiscard]] bool asks_again(NodeId follower, Offset offset, Offset end) {
    return offset < end && std::exchange(sent_[follower], offset) == offset;
  }
  void follower_starts_at(NodeId follower, Offset start) { starts_[follower] = start; }
  [[nodiscard]] bool trimmed_everywhere(Offset start) const;
  /// The followers that have copied this log from its start since tombstones were last removed.
  /// With their broker epochs, because a restart can bring back the log from before the copy.
  [[nodiscard]] auto& copiers() { return copiers_; }

 private:
  const NodeId me_;
  net::Executor& workers_;
  cluster::PartitionState state_;
  std::optional<cluster::LeaderState> leader_;
  bool follows_ = false;
  bool suspended_ = false;  ///< leads, but may have been replaced
  std::int32_t lost_epoch_ = -1;
  bool lost_end_ = false;
  std::int64_t next_hand_over_ms_ = 0;
  Appender::End high_;
  Offset checkpoint_{0};  ///< the high watermark that is on disk, or is written next
  Offset unverified_{0};
  bool checkpoint_applied_ = false;
  std::deque<Appender::End> ends_;  ///< of the batches beyond the high watermark
  std::vector<EpochStart> epochs_;
  PendingAcks acks_;
  std::multimap<Offset, cluster::ReplicationWindows::Reservation> reservations_;  ///< by batch end
  std::set<std::pair<NodeId, std::int64_t>> copiers_;
  std::map<NodeId, Offset> sent_;
  std::map<NodeId, Offset> starts_;  ///< the followers' log start offsets
};

}  // namespace spool::broker

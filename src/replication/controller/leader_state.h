#pragma once
/// What the leader of a partition knows of its followers, for one leader epoch: up to where all in
/// sync have the records (the high watermark), and who is in sync.
///
/// The high watermark is the least of what each one in the ISR has on its disk, the leader itself
/// included. It never goes back, and stands still while the ISR is smaller than
/// min.insync.replicas: then those who left the ISR have all below it, and may lead (KIP-966). One
/// who was proposed for the ISR counts already, one who is to leave it counts until that is agreed
/// on, so that the high watermark holds whatever comes of the proposal.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "replication/controller/image.h"

namespace spool::cluster {

/// What a leader asks the controller for. Refused where the partition has changed meanwhile, or one
/// of these has.
struct IsrProposal {
  struct Member {
    NodeId id = kNobody;
    std::int64_t life = -1;  ///< in which it caught up
    bool operator==(const Member&) const = default;
    static void fields(auto& io, auto& m) { io(m.id, m.life); }
  };
  std::int32_t leader_epoch = 0;
  std::int32_t partition_epoch = 0;
  std::vector<Member> isr;
  static void fields(auto& io, auto& m) { io(m.leader_epoch, m.partition_epoch, m.isr); }
};

/// Not thread-safe. Times are of a clock that never steps.
class LeaderState {
 public:
  struct Log {
    Offset end;
    Offset on_disk;  ///< all below is
    Offset high;     ///< as this node knew it before it led
  };
  LeaderState(NodeId me, const PartitionState& state, std::int32_t min_isr, const Log& log,
              std::int64_t now_ms);

  /// The partition changed, and we lead on in the same epoch.
  void renew(const PartitionState& state, std::int32_t min_isr);

  void appended(Offset end) { end_ = std::max(end_, end); }
  /// All below `end` is on the leader's disk. True: the high watermark moved.
  bool synced(Offset end);
  /// The follower has all below `end` on its disk, and the same records as we have. True: the high
  /// watermark moved.
  bool fetched(NodeId follower, std::int64_t life, Offset end, std::int64_t now_ms);

  [[nodiscard]] Offset high() const { return high_; }
  /// False while a client may have been told a greater high watermark by the leader before.
  [[nodiscard]] bool settled() const { return high_ >= began_at_; }
  /// Whether acks=all can be promised now.
  [[nodiscard]] bool enough() const { return static_cast<std::int32_t>(isr_.size()) >= min_isr_; }
  [[nodiscard]] std::int32_t leader_epoch() const { return leader_epoch_; }

  /// To be asked after each call above, and at times: who fell behind for `lag_ms` is to leave the
  /// ISR, who caught up is to join it. One at a time; whoever takes it tells answered().
  /// `may_join`: whether a node can be in sync at all, as far as is known.
  [[nodiscard]] std::optional<IsrProposal> propose(std::int64_t lag_ms, std::int64_t now_ms,
                                                   const std::function<bool(NodeId)>& may_join);
  enum class Answer : std::uint8_t {
    kAccepted,  ///< the new state comes by renew()
    kRefused,   ///< it will not be
    kUnknown,   ///< it may be, even much later
  };
  void answered(const IsrProposal& proposal, Answer answer, std::int64_t now_ms);
  /// After fetched(): this log is damaged where the follower's ends, so it cannot catch up. If it
  /// has all committed records, it joins the ISR anyway, and the controller lets it take over.
  /// Replicas with more records get the lag time to join first.
  void blocked(NodeId follower, bool eligible, std::int64_t now_ms);

 private:
  /// The leader's log end offset at the time of a fetch.
  struct EndAtFetch {
    Offset end;
    std::int64_t ms = 0;
  };
  struct Follower {
    NodeId id = kNobody;
    std::int64_t life = -1;
    Offset end{-1};  ///< -1: not heard of in this epoch
    std::int64_t caught_up_ms = 0;
    /// Ascending. A follower that reaches one of these was caught up as of its time, however many
    /// fetches that took.
    std::vector<EndAtFetch> targets;
    bool waiting = false;  ///< its last fetch was at the log end, and may have been held for long
    std::optional<std::int64_t> blocked_since_ms = std::nullopt;

    /// It lags from when it is first seen to lack records.
    void notice(Offset log_end, std::int64_t now_ms) {
      if (waiting) caught_up_ms = now_ms;
      waiting = end >= log_end;
    }
  };
  [[nodiscard]] Follower* find(NodeId id);
  bool raise();

  const NodeId me_;
  const std::int32_t leader_epoch_;
  const Offset began_at_;
  std::int32_t partition_epoch_ = -1;
  std::int32_t min_isr_ = 1;
  std::vector<NodeId> isr_;
  std::vector<NodeId> joining_;  ///< proposed, and neither agreed on nor refused
  std::vector<Follower> followers_;
  Offset end_;
  Offset on_disk_;
  Offset high_;
  bool in_flight_ = false;
  /// What was proposed in this partition epoch may still be accepted: another proposal, be it one
  /// that changes nothing, ends that.
  bool unsure_ = false;
  std::int64_t not_before_ms_ = 0;  ///< after a refusal
};

}  // namespace spool::cluster

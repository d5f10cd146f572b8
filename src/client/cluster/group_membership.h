#pragma once
/// Membership in a consumer group of a cluster, and its offsets. It fetches no records.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "group/offset_store.h"

namespace spool::remote {

/// What a group's coordinator checks before it accepts a member's offsets.
struct GroupIdentity {
  std::string group;
  std::int32_t generation = -1;
  std::string member_id = {};
  std::optional<std::string> instance_id = {};
  /// The same as librdkafka's object, for its producer. If that object cannot be read, only `group`
  /// is known besides.
  std::shared_ptr<const void> opaque = {};
};

/// The offsets that a member adds to a transaction.
struct GroupCommit {
  GroupIdentity member;
  std::map<TopicPartition, Offset> offsets;
  std::string metadata;
};

/// The coordinator's answer to the join of a static member under the consumer protocol.
enum class InstanceClaim : std::uint8_t {
  kPending,
  kRefused,  ///< another member's session holds the instance ID; only a new member can try again
  kGranted,  ///< or not needed
};

/// For one thread, but for commit(). The destructor leaves the group.
class GroupMembership {
 public:
  virtual ~GroupMembership() = default;

  /// Announces the new topics of the next subscribe(), which may then join sooner.
  virtual void expect_topics(const std::vector<std::string>& /*names*/) {}
  /// Whether it takes a new member to subscribe to a topic that was deleted and created again.
  [[nodiscard]] virtual bool remembers_topics() const { return false; }
  /// Another connection was refused its login, so waiting for the coordinator is futile.
  virtual void note_refused_login(const Error& /*error*/) {}

  /// Becomes a member, which shares the partitions of just these topics with the others.
  [[nodiscard]] virtual Result<void> subscribe(const std::vector<std::string>& topics) = 0;
  /// Handles what the coordinator has sent, without blocking. A revocation lasts until the caller
  /// has `released` all partitions, and the group waits for that.
  [[nodiscard]] virtual Result<void> poll(bool released) = 0;
  /// Readable when poll() has something to do.
  [[nodiscard]] virtual int wake_fd() const = 0;
  /// Whether assignment() may be read from.
  [[nodiscard]] virtual bool stable() const = 0;
  [[nodiscard]] virtual const std::set<TopicPartition>& assignment() const = 0;
  [[nodiscard]] virtual bool revoking() const = 0;
  /// Whether other members may have the partitions already.
  [[nodiscard]] virtual bool lost() const = 0;
  /// The last member ID of a static member that has lost its session, or was told that it is
  /// fenced. It does not rejoin, since that would fence a successor. It takes a new member to go
  /// on.
  [[nodiscard]] virtual std::optional<std::string> expired() const { return std::nullopt; }
  [[nodiscard]] virtual InstanceClaim instance_claim() { return InstanceClaim::kGranted; }
  /// It changes with each rebalance, so each transaction asks for it.
  [[nodiscard]] virtual Result<GroupIdentity> identity() = 0;

  /// What the group has committed; partitions without an offset are left out. Waits for the end of
  /// transactions that commit some. `metadata`, unless null, receives that of the last partition.
  [[nodiscard]] virtual Result<std::map<TopicPartition, Offset>> committed(
      const std::vector<TopicPartition>& partitions, std::string* metadata) = 0;
  /// On return the cluster has them. Errc::kConflict if another member has the partitions by now,
  /// Errc::kNotFound if the cluster does not know one of the topics: it may have the other offsets
  /// then. Any thread.
  [[nodiscard]] virtual Result<void> commit(const std::map<TopicPartition, Offset>& offsets,
                                            const std::string& metadata) = 0;
};

/// librdkafka needs sockets, so a simulator's client::Transport also implements this.
class MembershipSource {
 public:
  virtual ~MembershipSource() = default;
  [[nodiscard]] virtual std::unique_ptr<GroupMembership> membership(const std::string& group) = 0;
};

}  // namespace spool::remote

#pragma once
/// A command's place in a group, whoever keeps the group: the members here among themselves, by
/// kernel locks (membership.h), or a spool server that has the directory (client/group_member.h).
/// It follows the directory from the one to the other and back.
///
///   kLocal    nobody has the directory; offsets are committed to its files
///   kBetween  a server has come: what was read is committed through it, as by a consumer that is
///             no member, and all partitions are given up; then kMember. With a static choice of
///             partitions it stays so, and nothing is given up
///   kMember   the server says what is ours
///
/// When the server goes: kLocal, with the partitions that are ours then. When another one has come
/// by then: kBetween. If others got hold of our partitions on the way, which the group's generation
/// tells, ours are lost: what was not committed of them is read again.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <poll.h>
#include <string>
#include <vector>

#include "backend/directory/transaction.h"
#include "client/connection.h"
#include "client/group_member.h"
#include "group/membership.h"
#include "group/offset_store.h"
#include "store/store.h"

namespace spool {

/// For one thread; where it says so, for another one too.
class GroupSeat {
 public:
  GroupSeat(Store& store, OffsetStore& offsets, const std::string& group, bool is_static,
            std::optional<std::int32_t> rebalance_timeout_ms);
  ~GroupSeat();
  GroupSeat(const GroupSeat&) = delete;
  GroupSeat& operator=(const GroupSeat&) = delete;

  /// As Membership. Errc::kConflict also for a static choice in a group whose members a server
  /// keeps.
  [[nodiscard]] Result<void> join(const TopicInfo& topic,
                                  const std::vector<PartitionId>& partitions);
  void set_partitions(const std::string& topic, const std::vector<PartitionId>& partitions);
  void leave(const std::string& topic);

  struct Change {
    std::vector<TopicPartition> gained;   ///< ours from now on
    std::vector<TopicPartition> give_up;  ///< to be finished, committed and then released
    std::vector<TopicPartition> lost;     ///< to be dropped and released, nothing can be committed
  };
  [[nodiscard]] Result<Change> look();
  /// Whether we had our whole share when look() was called last.
  [[nodiscard]] bool settled() const { return settled_; }
  void release(const std::vector<TopicPartition>& claims);

  /// Whether the records below an offset are synced by who takes the commit. Any thread.
  [[nodiscard]] bool syncs() const;
  /// Commits; durable on return. Errc::kRebalancing: not now, for the group is just changing hands,
  /// or what these are of is lost; look() will tell. `still` is asked whether the topics are there,
  /// and its error returned, where that decides. Any thread, one at a time.
  [[nodiscard]] Result<void> commit(const std::vector<OffsetChange>& changes,
                                    const std::function<Result<void>()>& still);

  /// As commit(), in one with what the transaction holds.
  [[nodiscard]] Result<void> commit_in(client::Transaction& transaction,
                                       const std::vector<OffsetChange>& changes,
                                       const std::function<Result<void>()>& still);

  /// Returns the client IDs of the members that a server keeps, or none if they cannot be seen.
  [[nodiscard]] std::vector<std::string> client_ids();
  /// Calls client::retain_offsets() if a server keeps the group, and ignores a failure.
  void retain(const std::vector<OffsetChange>& offsets);

  /// Call before a wait, and before due_in_ms() says how long it may be.
  void watch() { membership_.watch(); }
  void add_fds(std::vector<pollfd>& fds) const;
  /// As Membership.
  void after_wake();
  [[nodiscard]] int due_in_ms() const;
  void set_blocked(TimestampMs since) { membership_.set_blocked(since); }  ///< any thread
  /// Leaves the group that a server keeps; for a process that ends without destructors.
  void end() { member_.reset(); }

 private:
  enum class Phase : std::uint8_t { kLocal, kBetween, kMember };

  /// What commits name. Any thread.
  struct Names {
    Phase phase = Phase::kLocal;
    std::int32_t generation = -1;
    std::string member_id = {};
  };

  void move(Phase phase, std::int32_t generation, bool lost);
  void lose();
  [[nodiscard]] bool is_lost() const;
  [[nodiscard]] Result<bool> others_went_on();
  [[nodiscard]] Result<void> check_not_reset();
  [[nodiscard]] Result<void> follow_server();
  [[nodiscard]] Result<void> go_on_alone();
  [[nodiscard]] Result<void> begin_anew();
  [[nodiscard]] Result<bool> others_settled();
  [[nodiscard]] Result<void> look_between();
  [[nodiscard]] Result<void> look_at_member();
  void start_member();
  [[nodiscard]] std::vector<std::string> topic_names() const;
  [[nodiscard]] Result<void> refuse_among_members();
  [[nodiscard]] Result<std::unique_ptr<client::Connection>> connect();
  [[nodiscard]] Result<void> commit_here(const Names& names,
                                         const std::vector<OffsetChange>& changes,
                                         const std::function<Result<void>()>& still);
  [[nodiscard]] Result<void> judge_here(const Names& names, Result<void> done);
  [[nodiscard]] Result<void> commit_there(const Names& names,
                                          const std::vector<OffsetChange>& changes,
                                          const std::function<Result<void>()>& still);
  [[nodiscard]] Result<void> refused(const Names& names, kafka::ErrorCode error,
                                     const TopicPartition& at,
                                     const std::function<Result<void>()>& still);
  [[nodiscard]] Unexpected not_now();

  Store& store_;
  OffsetStore& offsets_;
  const std::string group_;
  const bool is_static_;
  const std::optional<std::int32_t> rebalance_timeout_ms_;
  bool settled_ = false;
  Membership membership_;
  MembersFile members_file_;
  std::int64_t between_since_ms_ = 0;
  std::atomic<std::int64_t> servers_begun_{0};   ///< when we last were alone
  std::atomic<std::int64_t> subscribed_ms_{0};   ///< when partitions were last added
  std::atomic<std::int64_t> reset_check_ms_{0};  ///< when check_not_reset() is next due
  std::atomic<bool> look_now_{false};
  std::atomic<bool> met_server_{false};

  mutable std::mutex mutex_;  ///< guards what follows
  Names names_;
  bool lost_ = false;
  std::map<std::string, std::optional<Uuid>> topics_;

  /// How many servers have let the member go. One that ends still answers on connections that it
  /// has, and knows the member as one that commits by its name.
  std::atomic<int> servers_left_{0};
  std::unique_ptr<client::Connection> commits_;  ///< of who commits
  int commits_since_ = 0;                        ///< servers_left_ when it was opened
  std::unique_ptr<client::GroupMember> member_;
};

}  // namespace spool

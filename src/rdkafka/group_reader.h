#pragma once
/// Membership in a consumer group of a cluster, and its offsets. It fetches no records.

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "rdkafka/reader.h"

namespace spool::remote {

/// Whether an error says that the group went on without us, or is about to share out anew.
[[nodiscard]] bool has_moved(rd_kafka_resp_err_t code);

/// For one thread, but for commit().
class GroupReader {
 public:
  struct Options {
    Client::Options client;
    std::string group;
    bool read_committed = true;
  };
  [[nodiscard]] static Result<std::unique_ptr<GroupReader>> open(Options options);
  /// Leaves the group, if it can be told within some seconds.
  ~GroupReader();
  GroupReader(const GroupReader&) = delete;
  GroupReader& operator=(const GroupReader&) = delete;

  [[nodiscard]] Client& client() { return *client_; }
  /// What a commit of these partitions needs.
  [[nodiscard]] Permissions permissions(const rd_kafka_topic_partition_list_t& list) const;
  /// Becomes a member, which shares the partitions of just these topics with the others.
  [[nodiscard]] Result<void> subscribe(const std::vector<std::string>& topics);
  /// Handles what the coordinator has sent, without blocking. A revocation lasts until the caller
  /// has `released` all partitions, and the group waits for that.
  [[nodiscard]] Result<void> poll(bool released);
  /// Readable when poll() has something to do.
  [[nodiscard]] int wake_fd() const { return wake_fd_; }
  /// Whether assignment() may be read from.
  [[nodiscard]] bool stable() const { return stable_; }
  [[nodiscard]] const std::set<TopicPartition>& assignment() const { return share_; }
  [[nodiscard]] bool revoking() const { return pending_.has_value(); }
  /// Whether other members may have the partitions already.
  [[nodiscard]] bool lost() const { return rd_.assignment_lost(client_->handle()) != 0; }

  /// What the group has committed; partitions without an offset are left out. Waits for the end of
  /// transactions that commit some. `metadata` receives that of the last partition.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> committed(
      const std::vector<TopicPartition>& partitions, std::string* metadata = nullptr);
  /// On return the cluster has them. Errc::kConflict when the partitions are somebody else's by
  /// now, Errc::kNotFound when the cluster does not know one of the topics: it may have the other
  /// offsets then. Any thread.
  [[nodiscard]] Result<void> commit(const std::map<TopicPartition, Offset>& offsets,
                                    const std::string& metadata);

 private:
  /// A rebalance callback that has not been answered yet.
  struct Change {
    bool gains = false;
    std::vector<TopicPartition> partitions;
  };

  explicit GroupReader(std::unique_ptr<Client> client)
      : client_(std::move(client)), rd_(client_->rd()) {}
  static void on_rebalance(rd_kafka_t* handle, rd_kafka_resp_err_t code,
                           rd_kafka_topic_partition_list_t* partitions, void* opaque);
  [[nodiscard]] Result<void> complete_rebalance();
  [[nodiscard]] Result<void> done(rd_kafka_resp_err_t code) const;
  [[nodiscard]] Result<void> done(rd_kafka_error_t* error) const;
  [[nodiscard]] rd_kafka_resp_err_t try_commit(const rd_kafka_topic_partition_list_t& list);
  [[nodiscard]] bool overdue();
  [[nodiscard]] const std::string& group() const { return *client_->resolved().find("group.id"); }

  std::unique_ptr<GroupReader*> self_;  ///< where the callback finds this; null at the end
  std::unique_ptr<Client> client_;
  const Rdkafka& rd_;
  std::set<TopicPartition> share_;  ///< what the group has given us
  std::optional<Change> pending_;
  std::set<std::string> topics_;
  bool shares_again_ = false;  ///< the next call comes before the group has shared out anew
  bool stable_ = false;
  int wake_fd_ = -1;
  std::atomic<std::int64_t> gives_up_since_ms_{-1};
};

}  // namespace spool::remote

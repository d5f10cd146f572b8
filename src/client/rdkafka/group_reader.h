#pragma once
/// The GroupMembership of librdkafka.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cluster/group_membership.h"
#include "client/rdkafka/reader.h"

namespace spool::remote {

/// Whether an error says that the group went on without us, or is about to share out anew.
[[nodiscard]] bool has_moved(rd_kafka_resp_err_t code);

class GroupReader final : public GroupMembership {
 public:
  using OnMetadata = std::function<void(const TopicPartition&, const std::string&)>;
  struct Options {
    Client::Options client;
    std::string group;
    bool read_committed = true;
    /// Gets the metadata of each offset that committed() fetches.
    OnMetadata on_metadata = {};
    std::optional<std::int64_t> commit_timeout_ms = {};
  };
  [[nodiscard]] static Result<std::unique_ptr<GroupReader>> open(Options options);
  /// Leaves the group, if it can be told within some seconds.
  ~GroupReader() override;
  GroupReader(const GroupReader&) = delete;
  GroupReader& operator=(const GroupReader&) = delete;

  void expect_topics(const std::vector<std::string>& names) override;
  bool remembers_topics() const override { return caches_topic_ids(*client_); }
  void note_refused_login(const Error& error) override { client_->note_problem(error); }
  Result<void> subscribe(const std::vector<std::string>& topics) override;
  Result<void> poll(bool released) override;
  int wake_fd() const override { return wake_fd_; }
  bool stable() const override { return stable_; }
  const std::set<TopicPartition>& assignment() const override { return share_; }
  bool revoking() const override { return pending_.has_value(); }
  bool lost() const override { return rd_.assignment_lost(client_->handle()) != 0; }
  std::optional<std::string> expired() const override {
    return expired_ ? member_id_ : std::nullopt;
  }
  InstanceClaim instance_claim() override;
  Result<GroupIdentity> identity() override;
  Result<std::map<TopicPartition, Offset>> committed(const std::vector<TopicPartition>& partitions,
                                                     std::string* metadata) override;
  Result<void> commit(const std::map<TopicPartition, Offset>& offsets,
                      const std::string& metadata) override;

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
  /// What a commit of these partitions needs.
  [[nodiscard]] Permissions permissions(const rd_kafka_topic_partition_list_t& list) const;
  [[nodiscard]] Result<void> complete_rebalance();
  [[nodiscard]] Result<void> done(rd_kafka_resp_err_t code) const;
  [[nodiscard]] Result<void> done(rd_kafka_error_t* error) const;
  [[nodiscard]] rd_kafka_resp_err_t try_commit(const rd_kafka_topic_partition_list_t& list,
                                               std::int64_t until_ms);
  [[nodiscard]] rd_kafka_resp_err_t fatal_error() const;
  [[nodiscard]] bool is_fenced() const;
  [[nodiscard]] bool is_static() const;
  [[nodiscard]] bool aborts_if_destroyed() const;
  [[nodiscard]] bool overdue();
  [[nodiscard]] const std::string& group() const { return *client_->resolved().find("group.id"); }

  std::unique_ptr<GroupReader*> self_;  ///< where the callback finds this; null at the end
  std::unique_ptr<Client> client_;
  const Rdkafka& rd_;
  OnMetadata on_metadata_;
  std::set<TopicPartition> share_;  ///< what the group has given us
  std::optional<Change> pending_;
  std::set<std::string> topics_;
  bool shares_again_ = false;  ///< the next call comes before the group has shared out anew
  bool stable_ = false;
  bool was_assigned_ = false;  ///< it has had an assignment, if only an empty one
  /// Of a static member under the classic protocol, as of its last assignment.
  std::optional<std::string> member_id_;
  bool expired_ = false;
  std::optional<std::int64_t> commit_timeout_ms_;
  std::atomic<bool> unanswered_ = false;  ///< the last commit has met that timeout
  int wake_fd_ = -1;
  std::atomic<std::int64_t> gives_up_since_ms_{-1};
};

}  // namespace spool::remote

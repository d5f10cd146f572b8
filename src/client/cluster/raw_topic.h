#pragma once
/// A topic of a cluster as its brokers store it. librdkafka returns only records, so the native
/// client asks for the rest: its configs, where partitions begin and end, and their batches
/// (raw_batches.h).

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/session.h"

namespace spool::remote {

/// For the session's thread.
class RawTopic {
 public:
  /// The session must have found the topic.
  RawTopic(std::shared_ptr<Session> session, std::string name)
      : session_(std::move(session)), name_(std::move(name)), id_(session_->topic(name_).id) {}

  [[nodiscard]] Session& session() const { return *session_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  /// Unset where the cluster has none.
  [[nodiscard]] const std::optional<Uuid>& id() const { return id_; }

  /// What was set for the topic itself, and with `defaults` the rest too. Errc::kDenied.
  [[nodiscard]] Result<std::vector<std::pair<std::string, std::string>>> configs(
      bool defaults = false);

  /// Where the records of this and all earlier leader epochs end (KIP-320), if the leader knows.
  [[nodiscard]] Result<std::optional<Offset>> end_of_epoch(PartitionId partition, Epoch epoch);

  /// Asks the leader of a partition until it answers without an error, or with one that lasts:
  /// `ask` gives the code that it got, and is called again when another try is due.
  using Ask = std::function<Result<kafka::ErrorCode>(client::Connection& leader)>;
  [[nodiscard]] Result<kafka::ErrorCode> ask_leader(PartitionId partition, const Ask& ask);

  [[nodiscard]] std::string place(PartitionId partition) const {
    return name_of({name_, partition});
  }

 private:
  std::shared_ptr<Session> session_;
  std::string name_;
  std::optional<Uuid> id_;
};

/// Returns what RawTopic::configs() would for each topic, with one request.
[[nodiscard]] Result<std::vector<Result<Properties>>> topic_configs(
    Session& session, const std::vector<std::string>& names, bool defaults);

/// Whether the error of either client's DescribeConfigs means that a command has to do without the
/// configs: the user lacks the right, or the cluster the API.
[[nodiscard]] inline bool hides_configs(const Error& error) {
  return error.code == Errc::kDenied || error.code == Errc::kUnsupported;
}

}  // namespace spool::remote

#pragma once
/// A topic of a cluster as its servers store it. librdkafka gives out records only, so that this
/// asks by our own requests: which server leads a partition, where it begins and ends, and for its
/// batches (raw_batches.h).
///
/// A server that goes, or that does not lead a partition any more, is no failure: the next one is
/// looked for until somebody gives up. What lasts is told.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/uuid.h"
#include "client/config/client_options.h"
#include "client/connection.h"
#include "group/offset_store.h"
#include "kafka/errors.h"
#include "kafka/messages/metadata.h"

namespace spool::remote {

/// For one thread.
class RawTopic {
 public:
  /// Errc::kNotFound for a topic that is not there, Errc::kUnreachable when no server answers, and
  /// Errc::kUsage for a property that our own connections do not heed: see servers.h. Of the
  /// options it is settings, tell and give_up that count.
  [[nodiscard]] static Result<std::unique_ptr<RawTopic>> open(const ClientOptions& options,
                                                              std::string name);

  [[nodiscard]] const std::string& name() const { return name_; }
  /// Unset where the cluster has none.
  [[nodiscard]] const std::optional<Uuid>& id() const { return id_; }
  [[nodiscard]] std::vector<PartitionId> partitions() const;

  /// What was set for the topic itself. Errc::kDenied where we may not know.
  [[nodiscard]] Result<std::vector<std::pair<std::string, std::string>>> configs();

  /// As Client::list_offsets(). `stable`: the end is where the first open transaction begins.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> list_offsets(
      const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted, bool stable);

  /// Asks the leader of a partition until it answers without an error, or with one that lasts:
  /// `ask` gives the code that it got, and is called again when another try is due.
  using Ask = std::function<Result<kafka::ErrorCode>(client::Connection& leader)>;
  [[nodiscard]] Result<kafka::ErrorCode> ask_leader(PartitionId partition, const Ask& ask);
  /// Asks every server of the cluster. The first permanent error ends it.
  [[nodiscard]] Result<void> ask_each(const std::function<Result<void>(client::Connection&)>& ask);
  /// Closes the connection to the leader: a reply that nobody waits for may come there.
  void drop_leader(PartitionId partition);

  // For who has several requests under way.
  /// Valid until the next failure. Errc::kUnreachable: look_again().
  [[nodiscard]] Result<client::Connection*> leader(PartitionId partition);
  /// After an answer or a failure that says that another try is due: closes all connections and
  /// waits a moment. Errc::kUnreachable when nothing has gone well for `patience_ms`.
  [[nodiscard]] Result<void> look_again(const Error& why, std::int64_t patience_ms);
  /// Waits out a throttle time. Errc::kCancelled if the caller gives up first.
  [[nodiscard]] Result<void> wait(std::int64_t ms) const;
  /// Something went well.
  void note_alive() {
    trouble_since_ms_ = -1;
    told_ = false;
  }
  /// A new id for who writes.
  [[nodiscard]] Result<std::int64_t> producer_id();
  /// Whether another try is due, perhaps elsewhere.
  [[nodiscard]] static bool is_passing(kafka::ErrorCode code);

  [[nodiscard]] std::string place(PartitionId partition) const {
    return name_ + "-" + std::to_string(partition.value());
  }

 private:
  struct Node {
    net::Address address;
    std::unique_ptr<client::Connection> connection;
  };
  RawTopic(const ClientOptions& options, client::Connection::Options connecting, std::string name);
  [[nodiscard]] Result<client::Connection*> any_server();
  template <class Response, class Request>
  [[nodiscard]] Result<Response> call_any(const Request& request);
  [[nodiscard]] Result<void> look();
  [[nodiscard]] Result<void> take(const kafka::MetadataResponse& told);
  [[nodiscard]] Result<void> pause(const Error& why);
  void list_together(const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted,
                     bool stable, std::map<TopicPartition, Offset>& out);

  const ClientOptions options_;
  const client::Connection::Options connecting_;
  const std::string name_;
  std::optional<Uuid> id_;
  std::unique_ptr<client::Connection> first_;  ///< to a server of the settings
  std::map<std::int32_t, Node> nodes_;
  std::map<PartitionId, std::int32_t> leaders_;  ///< -1: none
  bool known_ = false;                           ///< leaders_ is worth trying
  bool found_ = false;                           ///< the topic was there once
  std::int64_t trouble_since_ms_ = -1;
  std::int64_t pause_ms_ = 0;
  bool told_ = false;
};

}  // namespace spool::remote

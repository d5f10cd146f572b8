#pragma once
/// The native client's view of a cluster: its APIs, its brokers, the partitions and leaders of some
/// topics, and one connection to each broker that was needed.
///
/// A broker that goes away, or no longer leads a partition, is no failure: the session drops all
/// its connections and asks again, until its patience ends or the caller gives up. While a broker
/// is silent, the others are asked whether the cluster has replaced it.
///
/// Silence alone may be a quota, so the session asks that question each second. ApiVersions decides
/// whether the cluster has transactions. The leaders of the internal topics are the coordinators.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/uuid.h"
#include "client/cluster/denial.h"
#include "client/config/client_options.h"
#include "client/connection.h"
#include "group/offset_store.h"
#include "protocol/errors.h"
#include "protocol/messages/metadata.h"

namespace spool::remote {

class FetchGroup;

/// For one thread at a time. A connection that it returns is valid until the next failure.
class Session {
 public:
  struct Topic {
    std::optional<Uuid> id;
    std::map<PartitionId, std::int32_t> leaders;  ///< -1: none
    std::map<PartitionId, Epoch> leader_epochs;
    bool current = true;                           ///< no request has failed since they were told
    std::optional<std::int64_t> unknown_since_ms;  ///< to the brokers that were asked
  };

  /// Errc::kUnreachable if no bootstrap server answers, and Errc::kUsage for a property that the
  /// native client cannot honour. A failure is retried for `patience_ms`.
  [[nodiscard]] static Result<std::shared_ptr<Session>> open(const ClientOptions& options,
                                                             std::int64_t patience_ms = INT64_MAX);
  /// The same, but it connects on first use. `timeout_ms` replaces socket.timeout.ms.
  [[nodiscard]] static Result<std::shared_ptr<Session>> create(
      const ClientOptions& options, std::optional<std::int64_t> timeout_ms,
      std::int64_t patience_ms = INT64_MAX);

  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  [[nodiscard]] const ClientOptions& options() const { return options_; }
  [[nodiscard]] FetchGroup& fetches() { return *fetches_; }
  [[nodiscard]] std::vector<Node> nodes() const;
  void add_node(std::int32_t id, std::string_view host, int port);
  /// For connections that are opened from now on.
  void set_timeout(std::int64_t ms) { connecting_.timeout_ms = ms; }
  [[nodiscard]] std::int64_t patience_ms() const { return patience_ms_; }
  /// For the failures from now on.
  void set_patience(std::int64_t ms) {
    patience_ms_ = ms;
    trouble_since_ms_ = -1;
  }
  /// Whether a broker offers the API in a version that spool knows. A connection's ApiVersions
  /// response says so, so this waits only if none is open. A failure is retried as by retry().
  [[nodiscard]] Result<bool> supports(kafka::ApiKey key);
  /// One try, which also adds the brokers that it finds.
  [[nodiscard]] Result<kafka::MetadataResponse> ask_metadata(const std::vector<std::string>& names);
  /// Asks for its metadata. Errc::kNotFound; Errc::kDeleted for one that was found before.
  [[nodiscard]] Result<const Topic*> find_topic(const std::string& name);
  /// As find_topic(), with one try.
  [[nodiscard]] Result<void> refresh(const std::string& name);
  /// Finds those that it can with one request, and returns their names.
  std::vector<std::string> find_topics(const std::vector<std::string>& names);
  [[nodiscard]] bool has_topic(const std::string& name) const { return topics_.contains(name); }
  /// Of a topic that was found.
  [[nodiscard]] const Topic& topic(const std::string& name) const { return topics_.at(name); }
  /// Another topic of that name may be found then.
  void forget(const std::string& name) { topics_.erase(name); }

  /// Whether leader_id() succeeds without a request.
  [[nodiscard]] bool knows_leader(const TopicPartition& at) const;
  // For these, Errc::kUnreachable calls for recover().
  [[nodiscard]] Result<client::Connection*> any_server();
  [[nodiscard]] Result<std::int32_t> leader_id(const TopicPartition& at);
  [[nodiscard]] Result<client::Connection*> broker(std::int32_t node);
  [[nodiscard]] Result<client::Connection*> leader(const TopicPartition& at);
  /// For requests that would hold up the others. No response may be due from that broker.
  [[nodiscard]] Result<std::unique_ptr<client::Connection>> take_connection(std::int32_t node);
  /// Errc::kUnsupported unless the cluster offers the APIs of transactions. Some that do not close
  /// the connection when they are asked for a coordinator.
  [[nodiscard]] Result<void> require_transactions();
  /// No response may be due from any broker. Every call names the same id.
  [[nodiscard]] Result<client::Connection*> coordinator(const std::string& transactional_id);
  /// No response may be due from any broker.
  [[nodiscard]] Result<client::Connection*> group_coordinator(const std::string& group);
  template <class Response, class Request>
  [[nodiscard]] Result<Response> call_any(const Request& request) {
    TRY_ASSIGN(client::Connection* const server, any_server());
    auto response = server->call<Response>(request);
    if (!response) drop(server);
    return response;
  }
  /// Asks every broker that may coordinate the groups or transactions of this internal topic. After
  /// a passing failure it starts over, because a coordinator may have moved.
  [[nodiscard]] Result<void> ask_coordinators(
      std::string_view state_topic, const std::function<Result<void>(client::Connection&)>& ask);

  /// From now on, check() takes a code that may_pass() for an outage: for a few seconds, or for a
  /// command that `follows` its input, for as long as the session retries any outage.
  void retry_passing_errors(bool follows);
  /// Until a producer has its id, POLICY_VIOLATION may be a refusal of this user.
  void note_producer_id() { has_producer_id_ = true; }
  /// check_code() for the response to a request that is safe to repeat.
  [[nodiscard]] Result<void> check(kafka::ErrorCode code, const std::string& subject,
                                   const Permissions& needs = {}) const;

  /// Calls `request` until it gives something other than Errc::kUnreachable, or patience ends.
  template <class Request>
  [[nodiscard]] auto retry(const Request& request) -> decltype(request()) {
    for (expire();;) {
      auto result = request();
      if (result) note_alive();
      if (!result) disconnect();  // a late response must not answer the next request
      if (result || result.error().code != Errc::kUnreachable) return result;
      TRY(recover(result.error()));
    }
  }
  /// Prepares another try after Errc::kUnreachable. Returns any other error, and that one too
  /// once patience has ended.
  [[nodiscard]] Result<void> recover(const Error& why);
  void note_alive() {
    trouble_since_ms_ = -1;
    outage_ = {};
    alive_ms_ = steady_ms();
  }
  void note_throttle(std::int64_t ms) {
    throttled_until_ms_ = std::max(throttled_until_ms_.load(), steady_ms() + ms);
  }
  /// Whether a broker has announced a pause for a quota, which is not over yet. Any thread.
  [[nodiscard]] bool throttled() const { return steady_ms() < throttled_until_ms_; }
  /// After a pause: applies connections.max.idle.ms and metadata.max.age.ms.
  void expire();
  /// What has silenced one connection, such as a gateway's restart, has often silenced them all.
  void disconnect();
  /// How often that was done. While this stays the same, no broker in use has been restarted.
  [[nodiscard]] std::int64_t disconnections() const { return disconnections_; }

 private:
  struct Broker {
    net::Address address;
    std::unique_ptr<client::Connection> connection;
  };
  Session(ClientOptions options, client::Connection::Options connecting, std::int64_t patience_ms);
  void drop(const client::Connection* connection);
  [[nodiscard]] std::vector<net::Address> addresses() const;
  [[nodiscard]] bool gives_up_on(const net::Address& silent, std::int64_t silent_ms);
  [[nodiscard]] bool is_superseded(const net::Address& silent);
  [[nodiscard]] Result<void> take_topic(const kafka::MetadataResponse::Topic& told);
  [[nodiscard]] Result<std::int32_t> find_coordinator(std::int8_t key_type, const std::string& key,
                                                      const std::string& subject,
                                                      const Permission& need);
  [[nodiscard]] Error unreachable(Error why) const;

  const ClientOptions options_;
  client::Connection::Options connecting_;
  std::int64_t patience_ms_;
  std::unique_ptr<client::Connection> bootstrap_;  ///< until a broker of that address needs it
  std::unique_ptr<client::Connection> witness_;    ///< is asked about a silent broker
  std::optional<std::int32_t> coordinator_;
  std::map<std::string, std::int32_t> group_coordinators_;
  std::map<std::int32_t, Broker> brokers_;
  std::map<std::string, Topic> topics_;
  std::int64_t error_patience_ms_ = 0;
  std::int64_t disconnections_ = 0;
  std::int64_t trouble_since_ms_ = -1;
  std::int64_t alive_ms_ = steady_ms();
  std::int64_t metadata_ms_ = alive_ms_;
  std::atomic<std::int64_t> throttled_until_ms_ = 0;
  Backoff pauses_{20, 500};
  Outage outage_;
  bool has_producer_id_ = false;
  const std::unique_ptr<FetchGroup> fetches_;
};

/// Whether another try is due, perhaps at another broker.
[[nodiscard]] bool is_passing(kafka::ErrorCode code);
/// Whether brokers answer a write with this code both for lasting faults and for overload or
/// passing trouble.
[[nodiscard]] bool may_pass(kafka::ErrorCode code);
/// Success for kNone, and Errc::kUnreachable for a code that is_passing(). A denial names which of
/// `needs` is missing.
[[nodiscard]] Result<void> check_code(kafka::ErrorCode code, const std::string& subject,
                                      const Permissions& needs = {});
/// "TOPIC-PARTITION".
[[nodiscard]] std::string name_of(const TopicPartition& at);

}  // namespace spool::remote

#pragma once
/// A server on a directory: it owns the directory's lock, its topics, loops, workers and
/// connections, and the order in which they begin and end.
///
/// Begins: the directory, topics, loops, listeners, `spool.server`; ends the other way round. A
/// connection belongs to one loop. What may wait for a disk runs on a worker, and its reply goes
/// back to the loop.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "broker/config/address_limits.h"
#include "broker/config/settings.h"
#include "broker/metadata/metadata_store.h"
#include "broker/metadata/topics.h"
#include "broker/metrics.h"
#include "broker/monitor.h"
#include "broker/partition/upkeep.h"
#include "group/offset_store.h"
#include "net/connection.h"
#include "net/http.h"
#include "net/listener.h"
#include "net/loop.h"
#include "net/workers.h"
#include "security/config.h"
#include "store/store.h"

namespace spool::broker {

/// kLoss is a warning that records may be lost or cannot be stored, which -q does not hide.
enum class LogLevel : std::uint8_t { kInfo, kWarn, kLoss, kError };

struct BrokerOptions {
  std::vector<security::ListenerConfig> listeners;
  security::SecurityConfig security;
  std::int32_t node_id = 1;
  std::size_t loops = 0;                ///< 0: one for each core
  ConfigValues configs;                 ///< valid ones, see broker_config.h
  std::optional<net::Address> metrics;  ///< where Prometheus may ask
  std::optional<net::Address> health;   ///< where somebody may ask whether we are there
  /// Takes a sentence; from any thread.
  std::function<void(LogLevel level, const std::string&)> log;
};

class ClusterNode;
struct ClusterOptions;
class FetchSessions;
class GroupService;
class Listeners;
class Logins;
class SecurityService;
class TierService;
class TxnService;

class Broker {
 public:
  /// The store must be open for writing, and outlive this.
  Broker(Store& store, BrokerOptions options);
  /// As stop(), without waiting for clients.
  ~Broker();

  /// This server is one of several from its start on. Before start().
  void join_cluster(ClusterOptions options);

  /// On return clients can connect. Errc::kConflict when the directory or an address is taken.
  [[nodiscard]] Result<void> start();
  /// Takes no more requests, answers those that are under way for `drain_ms` at most, then syncs
  /// and closes all partitions.
  [[nodiscard]] Result<void> stop(std::int64_t drain_ms);

  /// Where clients connect to, with the ports that were chosen.
  [[nodiscard]] std::vector<net::Address> addresses() const;

  // For the handlers; all thread-safe.
  [[nodiscard]] const BrokerOptions& options() const { return options_; }
  [[nodiscard]] Settings& settings() { return settings_; }
  [[nodiscard]] Store& store() { return store_; }
  [[nodiscard]] Topics& topics() { return topics_; }
  [[nodiscard]] OffsetStore& offsets() { return offsets_; }
  [[nodiscard]] GroupService& groups() { return *groups_; }
  [[nodiscard]] TxnService& transactions() { return *transactions_; }
  [[nodiscard]] FetchSessions& fetch_sessions() { return *fetch_sessions_; }
  [[nodiscard]] Listeners& listeners() const { return *listeners_; }
  [[nodiscard]] Logins& logins() { return *logins_; }
  [[nodiscard]] SecurityService& security() const { return *security_; }
  [[nodiscard]] TierService& tier() { return *tier_; }
  [[nodiscard]] net::Workers& workers() { return workers_; }
  /// For what takes long and much memory: one at a time.
  [[nodiscard]] net::Workers& judges() { return judges_; }
  [[nodiscard]] MetadataStore& metadata() { return *metadata_; }
  /// nullptr where this server is alone.
  [[nodiscard]] ClusterNode* cluster() const { return cluster_.get(); }
  /// Whether what the first partition of a coordinator's topic says is this server's to tell: no
  /// other one leads it, nor may do so by now.
  [[nodiscard]] bool leads(std::string_view topic) const;
  /// Whether consumers see only records that are synced to disk.
  [[nodiscard]] bool reads_are_durable() const { return cluster_ != nullptr; }
  /// Back-pressure for producers; nullptr if there can be no followers.
  [[nodiscard]] cluster::ReplicationWindows* replication_windows() const;
  [[nodiscard]] RequestTimes& request_times() { return request_times_; }
  [[nodiscard]] std::size_t connections() const { return connections_; }
  /// Serves clients; a node also needs a quorum for that.
  [[nodiscard]] bool ready() const;
  /// For an operator, while it does not.
  [[nodiscard]] std::string why_not_ready() const;
  [[nodiscard]] const Monitor& monitor() const { return monitor_; }
  /// Nobody is to wait any more.
  [[nodiscard]] bool ends() const { return ends_; }
  [[nodiscard]] std::int64_t fetch_bytes_max() const { return fetch_bytes_max_; }
  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  /// A segment of a compacted partition has ended. Thread-safe.
  void compact_later(const PartitionPlace& place) {
    upkeep_.compact_soon(place.topic, place.partition.value());
  }
  /// Whether a connection came by `spool.sock` in the directory, where local commands ask for what
  /// they would do themselves if there were no server.
  [[nodiscard]] bool is_local(const net::Connection& connection) const;
  void log(const std::string& text, LogLevel level = LogLevel::kWarn) const {
    if (options_.log) options_.log(level, text);
  }
  /// Says why a client's connection was closed; once in a while, for it comes again and again.
  void log_closed(const net::Connection& connection, const std::string& why);

 private:
  struct Reactor {
    net::Loop loop;
    std::set<std::shared_ptr<net::Connection>> connections;  ///< in the loop's thread
    std::thread thread;
  };
  void accept(int fd, const std::string& peer, std::size_t listener);
  void adopt(Reactor& reactor, int fd, const std::string& peer, std::size_t listener);
  void sweep(Reactor& reactor);
  [[nodiscard]] Result<void> announce();
  [[nodiscard]] Result<void> begin_coordinators();
  void offsets_grew(PartitionId partition);
  [[nodiscard]] Result<void> begin_cluster();

  Store& store_;
  const BrokerOptions options_;
  Settings settings_;
  AddressLimits address_limits_;
  const net::ConnectionLimits limits_;
  const std::int64_t fetch_bytes_max_;
  std::string cluster_id_;
  net::Workers workers_;
  net::Workers judges_{1};
  Topics topics_;
  OffsetStore offsets_;
  std::mutex closed_mutex_;                     ///< guards closed_
  std::map<std::string, std::int64_t> closed_;  ///< what was said of whom, and when
  std::mutex grew_mutex_;                       ///< guards grew_
  std::set<PartitionId> grew_;  ///< of the topic of offsets: their readers will be told
  std::unique_ptr<MetadataStore> metadata_;
  std::unique_ptr<SecurityService> security_;
  std::unique_ptr<Logins> logins_;
  std::unique_ptr<GroupService> groups_;
  std::unique_ptr<TxnService> transactions_;
  std::unique_ptr<FetchSessions> fetch_sessions_;
  std::unique_ptr<TierService> tier_;
  RequestTimes request_times_;
  Monitor monitor_;
  Upkeep upkeep_;
  std::vector<std::unique_ptr<Reactor>> reactors_;
  std::unique_ptr<Listeners> listeners_;  ///< of the first loop
  std::size_t next_reactor_ = 0;
  std::atomic<std::size_t> connections_{0};
  std::atomic<bool> ready_{false};
  std::atomic<bool> ends_{false};
  bool started_ = false;
  std::unique_ptr<ClusterNode> cluster_;
};

}  // namespace spool::broker

#pragma once
/// Ends librdkafka's wait for a broker that has gone silent.
///
/// librdkafka looks for a new leader or coordinator only when a connection fails, and one to a
/// frozen machine takes a minute to do so. A shorter timeout would also break slow links, quotas
/// and rebalances. So silence only makes the watchdog ask the other brokers, and it closes the
/// connection once they show that the cluster has failed over.

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "client/config/client_options.h"
#include "client/rdkafka/rdkafka.h"

namespace spool::remote {

/// Thread-safe. It is stopped before its librdkafka instance is destroyed, and outlives it.
class Watchdog {
 public:
  struct Cluster {
    std::vector<Node> nodes;
    /// Replicas of the client's partitions that are in sync for none. A cluster may go on listing a
    /// broker for some seconds after it has replaced it.
    std::set<std::int32_t> out_of_sync;
  };
  /// Asks one of `servers`; nullopt if none answers. Called with no servers when there has been no
  /// silence for a while. Runs on the watchdog's thread.
  using Lookup = std::function<std::optional<Cluster>(const std::string& servers)>;

  /// Without a `lookup` it only speeds up bootstrapping.
  Watchdog(const Rdkafka& rd, Lookup lookup) : rd_(rd), lookup_(std::move(lookup)) {}
  ~Watchdog() { stop(); }
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

  /// Adds the interceptors that it needs.
  void configure(rd_kafka_conf_t* conf);
  void start(rd_kafka_t* handle);
  void stop();
  [[nodiscard]] bool stopping();
  /// Whether librdkafka is connected, and waits for no broker.
  [[nodiscard]] bool idle();

  // From librdkafka's socket callbacks. `server` is "HOST:PORT".
  void connecting(int socket, std::string server);
  /// True if the attempt to connect has failed.
  [[nodiscard]] bool closing(int socket);
  /// For a failed attempt: how many have failed since the last response. 0 while a broker is
  /// connected.
  [[nodiscard]] std::int64_t count_failure();

 private:
  struct Link {
    int socket = -1;
    std::string server;
    std::int64_t unanswered = 0;  ///< requests that were sent in full
    bool answered = false;        ///< ever
    std::int64_t alive_ms = 0;    ///< when it last answered or had nothing to answer

    [[nodiscard]] bool idle() const;
  };

  static rd_kafka_resp_err_t intercept(rd_kafka_t* handle, const rd_kafka_conf_t* conf,
                                       void* opaque, char* why, std::size_t why_size);
  void note_request();
  void note_response();
  void note_broker(std::int32_t id, const char* host, int port);
  void run(rd_kafka_t* handle);
  [[nodiscard]] bool bootstrapping() const;
  [[nodiscard]] std::set<std::string> silent_servers();
  void close_replaced(const Cluster& cluster);

  const Rdkafka& rd_;
  const Lookup lookup_;
  std::thread thread_;

  std::mutex mutex_;  ///< guards all below
  std::condition_variable stopped_;
  bool stopping_ = false;
  std::int64_t failures_ = 0;
  /// Each broker has a thread with at most one socket. Its name and id may change meanwhile.
  std::map<std::thread::id, Link> links_;
  std::set<std::string> servers_;  ///< all addresses that librdkafka knows
  std::set<std::int32_t> ids_;     ///< of the brokers that it has known
  /// Out of sync, and closed for that. It happens once, because such a broker may just be slow.
  std::set<std::int32_t> closed_;
};

}  // namespace spool::remote

#pragma once
/// One instance of librdkafka: its configuration, its errors in words, and what every command asks
/// of a cluster.

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/cluster/denial.h"
#include "client/config/client_options.h"
#include "client/rdkafka/rdkafka.h"
#include "client/rdkafka/tunnel.h"
#include "client/rdkafka/watchdog.h"
#include "group/offset_store.h"

namespace spool::remote {

struct KerberosConfig;

struct PartitionMeta {
  PartitionId id;
  std::int32_t leader = -1;  ///< -1: none
  std::vector<std::int32_t> replicas;
  std::vector<std::int32_t> in_sync;
};
struct TopicMeta {
  std::string name;
  std::vector<PartitionMeta> partitions;  ///< by id
};
struct Metadata {
  std::vector<Node> nodes;
  std::vector<TopicMeta> topics;  ///< by name
};

/// "SUBJECT: REASON" with the exit status that goes with it. Codes of brokers as kafka::error_of
/// has them; librdkafka's own are mostly that the cluster is not reached. A denial names the one
/// of `needs` that is missing.
[[nodiscard]] Error error_of(const Rdkafka& rd, rd_kafka_resp_err_t code, std::string_view subject,
                             std::string_view message = {}, const Permissions& needs = {});

/// For one thread, but for what librdkafka's threads call.
class Client {
 public:
  enum class Role { kProducer, kConsumer };
  using Options = ClientOptions;
  /// Errc::kUsage for a property that librdkafka does not take. Nothing is connected yet.
  /// `configure` sets callbacks; their opaque pointer is the Client, whose options know the owner.
  [[nodiscard]] static Result<std::unique_ptr<Client>> open(
      Role role, Options options, const std::function<void(rd_kafka_conf_t*)>& configure = {});
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  [[nodiscard]] const Rdkafka& rd() const { return rd_; }
  [[nodiscard]] rd_kafka_t* handle() const { return handle_; }
  [[nodiscard]] const Options& options() const { return options_; }

  /// The properties in effect.
  [[nodiscard]] const Settings& resolved() const { return resolved_; }
  /// A timeout for one request: `usual_ms`, or more if the cluster has been slow to respond.
  [[nodiscard]] int request_timeout_ms(int usual_ms) const;

  /// Makes sure that a server was reached; cheap when one was. Errc::kUnreachable with the reason
  /// when none is, or Errc::kLoginRefused.
  [[nodiscard]] Result<void> reach();
  /// Any thread. A refused login is what check_login() returns from then on.
  void note_problem(const Error& problem);
  /// Errc::kUnreachable if the cluster answers, but no broker at the address that it advertises.
  [[nodiscard]] Result<void> reach_advertised();
  /// Empty, or -1, where the cluster does not say.
  [[nodiscard]] std::string cluster_id();
  [[nodiscard]] std::int32_t controller();
  /// Whether the cluster answers, but for a second names none of its brokers as the controller.
  [[nodiscard]] bool lacks_controller();
  /// For more topics than this, one request for all topics of the cluster is cheaper.
  static constexpr std::size_t kTopicsInTurnMax = 8;
  /// Of one topic, or of all. Errc::kNotFound for one that is not there; else as reach().
  [[nodiscard]] Result<Metadata> metadata(const std::optional<std::string>& topic);
  /// The offsets of the first records at or after a time, or kAtStart, kAtEnd; where there is no
  /// such record the end. kAtEnd is the last stable offset unless isolation.level is
  /// read_uncommitted. A partition without a leader is waited for, some seconds.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> list_offsets(
      const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted);

  [[nodiscard]] bool idle() { return watchdog_.idle(); }
  /// Adds a topic to those that the watchdog asks about. Without any it asks about all.
  void note_topic(const std::string& topic);

  /// Why the cluster is not reached, where that is certain: refused, unknown, not let in.
  [[nodiscard]] std::optional<Error> refusal();
  /// Errc::kLoginRefused once any login has been refused. librdkafka itself would retry for ever.
  [[nodiscard]] Result<void> check_login();
  /// What was last wrong with a connection; may be empty.
  [[nodiscard]] std::string last_problem();
  /// Errors of connections come this way, while somebody waits for an answer.
  void take_events() {
    if (takes_events_) (void)rd_.poll(handle_, 0);
  }
  /// From now on they come with the messages. librdkafka ends the process where they are asked for
  /// otherwise, and a message is in front.
  void leave_events_to_messages() { takes_events_ = false; }
  /// Another client has reached the cluster, so a failure to connect is an outage, and is told.
  void note_reached() { reached_ = true; }
  /// Closed connections. While this stays the same, no broker in use has been restarted.
  [[nodiscard]] std::int64_t disconnections() const { return disconnections_; }
  [[nodiscard]] bool gives_up() const { return options_.give_up && options_.give_up(); }

 private:
  enum class Purpose : std::uint8_t { kWork, kScout };
  Client(const Rdkafka& rd, Options options, Purpose purpose);
  [[nodiscard]] std::optional<Watchdog::Cluster> ask_scout(const std::string& servers);
  static int on_connect(int socket, const sockaddr* address, int size, const char* server,
                        void* opaque);
  [[nodiscard]] Result<void> start(Role role,
                                   const std::function<void(rd_kafka_conf_t*)>& configure);
  [[nodiscard]] Result<void> reach_nodes();
  [[nodiscard]] Result<void> configure_kerberos();
  static int on_socket(int domain, int type, int protocol, void* opaque);
  [[nodiscard]] Result<void> begin_tunnel(rd_kafka_conf_t* conf);
  [[nodiscard]] Result<void> until_answered(const std::function<rd_kafka_resp_err_t(int)>& once,
                                            int wait_ms, int max_wait_ms);
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> list_offsets_once(
      const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted, bool& passing);
  static void on_error(rd_kafka_t* handle, int code, const char* reason, void* opaque);
  static void on_log(const rd_kafka_t* handle, int level, const char* facility, const char* text);
  void note_down(bool by_login);
  void note_failed_connect(int tolerated);

  const Rdkafka& rd_;
  const Options options_;
  std::unique_ptr<Tunnel> tunnel_;            ///< or none
  std::unique_ptr<KerberosConfig> kerberos_;  ///< or none
  Watchdog watchdog_;
  /// Asks other brokers for the watchdog, on its thread: librdkafka itself would ask the silent
  /// one.
  std::unique_ptr<Client> scout_;
  rd_kafka_t* handle_ = nullptr;
  bool takes_events_ = true;
  Settings resolved_;
  std::vector<Node> nodes_;
  bool reached_advertised_ = false;
  std::atomic<bool> told_advertised_ = false;
  std::int64_t latency_ms_ = 0;  ///< of the last metadata request
  std::atomic<bool> reached_ = false;
  std::atomic<bool> lacks_ticket_ = false;
  std::atomic<std::int64_t> disconnections_ = 0;

  std::mutex mutex_;  ///< guards all below
  Error problem_;     ///< without a context while there has been none
  Result<void> login_;
  std::optional<Error> refusal_;
  std::int64_t refusal_from_ms_ = 0;  ///< until then a reconnect may still succeed
  bool was_down_ = false;  ///< librdkafka has had no connection, if only after an idle close
  bool told_ = false;      ///< of a login that fails for now
  Outage outage_;
  std::set<std::string> topics_;  ///< of note_topic()
};

/// The properties that `librdkafka` knows, as it describes them.
[[nodiscard]] Result<std::string> describe_properties();

}  // namespace spool::remote

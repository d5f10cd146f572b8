#pragma once
/// A Kafka cluster as a Backend, and the one place that chooses between its two clients.
///
/// librdkafka takes any client property, and keeps the groups. The native client supplies what
/// librdkafka lacks, such as topic ids and stored batches, and is faster for bulk transfers, but it
/// supports fewer properties. A reader or a writer keeps the client that it starts with.

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "backend/backend.h"
#include "backend/kafka/client_choice.h"
#include "client/cluster/offset_finder.h"
#include "client/cluster/raw_topic.h"
#include "client/rdkafka/client.h"

namespace spool {

class KafkaReads;
class Sender;
struct LocalNode;

struct Capabilities {
  /// Why the native client cannot connect; empty if it can.
  std::string no_native;

  [[nodiscard]] bool native() const { return no_native.empty(); }
};

class KafkaBackend final : public Backend {
 public:
  /// Connects to nothing yet.
  KafkaBackend(remote::Client::Options options, NativeClient native, std::string scratch_dir,
               std::string undo_dir, std::optional<std::int64_t> idle_timeout_ms = {});

  Result<std::unique_ptr<Consumer>> consumer(const ConsumerOptions& options) override;

  Result<std::unique_ptr<Producer>> producer(const ProducerOptions& options) override;

  Result<std::unique_ptr<Admin>> admin() override;

  /// Set if the command named the directory of a node. New topics then keep their records, as they
  /// would there, and --fsync is met by acks=all, for which spool's brokers sync.
  std::shared_ptr<const LocalNode> node;
  bool may_create_targets = true;
  std::optional<bool> auto_creates;  ///< auto.create.topics.enable, once a new target has asked
  bool fetcher_reconnected = false;  ///< until restores_after_reconnect() takes it

  Store* store() override { return nullptr; }
  Result<std::string> cluster_id() override;
  std::string scratch_dir() const override { return scratch_dir_; }

  [[nodiscard]] const remote::Client::Options& options() const { return options_; }
  /// For a client whose failure does not matter: it reports nothing, and gives up after `limit_ms`.
  [[nodiscard]] remote::Client::Options best_effort_options(std::int64_t limit_ms) const;
  /// Another backend for the same cluster, with those options.
  [[nodiscard]] std::unique_ptr<KafkaBackend> best_effort(std::int64_t limit_ms) const {
    return std::make_unique<KafkaBackend>(best_effort_options(limit_ms), native_mode_, scratch_dir_,
                                          "");
  }
  /// Holds the undo points of all clusters; empty if the user has no state directory.
  [[nodiscard]] const std::string& undo_dir() const { return undo_dir_; }
  /// How long to wait for the next acknowledgement, if there is a limit.
  [[nodiscard]] std::optional<std::int64_t> idle_timeout_ms() const { return idle_timeout_ms_; }
  [[nodiscard]] const Capabilities& capabilities() const { return capabilities_; }
  [[nodiscard]] ClientChoice choice(ClientRole role, const SendNeeds& needs = {});
  /// Opens the Sender of a producer. `transactional_id` may be empty.
  [[nodiscard]] Result<std::unique_ptr<Sender>> sender(const ProducerOptions& options,
                                                       std::string transactional_id);
  /// Errc::kUsage, naming `feature`, if the native client cannot connect.
  [[nodiscard]] Result<void> require_native(std::string_view feature) const;
  /// False if the native client cannot connect; then reports the `consequence` once.
  [[nodiscard]] bool native_or_warn(const std::string& consequence, Level level = Level::kAdvice);

  /// The fetching side of a consumer, with the client that suits it. It borrows `options`.
  [[nodiscard]] Result<std::unique_ptr<KafkaReads>> reads(const ConsumerOptions& options);

  /// librdkafka for metadata and admin requests, opened on first use. It never creates topics.
  [[nodiscard]] Result<remote::Client*> client(bool read_committed = false);
  /// The native client, opened on first use. Call limit_native() before each use.
  [[nodiscard]] Result<std::shared_ptr<remote::Session>> session();
  /// Asks for the topic's metadata only the first time.
  [[nodiscard]] Result<remote::RawTopic> native_topic(const std::string& name);
  void forget_topic(const std::string& name) {
    if (session_) session_->forget(name);
  }
  /// If `error` says that topic `name` is missing, adds the name that was probably meant. Listing
  /// is costly on a large cluster, and commands poll for missing topics, so only one call uses
  /// `list`.
  void suggest_topic(Error& error, const std::string& name,
                     const std::function<Result<std::vector<TopicInfo>>()>& list);
  /// Native requests end with Errc::kCancelled at a signal or after `timeout_ms` without a
  /// response, and with their own error once they have failed for `patience_ms`.
  void limit_native(std::optional<std::int64_t> timeout_ms, std::int64_t patience_ms = INT64_MAX);

  /// The offsets at a time, remote::kAtStart or remote::kAtEnd. `stable`: the end is the last
  /// stable offset rather than the high watermark.
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> list_offsets(
      const std::vector<TopicPartition>& partitions, std::int64_t when, bool stable) {
    return list_offsets(remote::all_at(partitions, when), stable);
  }
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> list_offsets(
      const remote::OffsetsWanted& wanted, bool stable);
  /// The start is read first and the last stable offset last, so that a record that has just
  /// arrived is not taken for an open transaction.
  [[nodiscard]] Result<remote::LogBounds> list_bounds(const std::vector<TopicPartition>& partitions,
                                                      bool stable);
  /// Whether compaction can explain a missing record. True if the configs cannot be read.
  [[nodiscard]] bool may_compact(const std::string& topic);

  /// What spool's broker tells a group once about restored topics; empty if nothing. Other brokers
  /// are not asked. Needs the native client.
  [[nodiscard]] Result<std::string> take_group_warning(const std::string& group,
                                                       const std::set<std::string>& topics);

 private:
  /// Notes the APIs that the native client needs and the cluster lacks.
  [[nodiscard]] Result<void> check_apis(remote::Session& session);
  /// Connects once, to see whether the native client can talk to this cluster.
  [[nodiscard]] Result<void> probe_cluster();
  /// Whether ListOffsets goes through the native client. It may connect to find out.
  [[nodiscard]] Result<bool> lists_natively();
  /// Calls `list`, which asks `session_` about the `wanted` partitions, with retries and a
  /// diagnosis.
  template <class List>
  [[nodiscard]] auto list_natively(const remote::OffsetsWanted& wanted, const List& list)
      -> decltype(list());

  const remote::Client::Options options_;
  const NativeClient native_mode_;
  const std::string scratch_dir_;
  const std::string undo_dir_;
  const std::optional<std::int64_t> idle_timeout_ms_;
  Capabilities capabilities_;
  std::array<std::unique_ptr<remote::Client>, 2> clients_;  ///< by read_committed
  std::shared_ptr<remote::Session> session_;
  std::set<std::string> warned_;                         ///< or said with -v
  std::optional<std::vector<std::string>> topic_names_;  ///< for suggest_topic()
  bool probed_ = false;
  bool may_warn_groups_ = true;  ///< until the cluster turns out to offer no such warnings
  std::map<ClientRole, std::string> missing_apis_;    ///< of the cluster, or of librdkafka
  std::atomic<std::int64_t> native_deadline_ms_ = 0;  ///< threads that connect read it
  std::optional<std::int64_t> native_timeout_ms_;
  std::int64_t native_patience_ms_ = INT64_MAX;
  bool looking_up_ = false;  ///< a failure is returned soon, so an outage is not told
};

/// A topic as the cluster's metadata has it; its id and configs are unknown.
[[nodiscard]] TopicInfo topic_info(const remote::TopicMeta& topic);
/// Its configs are unknown, and of its replicas all but the leaders.
[[nodiscard]] TopicInfo topic_info(const std::string& name, const remote::Session::Topic& topic);

}  // namespace spool

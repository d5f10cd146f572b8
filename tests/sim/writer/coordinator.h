#pragma once
/// The broker's transaction coordinator, driven as Kafka's behaves: it answers before the markers
/// are written, and refuses requests with CONCURRENT_TRANSACTIONS until they are.

#include "broker/txn/transactions.h"
#include "group.h"

namespace spool::sim {

/// Faults strike the newest transactional id.
class Coordinator {
 public:
  static constexpr std::int64_t kMarkerDelayMaxMs = 300;

  Coordinator(World& world, ClusterTopic& topic, int brokers)
      : world_(world), topic_(topic), brokers_(brokers), node_(world.pick(0, brokers - 1)) {}

  [[nodiscard]] int node() const { return node_; }
  /// A client asks for the coordinator of `id`.
  void look_up(std::string_view id) {
    if (ids_.emplace(id).second) id_ = id;
  }
  /// Answers a request that broker `node` has received.
  [[nodiscard]] broker::TxnReply take(int node, broker::TxnEvent event);
  /// kNone if broker `node` can answer for the id now.
  [[nodiscard]] kafka::ErrorCode availability(int node) const;
  /// Null if the id is unknown.
  [[nodiscard]] const kafka::TxnRecord* find(std::string_view id);
  [[nodiscard]] const kafka::TxnRecord* find() { return find(id_); }
  /// Whether the partition belongs to the producer's ongoing transaction, as in KIP-890.
  [[nodiscard]] kafka::ErrorCode verify(std::string_view id, kafka::TxnProducer producer,
                                        const TopicPartition& at);
  /// Describes a transaction of any id that a partition or the group has open.
  [[nodiscard]] std::optional<std::string> open_transaction();
  /// Whether one is open because its marker was skipped.
  [[nodiscard]] bool needs_repair() const { return !skipped_.empty(); }

  void move();
  void expire();
  void fence();

  Group* group = nullptr;  ///< of a stage
  /// A late request has begun the ongoing transaction, under this epoch of a committed one.
  std::optional<kafka::TxnProducer> reopened;
  std::function<void(kafka::TxnProducer)> on_reopened_abort;

 private:
  [[nodiscard]] kafka::TxnTime now() { return kafka::TxnTime(world_.now().value()); }
  /// Returns the reply to the last request, if it is among the actions.
  std::optional<broker::TxnReply> perform(broker::TxnActions actions);
  void reload();
  void write_markers(const broker::WriteMarkers& markers);
  void write_marker(const broker::WriteMarkers& markers, const TopicPartition& at);
  [[nodiscard]] bool is_open(const TopicPartition& at, std::int64_t producer_id);

  World& world_;
  ClusterTopic& topic_;
  const int brokers_;
  int node_;
  broker::Transactions state_{{}};
  std::string id_;
  std::set<std::string> ids_;
  TimestampMs loaded_at_;
  broker::TxnToken token_ = 0;
  /// By producer id. Markers of any other ticket are a former coordinator's.
  std::map<std::int64_t, broker::TxnTicket> marking_;
  std::set<std::pair<std::int64_t, TopicPartition>> skipped_;  ///< with the producer id
  std::int64_t next_producer_id_ = 1;
};

}  // namespace spool::sim

#pragma once
/// The broker's transaction coordinator, driven as Kafka's behaves: it answers before the markers
/// are written, and refuses requests with CONCURRENT_TRANSACTIONS until they are.

#include "broker/txn/transactions.h"
#include "cluster_topic.h"

namespace spool::sim {

/// Serves the newest transactional id. An earlier one is of a run that died before it saved it.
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
  [[nodiscard]] const kafka::TxnRecord* find();

  void move();
  void expire();
  void fence();

 private:
  [[nodiscard]] kafka::TxnTime now() { return kafka::TxnTime(world_.now().value()); }
  /// Returns the reply to the last request, if it is among the actions.
  std::optional<broker::TxnReply> perform(broker::TxnActions actions);
  void reload();
  void write_markers(const broker::WriteMarkers& markers);

  World& world_;
  ClusterTopic& topic_;
  const int brokers_;
  int node_;
  broker::Transactions state_{{}};
  std::string id_;
  std::set<std::string> ids_;
  TimestampMs loaded_at_;
  broker::TxnToken token_ = 0;
  broker::TxnTicket marking_ = 0;  ///< markers of any other ticket are a former coordinator's
  std::int64_t next_producer_id_ = 1;
};

}  // namespace spool::sim

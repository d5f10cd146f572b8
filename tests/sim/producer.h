#pragma once
/// A client with one request in flight. A transactional one is also its own coordinator: it decides
/// the outcome, and then sends the marker until that is acknowledged.

#include <deque>

#include "cluster.h"

namespace spool::sim {

class Producer {
 public:
  enum class Kind : std::uint8_t { kPlain, kIdempotent, kTransactional };
  Producer(Cluster& cluster, Kind kind, std::int64_t id)
      : cluster_(cluster), world_(cluster.world()), kind_(kind), id_(id) {}

  /// Retries the unacknowledged request, or sends a new one. A plain producer never retries.
  void send();
  /// Sends only what it takes to end its transaction. Returns whether nothing was left to send.
  bool finish();

 private:
  void prepare_batch();
  void prepare_marker();
  [[nodiscard]] std::int64_t next_record_id() { return id_ * 100'000 + ++records_; }
  [[nodiscard]] broker::Appended append_to(broker::Partition& leader);
  void acknowledged(Offset base);

  Cluster& cluster_;
  World& world_;
  const Kind kind_;
  const std::int64_t id_;
  std::int64_t records_ = 0;
  std::int16_t epoch_ = 0;
  std::int32_t sequence_ = 0;
  Offset last_batch_{0};  ///< that was acknowledged
  std::vector<Record> request_;
  std::deque<Outcome> transactions_;
  Outcome* transaction_ = nullptr;
};

}  // namespace spool::sim

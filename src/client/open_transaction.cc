#include "client/open_transaction.h"

#include <algorithm>

#include <fmt/format.h>

#include "protocol/messages/txn.h"

namespace spool::client {

TxnMarker abort_marker(const OpenTransaction& t) {
  return {t.producer.id, t.producer.epoch, std::max(t.coordinator_epoch, 0), false};
}

Result<void> abort_hanging(Connection& leader, const OpenTransaction& t) {
  const TxnMarker marker = abort_marker(t);
  kafka::WriteTxnMarkersRequest request;
  auto& m = request.markers.emplace_back();
  m.producer_id = marker.producer_id;
  m.producer_epoch = marker.producer_epoch;
  m.coordinator_epoch = marker.coordinator_epoch;
  m.topics.push_back({t.at.topic, {t.at.partition.value()}});
  TRY_ASSIGN(const auto told, leader.call<kafka::WriteTxnMarkersResponse>(request));
  for (const auto& one : told.markers)
    for (const auto& topic : one.topics)
      for (const auto& p : topic.partitions)
        if (p.error_code != kafka::ErrorCode::kNone)
          return fail(kafka::local_error_of(
              p.error_code, fmt::format("{}-{}", t.at.topic, t.at.partition.value())));
  return {};
}

}  // namespace spool::client

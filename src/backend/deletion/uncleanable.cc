#include "backend/deletion/uncleanable.h"

#include "backend/kafka/kafka_backend.h"
#include "protocol/extensions.h"
#include "protocol/messages/list_offsets.h"

namespace spool {

Result<bool> are_uncleanable(Backend& backend, const PartitionOffsets& offsets) {
  constexpr std::int64_t kLimitMs = 30'000;
  const auto& cluster = dynamic_cast<KafkaBackend&>(backend);
  TRY(cluster.require_native("the position of the log cleaner"));
  TRY_ASSIGN(const auto session,
             remote::Session::create(cluster.best_effort_options(kLimitMs), kLimitMs));
  const std::string& topic = offsets.begin()->first.topic;
  TRY(session->refresh(topic));
  std::map<std::int32_t, std::vector<kafka::ListOffsetsRequest::Partition>> by_leader;
  for (const auto& [at, offset] : offsets) {
    TRY_ASSIGN(const std::int32_t node, session->leader_id(at));
    by_leader[node].push_back({at.partition.value(), -1, kafka::kUncleanableTimestamp});
  }
  PartitionOffsets open = offsets;
  for (const auto& [node, partitions] : by_leader) {
    const kafka::ListOffsetsRequest request{.replica_id = -1, .topics = {{topic, partitions}}};
    TRY_ASSIGN(client::Connection* const leader, session->broker(node));
    TRY_ASSIGN(const auto response, leader->call<kafka::ListOffsetsResponse>(request));
    for (const auto& told : response.topics)
      for (const auto& p : told.partitions)
        if (const auto asked = open.find({topic, PartitionId(p.partition_index)});
            asked != open.end() && p.error_code == kafka::ErrorCode::kNone &&
            p.timestamp == kafka::kUncleanableReply && p.offset >= 0) {
          if (Offset(p.offset) > asked->second) return false;
          open.erase(asked);
        }
  }
  if (open.empty()) return true;
  return fail(Errc::kUnsupported, "the broker does not give the position of its log cleaner");
}

}  // namespace spool

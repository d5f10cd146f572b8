#include "backend/deletion/local_start.h"

#include "backend/kafka/kafka_backend.h"
#include "protocol/messages/list_offsets.h"

namespace spool {

Result<Offset> leader_local_start(Backend& backend, const TopicPartition& at) {
  auto& cluster = dynamic_cast<KafkaBackend&>(backend);
  TRY(cluster.require_native("finding the offloaded records"));
  TRY_ASSIGN(const auto found, cluster.list_offsets({at}, kafka::kEarliestLocalTimestamp, false));
  return found.at(at);
}

}  // namespace spool

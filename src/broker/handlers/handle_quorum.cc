// DescribeQuorum. A standalone broker is the only voter of an empty metadata log.

#include "base/clock.h"
#include "broker/handlers/handlers.h"
#include "broker/replication/cluster_node.h"
#include "store/internal_topics.h"

namespace spool::broker {

namespace {

using QuorumResponse = kafka::DescribeQuorumResponse;

/// Long enough for an election. Kafka's admin client does not retry this request.
constexpr std::int64_t kQuorumWaitMs = 5000;
constexpr std::int64_t kQuorumRetryMs = 100;

void reply_with_quorum(const Context& context, const quorum::Description& description) {
  const std::int64_t now = context.broker.store().env().clock.now().value();
  const auto timestamp = [now](std::int64_t age_ms) { return age_ms < 0 ? -1 : now - age_ms; };
  const auto image = context.broker.metadata().image();
  QuorumResponse out;
  out.topics.push_back({kMetadataTopic, {}});
  QuorumResponse::Partition& partition = out.topics.back().partitions.emplace_back();
  partition.leader_id = description.leader;
  partition.leader_epoch = static_cast<std::int32_t>(description.term);
  partition.high_watermark = description.high_watermark;
  for (const quorum::Description::Replica& replica : description.replicas) {
    const quorum::Member& member = replica.member;
    const cluster::Node* const node = image ? image->node(member.id) : nullptr;
    auto& list =
        member.role == quorum::Role::kVoter ? partition.current_voters : partition.observers;
    list.push_back({member.id, node != nullptr ? node->directory : Uuid(), replica.log_end,
                    timestamp(replica.contact_age_ms), timestamp(replica.caught_up_age_ms)});
    out.nodes.push_back({member.id, {}});
    if (!member.address.host.empty())
      out.nodes.back().listeners.push_back(
          {"CONTROLLER", member.address.host, member.address.port});
  }
  context.reply(out);
}

void ask_quorum_leader(const Context& context, std::int64_t deadline_ms) {
  context.broker.cluster()->metadata_quorum().describe(
      [context, deadline_ms](const Result<quorum::Description>& description) {
        context.connection->loop().post([context, deadline_ms, description] {
          if (description) return reply_with_quorum(context, *description);
          if (steady_ms() < deadline_ms && !context.broker.ends()) {
            context.connection->loop().after(kQuorumRetryMs, [context, deadline_ms] {
              ask_quorum_leader(context, deadline_ms);
            });
            return;
          }
          const std::string message = description.error().message();
          context.reply(QuorumResponse{kafka::ErrorCode::kRequestTimedOut, message, {}, {}});
        });
      });
}

}  // namespace

void handle(const Context& context, const kafka::DescribeQuorumRequest& request) {
  const auto& topics = request.topics;
  if (topics.size() != 1 || topics[0].topic_name != kMetadataTopic ||
      topics[0].partitions.size() != 1 || topics[0].partitions[0].partition_index != 0) {
    QuorumResponse out;
    for (const auto& topic : topics) {
      out.topics.push_back({topic.topic_name, {}});
      for (const auto& asked : topic.partitions) {
        QuorumResponse::Partition& partition = out.topics.back().partitions.emplace_back();
        partition.partition_index = asked.partition_index;
        partition.error_code = kafka::ErrorCode::kUnknownTopicOrPartition;
      }
    }
    return context.reply(out);
  }
  if (context.broker.cluster() != nullptr)
    return ask_quorum_leader(context, steady_ms() + kQuorumWaitMs);
  const quorum::Member self{context.broker.options().node_id, {}, quorum::Role::kVoter};
  reply_with_quorum(context, {self.id, 0, 0, {{self, 0, 0, 0}}});
}

}  // namespace spool::broker

// Partitions of topics that are there: CreatePartitions, DeleteRecords. Both wait for the disk, and
// run on a worker.

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>

#include <fmt/format.h>

#include "base/clock.h"
#include "broker/handlers/handlers.h"
#include "broker/replication/cluster_node.h"
#include "broker/security/access.h"
#include "store/internal_topics.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

struct Growth : AdminStatus {
  std::string name;
  std::int32_t count = 0;
  /// The brokers of each new partition; none: the broker chooses.
  std::optional<std::vector<std::vector<std::int32_t>>> assignments;
};

void check(const Context& context, Growth& g) {
  if (!authorized(context, right::kAlterTopic, g.name))
    return g.refuse(ErrorCode::kTopicAuthorizationFailed, std::string(kDeniedMessage));
  const TopicPtr topic = context.broker.topics().find(g.name);
  if (!topic) return g.refuse(ErrorCode::kUnknownTopicOrPartition, "the topic does not exist");
  if (const auto state = check_not_state(g.name); !state)
    return g.refuse(ErrorCode::kInvalidTopic, state.error().message());
  const auto now = static_cast<std::int32_t>(topic->info.partitions.size());
  if (g.count <= now)
    return g.refuse(
        ErrorCode::kInvalidPartitions,
        fmt::format("the topic has {} partitions; the count can only grow, so {} is invalid", now,
                    g.count));
  if (g.count > kPartitionsMax)
    return g.refuse(
        ErrorCode::kInvalidPartitions,
        fmt::format("the number of partitions must be between 1 and {}", kPartitionsMax));
  if (!g.assignments) return;
  if (static_cast<std::int32_t>(g.assignments->size()) != g.count - now)
    return g.refuse(
        ErrorCode::kInvalidReplicaAssignment,
        fmt::format("{} new partitions need one replica assignment each, but the request has {}",
                    g.count - now, g.assignments->size()));
  if (!context.broker.metadata().sole_broker()) return;  // the controller knows the others
  for (const auto& brokers : *g.assignments)
    if (brokers != std::vector{context.broker.options().node_id})
      return g.refuse(ErrorCode::kInvalidReplicaAssignment,
                      "a standalone broker must be the only replica of each partition");
}

void grow_all(const Context& context, std::vector<Growth> topics, bool validate_only) {
  kafka::CreatePartitionsResponse out;
  for (Growth& g : topics) {
    if (g.error == ErrorCode::kNone) check(context, g);
    if (g.error == ErrorCode::kNone && !validate_only) {
      TopicChange change;
      change.partitions = g.count;
      const auto done = context.broker.metadata().alter_topic(
          g.name, change, g.assignments.value_or(ReplicaAssignment()));
      if (!done) g.refuse(kafka::error_code_of(done.error()), done.error().message());
    }
    kafka::CreatePartitionsResponse::Topic row;
    row.name = g.name;
    row.error_code = g.error;
    if (g.error != ErrorCode::kNone) row.error_message = g.message;
    out.results.push_back(std::move(row));
  }
  context.reply(out);
}

struct Cut {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
};
struct CutTopic {
  std::string name;
  std::vector<Cut> cuts;
  bool denied = false;
};

constexpr std::int64_t kHighWatermark = -1;
constexpr std::int64_t kFollowedMsMax = 60'000;
constexpr int kFollowedLookMs = 2;

/// Of a whole topic.
ErrorCode may_cut(const TopicPtr& topic) {
  if (!topic) return ErrorCode::kUnknownTopicOrPartition;
  if (!check_not_state(topic->info.name)) return ErrorCode::kInvalidTopic;
  // What a compacted topic keeps is nobody's to remove, but where old records are deleted too.
  return topic->info.config.deletes() ? ErrorCode::kNone : ErrorCode::kPolicyViolation;
}

kafka::DeleteRecordsResponse::Partition cut(const Context& context, const TopicPtr& topic,
                                            const Cut& c) {
  kafka::DeleteRecordsResponse::Partition out{c.partition, -1, may_cut(topic)};
  if (out.error_code != ErrorCode::kNone) return out;
  const auto partition = topic->partition(c.partition);
  if (!partition) {
    out.error_code = ErrorCode::kUnknownTopicOrPartition;
    return out;
  }
  // Followers take over from where their leader's log starts. One that has just begun to lead may
  // not know yet of all that clients have seen.
  const Partition::Standing standing = partition->standing();
  if (standing != Partition::Standing::kLeads) {
    out.error_code = standing == Partition::Standing::kElsewhere ? ErrorCode::kNotLeaderOrFollower
                                                                 : ErrorCode::kLeaderNotAvailable;
    return out;
  }
  const auto start = [&]() -> Result<Offset> {
    TRY(partition->open());
    const auto target = c.offset == kHighWatermark ? std::nullopt : std::optional(Offset(c.offset));
    ClusterNode* const node = context.broker.cluster();
    return node != nullptr ? node->delete_records(*partition, target) : partition->trim(target);
  }();
  if (start) {
    out.low_watermark = start->value();
    return out;
  }
  out.error_code = kafka::error_code_of(start.error());
  if (start.error().code != Errc::kOutOfRange) context.broker.log(start.error().message());
  return out;
}

/// Who leads next must not bring back what is gone.
void cut_all(const Context& context, const std::vector<CutTopic>& topics, std::int64_t timeout_ms) {
  const std::int64_t until = steady_ms() + std::clamp<std::int64_t>(timeout_ms, 0, kFollowedMsMax);
  kafka::DeleteRecordsResponse out;
  for (const CutTopic& t : topics) {
    const TopicPtr topic = context.broker.topics().find(t.name);
    kafka::DeleteRecordsResponse::Topic row;
    row.name = t.name;
    for (const Cut& c : t.cuts) {
      if (t.denied) {
        row.partitions.push_back({c.partition, -1, ErrorCode::kTopicAuthorizationFailed});
      } else {
        row.partitions.push_back(cut(context, topic, c));
      }
    }
    out.topics.push_back(std::move(row));
  }
  for (auto& t : out.topics) {
    const TopicPtr topic = context.broker.topics().find(std::string(t.name));
    for (auto& p : t.partitions) {
      const auto partition = topic ? topic->partition(p.partition_index) : nullptr;
      if (p.error_code != ErrorCode::kNone || !partition) continue;
      while (!partition->trimmed_everywhere(Offset(p.low_watermark)) && steady_ms() < until)
        std::this_thread::sleep_for(std::chrono::milliseconds(kFollowedLookMs));
      if (!partition->trimmed_everywhere(Offset(p.low_watermark)))
        p = {p.partition_index, -1, ErrorCode::kRequestTimedOut};
    }
  }
  context.reply(out);
}

}  // namespace

void handle(const Context& context, const kafka::CreatePartitionsRequest& request) {
  std::vector<Growth> topics;
  std::set<std::string_view> seen;
  std::set<std::string_view> twice;
  for (const auto& t : request.topics)
    if (!seen.insert(t.name).second) twice.insert(t.name);
  for (const auto& t : request.topics) {
    Growth g;
    g.name = t.name;
    g.count = t.count;
    if (t.assignments) {
      g.assignments.emplace();
      for (const auto& a : *t.assignments)
        g.assignments->push_back(a.broker_ids);
    }
    if (twice.contains(t.name))
      g.refuse(ErrorCode::kInvalidRequest, "the topic appears twice in the request");
    topics.push_back(std::move(g));
  }
  context.broker.metadata().run(
      [context, topics = std::move(topics), only = request.validate_only] {
        grow_all(context, topics, only);
      });
}

void handle(const Context& context, const kafka::DeleteRecordsRequest& request) {
  std::vector<CutTopic> topics;
  std::vector<std::shared_ptr<Partition>> partitions;
  for (const auto& t : request.topics) {
    const TopicAccess topic = access_topic(context, right::kDeleteTopic, t.name);
    CutTopic row{std::string(t.name), {}, topic.denied()};
    for (const auto& p : t.partitions) {
      row.cuts.push_back({p.partition_index, p.offset});
      partitions.push_back(topic.partition(p.partition_index));
    }
    topics.push_back(std::move(row));
  }
  when_shown(context, partitions,
             [context, topics = std::move(topics), timeout_ms = request.timeout_ms] {
               context.broker.metadata().run(
                   [context, topics, timeout_ms] { cut_all(context, topics, timeout_ms); });
             });
}

}  // namespace spool::broker

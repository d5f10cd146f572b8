// Where partitions are: DescribeLogDirs, DescribeTopicPartitions.

#include <algorithm>
#include <filesystem>
#include <sys/statvfs.h>

#include <fmt/format.h>

#include "broker/handlers/handlers.h"
#include "broker/metadata/whereabouts.h"
#include "broker/security/access.h"
#include "log/lookup.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

struct Asked {
  std::string topic;
  std::vector<std::int32_t> partitions;
};

/// Of a partition that is named.
ErrorCode look_up(const TopicPtr& topic, std::int32_t partition) {
  return topic && topic->partition(partition) ? ErrorCode::kNone
                                              : ErrorCode::kUnknownTopicOrPartition;
}

std::vector<Asked> all_partitions(const Topics& topics) {
  std::vector<Asked> out;
  for (const TopicPtr& t : topics.all()) {
    Asked& row = out.emplace_back(Asked{t->info.name, {}});
    for (const PartitionId p : t->info.partitions)
      row.partitions.push_back(p.value());
  }
  return out;
}

/// Room in the file system of the log; -1 where it does not say.
std::pair<std::int64_t, std::int64_t> room(const std::string& root) {
  struct statvfs st{};
  if (::statvfs(root.c_str(), &st) != 0) return {-1, -1};
  const auto block = static_cast<std::int64_t>(st.f_frsize);
  return {static_cast<std::int64_t>(st.f_blocks) * block,
          static_cast<std::int64_t>(st.f_bavail) * block};
}

void answer_log_dirs(const Context& context, const std::vector<Asked>& asked) {
  const LogEnv& env = context.broker.store().env();
  kafka::DescribeLogDirsResponse out;
  kafka::DescribeLogDirsResponse::LogDir dir;
  std::error_code unknown;
  const std::string root = std::filesystem::absolute(env.root, unknown).lexically_normal().string();
  dir.log_dir = root;
  std::tie(dir.total_bytes, dir.usable_bytes) = room(env.root);
  const Whereabouts where(context);
  const std::int32_t me = context.broker.options().node_id;
  for (const Asked& a : asked) {
    const TopicPtr topic = context.broker.topics().find(a.topic);
    kafka::DescribeLogDirsResponse::Topic row;
    row.name = a.topic;
    for (const std::int32_t p : a.partitions) {
      if (look_up(topic, p) != ErrorCode::kNone) continue;
      // Each node knows all topics.
      if (std::ranges::count(where.partition(*topic, PartitionId(p)).replicas, me) == 0) continue;
      const PartitionPlace place = topic->partition(p)->place();
      const auto view = view_partition(env, place);
      if (view) row.partitions.push_back({p, partition_bytes(env, place, *view), 0, false});
    }
    if (!row.partitions.empty()) dir.topics.push_back(std::move(row));
  }
  out.results.push_back(std::move(dir));
  context.reply(out);
}

kafka::DescribeTopicPartitionsResponse::Partition describe(const Whereabouts& where,
                                                           const Topic& topic, PartitionId number) {
  const cluster::PartitionState state = where.partition(topic, number);
  kafka::DescribeTopicPartitionsResponse::Partition out;
  out.partition_index = number.value();
  out.leader_id = state.leader;
  if (state.leader == cluster::kNobody) out.error_code = ErrorCode::kLeaderNotAvailable;
  out.leader_epoch = state.leader_epoch;
  out.replica_nodes = state.replicas;
  out.isr_nodes = state.isr;
  out.offline_replicas = where.offline(state);
  // Perhaps empty, and not null, which Java's client does not expect.
  out.eligible_leader_replicas = state.eligible;
  out.last_known_elr.emplace();
  return out;
}

/// Kafka's max.request.partition.size.limit.
constexpr std::int32_t kPartitionsPerReply = 2000;

}  // namespace

void handle(const Context& context, const kafka::DescribeLogDirsRequest& request) {
  std::vector<Asked> asked;
  if (request.topics) {
    for (const auto& t : *request.topics)
      asked.push_back({std::string(t.topic), t.partitions});
  } else {
    asked = all_partitions(context.broker.topics());
  }
  context.broker.workers().run(
      [context, asked = std::move(asked)] { answer_log_dirs(context, asked); });
}

void handle(const Context& context, const kafka::DescribeTopicPartitionsRequest& request) {
  std::vector<std::string> names;
  for (const auto& t : request.topics)
    names.emplace_back(t.name);
  if (request.topics.empty())
    for (const TopicPtr& t : context.broker.topics().all())
      if (has_right(context, right::kDescribeTopic, t->info.name)) names.push_back(t->info.name);
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  if (request.cursor)
    std::erase_if(names, [&](const std::string& n) { return n < request.cursor->topic_name; });
  kafka::DescribeTopicPartitionsResponse out;
  std::vector<TopicPtr> keep;  // the response borrows from them
  const Whereabouts where(context);
  std::int32_t left = std::clamp(request.response_partition_limit, 1, kPartitionsPerReply);
  for (const std::string& name : names) {
    if (left == 0) {
      out.next_cursor = kafka::TopicPartitionsCursor{name, 0};
      break;
    }
    kafka::DescribeTopicPartitionsResponse::Topic row;
    row.name = name;
    if (!authorized(context, right::kDescribeTopic, name)) {
      row.error_code = ErrorCode::kTopicAuthorizationFailed;
      if (!request.topics.empty()) out.topics.push_back(std::move(row));
      continue;
    }
    row.topic_authorized_operations = authorized_operations(context, right::Type::kTopic, name);
    const TopicPtr topic = context.broker.topics().find(name);
    if (!topic) {
      row.error_code =
          check_topic_name(name) ? ErrorCode::kUnknownTopicOrPartition : ErrorCode::kInvalidTopic;
      out.topics.push_back(std::move(row));
      continue;
    }
    row.topic_id = topic->info.id.value_or(Uuid());
    row.is_internal = is_internal_topic(name);
    const bool goes_on = request.cursor && request.cursor->topic_name == name;
    const std::int32_t from = goes_on ? request.cursor->partition_index : 0;
    for (const PartitionId p : topic->info.partitions) {
      if (p.value() < from) continue;
      if (left == 0) {
        out.next_cursor = kafka::TopicPartitionsCursor{name, p.value()};
        break;
      }
      row.partitions.push_back(describe(where, *topic, p));
      --left;
    }
    keep.push_back(topic);
    out.topics.push_back(std::move(row));
    if (out.next_cursor) break;
  }
  context.reply(out);
}

}  // namespace spool::broker

#include "broker/handlers/replica_admin.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "broker/replication/cluster_node.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

/// A partition that is asked for, and what came of it.
struct ElectionRow {
  std::string topic;
  std::int32_t partition = 0;
  std::vector<std::int32_t> replicas;
  ErrorCode error = ErrorCode::kNone;
  std::string message;
};

/// Asks the controller for each; topics are known by their names.
template <class Body>
void decide(const Context& context, ControlOp op, std::vector<ElectionRow>& rows,
            const Body& body) {
  ClusterNode& node = *context.broker.cluster();
  for (ElectionRow& r : rows) {
    const auto topic = node.image()->topic(r.topic);
    if (!topic) {
      r.error = ErrorCode::kUnknownTopicOrPartition;
      r.message = "there is no such topic";
      continue;
    }
    auto answer = node.agree(op, body(topic->id, r));
    r.error = answer.error;
    r.message = std::move(answer.message);
  }
}

/// Rows that follow each other and are of one topic share its entry.
template <class Topic, class Make>
std::vector<Topic> by_topic(const std::vector<ElectionRow>& rows, const Make& make) {
  std::vector<Topic> out;
  const std::string* last = nullptr;
  for (const ElectionRow& r : rows) {
    if (last == nullptr || *last != r.topic) out.emplace_back();
    last = &r.topic;
    make(out.back(), r);
  }
  return out;
}

std::optional<std::string_view> told(const ElectionRow& r) {
  if (r.error == ErrorCode::kNone) return std::nullopt;
  return r.message;
}

}  // namespace

void elect_in_cluster(const Context& context, const kafka::ElectLeadersRequest& request) {
  const bool unclean = request.election_type == 1;
  std::vector<ElectionRow> rows;
  if (request.topic_partitions) {
    for (const auto& t : *request.topic_partitions)
      for (const std::int32_t p : t.partitions)
        rows.push_back({std::string(t.topic), p, {}, ErrorCode::kNone, {}});
  } else {
    for (const auto& [name, topic] : context.broker.cluster()->image()->topics())
      for (std::size_t p = 0; p < topic->partitions.size(); ++p)
        rows.push_back({name, static_cast<std::int32_t>(p), {}, ErrorCode::kNone, {}});
  }
  const bool all = !request.topic_partitions;
  context.broker.run_patiently([context, rows = std::move(rows), unclean, all]() mutable {
    decide(context, ControlOp::kElect, rows, [&](const Uuid& id, const ElectionRow& r) {
      return ElectAsk{id, r.partition, unclean};
    });
    // Who asks for all is told only of those that were elected, or could not be.
    if (all)
      std::erase_if(rows,
                    [](const ElectionRow& r) { return r.error == ErrorCode::kElectionNotNeeded; });
    using Response = kafka::ElectLeadersResponse;
    Response out;
    out.replica_election_results =
        by_topic<Response::Topic>(rows, [](Response::Topic& topic, const ElectionRow& r) {
          topic.topic = r.topic;
          topic.partition_result.push_back({r.partition, r.error, told(r)});
        });
    context.reply(out);
  });
}

void reassign_in_cluster(const Context& context,
                         const kafka::AlterPartitionReassignmentsRequest& request) {
  std::vector<ElectionRow> rows;
  for (const auto& t : request.topics)
    for (const auto& p : t.partitions)
      rows.push_back({std::string(t.name),
                      p.partition_index,
                      p.replicas.value_or(std::vector<std::int32_t>()),
                      ErrorCode::kNone,
                      {}});
  const bool may_resize = request.allow_replication_factor_change;
  context.broker.run_patiently([context, rows = std::move(rows), may_resize]() mutable {
    decide(context, ControlOp::kReassign, rows, [](const Uuid& id, const ElectionRow& r) {
      return ReassignAsk{id, r.partition, r.replicas};
    });
    using Response = kafka::AlterPartitionReassignmentsResponse;
    Response out;
    out.allow_replication_factor_change = may_resize;
    out.error_message.reset();
    out.responses =
        by_topic<Response::Topic>(rows, [](Response::Topic& topic, const ElectionRow& r) {
          topic.name = r.topic;
          topic.partitions.push_back({r.partition, r.error, told(r)});
        });
    context.reply(out);
  });
}

void list_moves(const Context& context, const kafka::ListPartitionReassignmentsRequest& request) {
  const auto image = context.broker.cluster()->image();
  const auto wanted = [&](const std::string& name, std::int32_t partition) {
    if (!request.topics) return true;
    return std::any_of(request.topics->begin(), request.topics->end(), [&](const auto& t) {
      return t.name == name && std::find(t.partition_indexes.begin(), t.partition_indexes.end(),
                                         partition) != t.partition_indexes.end();
    });
  };
  kafka::ListPartitionReassignmentsResponse out;
  out.error_message.reset();
  for (const auto& [name, topic] : image->topics()) {
    kafka::ListPartitionReassignmentsResponse::Topic row;
    row.name = name;
    for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto& state = topic->partitions[i];
      const auto number = static_cast<std::int32_t>(i);
      if ((state.adding.empty() && state.removing.empty()) || !wanted(name, number)) continue;
      row.partitions.push_back({number, state.replicas, state.adding, state.removing});
    }
    if (!row.partitions.empty()) out.topics.push_back(std::move(row));
  }
  context.reply(out);
}

}  // namespace spool::broker

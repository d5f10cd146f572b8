#include "broker/handlers/elsewhere.h"

#include <algorithm>

#include "broker/group/group_service.h"
#include "broker/metadata/whereabouts.h"
#include "broker/security/access.h"
#include "broker/txn/txn_service.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

/// An answer that says it once for all that was asked.
template <class Response>
bool say(const Context& context, ErrorCode error) {
  if (error == ErrorCode::kNone) return false;
  Response out;
  out.error_code = error;
  context.reply(out);
  return true;
}

ErrorCode groups(const Context& context) {
  return context.broker.groups().here();
}
ErrorCode transactions(const Context& context) {
  return context.broker.transactions().here();
}

/// Clients take an empty list for the truth, so a node gives one only while another live node is
/// the coordinator, or before the state topic exists. A local command also reads the files.
ErrorCode error_for_list(const Context& context, std::string_view state_topic, ErrorCode here) {
  if (here == ErrorCode::kCoordinatorLoadInProgress) return here;
  const TopicPtr topic = context.broker.topics().find(state_topic);
  if (!topic || context.broker.is_local(*context.connection)) return ErrorCode::kNone;
  const Whereabouts where(context);
  const cluster::PartitionState state = where.partition(*topic, PartitionId(0));
  const bool led_elsewhere = state.leader != cluster::kNobody &&
                             state.leader != context.broker.options().node_id &&
                             std::ranges::count(where.offline(state), state.leader) == 0;
  return led_elsewhere ? ErrorCode::kNone : ErrorCode::kCoordinatorNotAvailable;
}

/// One for each partition.
template <class Response, class Request>
bool say_of_each(const Context& context, const Request& request, ErrorCode error) {
  if (error == ErrorCode::kNone) return false;
  Response out;
  for (const auto& t : request.topics) {
    typename Response::Topic topic;
    topic.name = t.name;
    Uuid id;
    if constexpr (requires { t.topic_id; }) id = topic.topic_id = t.topic_id;
    const TopicAccess found = id != Uuid() ? access_topic(context, right::kReadTopic, id)
                                           : access_topic(context, right::kReadTopic, t.name);
    for (const auto& p : t.partitions)
      topic.partitions.push_back({p.partition_index, found.denied() ? found.missing : error});
    out.topics.push_back(std::move(topic));
  }
  context.reply(out);
  return true;
}

}  // namespace

bool answered_elsewhere(const Context& context, const kafka::JoinGroupRequest& request) {
  const ErrorCode error = groups(context);
  if (error == ErrorCode::kNone) return false;
  kafka::JoinGroupResponse out;
  out.error_code = error;
  out.member_id = request.member_id;
  context.reply(out);
  return true;
}

bool answered_elsewhere(const Context& context, const kafka::SyncGroupRequest&) {
  return say<kafka::SyncGroupResponse>(context, groups(context));
}

bool answered_elsewhere(const Context& context, const kafka::HeartbeatRequest&) {
  return say<kafka::HeartbeatResponse>(context, groups(context));
}

bool answered_elsewhere(const Context& context, const kafka::LeaveGroupRequest&) {
  return say<kafka::LeaveGroupResponse>(context, groups(context));
}

bool answered_elsewhere(const Context& context, const kafka::DescribeGroupsRequest& request) {
  const ErrorCode error = groups(context);
  if (error == ErrorCode::kNone) return false;
  kafka::DescribeGroupsResponse out;
  for (const std::string_view name : request.groups) {
    out.groups.emplace_back();
    out.groups.back().group_id = name;
    out.groups.back().error_code = denial(context, right::kDescribeGroup, name, error);
  }
  context.reply(out);
  return true;
}

/// Clients ask all nodes, and put together what each one has.
bool answered_elsewhere(const Context& context, const kafka::ListGroupsRequest&) {
  const ErrorCode error = groups(context);
  if (error == ErrorCode::kNone) return false;
  kafka::ListGroupsResponse out;
  out.error_code = error_for_list(context, kOffsetsTopic, error);
  context.reply(out);
  return true;
}

bool answered_elsewhere(const Context& context, const kafka::DeleteGroupsRequest& request) {
  const ErrorCode error = groups(context);
  if (error == ErrorCode::kNone) return false;
  kafka::DeleteGroupsResponse out;
  for (const std::string_view name : request.groups_names)
    out.results.push_back({name, denial(context, right::kDeleteGroup, name, error)});
  context.reply(out);
  return true;
}

bool answered_elsewhere(const Context& context, const kafka::OffsetCommitRequest& request) {
  return say_of_each<kafka::OffsetCommitResponse>(context, request, groups(context));
}

bool answered_elsewhere(const Context& context, const kafka::OffsetFetchRequest& request) {
  const ErrorCode error = groups(context);
  if (error == ErrorCode::kNone) return false;
  kafka::OffsetFetchResponse out;
  if (context.header.api_version < 8)
    out.error_code = denial(context, right::kDescribeGroup, request.group_id, error);
  if (context.header.api_version < 2 && request.topics)  // it has no top-level error code
    for (const auto& t : *request.topics) {
      out.topics.push_back({t.name, {}});
      for (const std::int32_t p : t.partition_indexes)
        out.topics.back().partitions.push_back({p, -1, -1, "", out.error_code});
    }
  for (const auto& g : request.groups) {
    out.groups.emplace_back();
    out.groups.back().group_id = g.group_id;
    out.groups.back().error_code = denial(context, right::kDescribeGroup, g.group_id, error);
  }
  context.reply(out);
  return true;
}

bool answered_elsewhere(const Context& context, const kafka::OffsetDeleteRequest&) {
  return say<kafka::OffsetDeleteResponse>(context, groups(context));
}

bool answered_elsewhere(const Context& context, const kafka::TxnOffsetCommitRequest& request) {
  return say_of_each<kafka::TxnOffsetCommitResponse>(context, request, groups(context));
}

/// Without a transactional id any node gives one.
bool answered_elsewhere(const Context& context, const kafka::InitProducerIdRequest& request) {
  return request.transactional_id &&
         say<kafka::InitProducerIdResponse>(context, transactions(context));
}

bool answered_elsewhere(const Context& context, const kafka::AddPartitionsToTxnRequest& request) {
  const ErrorCode error = transactions(context);
  if (error == ErrorCode::kNone) return false;
  kafka::AddPartitionsToTxnResponse out;
  out.error_code = error;
  for (const auto& t : request.v3_and_below_topics) {
    kafka::AddPartitionsToTxnResponse::Topic topic;
    topic.name = t.name;
    for (const std::int32_t p : t.partitions)
      topic.results_by_partition.push_back({p, error});
    out.results_by_topic_v3_and_below.push_back(std::move(topic));
  }
  context.reply(out);
  return true;
}

bool answered_elsewhere(const Context& context, const kafka::AddOffsetsToTxnRequest&) {
  return say<kafka::AddOffsetsToTxnResponse>(context, transactions(context));
}

bool answered_elsewhere(const Context& context, const kafka::EndTxnRequest&) {
  return say<kafka::EndTxnResponse>(context, transactions(context));
}

bool answered_elsewhere(const Context& context, const kafka::ListTransactionsRequest&) {
  const ErrorCode error = transactions(context);
  if (error == ErrorCode::kNone) return false;
  kafka::ListTransactionsResponse out;
  out.error_code = error_for_list(context, kTransactionTopic, error);
  context.reply(out);
  return true;
}

bool answered_elsewhere(const Context& context, const kafka::DescribeTransactionsRequest& request) {
  const ErrorCode error = transactions(context);
  if (error == ErrorCode::kNone) return false;
  kafka::DescribeTransactionsResponse out;
  for (const std::string_view id : request.transactional_ids) {
    out.transaction_states.emplace_back();
    out.transaction_states.back().error_code = denial(context, right::kDescribeTxn, id, error);
    out.transaction_states.back().transactional_id = id;
  }
  context.reply(out);
  return true;
}

}  // namespace spool::broker

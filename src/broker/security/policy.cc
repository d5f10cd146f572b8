#include "broker/security/policy.h"

#include <set>
#include <variant>

#include "broker/security/security_service.h"
#include "record/batch.h"
#include "store/internal_topics.h"

namespace spool::broker::policy {

namespace {

using kafka::ErrorCode;

void deny_offsets(auto& out, const auto& request, ErrorCode error) {
  for (const auto& t : request.topics) {
    auto& topic = out.topics.emplace_back();
    if constexpr (requires { t.topic_id; }) topic.topic_id = t.topic_id;
    topic.name = t.name;
    for (const auto& p : t.partitions)
      topic.partitions.push_back({p.partition_index, error});
  }
}

/// The first header decides, because a partition rejects more than one batch per request.
bool has_transactional_batch(const kafka::ProduceRequest& request) {
  for (const auto& t : request.topic_data)
    for (const auto& p : t.partition_data) {
      const Bytes* records = std::get_if<Bytes>(&p.records);
      if (records != nullptr && records->size() >= kBatchHeaderBytes &&
          BatchHeader::decode(records->data()).transactional())
        return true;
    }
  return false;
}

}  // namespace

void deny_items(kafka::OffsetCommitResponse& out, const kafka::OffsetCommitRequest& request,
                ErrorCode error) {
  deny_offsets(out, request, error);
}

void deny_items(kafka::TxnOffsetCommitResponse& out, const kafka::TxnOffsetCommitRequest& request,
                ErrorCode error) {
  deny_offsets(out, request, error);
}

void deny_items(kafka::ElectLeadersResponse& out, const kafka::ElectLeadersRequest& request,
                ErrorCode error) {
  if (!request.topic_partitions) return;
  for (const auto& t : *request.topic_partitions) {
    auto& topic = out.replica_election_results.emplace_back();
    topic.topic = t.topic;
    for (const std::int32_t p : t.partitions)
      topic.partition_result.push_back({p, error, kDeniedMessage});
  }
}

void deny_items(kafka::AlterPartitionReassignmentsResponse& out,
                const kafka::AlterPartitionReassignmentsRequest& request, ErrorCode error) {
  for (const auto& t : request.topics) {
    auto& topic = out.responses.emplace_back();
    topic.name = t.name;
    for (const auto& p : t.partitions)
      topic.partitions.push_back({p.partition_index, error, kDeniedMessage});
  }
}

void deny_items(kafka::CreateAclsResponse& out, const kafka::CreateAclsRequest& request,
                ErrorCode error) {
  out.results.assign(request.creations.size(), {error, kDeniedMessage});
}

void deny_items(kafka::DeleteAclsResponse& out, const kafka::DeleteAclsRequest& request,
                ErrorCode error) {
  out.filter_results.assign(request.filters.size(), {error, kDeniedMessage, {}});
}

void deny_items(kafka::AlterClientQuotasResponse& out,
                const kafka::AlterClientQuotasRequest& request, ErrorCode error) {
  for (const auto& e : request.entries)
    out.entries.push_back({error, kDeniedMessage, e.entity});
}

void deny_items(kafka::AlterUserScramCredentialsResponse& out,
                const kafka::AlterUserScramCredentialsRequest& request, ErrorCode error) {
  std::set<std::string_view> users;
  for (const auto& d : request.deletions)
    users.insert(d.name);
  for (const auto& u : request.upsertions)
    users.insert(u.name);
  for (const std::string_view user : users)
    out.results.push_back({user, error, kDeniedMessage});
}

bool Transactional::admit(const Context& context, const kafka::ProduceRequest& request) {
  if (!has_transactional_batch(request)) return true;
  // Omitting the id must not be a way to write into another producer's open transaction.
  if (authorized(context, right::kWriteTxn, request.transactional_id.value_or("")) &&
      request.transactional_id)
    return true;
  if (request.acks == 0) {
    context.close();
    return false;
  }
  kafka::ProduceResponse out;
  for (const auto& t : request.topic_data) {
    out.responses.push_back({t.topic_id, t.name, {}});
    for (const auto& p : t.partition_data) {
      auto& partition = out.responses.back().partition_responses.emplace_back();
      partition.index = p.index;
      partition.error_code = ErrorCode::kTransactionalIdAuthorizationFailed;
      partition.base_offset = -1;
    }
  }
  context.reply(out);
  return false;
}

bool Transactional::admit(const Context& context, const kafka::InitProducerIdRequest& request) {
  kafka::InitProducerIdResponse out;
  const Identity& client = *context.identity;
  if (request.transactional_id) {
    out.error_code = denial(context, right::kWriteTxn, *request.transactional_id);
  } else if (!context.broker.security().authorize_any(client.principal, client.host,
                                                      right::Op::kWrite, right::Type::kTopic)) {
    out.error_code = denial(context, right::kIdempotentWrite);
  }
  if (out.error_code == ErrorCode::kNone) return true;
  out.producer_epoch = -1;
  context.reply(out);
  return false;
}

/// Partitions are added all or none, so the topics are authorized here too.
bool Transactional::admit(const Context& context, const kafka::AddPartitionsToTxnRequest& request) {
  if (context.header.api_version >= 4)  // these versions are for brokers
    return Needs<kafka::AddPartitionsToTxnResponse, right::kClusterAction>::admit(context, request);
  const ErrorCode whole = denial(context, right::kWriteTxn, request.v3_and_below_transactional_id);
  bool denied = whole != ErrorCode::kNone;
  kafka::AddPartitionsToTxnResponse out;
  for (const auto& t : request.v3_and_below_topics) {
    ErrorCode error = whole;
    if (whole == ErrorCode::kNone) {
      const bool writable =
          authorized(context, right::kWriteTopic, t.name) && check_not_state(t.name);
      error = writable ? ErrorCode::kOperationNotAttempted : ErrorCode::kTopicAuthorizationFailed;
      denied = denied || !writable;
    }
    auto& topic = out.results_by_topic_v3_and_below.emplace_back();
    topic.name = t.name;
    for (const std::int32_t p : t.partitions)
      topic.results_by_partition.push_back({p, error});
  }
  if (denied) context.reply(out);
  return !denied;
}

bool Transactional::admit(const Context& context, const kafka::WriteTxnMarkersRequest& request) {
  if (has_right(context, right::kClusterAction) || authorized(context, right::kAlterCluster))
    return true;
  kafka::WriteTxnMarkersResponse out;
  for (const auto& m : request.markers) {
    out.markers.push_back({m.producer_id, {}});
    for (const auto& t : m.topics) {
      auto& topic = out.markers.back().topics.emplace_back();
      topic.name = t.name;
      for (const std::int32_t p : t.partition_indexes)
        topic.partitions.push_back({p, ErrorCode::kClusterAuthorizationFailed});
    }
  }
  context.reply(out);
  return false;
}

}  // namespace spool::broker::policy

#pragma once
/// The requests that are served, one function each. The request's strings are borrowed from the
/// frame: a handler that answers later copies what it needs. Records may be changed in place during
/// the call.

#include "broker/context.h"
#include "protocol/messages/acls.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/cluster.h"
#include "protocol/messages/configs.h"
#include "protocol/messages/consumer_groups.h"
#include "protocol/messages/coordinator.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/group_admin.h"
#include "protocol/messages/groups.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/offsets.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/producers.h"
#include "protocol/messages/quotas.h"
#include "protocol/messages/replicas.h"
#include "protocol/messages/sasl.h"
#include "protocol/messages/topics.h"
#include "protocol/messages/txn.h"
#include "protocol/messages/txn_admin.h"

namespace spool::broker {

void handle(const Context& context, const kafka::ApiVersionsRequest& request);
void handle(const Context& context, const kafka::MetadataRequest& request);
void handle(const Context& context, const kafka::DescribeClusterRequest& request);
void handle(const Context& context, const kafka::DescribeQuorumRequest& request);
void handle(const Context& context, const kafka::FindCoordinatorRequest& request);
void handle(const Context& context, const kafka::ProduceRequest& request);
void handle(const Context& context, const kafka::FetchRequest& request);
void handle(const Context& context, const kafka::ListOffsetsRequest& request);
void handle(const Context& context, const kafka::OffsetForLeaderEpochRequest& request);
void handle(const Context& context, const kafka::InitProducerIdRequest& request);
void handle(const Context& context, const kafka::AddPartitionsToTxnRequest& request);
void handle(const Context& context, const kafka::AddOffsetsToTxnRequest& request);
void handle(const Context& context, const kafka::TxnOffsetCommitRequest& request);
void handle(const Context& context, const kafka::EndTxnRequest& request);
void handle(const Context& context, const kafka::WriteTxnMarkersRequest& request);
void handle(const Context& context, const kafka::ListTransactionsRequest& request);
void handle(const Context& context, const kafka::DescribeTransactionsRequest& request);
void handle(const Context& context, const kafka::DescribeProducersRequest& request);
void handle(const Context& context, const kafka::JoinGroupRequest& request);
void handle(const Context& context, const kafka::SyncGroupRequest& request);
void handle(const Context& context, const kafka::HeartbeatRequest& request);
void handle(const Context& context, const kafka::LeaveGroupRequest& request);
void handle(const Context& context, const kafka::OffsetCommitRequest& request);
void handle(const Context& context, const kafka::OffsetFetchRequest& request);
void handle(const Context& context, const kafka::OffsetDeleteRequest& request);
void handle(const Context& context, const kafka::DescribeGroupsRequest& request);
void handle(const Context& context, const kafka::ListGroupsRequest& request);
void handle(const Context& context, const kafka::DeleteGroupsRequest& request);
void handle(const Context& context, const kafka::CreateTopicsRequest& request);
void handle(const Context& context, const kafka::DeleteTopicsRequest& request);
void handle(const Context& context, const kafka::CreatePartitionsRequest& request);
void handle(const Context& context, const kafka::DeleteRecordsRequest& request);
void handle(const Context& context, const kafka::DescribeConfigsRequest& request);
void handle(const Context& context, const kafka::AlterConfigsRequest& request);
void handle(const Context& context, const kafka::IncrementalAlterConfigsRequest& request);

void handle(const Context& context, const kafka::ListConfigResourcesRequest& request);
void handle(const Context& context, const kafka::ElectLeadersRequest& request);
void handle(const Context& context, const kafka::AlterPartitionReassignmentsRequest& request);
void handle(const Context& context, const kafka::ListPartitionReassignmentsRequest& request);
void handle(const Context& context, const kafka::DescribeLogDirsRequest& request);
void handle(const Context& context, const kafka::DescribeTopicPartitionsRequest& request);
void handle(const Context& context, const kafka::SaslHandshakeRequest& request);
void handle(const Context& context, const kafka::SaslAuthenticateRequest& request);
void handle(const Context& context, const kafka::DescribeAclsRequest& request);
void handle(const Context& context, const kafka::CreateAclsRequest& request);
void handle(const Context& context, const kafka::DeleteAclsRequest& request);
void handle(const Context& context, const kafka::DescribeClientQuotasRequest& request);
void handle(const Context& context, const kafka::AlterClientQuotasRequest& request);
void handle(const Context& context, const kafka::DescribeUserScramCredentialsRequest& request);
void handle(const Context& context, const kafka::AlterUserScramCredentialsRequest& request);
void handle(const Context& context, const kafka::ConsumerGroupHeartbeatRequest& request);
void handle(const Context& context, const kafka::ConsumerGroupDescribeRequest& request);
void handle(const Context& context, const kafka::ShareGroupHeartbeatRequest& request);

/// To a version of ApiVersions that we lack.
void answer_unknown_api_versions(const Context& context);

/// Runs `then` when a coordinator's topic is there, or could not be made: at once, or in another
/// thread.
void when_made(const Context& context, std::string_view coordinator_topic,
               std::function<void()> then);

/// What is served, with the versions that are told.
struct Served {
  kafka::ApiKey key;
  wire::Versions told;
};
[[nodiscard]] std::span<const Served> served_apis();

}  // namespace spool::broker

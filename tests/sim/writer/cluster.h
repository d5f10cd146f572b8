#pragma once
/// Brokers that answer the requests of the native client.

#include <deque>

#include "coordinator.h"
#include "kafka/messages/api_versions.h"
#include "kafka/messages/configs.h"
#include "kafka/messages/coordinator.h"
#include "kafka/messages/fetch.h"
#include "kafka/messages/list_offsets.h"
#include "kafka/messages/metadata.h"
#include "kafka/messages/produce.h"
#include "kafka/messages/producers.h"
#include "kafka/messages/txn.h"
#include "kafka/messages/txn_admin.h"

namespace spool::sim {

class Cluster {
 public:
  Cluster(World& world, const Plan& plan);

  /// The response frame of broker `node`, for a request frame without its length.
  [[nodiscard]] std::string answer(int node, const std::string& request);

  const int brokers;
  ClusterTopic topic;
  Coordinator coordinator;
  int fenced = -1;  ///< a broker that the metadata leaves out

 private:
  using ErrorCode = kafka::ErrorCode;
  kafka::ApiVersionsResponse handle(const kafka::ApiVersionsRequest& request);
  kafka::MetadataResponse handle(const kafka::MetadataRequest& request);
  kafka::DescribeConfigsResponse handle(const kafka::DescribeConfigsRequest& request);
  kafka::FindCoordinatorResponse handle(const kafka::FindCoordinatorRequest& request);
  kafka::InitProducerIdResponse handle(const kafka::InitProducerIdRequest& request);
  kafka::AddPartitionsToTxnResponse handle(const kafka::AddPartitionsToTxnRequest& request);
  kafka::EndTxnResponse handle(const kafka::EndTxnRequest& request);
  kafka::DescribeTransactionsResponse handle(const kafka::DescribeTransactionsRequest& request);
  kafka::ProduceResponse handle(const kafka::ProduceRequest& request);
  kafka::ListOffsetsResponse handle(const kafka::ListOffsetsRequest& request);
  kafka::OffsetForLeaderEpochResponse handle(const kafka::OffsetForLeaderEpochRequest& request);
  kafka::FetchResponse handle(const kafka::FetchRequest& request);

  [[nodiscard]] ErrorCode leadership(int partition, std::int32_t known_epoch = -1);
  [[nodiscard]] ErrorCode store(int partition, std::string batch, std::int64_t& base_offset);
  [[nodiscard]] kafka::FetchResponse::Partition read(const kafka::FetchRequest::Partition& wanted,
                                                     bool committed);

  World& world_;
  const Plan& plan_;
  const bool verifies_;  ///< that a batch belongs to an ongoing transaction, as since Kafka 3.6
  int node_ = 0;         ///< that is answering
  std::deque<std::string> fetched_;  ///< borrowed by the response
};

}  // namespace spool::sim

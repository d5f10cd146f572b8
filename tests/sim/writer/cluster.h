#pragma once
/// Brokers that answer the requests of the native client.

#include <deque>

#include "coordinator.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/configs.h"
#include "protocol/messages/coordinator.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/group_admin.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/offsets.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/producers.h"
#include "protocol/messages/txn.h"
#include "protocol/messages/txn_admin.h"

namespace spool::sim {

class Cluster {
 public:
  Cluster(World& world, const Plan& plan);

  struct Reply {
    std::string frame;
    std::int32_t delay_ms = 0;  ///< of a fetch that has waited for records
  };
  /// The response of broker `node`, for a request frame without its length.
  [[nodiscard]] Reply answer(int node, const std::string& request);
  /// The partitions of the target that a request writes to, or whose offsets it asks for.
  [[nodiscard]] static std::vector<int> target_partitions_in(const std::string& request);
  [[nodiscard]] std::vector<ClusterTopic*> topics();
  /// Whether a partition is restarting, or still lacks a marker that was skipped then.
  [[nodiscard]] bool is_recovering();

  const int brokers;
  ClusterTopic target;
  Coordinator coordinator;
  std::optional<ClusterTopic> source;
  std::optional<Group> group;
  int fenced = -1;  ///< a broker that the metadata leaves out
  // So many of the next fetches that would return records of the source return none.
  int empty_replies = 0;
  int throttled_replies = 0;
  int withheld = 0;  ///< how many empty replies there were, without the throttled ones
  int inits = 0;     ///< how many InitProducerId requests there were
  /// Gets a batch of a fenced epoch that was accepted because truncation had removed the newer one.
  std::function<void(const std::string&)> on_unfenced;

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
  kafka::DescribeProducersResponse handle(const kafka::DescribeProducersRequest& request);
  kafka::DescribeGroupsResponse handle(const kafka::DescribeGroupsRequest& request);
  kafka::AddOffsetsToTxnResponse handle(const kafka::AddOffsetsToTxnRequest& request);
  kafka::TxnOffsetCommitResponse handle(const kafka::TxnOffsetCommitRequest& request);
  kafka::OffsetCommitResponse handle(const kafka::OffsetCommitRequest& request);
  kafka::OffsetFetchResponse handle(const kafka::OffsetFetchRequest& request);

  /// By name, or by id if the name is empty.
  [[nodiscard]] ClusterTopic& find(std::string_view name, const Uuid& id = {});
  [[nodiscard]] ErrorCode leadership(const ClusterTopic::Partition& partition,
                                     std::int32_t known_epoch = -1) const;
  [[nodiscard]] ErrorCode store(std::string_view transactional_id, int partition, std::string batch,
                                std::int64_t& base_offset);
  [[nodiscard]] kafka::FetchResponse::Partition read(ClusterTopic& topic,
                                                     const kafka::FetchRequest::Partition& wanted,
                                                     bool committed);
  void withhold(kafka::FetchResponse& response);

  World& world_;
  const Plan& plan_;
  const bool verifies_;  ///< that a batch belongs to an ongoing transaction, as since Kafka 3.6
  /// Versions from 12 on can report a diverging epoch, and those from 13 on name topics by id.
  const std::int16_t newest_fetch_;
  int node_ = 0;                     ///< that is answering
  std::int32_t delay_ms_ = 0;        ///< of its reply
  std::deque<std::string> fetched_;  ///< borrowed by the response
};

}  // namespace spool::sim

// From a frame to its handler.

#include <algorithm>
#include <array>
#include <atomic>
#include <span>

#include <fmt/format.h>

#include "broker/context.h"
#include "broker/handlers/elsewhere.h"
#include "broker/handlers/handlers.h"
#include "broker/security/policy.h"
#include "broker/security/session.h"
#include "broker/security/throttle.h"

namespace spool::broker {

namespace {

using kafka::ApiKey;

/// Creating a partition mostly waits for syncs, which overlap well. Half of the workers stay free.
constexpr std::size_t kOpenAtOnce = 8;
constexpr int kDescriptorsPerOpener = 128;
constexpr std::int64_t kShownMs = 500;

template <class Request, class Policy>
Result<void> read_and_handle(const Context& context, Bytes body) {
  TRY_ASSIGN(const Request request,
             wire::read<Request>(body, context.header.api_version, wire::Rest::kIgnored));
  if (acls_apply(context) && !Policy::admit(context, request)) return {};
  if (context.broker.cluster() != nullptr && answered_elsewhere(context, request)) return {};
  handle(context, request);
  return {};
}

struct Row {
  Served served;
  Result<void> (*run)(const Context&, Bytes);
};

template <class Request, policy::For<Request> Policy>
constexpr Row row(std::int16_t told_from = Request::kApi.versions.first) {
  return {{static_cast<ApiKey>(Request::kApi.key), {told_from, Request::kApi.versions.last}},
          read_and_handle<Request, Policy>};
}

/// Produce is told from version 0: librdkafka silently stops compressing where it is not.
constexpr std::array kRows = {
    row<kafka::ProduceRequest, policy::Transactional>(0),
    row<kafka::FetchRequest, policy::PerResource>(),
    row<kafka::ListOffsetsRequest, policy::PerResource>(),
    row<kafka::MetadataRequest, policy::PerResource>(),
    row<kafka::FindCoordinatorRequest, policy::PerResource>(),
    row<kafka::ApiVersionsRequest, policy::Open>(),
    row<kafka::CreateTopicsRequest, policy::PerResource>(),
    row<kafka::DeleteTopicsRequest, policy::PerResource>(),
    row<kafka::InitProducerIdRequest, policy::Transactional>(),
    row<kafka::OffsetForLeaderEpochRequest, policy::PerResource>(),
    row<kafka::DescribeConfigsRequest, policy::PerResource>(),
    row<kafka::DescribeClusterRequest, policy::Open>(),
    row<kafka::DescribeQuorumRequest,
        policy::Needs<kafka::DescribeQuorumResponse, right::kDescribeCluster>>(),
    row<kafka::OffsetCommitRequest,
        policy::Needs<kafka::OffsetCommitResponse, right::kReadGroup>>(),
    row<kafka::OffsetFetchRequest, policy::PerResource>(),
    row<kafka::JoinGroupRequest, policy::Needs<kafka::JoinGroupResponse, right::kReadGroup>>(),
    row<kafka::HeartbeatRequest, policy::Needs<kafka::HeartbeatResponse, right::kReadGroup>>(),
    row<kafka::LeaveGroupRequest, policy::Needs<kafka::LeaveGroupResponse, right::kReadGroup>>(),
    row<kafka::SyncGroupRequest, policy::Needs<kafka::SyncGroupResponse, right::kReadGroup>>(),
    row<kafka::DescribeGroupsRequest, policy::PerResource>(),
    row<kafka::ListGroupsRequest, policy::PerResource>(),
    row<kafka::DeleteGroupsRequest, policy::PerResource>(),
    row<kafka::AddPartitionsToTxnRequest, policy::Transactional>(),
    row<kafka::AddOffsetsToTxnRequest,
        policy::Needs<kafka::AddOffsetsToTxnResponse, right::kWriteTxn, right::kReadGroup>>(),
    row<kafka::TxnOffsetCommitRequest,
        policy::Needs<kafka::TxnOffsetCommitResponse, right::kWriteTxn, right::kReadGroup>>(),
    row<kafka::EndTxnRequest, policy::Needs<kafka::EndTxnResponse, right::kWriteTxn>>(),
    row<kafka::WriteTxnMarkersRequest, policy::Transactional>(),
    row<kafka::ListTransactionsRequest, policy::PerResource>(),
    row<kafka::DescribeTransactionsRequest, policy::PerResource>(),
    row<kafka::DescribeProducersRequest, policy::PerResource>(),
    row<kafka::OffsetDeleteRequest,
        policy::Needs<kafka::OffsetDeleteResponse, right::kDeleteGroup>>(),
    row<kafka::CreatePartitionsRequest, policy::PerResource>(),
    row<kafka::DeleteRecordsRequest, policy::PerResource>(),
    row<kafka::AlterConfigsRequest, policy::PerResource>(),
    row<kafka::IncrementalAlterConfigsRequest, policy::PerResource>(),
    row<kafka::ListConfigResourcesRequest,
        policy::Needs<kafka::ListConfigResourcesResponse, right::kDescribeClusterConfigs>>(),
    row<kafka::ElectLeadersRequest,
        policy::Needs<kafka::ElectLeadersResponse, right::kAlterCluster>>(),
    row<kafka::AlterPartitionReassignmentsRequest,
        policy::Needs<kafka::AlterPartitionReassignmentsResponse, right::kAlterCluster>>(),
    row<kafka::ListPartitionReassignmentsRequest,
        policy::Needs<kafka::ListPartitionReassignmentsResponse, right::kDescribeCluster>>(),
    row<kafka::DescribeLogDirsRequest,
        policy::Needs<kafka::DescribeLogDirsResponse, right::kDescribeCluster>>(),
    row<kafka::DescribeTopicPartitionsRequest, policy::PerResource>(),
    row<kafka::SaslHandshakeRequest, policy::Open>(),
    row<kafka::SaslAuthenticateRequest, policy::Open>(),
    row<kafka::DescribeAclsRequest,
        policy::Needs<kafka::DescribeAclsResponse, right::kDescribeCluster>>(),
    row<kafka::CreateAclsRequest, policy::Needs<kafka::CreateAclsResponse, right::kAlterCluster>>(),
    row<kafka::DeleteAclsRequest, policy::Needs<kafka::DeleteAclsResponse, right::kAlterCluster>>(),
    row<kafka::DescribeClientQuotasRequest,
        policy::Needs<kafka::DescribeClientQuotasResponse, right::kDescribeClusterConfigs>>(),
    row<kafka::AlterClientQuotasRequest,
        policy::Needs<kafka::AlterClientQuotasResponse, right::kAlterClusterConfigs>>(),
    row<kafka::DescribeUserScramCredentialsRequest,
        policy::Needs<kafka::DescribeUserScramCredentialsResponse, right::kDescribeCluster>>(),
    row<kafka::AlterUserScramCredentialsRequest,
        policy::Needs<kafka::AlterUserScramCredentialsResponse, right::kAlterCluster>>(),
    row<kafka::ConsumerGroupHeartbeatRequest,
        policy::Needs<kafka::ConsumerGroupHeartbeatResponse, right::kReadGroup>>(),
    row<kafka::ConsumerGroupDescribeRequest, policy::PerResource>(),
    row<kafka::ShareGroupHeartbeatRequest,
        policy::Needs<kafka::ShareGroupHeartbeatResponse, right::kReadGroup>>(),
};

constexpr auto kServed = [] {
  std::array<Served, kRows.size()> out{};
  for (std::size_t i = 0; i < kRows.size(); ++i)
    out[i] = kRows[i].served;
  return out;
}();

}  // namespace

std::span<const Served> served_apis() {
  return kServed;
}

bool is_pipelined(std::int16_t api_key) {
  return api_key == static_cast<std::int16_t>(ApiKey::kProduce);
}

bool needs_client(std::int16_t api_key) {
  return api_key == static_cast<std::int16_t>(ApiKey::kJoinGroup);
}

void dispatch(Broker& broker, Session& session, const std::shared_ptr<net::Connection>& connection,
              MutableBytes frame, std::uint64_t slot) {
  if (session.intercept(frame, slot)) return;
  const auto end = [&](const std::string& why) {
    broker.log_closed(*connection, why);
    connection->loop().post([connection] { connection->close_for_good(); });
  };
  const auto request = kafka::read_request(frame);
  if (!request) return end(request.error().message());
  Context context{broker,
                  connection,
                  slot,
                  request->header,
                  std::make_shared<const std::string>(request->header.client_id.value_or("")),
                  session.identity()};
  context.header.client_id = *context.client_id;
  if (!request->served() && context.header.api_key == ApiKey::kApiVersions)
    return answer_unknown_api_versions(context);
  for (const Row& r : kRows) {
    if (r.served.key != context.header.api_key) continue;
    if (!request->served()) break;
    const auto run = [&r, name = request->api->name](const Context& c, Bytes body) {
      if (const auto done = r.run(c, body); !done) {
        c.broker.log_closed(
            *c.connection,
            fmt::format("{} version {}: {}", name, c.header.api_version, done.error().message()));
        c.close();
      }
    };
    const std::int32_t delay_ms = throttle_request(context, frame.size());
    if (delay_ms == 0) return run(context, request->body);
    const auto kept = std::make_shared<Buffer>();
    kept->append(request->body);
    return mute(context, delay_ms, [run, context, kept] { run(context, kept->bytes()); });
  }
  end(fmt::format("{} version {} is not supported", request->api->name,
                  context.header.api_version));
}

void when_open(const Context& context, Use use, std::vector<std::shared_ptr<Partition>> partitions,
               std::function<void()> then) {
  std::erase_if(partitions, [use](const auto& p) {
    return !p || (use == Use::kAppend ? p->takes_appends() : p->is_open());
  });
  if (partitions.empty()) return then();
  struct Opening {
    Use use;
    std::vector<std::shared_ptr<Partition>> partitions;
    std::function<void()> then;
    std::atomic<std::size_t> next{0};
    std::atomic<std::size_t> left{0};
  };
  Broker& broker = context.broker;
  const auto connection = context.connection;
  const auto opening = std::make_shared<Opening>();
  opening->use = use;
  opening->partitions = std::move(partitions);
  opening->then = std::move(then);
  // A partition that is being opened cannot give its descriptors back.
  const auto affordable = static_cast<std::size_t>(
      std::max(broker.topics().descriptors().end_of_clients() / kDescriptorsPerOpener, 2));
  const std::size_t threads = std::min({kOpenAtOnce, affordable, opening->partitions.size()});
  opening->left = threads;
  for (std::size_t i = 0; i < threads; ++i)
    broker.workers().run([&broker, connection, opening] {
      for (std::size_t at = opening->next++; at < opening->partitions.size();
           at = opening->next++) {
        Partition& partition = *opening->partitions[at];
        const auto opened =
            opening->use == Use::kAppend ? partition.open() : partition.open_if_written();
        if (!opened)
          broker.log(fmt::format("{}: {}", partition.place().name(), opened.error().message()));
      }
      if (--opening->left > 0) return;
      connection->loop().post([opening] { opening->then(); });
    });
}

void when_shown(const Context& context, const std::vector<std::shared_ptr<Partition>>& partitions,
                std::function<void()> then) {
  std::vector<std::pair<std::shared_ptr<Partition>, Offset>> behind;
  for (const auto& p : partitions)
    if (const auto end = p ? p->unseen() : std::nullopt) behind.emplace_back(p, *end);
  if (behind.empty()) return then();
  struct Waiting {
    std::function<void()> then;  ///< taken by who comes first, in the loop
    std::atomic<std::size_t> left{0};
  };
  const auto waiting = std::make_shared<Waiting>();
  waiting->then = std::move(then);
  waiting->left = behind.size();
  const auto go_on = [waiting] {
    if (const auto call = std::exchange(waiting->then, nullptr)) call();
  };
  const auto connection = context.connection;
  connection->loop().after(kShownMs, go_on);
  for (const auto& [partition, end] : behind)
    partition->when_on_disk(end, [connection, waiting, go_on](bool) {
      if (--waiting->left == 0) connection->loop().post(go_on);
    });
}

}  // namespace spool::broker

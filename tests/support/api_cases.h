#pragma once
/// A request for every served API, and the rights that Kafka requires for it.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/handlers/handlers.h"
#include "client/connection.h"
#include "security/acl.h"
#include "wire/support/dump.h"

namespace spool::test {

/// The resources that the requests name. Every name starts with the same prefix.
struct ApiTargets {
  explicit ApiTargets(const std::string& prefix)
      : topic(prefix + "-topic"),
        new_topic(prefix + "-new"),
        group(prefix + "-group"),
        member(prefix + "-member"),
        txn(prefix + "-txn"),
        user(prefix + "-user") {}
  std::string topic, new_topic, group, member, txn, user;
  Uuid id = *Uuid::parse("c3Bvb2xzcG9vbHNwb29scw");
  std::int64_t producer = 0;
  std::string batch, transactional_batch;
};

struct ApiCase {
  /// What a client without the rights gets.
  enum class Denial : std::uint8_t { kError, kOmission };
  struct Exchange {
    std::string request, response;  ///< as JSON
  };
  std::string name;
  kafka::ApiKey key{};
  wire::Versions versions{};
  std::vector<security::Acl> rights;  ///< in the order of the checks, without a principal
  Denial denial = Denial::kError;
  std::function<Result<Exchange>(client::Connection&, std::int16_t version)> call;

  ApiCase& since(std::int16_t version) {
    versions.first = version;
    return *this;
  }
  ApiCase& until(std::int16_t version) {
    versions.last = version;
    return *this;
  }
  void omits() { denial = Denial::kOmission; }
};

/// The cases borrow `targets`, and read it at each call.
class ApiCases {
 public:
  explicit ApiCases(const ApiTargets& targets) : t_(targets) {
    add_records();
    add_metadata();
    add_topics();
    add_configs();
    add_groups();
    add_offsets();
    add_transactions();
    add_transaction_admin();
    add_cluster();
    add_security();
  }
  ApiCases(const ApiCases&) = delete;
  ApiCases& operator=(const ApiCases&) = delete;

  [[nodiscard]] const std::vector<ApiCase>& all() const { return cases_; }

 private:
  using Op = security::Operation;
  using Type = security::ResourceType;

  static security::Acl on(Type type, const std::string& name, Op op) {
    return {.type = type, .name = name, .operation = op};
  }
  [[nodiscard]] security::Acl topic(Op op) const { return on(Type::kTopic, t_.topic, op); }
  [[nodiscard]] security::Acl group(Op op) const { return on(Type::kGroup, t_.group, op); }
  [[nodiscard]] security::Acl txn(Op op) const { return on(Type::kTransactionalId, t_.txn, op); }
  static security::Acl cluster(Op op) { return on(Type::kCluster, "kafka-cluster", op); }

  /// `variant` tells the cases of one API apart.
  template <class Request, class Response>
  ApiCase& add(std::string_view variant, std::vector<security::Acl> rights,
               const std::function<void(Request&)>& fill = {}) {
    ApiCase& added = cases_.emplace_back();
    added.name =
        std::string(Request::kApi.name) + (variant.empty() ? "" : " ") + std::string(variant);
    added.key = static_cast<kafka::ApiKey>(Request::kApi.key);
    added.versions = Request::kApi.versions;
    added.rights = std::move(rights);
    added.call = [fill](client::Connection& connection,
                        std::int16_t version) -> Result<ApiCase::Exchange> {
      Request request;
      if (fill) fill(request);
      TRY(connection.send(request, version));
      TRY_ASSIGN(const Response response, connection.receive<Response>());
      return ApiCase::Exchange{wire::dump(request, version), wire::dump(response, version)};
    };
    return added;
  }

  void add_records() {
    const auto produce = [this](kafka::ProduceRequest& r, const std::string& batch) {
      r.acks = -1;
      r.topic_data = {{t_.id, t_.topic, {{0, as_bytes(batch)}}}};
    };
    add<kafka::ProduceRequest, kafka::ProduceResponse>(
        "", {topic(Op::kWrite)}, [this, produce](auto& r) { produce(r, t_.batch); });
    add<kafka::ProduceRequest, kafka::ProduceResponse>(
        "transactional", {txn(Op::kWrite), topic(Op::kWrite)}, [this, produce](auto& r) {
          r.transactional_id = t_.txn;
          produce(r, t_.transactional_batch);
        });
    const auto fetch = [this](kafka::FetchRequest& r) {
      r.topics = {{t_.id, t_.topic, {}}};
      r.topics[0].partitions.emplace_back().partition_max_bytes = 1000;
    };
    add<kafka::FetchRequest, kafka::FetchResponse>("", {topic(Op::kRead)}, fetch);
    add<kafka::FetchRequest, kafka::FetchResponse>(
        "replica", {cluster(Op::kClusterAction)}, [fetch](auto& r) {
          fetch(r);
          r.replica_state.emplace().replica_id = r.replica_id = 2;
        });
    add<kafka::ListOffsetsRequest, kafka::ListOffsetsResponse>(
        "", {topic(Op::kDescribe)}, [this](auto& r) {
          r.replica_id = 2;
          r.topics = {{t_.topic, {{0, -1, kafka::kLatestTimestamp}}}};
        });
    add<kafka::OffsetForLeaderEpochRequest, kafka::OffsetForLeaderEpochResponse>(
        "", {topic(Op::kDescribe)}, [this](auto& r) {
          r.replica_id = 2;
          r.topics = {{t_.topic, {{0, -1, 0}}}};
        });
    add<kafka::DeleteRecordsRequest, kafka::DeleteRecordsResponse>(
        "", {topic(Op::kDelete)}, [this](auto& r) { r.topics = {{t_.topic, {{0, 1}}}}; });
  }

  void add_metadata() {
    add<kafka::ApiVersionsRequest, kafka::ApiVersionsResponse>("", {},
                                                               [](auto& r) { r = {"test", "1"}; });
    add<kafka::DescribeQuorumRequest, kafka::DescribeQuorumResponse>(
        "", {cluster(Op::kDescribe)}, [](auto& r) {
          r.topics.push_back({"__cluster_metadata", {}});
          r.topics[0].partitions.emplace_back();
        });
    add<kafka::DescribeClusterRequest, kafka::DescribeClusterResponse>(
        "", {}, [](auto& r) { r.include_cluster_authorized_operations = true; });
    add<kafka::MetadataRequest, kafka::MetadataResponse>(
        "", {topic(Op::kDescribe)}, [this](auto& r) {
          r.topics->push_back({Uuid(), t_.topic});
          r.include_topic_authorized_operations = true;
        });
    add<kafka::MetadataRequest, kafka::MetadataResponse>(
        "by id", {topic(Op::kDescribe)},
        [this](auto& r) { r.topics->push_back({t_.id, std::nullopt}); })
        .since(10);
    add<kafka::MetadataRequest, kafka::MetadataResponse>("all", {topic(Op::kDescribe)},
                                                         [](auto& r) { r.topics.reset(); })
        .omits();
    add<kafka::MetadataRequest, kafka::MetadataResponse>(
        "create",
        {on(Type::kTopic, t_.new_topic, Op::kDescribe),
         on(Type::kTopic, t_.new_topic, Op::kCreate)},
        [this](auto& r) { r.topics->push_back({Uuid(), t_.new_topic}); });
    add<kafka::DescribeTopicPartitionsRequest, kafka::DescribeTopicPartitionsResponse>(
        "", {topic(Op::kDescribe)}, [this](auto& r) { r.topics.push_back({t_.topic}); });
    add<kafka::DescribeTopicPartitionsRequest, kafka::DescribeTopicPartitionsResponse>(
        "all", {topic(Op::kDescribe)})
        .omits();
    add<kafka::FindCoordinatorRequest, kafka::FindCoordinatorResponse>(
        "", {group(Op::kDescribe)}, [this](auto& r) { r.coordinator_keys = {r.key = t_.group}; });
    add<kafka::FindCoordinatorRequest,
        kafka::FindCoordinatorResponse>("transaction", {txn(Op::kDescribe)}, [this](auto& r) {
      r.key_type = kafka::kTransactionKey;
      r.coordinator_keys = {r.key = t_.txn};
    }).since(1);
  }

  void add_topics() {
    add<kafka::CreateTopicsRequest, kafka::CreateTopicsResponse>(
        "existing", {topic(Op::kCreate)},
        [this](auto& r) { r.topics = {{t_.topic, 1, 1, {}, {}}}; });
    add<kafka::CreateTopicsRequest, kafka::CreateTopicsResponse>(
        "", {on(Type::kTopic, t_.new_topic, Op::kCreate)},
        [this](auto& r) { r.topics = {{t_.new_topic, 1, 1, {}, {}}}; });
    add<kafka::CreatePartitionsRequest, kafka::CreatePartitionsResponse>(
        "", {topic(Op::kAlter)}, [this](auto& r) { r.topics = {{t_.topic, 2, std::nullopt}}; });
    add<kafka::DeleteTopicsRequest, kafka::DeleteTopicsResponse>(
        "", {topic(Op::kDelete)}, [this](auto& r) {
          r.topic_names = {t_.topic};
          r.topics.push_back({t_.topic, Uuid()});
        });
    add<kafka::DeleteTopicsRequest, kafka::DeleteTopicsResponse>(
        "by id", {topic(Op::kDelete)},
        [this](auto& r) { r.topics.push_back({std::nullopt, t_.id}); })
        .since(6);
  }

  void add_configs() {
    const auto resource = [this](std::string_view variant, security::Acl acl, std::int8_t type,
                                 std::string_view name, std::string_view key) {
      const auto change = [=](auto& r) {
        r.resources = {{type, name, {}}};
        auto& config = r.resources[0].configs.emplace_back();
        config.name = key;
        config.value = "12345";
      };
      add<kafka::AlterConfigsRequest, kafka::AlterConfigsResponse>(variant, {acl}, change);
      add<kafka::IncrementalAlterConfigsRequest, kafka::IncrementalAlterConfigsResponse>(
          variant, {acl}, change);
      acl.operation = Op::kDescribeConfigs;
      add<kafka::DescribeConfigsRequest, kafka::DescribeConfigsResponse>(
          variant, {acl}, [=](auto& r) { r.resources = {{type, name, std::nullopt}}; });
    };
    resource("topic", topic(Op::kAlterConfigs), kafka::kTopicResource, t_.topic,
             "max.message.bytes");
    resource("broker", cluster(Op::kAlterConfigs), kafka::kBrokerResource, "1",
             "message.max.bytes");
    resource("logger", cluster(Op::kAlterConfigs), kafka::kBrokerLoggerResource, "1", "root");
    resource("group", group(Op::kAlterConfigs), kafka::kGroupResource, t_.group,
             "consumer.session.timeout.ms");
    add<kafka::ListConfigResourcesRequest, kafka::ListConfigResourcesResponse>(
        "", {cluster(Op::kDescribeConfigs)});
  }

  void add_groups() {
    const auto as_member = [this](auto& r) {
      r.group_id = t_.group;
      r.member_id = t_.member;
    };
    add<kafka::JoinGroupRequest, kafka::JoinGroupResponse>("", {group(Op::kRead)}, [this](auto& r) {
      r.group_id = t_.group;
      r.session_timeout_ms = r.rebalance_timeout_ms = 10;
      r.protocol_type = "consumer";
      r.protocols.push_back({"range", {}});
    });
    add<kafka::SyncGroupRequest, kafka::SyncGroupResponse>("", {group(Op::kRead)}, as_member);
    add<kafka::HeartbeatRequest, kafka::HeartbeatResponse>("", {group(Op::kRead)}, as_member);
    add<kafka::LeaveGroupRequest, kafka::LeaveGroupResponse>(
        "", {group(Op::kRead)}, [as_member](auto& r) {
          as_member(r);
          r.members.emplace_back().member_id = r.member_id;
        });
    add<kafka::ConsumerGroupHeartbeatRequest, kafka::ConsumerGroupHeartbeatResponse>(
        "", {group(Op::kRead), topic(Op::kDescribe)}, [this, as_member](auto& r) {
          as_member(r);
          r.subscribed_topic_names.emplace().push_back(t_.topic);
        });
    add<kafka::ConsumerGroupDescribeRequest, kafka::ConsumerGroupDescribeResponse>(
        "", {group(Op::kDescribe)}, [this](auto& r) { r.group_ids = {t_.group}; });
    add<kafka::ShareGroupHeartbeatRequest, kafka::ShareGroupHeartbeatResponse>(
        "", {group(Op::kRead)}, as_member);
    add<kafka::DescribeGroupsRequest, kafka::DescribeGroupsResponse>(
        "", {group(Op::kDescribe)}, [this](auto& r) {
          r.groups = {t_.group};
          r.include_authorized_operations = true;
        });
    add<kafka::ListGroupsRequest, kafka::ListGroupsResponse>("", {group(Op::kDescribe)}).omits();
    add<kafka::DeleteGroupsRequest, kafka::DeleteGroupsResponse>(
        "", {group(Op::kDelete)}, [this](auto& r) { r.groups_names = {t_.group}; });
  }

  void add_offsets() {
    add<kafka::OffsetCommitRequest, kafka::OffsetCommitResponse>(
        "", {group(Op::kRead), topic(Op::kRead)}, [this](auto& r) {
          r.group_id = t_.group;
          r.topics = {{t_.id, t_.topic, {{0, 1, -1, t_.user}}}};
        });
    add<kafka::OffsetFetchRequest, kafka::OffsetFetchResponse>(
        "", {group(Op::kDescribe), topic(Op::kDescribe)}, [this](auto& r) {
          r.groups.emplace_back().group_id = r.group_id = t_.group;
          r.topics->push_back({t_.topic, {0}});
          r.groups[0].topics->push_back({t_.id, t_.topic, {0}});
        });
    add<kafka::OffsetFetchRequest,
        kafka::OffsetFetchResponse>("all", {group(Op::kDescribe)}, [this](auto& r) {
      r.groups.emplace_back().group_id = r.group_id = t_.group;
      r.topics.reset();
      r.groups[0].topics.reset();
    }).since(2);
    add<kafka::OffsetDeleteRequest, kafka::OffsetDeleteResponse>(
        "", {group(Op::kDelete), topic(Op::kRead)}, [this](auto& r) {
          r.group_id = t_.group;
          r.topics = {{t_.topic, {{0}}}};
        });
  }

  void add_transactions() {
    const auto as_producer = [this](auto& r) {
      r.transactional_id = t_.txn;
      r.producer_id = t_.producer;
      if constexpr (requires { r.group_id; }) r.group_id = t_.group;
    };
    const auto partitions = [this](kafka::AddPartitionsToTxnRequest& r) {
      r.v3_and_below_transactional_id = t_.txn;
      r.v3_and_below_producer_id = t_.producer;
      r.v3_and_below_topics = {{t_.topic, {0}}};
      r.transactions = {{t_.txn, t_.producer, 0, false, r.v3_and_below_topics}};
    };
    add<kafka::AddPartitionsToTxnRequest, kafka::AddPartitionsToTxnResponse>(
        "", {txn(Op::kWrite), topic(Op::kWrite)}, partitions)
        .until(3);
    add<kafka::AddPartitionsToTxnRequest, kafka::AddPartitionsToTxnResponse>(
        "broker", {cluster(Op::kClusterAction)}, partitions)
        .since(4);
    add<kafka::AddOffsetsToTxnRequest, kafka::AddOffsetsToTxnResponse>(
        "", {txn(Op::kWrite), group(Op::kRead)}, as_producer);
    add<kafka::TxnOffsetCommitRequest, kafka::TxnOffsetCommitResponse>(
        "", {txn(Op::kWrite), group(Op::kRead), topic(Op::kRead)}, [this, as_producer](auto& r) {
          as_producer(r);
          r.topics = {{t_.topic, {{0, 2, -1, ""}}}};
        });
    add<kafka::EndTxnRequest, kafka::EndTxnResponse>("", {txn(Op::kWrite)}, as_producer);
    add<kafka::InitProducerIdRequest, kafka::InitProducerIdResponse>(
        "", {txn(Op::kWrite)}, [this](auto& r) {
          r.transactional_id = t_.txn;
          r.transaction_timeout_ms = 600'000;
        });
    add<kafka::InitProducerIdRequest, kafka::InitProducerIdResponse>(
        "idempotent", {cluster(Op::kIdempotentWrite)}, [](auto& r) { r.transactional_id.reset(); });
  }

  void add_transaction_admin() {
    add<kafka::WriteTxnMarkersRequest, kafka::WriteTxnMarkersResponse>(
        "", {cluster(Op::kAlter)},
        [this](auto& r) { r.markers = {{t_.producer, 0, false, {{t_.topic, {0}}}, 0, 0}}; });
    add<kafka::ListTransactionsRequest, kafka::ListTransactionsResponse>("", {txn(Op::kDescribe)})
        .omits();
    add<kafka::DescribeTransactionsRequest, kafka::DescribeTransactionsResponse>(
        "", {txn(Op::kDescribe)}, [this](auto& r) { r.transactional_ids = {t_.txn}; });
    add<kafka::DescribeProducersRequest, kafka::DescribeProducersResponse>(
        "", {topic(Op::kRead)}, [this](auto& r) { r.topics = {{t_.topic, {0}}}; });
  }

  void add_cluster() {
    add<kafka::ElectLeadersRequest, kafka::ElectLeadersResponse>(
        "", {cluster(Op::kAlter)},
        [this](auto& r) { r.topic_partitions->push_back({t_.topic, {0}}); });
    add<kafka::AlterPartitionReassignmentsRequest, kafka::AlterPartitionReassignmentsResponse>(
        "", {cluster(Op::kAlter)},
        [this](auto& r) { r.topics = {{t_.topic, {{0, std::nullopt}}}}; });
    add<kafka::ListPartitionReassignmentsRequest, kafka::ListPartitionReassignmentsResponse>(
        "", {cluster(Op::kDescribe)});
    const auto every_topic = [](kafka::DescribeLogDirsRequest& r) { r.topics.reset(); };
    add<kafka::DescribeLogDirsRequest, kafka::DescribeLogDirsResponse>("", {cluster(Op::kDescribe)},
                                                                       every_topic)
        .since(3);
    add<kafka::DescribeLogDirsRequest, kafka::DescribeLogDirsResponse>(
        "without an error code", {cluster(Op::kDescribe)}, every_topic)
        .until(2)
        .omits();
  }

  void add_security() {
    add<kafka::SaslHandshakeRequest, kafka::SaslHandshakeResponse>("", {});
    add<kafka::SaslAuthenticateRequest, kafka::SaslAuthenticateResponse>("", {});
    // In filters, 1 matches any value.
    add<kafka::DescribeAclsRequest, kafka::DescribeAclsResponse>(
        "", {cluster(Op::kDescribe)},
        [](auto& r) { r = {1, std::nullopt, 1, std::nullopt, std::nullopt, 1, 1}; });
    add<kafka::CreateAclsRequest, kafka::CreateAclsResponse>(
        "", {cluster(Op::kAlter)},
        [this](auto& r) { r.creations = {{2, t_.topic, 3, "User:other", "*", 2, 3}}; });
    add<kafka::DeleteAclsRequest, kafka::DeleteAclsResponse>(
        "", {cluster(Op::kAlter)},
        [](auto& r) { r.filters = {{1, std::nullopt, 1, "User:other", std::nullopt, 1, 1}}; });
    add<kafka::DescribeClientQuotasRequest, kafka::DescribeClientQuotasResponse>(
        "", {cluster(Op::kDescribeConfigs)});
    add<kafka::AlterClientQuotasRequest, kafka::AlterClientQuotasResponse>(
        "", {cluster(Op::kAlterConfigs)}, [this](auto& r) {
          r.entries.emplace_back().entity.push_back({"user", t_.user});
          r.entries[0].ops.push_back({"producer_byte_rate", 1000, false});
        });
    add<kafka::DescribeUserScramCredentialsRequest, kafka::DescribeUserScramCredentialsResponse>(
        "", {cluster(Op::kDescribe)}, [](auto& r) { r.users.reset(); });
    add<kafka::AlterUserScramCredentialsRequest, kafka::AlterUserScramCredentialsResponse>(
        "", {cluster(Op::kAlter)}, [this](auto& r) {
          const Bytes bytes = as_bytes(t_.batch).first(32);
          r.upsertions = {{t_.user, kafka::kScramSha256, 4096, bytes, bytes}};
        });
  }

  const ApiTargets& t_;
  std::vector<ApiCase> cases_;
};

}  // namespace spool::test

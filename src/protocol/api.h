#pragma once
/// The requests of the Kafka protocol that we know, with their versions: those that a broker of
/// Kafka 4.3 offers. One table; messages and headers take theirs from here.

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/wire/fields.h"

namespace spool::kafka {

enum class ApiKey : std::int16_t {
  kProduce = 0,
  kFetch = 1,
  kListOffsets = 2,
  kMetadata = 3,
  kOffsetCommit = 8,
  kOffsetFetch = 9,
  kFindCoordinator = 10,
  kJoinGroup = 11,
  kHeartbeat = 12,
  kLeaveGroup = 13,
  kSyncGroup = 14,
  kDescribeGroups = 15,
  kListGroups = 16,
  kSaslHandshake = 17,
  kApiVersions = 18,
  kCreateTopics = 19,
  kDeleteTopics = 20,
  kDeleteRecords = 21,
  kInitProducerId = 22,
  kOffsetForLeaderEpoch = 23,
  kAddPartitionsToTxn = 24,
  kAddOffsetsToTxn = 25,
  kEndTxn = 26,
  kWriteTxnMarkers = 27,
  kTxnOffsetCommit = 28,
  kDescribeAcls = 29,
  kCreateAcls = 30,
  kDeleteAcls = 31,
  kDescribeConfigs = 32,
  kAlterConfigs = 33,
  kDescribeLogDirs = 35,
  kSaslAuthenticate = 36,
  kCreatePartitions = 37,
  kDeleteGroups = 42,
  kElectLeaders = 43,
  kIncrementalAlterConfigs = 44,
  kAlterPartitionReassignments = 45,
  kListPartitionReassignments = 46,
  kOffsetDelete = 47,
  kDescribeClientQuotas = 48,
  kAlterClientQuotas = 49,
  kDescribeUserScramCredentials = 50,
  kAlterUserScramCredentials = 51,
  kDescribeQuorum = 55,
  kUpdateFeatures = 57,
  kDescribeCluster = 60,
  kDescribeProducers = 61,
  kDescribeTransactions = 65,
  kListTransactions = 66,
  kConsumerGroupHeartbeat = 68,
  kConsumerGroupDescribe = 69,
  kListConfigResources = 74,
  kDescribeTopicPartitions = 75,
  kShareGroupHeartbeat = 76,
};

/// By key. `versions` are those whose messages are described, `flexible_from` holds for request and
/// response.
inline constexpr std::array kApis = {
    wire::Api{0, "Produce", {3, 13}, 9},
    wire::Api{1, "Fetch", {4, 18}, 12},
    wire::Api{2, "ListOffsets", {1, 11}, 6},
    wire::Api{3, "Metadata", {0, 13}, 9},
    wire::Api{8, "OffsetCommit", {2, 10}, 8},
    wire::Api{9, "OffsetFetch", {1, 10}, 6},
    wire::Api{10, "FindCoordinator", {0, 6}, 3},
    wire::Api{11, "JoinGroup", {0, 9}, 6},
    wire::Api{12, "Heartbeat", {0, 4}, 4},
    wire::Api{13, "LeaveGroup", {0, 5}, 4},
    wire::Api{14, "SyncGroup", {0, 5}, 4},
    wire::Api{15, "DescribeGroups", {0, 6}, 5},
    wire::Api{16, "ListGroups", {0, 5}, 3},
    wire::Api{17, "SaslHandshake", {0, 1}, wire::kNever},
    wire::Api{18, "ApiVersions", {0, 4}, 3},
    wire::Api{19, "CreateTopics", {2, 7}, 5},
    wire::Api{20, "DeleteTopics", {1, 6}, 4},
    wire::Api{21, "DeleteRecords", {0, 2}, 2},
    wire::Api{22, "InitProducerId", {0, 5}, 2},
    wire::Api{23, "OffsetForLeaderEpoch", {2, 4}, 4},
    wire::Api{24, "AddPartitionsToTxn", {0, 5}, 3},
    wire::Api{25, "AddOffsetsToTxn", {0, 4}, 3},
    wire::Api{26, "EndTxn", {0, 5}, 3},
    wire::Api{27, "WriteTxnMarkers", {1, 2}, 1},
    wire::Api{28, "TxnOffsetCommit", {0, 5}, 3},
    wire::Api{29, "DescribeAcls", {1, 3}, 2},
    wire::Api{30, "CreateAcls", {1, 3}, 2},
    wire::Api{31, "DeleteAcls", {1, 3}, 2},
    wire::Api{32, "DescribeConfigs", {1, 4}, 4},
    wire::Api{33, "AlterConfigs", {0, 2}, 2},
    wire::Api{35, "DescribeLogDirs", {1, 5}, 2},
    wire::Api{36, "SaslAuthenticate", {0, 2}, 2},
    wire::Api{37, "CreatePartitions", {0, 3}, 2},
    wire::Api{42, "DeleteGroups", {0, 2}, 2},
    wire::Api{43, "ElectLeaders", {0, 2}, 2},
    wire::Api{44, "IncrementalAlterConfigs", {0, 1}, 1},
    wire::Api{45, "AlterPartitionReassignments", {0, 1}, 0},
    wire::Api{46, "ListPartitionReassignments", {0, 0}, 0},
    wire::Api{47, "OffsetDelete", {0, 0}, wire::kNever},
    wire::Api{48, "DescribeClientQuotas", {0, 1}, 1},
    wire::Api{49, "AlterClientQuotas", {0, 1}, 1},
    wire::Api{50, "DescribeUserScramCredentials", {0, 0}, 0},
    wire::Api{51, "AlterUserScramCredentials", {0, 0}, 0},
    wire::Api{55, "DescribeQuorum", {0, 2}, 0},
    wire::Api{57, "UpdateFeatures", {0, 2}, 0},
    wire::Api{60, "DescribeCluster", {0, 2}, 0},
    wire::Api{61, "DescribeProducers", {0, 0}, 0},
    wire::Api{65, "DescribeTransactions", {0, 0}, 0},
    wire::Api{66, "ListTransactions", {0, 2}, 0},
    wire::Api{68, "ConsumerGroupHeartbeat", {0, 1}, 0},
    wire::Api{69, "ConsumerGroupDescribe", {0, 1}, 0},
    wire::Api{74, "ListConfigResources", {0, 1}, 0},
    wire::Api{75, "DescribeTopicPartitions", {0, 0}, 0},
    wire::Api{76, "ShareGroupHeartbeat", {1, 1}, 0},
};

/// Null when we do not know such a request.
[[nodiscard]] constexpr const wire::Api* find_api(std::int16_t key) {
  for (const wire::Api& api : kApis)
    if (api.key == key) return &api;
  return nullptr;
}
/// The table has every ApiKey.
[[nodiscard]] constexpr const wire::Api& api_of(ApiKey key) {
  return *find_api(static_cast<std::int16_t>(key));
}

/// What ApiVersions tells about a request that is served. Produce is told from 0 on although 0 to 2
/// are not served: librdkafka stops compressing, without a word, where they are not told.
[[nodiscard]] constexpr wire::Versions advertised(const wire::Api& api) {
  if (api.key == static_cast<std::int16_t>(ApiKey::kProduce)) return {0, api.versions.last};
  return api.versions;
}

/// Versions of the headers. A response to ApiVersions has the oldest one always, since who asks may
/// not know yet what the other side speaks.
[[nodiscard]] constexpr std::int16_t request_header_version(const wire::Api& api,
                                                            std::int16_t version) {
  return version >= api.flexible_from ? 2 : 1;
}
[[nodiscard]] constexpr std::int16_t response_header_version(const wire::Api& api,
                                                             std::int16_t version) {
  if (api.key == static_cast<std::int16_t>(ApiKey::kApiVersions)) return 0;
  return version >= api.flexible_from ? 1 : 0;
}

}  // namespace spool::kafka

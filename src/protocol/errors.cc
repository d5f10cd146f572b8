#include "protocol/errors.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>

#include <fmt/format.h>

namespace spool::kafka {
namespace {

struct Row {
  ErrorCode code;
  std::string_view name;
  bool retriable;
  std::string_view text;
};

/// By code, without a gap, from -1 on.
constexpr Row kRows[] = {
    {ErrorCode::kUnknownServerError, "UNKNOWN_SERVER_ERROR", false,
     "the broker had an unexpected error; check its log"},
    {ErrorCode::kNone, "NONE", false, "no error"},
    {ErrorCode::kOffsetOutOfRange, "OFFSET_OUT_OF_RANGE", false, "the offset is out of range"},
    {ErrorCode::kCorruptMessage, "CORRUPT_MESSAGE", true,
     "a batch is corrupt: it failed its CRC check or is malformed"},
    {ErrorCode::kUnknownTopicOrPartition, "UNKNOWN_TOPIC_OR_PARTITION", true,
     "the topic or partition does not exist on this broker"},
    {ErrorCode::kInvalidFetchSize, "INVALID_FETCH_SIZE", false, "the fetch size is invalid"},
    {ErrorCode::kLeaderNotAvailable, "LEADER_NOT_AVAILABLE", true,
     "the partition has no leader at the moment"},
    {ErrorCode::kNotLeaderOrFollower, "NOT_LEADER_OR_FOLLOWER", true,
     "this broker is not the leader or a follower of the partition"},
    {ErrorCode::kRequestTimedOut, "REQUEST_TIMED_OUT", true, "the request timed out"},
    {ErrorCode::kBrokerNotAvailable, "BROKER_NOT_AVAILABLE", false, "the broker is not available"},
    {ErrorCode::kReplicaNotAvailable, "REPLICA_NOT_AVAILABLE", true,
     "the replica is not available"},
    {ErrorCode::kMessageTooLarge, "MESSAGE_TOO_LARGE", false,
     "the batch is larger than the topic's max.message.bytes"},
    {ErrorCode::kStaleControllerEpoch, "STALE_CONTROLLER_EPOCH", false,
     "the controller epoch is stale"},
    {ErrorCode::kOffsetMetadataTooLarge, "OFFSET_METADATA_TOO_LARGE", false,
     "the offset metadata is too large"},
    {ErrorCode::kNetworkException, "NETWORK_EXCEPTION", true,
     "the connection closed before the response arrived"},
    {ErrorCode::kCoordinatorLoadInProgress, "COORDINATOR_LOAD_IN_PROGRESS", true,
     "the coordinator is still loading"},
    {ErrorCode::kCoordinatorNotAvailable, "COORDINATOR_NOT_AVAILABLE", true,
     "the coordinator is not available"},
    {ErrorCode::kNotCoordinator, "NOT_COORDINATOR", true, "this broker is not the coordinator"},
    {ErrorCode::kInvalidTopic, "INVALID_TOPIC_EXCEPTION", false,
     "the topic name is invalid, or the topic does not allow this operation"},
    {ErrorCode::kRecordListTooLarge, "RECORD_LIST_TOO_LARGE", false,
     "the batch is larger than a segment"},
    {ErrorCode::kNotEnoughReplicas, "NOT_ENOUGH_REPLICAS", true,
     "there are fewer in-sync replicas than min.insync.replicas"},
    {ErrorCode::kNotEnoughReplicasAfterAppend, "NOT_ENOUGH_REPLICAS_AFTER_APPEND", true,
     "the records were appended, but to fewer in-sync replicas than min.insync.replicas"},
    {ErrorCode::kInvalidRequiredAcks, "INVALID_REQUIRED_ACKS", false, "acks must be 0, 1 or -1"},
    {ErrorCode::kIllegalGeneration, "ILLEGAL_GENERATION", false,
     "the group generation is not the current one; rejoin the group"},
    {ErrorCode::kInconsistentGroupProtocol, "INCONSISTENT_GROUP_PROTOCOL", false,
     "the member's protocols are incompatible with the group's"},
    {ErrorCode::kInvalidGroupId, "INVALID_GROUP_ID", false, "the group id is invalid"},
    {ErrorCode::kUnknownMemberId, "UNKNOWN_MEMBER_ID", false, "the group has no such member"},
    {ErrorCode::kInvalidSessionTimeout, "INVALID_SESSION_TIMEOUT", false,
     "the session timeout is outside what the broker allows"},
    {ErrorCode::kRebalanceInProgress, "REBALANCE_IN_PROGRESS", false,
     "the group is rebalancing; rejoin the group"},
    {ErrorCode::kInvalidCommitOffsetSize, "INVALID_COMMIT_OFFSET_SIZE", false,
     "the offset commit is too large"},
    {ErrorCode::kTopicAuthorizationFailed, "TOPIC_AUTHORIZATION_FAILED", false,
     "not authorized to access the topic"},
    {ErrorCode::kGroupAuthorizationFailed, "GROUP_AUTHORIZATION_FAILED", false,
     "not authorized to access the group"},
    {ErrorCode::kClusterAuthorizationFailed, "CLUSTER_AUTHORIZATION_FAILED", false,
     "not authorized for this cluster operation"},
    {ErrorCode::kInvalidTimestamp, "INVALID_TIMESTAMP", false,
     "a record's timestamp is outside the allowed range"},
    {ErrorCode::kUnsupportedSaslMechanism, "UNSUPPORTED_SASL_MECHANISM", false,
     "the SASL mechanism is not supported"},
    {ErrorCode::kIllegalSaslState, "ILLEGAL_SASL_STATE", false,
     "the request is not valid at this stage of SASL authentication"},
    {ErrorCode::kUnsupportedVersion, "UNSUPPORTED_VERSION", false,
     "the version of the request is not supported"},
    {ErrorCode::kTopicAlreadyExists, "TOPIC_ALREADY_EXISTS", false, "the topic already exists"},
    {ErrorCode::kInvalidPartitions, "INVALID_PARTITIONS", false,
     "the number of partitions is invalid"},
    {ErrorCode::kInvalidReplicationFactor, "INVALID_REPLICATION_FACTOR", false,
     "the replication factor is invalid"},
    {ErrorCode::kInvalidReplicaAssignment, "INVALID_REPLICA_ASSIGNMENT", false,
     "the replica assignment is invalid"},
    {ErrorCode::kInvalidConfig, "INVALID_CONFIG", false, "the config is invalid"},
    {ErrorCode::kNotController, "NOT_CONTROLLER", true, "this broker is not the controller"},
    {ErrorCode::kInvalidRequest, "INVALID_REQUEST", false, "the request is invalid"},
    {ErrorCode::kUnsupportedForMessageFormat, "UNSUPPORTED_FOR_MESSAGE_FORMAT", false,
     "the log's message format does not support the request"},
    {ErrorCode::kPolicyViolation, "POLICY_VIOLATION", false,
     "the request violates a broker policy"},
    {ErrorCode::kOutOfOrderSequenceNumber, "OUT_OF_ORDER_SEQUENCE_NUMBER", false,
     "the sequence number is out of order"},
    {ErrorCode::kDuplicateSequenceNumber, "DUPLICATE_SEQUENCE_NUMBER", false,
     "the sequence number is a duplicate"},
    {ErrorCode::kInvalidProducerEpoch, "INVALID_PRODUCER_EPOCH", false,
     "the producer epoch is stale: the transaction timed out, or another producer took over"},
    {ErrorCode::kInvalidTxnState, "INVALID_TXN_STATE", false,
     "the transaction's state does not allow this operation"},
    {ErrorCode::kInvalidProducerIdMapping, "INVALID_PRODUCER_ID_MAPPING", false,
     "the producer id does not match the transactional id"},
    {ErrorCode::kInvalidTransactionTimeout, "INVALID_TRANSACTION_TIMEOUT", false,
     "the transaction timeout is longer than allowed"},
    {ErrorCode::kConcurrentTransactions, "CONCURRENT_TRANSACTIONS", true,
     "another transaction of this producer is not finished yet"},
    {ErrorCode::kTransactionCoordinatorFenced, "TRANSACTION_COORDINATOR_FENCED", false,
     "the transaction coordinator was fenced by a newer one"},
    {ErrorCode::kTransactionalIdAuthorizationFailed, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", false,
     "not authorized to use the transactional id"},
    {ErrorCode::kSecurityDisabled, "SECURITY_DISABLED", false, "security features are disabled"},
    {ErrorCode::kOperationNotAttempted, "OPERATION_NOT_ATTEMPTED", false,
     "not attempted because another part of the request failed"},
    {ErrorCode::kKafkaStorageError, "KAFKA_STORAGE_ERROR", true,
     "the broker's disk is full or failing"},
    {ErrorCode::kLogDirNotFound, "LOG_DIR_NOT_FOUND", false, "there is no such log directory"},
    {ErrorCode::kSaslAuthenticationFailed, "SASL_AUTHENTICATION_FAILED", false,
     "SASL authentication failed"},
    {ErrorCode::kUnknownProducerId, "UNKNOWN_PRODUCER_ID", false,
     "the broker has no state for the producer id"},
    {ErrorCode::kReassignmentInProgress, "REASSIGNMENT_IN_PROGRESS", false,
     "a partition reassignment is in progress"},
    {ErrorCode::kDelegationTokenAuthDisabled, "DELEGATION_TOKEN_AUTH_DISABLED", false,
     "delegation tokens are disabled"},
    {ErrorCode::kDelegationTokenNotFound, "DELEGATION_TOKEN_NOT_FOUND", false,
     "there is no such delegation token"},
    {ErrorCode::kDelegationTokenOwnerMismatch, "DELEGATION_TOKEN_OWNER_MISMATCH", false,
     "the delegation token belongs to another principal"},
    {ErrorCode::kDelegationTokenRequestNotAllowed, "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED", false,
     "delegation token requests are not allowed on this connection"},
    {ErrorCode::kDelegationTokenAuthorizationFailed, "DELEGATION_TOKEN_AUTHORIZATION_FAILED", false,
     "not authorized to access the delegation token"},
    {ErrorCode::kDelegationTokenExpired, "DELEGATION_TOKEN_EXPIRED", false,
     "the delegation token has expired"},
    {ErrorCode::kInvalidPrincipalType, "INVALID_PRINCIPAL_TYPE", false,
     "the type of the principal is not supported"},
    {ErrorCode::kNonEmptyGroup, "NON_EMPTY_GROUP", false, "the group is not empty"},
    {ErrorCode::kGroupIdNotFound, "GROUP_ID_NOT_FOUND", false, "there is no such group"},
    {ErrorCode::kFetchSessionIdNotFound, "FETCH_SESSION_ID_NOT_FOUND", true,
     "there is no such fetch session"},
    {ErrorCode::kInvalidFetchSessionEpoch, "INVALID_FETCH_SESSION_EPOCH", true,
     "the fetch session epoch is invalid"},
    {ErrorCode::kListenerNotFound, "LISTENER_NOT_FOUND", true,
     "the leader has no listener matching the one that received this request"},
    {ErrorCode::kTopicDeletionDisabled, "TOPIC_DELETION_DISABLED", false,
     "topic deletion is disabled"},
    {ErrorCode::kFencedLeaderEpoch, "FENCED_LEADER_EPOCH", true,
     "the leader epoch is older than the broker's"},
    {ErrorCode::kUnknownLeaderEpoch, "UNKNOWN_LEADER_EPOCH", true,
     "the leader epoch is newer than the broker's"},
    {ErrorCode::kUnsupportedCompressionType, "UNSUPPORTED_COMPRESSION_TYPE", false,
     "this request version does not support the compression codec"},
    {ErrorCode::kStaleBrokerEpoch, "STALE_BROKER_EPOCH", false, "the broker epoch has changed"},
    {ErrorCode::kOffsetNotAvailable, "OFFSET_NOT_AVAILABLE", true,
     "the leader is new and does not know its high watermark yet"},
    {ErrorCode::kMemberIdRequired, "MEMBER_ID_REQUIRED", false,
     "the member must rejoin with its assigned member id"},
    {ErrorCode::kPreferredLeaderNotAvailable, "PREFERRED_LEADER_NOT_AVAILABLE", true,
     "the preferred leader is not available"},
    {ErrorCode::kGroupMaxSizeReached, "GROUP_MAX_SIZE_REACHED", false,
     "the group has reached its maximum size"},
    {ErrorCode::kFencedInstanceId, "FENCED_INSTANCE_ID", false,
     "fenced by another member with the same group.instance.id"},
    {ErrorCode::kEligibleLeadersNotAvailable, "ELIGIBLE_LEADERS_NOT_AVAILABLE", true,
     "no eligible replica is available to lead"},
    {ErrorCode::kElectionNotNeeded, "ELECTION_NOT_NEEDED", true,
     "the partition needs no leader election"},
    {ErrorCode::kNoReassignmentInProgress, "NO_REASSIGNMENT_IN_PROGRESS", false,
     "no partition reassignment is in progress"},
    {ErrorCode::kGroupSubscribedToTopic, "GROUP_SUBSCRIBED_TO_TOPIC", false,
     "the group is subscribed to the topic"},
    {ErrorCode::kInvalidRecord, "INVALID_RECORD", false, "a record failed the broker's validation"},
    {ErrorCode::kUnstableOffsetCommit, "UNSTABLE_OFFSET_COMMIT", true,
     "an open transaction has pending offset commits"},
    {ErrorCode::kThrottlingQuotaExceeded, "THROTTLING_QUOTA_EXCEEDED", true,
     "the quota is exceeded; try again later"},
    {ErrorCode::kProducerFenced, "PRODUCER_FENCED", false,
     "fenced by another producer with the same transactional id"},
    {ErrorCode::kResourceNotFound, "RESOURCE_NOT_FOUND", false, "there is no such resource"},
    {ErrorCode::kDuplicateResource, "DUPLICATE_RESOURCE", false, "a resource is named twice"},
    {ErrorCode::kUnacceptableCredential, "UNACCEPTABLE_CREDENTIAL", false,
     "the credential is not acceptable"},
    {ErrorCode::kInconsistentVoterSet, "INCONSISTENT_VOTER_SET", false,
     "the voter sets do not match"},
    {ErrorCode::kInvalidUpdateVersion, "INVALID_UPDATE_VERSION", false,
     "the update version is invalid"},
    {ErrorCode::kFeatureUpdateFailed, "FEATURE_UPDATE_FAILED", false,
     "the features could not be changed"},
    {ErrorCode::kPrincipalDeserializationFailure, "PRINCIPAL_DESERIALIZATION_FAILURE", false,
     "the forwarded principal cannot be read"},
    {ErrorCode::kSnapshotNotFound, "SNAPSHOT_NOT_FOUND", false, "there is no such snapshot"},
    {ErrorCode::kPositionOutOfRange, "POSITION_OUT_OF_RANGE", false,
     "the position is outside the snapshot"},
    {ErrorCode::kUnknownTopicId, "UNKNOWN_TOPIC_ID", true, "there is no topic with this id"},
    {ErrorCode::kDuplicateBrokerRegistration, "DUPLICATE_BROKER_REGISTRATION", false,
     "the broker id is in use"},
    {ErrorCode::kBrokerIdNotRegistered, "BROKER_ID_NOT_REGISTERED", false,
     "the broker id is not registered"},
    {ErrorCode::kInconsistentTopicId, "INCONSISTENT_TOPIC_ID", true,
     "the topic id does not match the log's"},
    {ErrorCode::kInconsistentClusterId, "INCONSISTENT_CLUSTER_ID", false,
     "the cluster id does not match"},
    {ErrorCode::kTransactionalIdNotFound, "TRANSACTIONAL_ID_NOT_FOUND", false,
     "there is no such transactional id"},
    {ErrorCode::kFetchSessionTopicIdError, "FETCH_SESSION_TOPIC_ID_ERROR", true,
     "the fetch session uses topic ids inconsistently"},
    {ErrorCode::kIneligibleReplica, "INELIGIBLE_REPLICA", false,
     "the replica is not eligible to join the ISR"},
    {ErrorCode::kNewLeaderElected, "NEW_LEADER_ELECTED", false, "a new leader was elected"},
    {ErrorCode::kOffsetMovedToTieredStorage, "OFFSET_MOVED_TO_TIERED_STORAGE", false,
     "the offset is in remote storage"},
    {ErrorCode::kFencedMemberEpoch, "FENCED_MEMBER_EPOCH", false,
     "the member epoch is fenced; rejoin the group"},
    {ErrorCode::kUnreleasedInstanceId, "UNRELEASED_INSTANCE_ID", false,
     "the instance id is still in use by another member"},
    {ErrorCode::kUnsupportedAssignor, "UNSUPPORTED_ASSIGNOR", false,
     "the assignor is not supported"},
    {ErrorCode::kStaleMemberEpoch, "STALE_MEMBER_EPOCH", false, "the member epoch is stale"},
    {ErrorCode::kMismatchedEndpointType, "MISMATCHED_ENDPOINT_TYPE", false,
     "the request went to an endpoint of the wrong type"},
    {ErrorCode::kUnsupportedEndpointType, "UNSUPPORTED_ENDPOINT_TYPE", false,
     "the type of the endpoint is not known"},
    {ErrorCode::kUnknownControllerId, "UNKNOWN_CONTROLLER_ID", false,
     "the controller id is not known"},
    {ErrorCode::kUnknownSubscriptionId, "UNKNOWN_SUBSCRIPTION_ID", false,
     "there is no such metrics subscription"},
    {ErrorCode::kTelemetryTooLarge, "TELEMETRY_TOO_LARGE", false,
     "the metrics are larger than allowed"},
    {ErrorCode::kInvalidRegistration, "INVALID_REGISTRATION", false, "the registration is invalid"},
    {ErrorCode::kTransactionAbortable, "TRANSACTION_ABORTABLE", false,
     "the transaction has to be aborted"},
    {ErrorCode::kInvalidRecordState, "INVALID_RECORD_STATE", false,
     "the record's state does not allow this operation"},
    {ErrorCode::kShareSessionNotFound, "SHARE_SESSION_NOT_FOUND", true,
     "there is no such share session"},
    {ErrorCode::kInvalidShareSessionEpoch, "INVALID_SHARE_SESSION_EPOCH", true,
     "the share session epoch is invalid"},
    {ErrorCode::kFencedStateEpoch, "FENCED_STATE_EPOCH", false, "the state epoch is stale"},
    {ErrorCode::kInvalidVoterKey, "INVALID_VOTER_KEY", false, "the voter key does not match"},
    {ErrorCode::kDuplicateVoter, "DUPLICATE_VOTER", false, "the node is already a voter"},
    {ErrorCode::kVoterNotFound, "VOTER_NOT_FOUND", false, "there is no such voter"},
    {ErrorCode::kInvalidRegularExpression, "INVALID_REGULAR_EXPRESSION", false,
     "the regular expression is invalid"},
    {ErrorCode::kRebootstrapRequired, "REBOOTSTRAP_REQUIRED", false,
     "the client must reconnect to its bootstrap servers"},
    {ErrorCode::kStreamsInvalidTopology, "STREAMS_INVALID_TOPOLOGY", false,
     "the topology is invalid"},
    {ErrorCode::kStreamsInvalidTopologyEpoch, "STREAMS_INVALID_TOPOLOGY_EPOCH", false,
     "the topology epoch is invalid"},
    {ErrorCode::kStreamsTopologyFenced, "STREAMS_TOPOLOGY_FENCED", false,
     "the topology is older than the group's"},
    {ErrorCode::kShareSessionLimitReached, "SHARE_SESSION_LIMIT_REACHED", true,
     "the share session limit is reached"},
};
constexpr int kFirst = static_cast<int>(kRows[0].code);

constexpr bool in_order() {
  for (std::size_t i = 0; i < std::size(kRows); ++i)
    if (static_cast<int>(kRows[i].code) != kFirst + static_cast<int>(i)) return false;
  return true;
}
static_assert(in_order());

const Row* find(ErrorCode code) {
  const int at = static_cast<int>(code) - kFirst;
  if (at < 0 || at >= static_cast<int>(std::size(kRows))) return nullptr;
  return &kRows[static_cast<std::size_t>(at)];
}

/// Which Errc stands for which code, there and back: the first row that fits.
struct Pair {
  Errc errc;
  ErrorCode code;
};
constexpr std::array kPairs = {
    // The code does not tell a full disk from a failing one. A follower must wait for space, so it
    // waits for both, as it does on a cluster.
    Pair{Errc::kNoSpace, ErrorCode::kKafkaStorageError},
    Pair{Errc::kIo, ErrorCode::kKafkaStorageError},
    // A disk that lets us do nothing; who may do what is checked before.
    Pair{Errc::kDenied, ErrorCode::kKafkaStorageError},
    // Damage of our own files. A batch that came in damaged is kCorruptMessage.
    Pair{Errc::kCorrupt, ErrorCode::kKafkaStorageError},
    Pair{Errc::kNotFound, ErrorCode::kUnknownTopicOrPartition},
    Pair{Errc::kDeleted, ErrorCode::kUnknownTopicOrPartition},
    Pair{Errc::kExists, ErrorCode::kTopicAlreadyExists},
    Pair{Errc::kConflict, ErrorCode::kNotLeaderOrFollower},
    Pair{Errc::kOutOfRange, ErrorCode::kOffsetOutOfRange},
    Pair{Errc::kUnsupported, ErrorCode::kUnsupportedVersion},
    Pair{Errc::kInvalid, ErrorCode::kInvalidRequest},
    Pair{Errc::kTooLarge, ErrorCode::kMessageTooLarge},
    Pair{Errc::kTimeout, ErrorCode::kRequestTimedOut},
    Pair{Errc::kCancelled, ErrorCode::kRequestTimedOut},
    Pair{Errc::kUsage, ErrorCode::kInvalidRequest},
    // From here on only back.
    Pair{Errc::kCorrupt, ErrorCode::kCorruptMessage},
    Pair{Errc::kNotFound, ErrorCode::kUnknownTopicId},
    Pair{Errc::kNotFound, ErrorCode::kGroupIdNotFound},
    Pair{Errc::kNotFound, ErrorCode::kUnknownMemberId},
    Pair{Errc::kNotFound, ErrorCode::kTransactionalIdNotFound},
    Pair{Errc::kNotFound, ErrorCode::kResourceNotFound},
    Pair{Errc::kNotFound, ErrorCode::kLogDirNotFound},
    Pair{Errc::kDeleted, ErrorCode::kInconsistentTopicId},
    Pair{Errc::kExists, ErrorCode::kDuplicateResource},
    Pair{Errc::kConflict, ErrorCode::kNonEmptyGroup},
    Pair{Errc::kConflict, ErrorCode::kGroupSubscribedToTopic},
    Pair{Errc::kConflict, ErrorCode::kRebalanceInProgress},
    Pair{Errc::kConflict, ErrorCode::kIllegalGeneration},
    Pair{Errc::kConflict, ErrorCode::kFencedInstanceId},
    Pair{Errc::kConflict, ErrorCode::kFencedMemberEpoch},
    Pair{Errc::kConflict, ErrorCode::kFencedLeaderEpoch},
    Pair{Errc::kConflict, ErrorCode::kProducerFenced},
    Pair{Errc::kConflict, ErrorCode::kInvalidProducerEpoch},
    Pair{Errc::kConflict, ErrorCode::kConcurrentTransactions},
    Pair{Errc::kConflict, ErrorCode::kNotCoordinator},
    Pair{Errc::kConflict, ErrorCode::kNotController},
    Pair{Errc::kDenied, ErrorCode::kTopicAuthorizationFailed},
    Pair{Errc::kDenied, ErrorCode::kGroupAuthorizationFailed},
    Pair{Errc::kDenied, ErrorCode::kClusterAuthorizationFailed},
    Pair{Errc::kDenied, ErrorCode::kTransactionalIdAuthorizationFailed},
    Pair{Errc::kLoginRefused, ErrorCode::kSaslAuthenticationFailed},
    Pair{Errc::kDenied, ErrorCode::kPolicyViolation},
    Pair{Errc::kUnsupported, ErrorCode::kUnsupportedCompressionType},
    Pair{Errc::kUnsupported, ErrorCode::kUnsupportedForMessageFormat},
    Pair{Errc::kUnsupported, ErrorCode::kUnsupportedSaslMechanism},
    Pair{Errc::kTooLarge, ErrorCode::kRecordListTooLarge},
    Pair{Errc::kTooLarge, ErrorCode::kOffsetMetadataTooLarge},
    Pair{Errc::kTooLarge, ErrorCode::kInvalidCommitOffsetSize},
    Pair{Errc::kTooLarge, ErrorCode::kGroupMaxSizeReached},
    Pair{Errc::kInvalid, ErrorCode::kInvalidTopic},
    Pair{Errc::kInvalid, ErrorCode::kInvalidPartitions},
    Pair{Errc::kInvalid, ErrorCode::kInvalidReplicationFactor},
    Pair{Errc::kInvalid, ErrorCode::kInvalidReplicaAssignment},
    Pair{Errc::kInvalid, ErrorCode::kInvalidConfig},
    Pair{Errc::kInvalid, ErrorCode::kInvalidGroupId},
    Pair{Errc::kInvalid, ErrorCode::kInvalidTimestamp},
    Pair{Errc::kInvalid, ErrorCode::kInvalidRecord},
};

}  // namespace

std::string_view error_name(ErrorCode code) {
  const Row* row = find(code);
  return row == nullptr ? "UNKNOWN" : row->name;
}

std::string_view error_text(ErrorCode code) {
  const Row* row = find(code);
  return row == nullptr ? "the broker returned an unknown error code" : row->text;
}

bool is_retriable(ErrorCode code) {
  const Row* row = find(code);
  return row != nullptr && row->retriable;
}

ErrorCode error_code_of(const Error& error) {
  const auto* pair = std::ranges::find(kPairs, error.code, &Pair::errc);
  return pair == kPairs.end() ? ErrorCode::kUnknownServerError : pair->code;
}

Errc errc_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::kNotLeaderOrFollower:
    case ErrorCode::kFencedLeaderEpoch:
    case ErrorCode::kNotCoordinator:
    case ErrorCode::kNotController:
    case ErrorCode::kConcurrentTransactions:
      return Errc::kUnreachable;
    case ErrorCode::kProducerFenced:
    case ErrorCode::kInvalidProducerEpoch:
      return Errc::kFenced;
    case ErrorCode::kInvalidProducerIdMapping:
    case ErrorCode::kInvalidTxnState:
    case ErrorCode::kUnknownProducerId:
    case ErrorCode::kOutOfOrderSequenceNumber:
    case ErrorCode::kTransactionAbortable:
      return Errc::kProducerLost;
    case ErrorCode::kKafkaStorageError:  // no space on this machine would cure it
      return Errc::kIo;
    default:
      return local_errc_of(code);
  }
}

Errc local_errc_of(ErrorCode code) {
  if (code != ErrorCode::kUnknownServerError) {
    const auto* pair = std::ranges::find(kPairs, code, &Pair::code);
    if (pair != kPairs.end()) return pair->errc;
    if (is_retriable(code)) return Errc::kTimeout;  // it did not become so in the time there was
  }
  return Errc::kIo;
}

Error error_of(ErrorCode code, std::string_view subject, std::string_view message) {
  return {errc_of(code), 0,
          fmt::format("{}: {} ({} {})", subject, message.empty() ? error_text(code) : message,
                      error_name(code), static_cast<int>(code))};
}

Error local_error_of(ErrorCode code, std::string_view subject, std::string_view message) {
  Error error = error_of(code, subject, message);
  error.code = local_errc_of(code);
  return error;
}

}  // namespace spool::kafka

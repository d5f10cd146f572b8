#include "client/txn_calls.h"

#include <chrono>
#include <map>
#include <thread>

#include <fmt/format.h>

#include "protocol/messages/coordinator.h"
#include "protocol/messages/producers.h"
#include "protocol/messages/txn.h"
#include "protocol/rebalance_errors.h"

namespace spool::client {

using kafka::ErrorCode;
using kafka::TxnProducer;

namespace {

/// With this version the epoch rises at each end.
constexpr std::int16_t kEndRaisesEpoch = 5;
constexpr std::chrono::milliseconds kPause{20};
/// A server that writes markers says that it is busy meanwhile.
constexpr int kBusyAttempts = 1500;

Error refusal(ErrorCode code, const std::string& id) {
  return kafka::local_error_of(code, fmt::format("transaction of '{}'", id));
}

bool is_busy(ErrorCode code) {
  return code == ErrorCode::kConcurrentTransactions ||
         code == ErrorCode::kCoordinatorLoadInProgress;
}

/// Runs `ask`, which gives the server's error, until the server is not busy any more.
template <class Ask>
Result<ErrorCode> patiently(const Ask& ask) {
  for (int attempt = 1;; ++attempt) {
    TRY_ASSIGN(const ErrorCode code, ask());
    if (!is_busy(code) || attempt == kBusyAttempts) return code;
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace

Result<TxnProducer> begin_producer(Connection& server, const std::string& id,
                                   std::int32_t timeout_ms) {
  kafka::InitProducerIdRequest request;
  request.transactional_id = id;
  request.transaction_timeout_ms = timeout_ms;
  TxnProducer out;
  const auto ask = [&]() -> Result<ErrorCode> {
    TRY_ASSIGN(const auto told, server.call<kafka::InitProducerIdResponse>(request));
    out = {told.producer_id, told.producer_epoch};
    return told.error_code;
  };
  TRY_ASSIGN(const ErrorCode code,
             ask_coordinator(server, kafka::kTransactionKey, id, [&] { return patiently(ask); }));
  if (code == ErrorCode::kNotCoordinator)
    return fail(Errc::kConflict,
                "another node is the transaction coordinator, which only a Kafka client or a newly "
                "started spool command can reach");
  if (code != ErrorCode::kNone) return fail(refusal(code, id));
  return out;
}

Result<void> fence_transaction(Connection& server, const std::string& id) {
  constexpr std::int32_t kFencingTimeoutMs = 60'000;
  TRY(begin_producer(server, id, kFencingTimeoutMs));
  return {};
}

Result<TxnProducer> end_transaction(Connection& server, const std::string& id,
                                    const TxnProducer& producer, bool commit) {
  if (server.version_of(kafka::ApiKey::kEndTxn) < kEndRaisesEpoch)
    return fail(Errc::kUnsupported, "the broker is too old to support these transactions",
                {"upgrade it"});
  kafka::EndTxnRequest request;
  request.transactional_id = id;
  request.producer_id = producer.id;
  request.producer_epoch = producer.epoch;
  request.committed = commit;
  TxnProducer out;
  TRY_ASSIGN(const ErrorCode code, patiently([&]() -> Result<ErrorCode> {
               TRY_ASSIGN(const auto told, server.call<kafka::EndTxnResponse>(request));
               out = {told.producer_id, told.producer_epoch};
               return told.error_code;
             }));
  if (code == ErrorCode::kNone) return out;
  Error error = refusal(code, id);
  if (code == ErrorCode::kInvalidTxnState || code == ErrorCode::kProducerFenced ||
      code == ErrorCode::kInvalidProducerEpoch || code == ErrorCode::kInvalidProducerIdMapping)
    error.code = Errc::kConflict;
  return fail(std::move(error));
}

Result<void> commit_offsets_in(Connection& server, const std::string& id,
                               const TxnProducer& producer, const Committing& who,
                               const std::vector<OffsetChange>& changes) {
  kafka::TxnOffsetCommitRequest request;
  request.transactional_id = id;
  request.group_id = who.group;
  request.producer_id = producer.id;
  request.producer_epoch = producer.epoch;
  request.generation_id = who.generation;
  request.member_id = who.member_id;
  std::map<std::string, std::size_t> places;
  for (const OffsetChange& c : changes) {
    if (!c.offset) continue;
    const auto [place, is_new] = places.try_emplace(c.at.topic, request.topics.size());
    if (is_new) request.topics.push_back({c.at.topic, {}});
    request.topics[place->second].partitions.push_back(
        {c.at.partition.value(), c.offset->value(), c.leader_epoch.value(), c.metadata});
  }
  TRY_ASSIGN(const ErrorCode code, patiently([&]() -> Result<ErrorCode> {
               TRY_ASSIGN(const auto told, server.call<kafka::TxnOffsetCommitResponse>(request));
               for (const auto& t : told.topics)
                 for (const auto& p : t.partitions)
                   if (p.error_code != ErrorCode::kNone) return p.error_code;
               return ErrorCode::kNone;
             }));
  switch (kafka::means_rebalance(code) ? ErrorCode::kRebalanceInProgress : code) {
    case ErrorCode::kNone:
      return {};
    case ErrorCode::kGroupIdNotFound:
    case ErrorCode::kRebalanceInProgress:
    case ErrorCode::kCoordinatorNotAvailable:
    case ErrorCode::kNotCoordinator:
      return fail(Errc::kRebalancing, fmt::format("group '{}' is rebalancing", who.group));
    case ErrorCode::kUnknownTopicOrPartition:
      return fail(Errc::kDeleted, fmt::format("group '{}': the topic was deleted", who.group));
    default:
      return fail(kafka::local_error_of(code, fmt::format("group '{}'", who.group)));
  }
}

}  // namespace spool::client

#include "client/cluster/native_transactions.h"

#include <list>

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "group/partition_metadata.h"
#include "protocol/messages/producers.h"
#include "protocol/messages/txn.h"
#include "protocol/messages/txn_admin.h"
#include "protocol/rebalance_errors.h"

namespace spool::remote {
namespace {

using kafka::ErrorCode;
using kafka::TxnProducer;
using kafka::TxnState;

// Later versions are for brokers, or raise the epoch at a commit.
constexpr std::int16_t kAddPartitionsVersion = 3;
constexpr std::int16_t kTxnOffsetsVersion = 3;
constexpr std::int16_t kEndTxnVersion = 3;
constexpr std::int16_t kInitWithEpochVersion = 3;
/// Writing the markers of a transaction takes milliseconds, so that is polled for.
constexpr std::int64_t kMarkersPauseMaxMs = 32;
constexpr std::int64_t kVisibleMs = 5000;
constexpr std::int64_t kVisiblePollMs = 2;
/// A coordinator that has just started may not know a topic yet.
constexpr std::int64_t kUnknownSourceMs = 3000;
constexpr const char* kOffsetsSubject = "cannot commit the group's offsets";

}  // namespace

Error refused_timeout(std::string_view subject) {
  return kafka::error_of(ErrorCode::kInvalidTransactionTimeout, subject,
                         "the transaction timeout exceeds the broker's transaction.max.timeout.ms")
      .with_hint("lower it with -X transaction.timeout.ms=N");
}

/// `check` gives the error code of a response, and the subject for its message.
template <class Response, class Request>
Result<Response> NativeTransactions::call(const Request& request, std::int16_t version_max,
                                          const auto& check, std::string_view group) {
  return session_.retry([&]() -> Result<Response> {
    TRY_ASSIGN(client::Connection* const coordinator, session_.coordinator(id_));
    for (std::int64_t waited = 0;;) {
      TRY(coordinator->send(request, version_max));
      TRY_ASSIGN(auto response, coordinator->receive<Response>());
      const auto [code, what] = check(response);
      if (code != ErrorCode::kConcurrentTransactions || waited > kTellAfterMs) {
        const std::string subject(what);  // a partition, if a topic is denied
        const std::string topic = subject.substr(0, subject.rfind('-'));
        if (code == ErrorCode::kInvalidTransactionTimeout) return fail(refused_timeout(subject));
        // Only metadata tells a deleted topic from one that the coordinator does not know yet.
        if (code == ErrorCode::kUnknownTopicOrPartition && session_.has_topic(topic))
          TRY(session_.refresh(topic));
        TRY(session_.check(code, subject,
                           {on_transactional_id("WRITE", id_), on_group("READ", group),
                            on_topic("WRITE", topic)}));
        return response;
      }
      const std::int64_t pause = std::clamp<std::int64_t>(waited / 2, 1, kMarkersPauseMaxMs);
      TRY(back_off(pause, session_.options().give_up));
      waited += pause;
    }
  });
}

Result<TxnProducer> NativeTransactions::init(std::int32_t timeout_ms,
                                             std::optional<TxnProducer> last) {
  kafka::InitProducerIdRequest request;
  request.transactional_id = id_;
  request.transaction_timeout_ms = timeout_ms;
  TRY_ASSIGN(const client::Connection* const coordinator,
             session_.retry([&] { return session_.coordinator(id_); }));
  if (last && coordinator->version_of(kafka::ApiKey::kInitProducerId) >= kInitWithEpochVersion) {
    request.producer_id = last->id;
    request.producer_epoch = last->epoch;
  }
  const auto check = [](const auto& told) {
    return std::pair(told.error_code, "cannot initialize transactions");
  };
  TRY_ASSIGN(const auto told, call<kafka::InitProducerIdResponse>(request, client::kNewest, check));
  session_.note_producer_id();
  return TxnProducer{told.producer_id, told.producer_epoch};
}

Result<TxnProducer> NativeTransactions::fence() {
  // The user's timeout may be short because transaction.max.timeout.ms is. Those just below the
  // default would read as a count of commits.
  const auto given = number_property(session_.options().settings, "transaction.timeout.ms");
  const auto ms = static_cast<std::int32_t>(given.value_or(INT32_MAX));
  return init(ms < kTransactionTimeoutMs ? std::min(ms, kTransactionTimeoutMs / 2)
                                         : kTransactionTimeoutMs);
}

Result<void> NativeTransactions::add(const TxnProducer& producer,
                                     const std::set<TopicPartition>& partitions) {
  kafka::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = id_;
  request.v3_and_below_producer_id = producer.id;
  request.v3_and_below_producer_epoch = producer.epoch;
  auto& topics = request.v3_and_below_topics;
  for (const TopicPartition& at : partitions) {
    if (topics.empty() || topics.back().name != at.topic) topics.push_back({at.topic, {}});
    topics.back().partitions.push_back(at.partition.value());
  }
  const auto check = [](const auto& told) {
    for (const auto& topic : told.results_by_topic_v3_and_below)
      for (const auto& p : topic.results_by_partition)
        if (p.partition_error_code != ErrorCode::kNone &&
            p.partition_error_code != ErrorCode::kOperationNotAttempted)
          return std::pair(p.partition_error_code,
                           fmt::format("{}-{}", topic.name, p.partition_index));
    return std::pair(ErrorCode::kNone, std::string());
  };
  TRY(call<kafka::AddPartitionsToTxnResponse>(request, kAddPartitionsVersion, check));
  return {};
}

Result<void> NativeTransactions::add_group(const TxnProducer& producer, const std::string& group) {
  const kafka::AddOffsetsToTxnRequest request{id_, producer.id, producer.epoch, group};
  const auto check = [](const auto& told) { return std::pair(told.error_code, kOffsetsSubject); };
  TRY(call<kafka::AddOffsetsToTxnResponse>(request, kTxnOffsetsVersion, check, group));
  return {};
}

Result<void> NativeTransactions::commit_offsets(const TxnProducer& producer,
                                                const GroupCommit& commit) {
  const GroupIdentity& member = commit.member;
  kafka::TxnOffsetCommitRequest request{id_,
                                        member.group,
                                        producer.id,
                                        producer.epoch,
                                        member.generation,
                                        member.member_id,
                                        member.instance_id,
                                        {}};
  std::list<std::string> texts;  // The request only has views of them.
  for (const auto& [at, offset] : commit.offsets) {
    texts.push_back(partition_metadata(commit.metadata, at));
    if (request.topics.empty() || request.topics.back().name != at.topic)
      request.topics.push_back({at.topic, {}});
    request.topics.back().partitions.push_back(
        {at.partition.value(), offset.value(), -1, texts.back()});
  }
  const std::int64_t began = steady_ms();
  const auto check = [&](ErrorCode code, std::string_view topic) {
    auto checked = session_.check(code, kOffsetsSubject,
                                  {on_group("READ", member.group), on_topic("READ", topic),
                                   on_transactional_id("WRITE", id_)});
    if (kafka::means_rebalance(code)) checked.error().code = Errc::kConflict;
    // The topic may have been deleted, which only the consumer can find out.
    if (code == ErrorCode::kUnknownTopicOrPartition && steady_ms() - began > kUnknownSourceMs)
      checked.error().code = Errc::kTimeout;
    return checked;
  };
  return session_.retry([&]() -> Result<void> {
    TRY_ASSIGN(client::Connection* const coordinator, session_.group_coordinator(member.group));
    TRY(coordinator->send(request, kTxnOffsetsVersion));
    TRY_ASSIGN(const auto told, coordinator->receive<kafka::TxnOffsetCommitResponse>());
    for (const auto& topic : told.topics)
      for (const auto& p : topic.partitions)
        if (p.error_code != ErrorCode::kNone) return check(p.error_code, topic.name);
    return {};
  });
}

Result<void> NativeTransactions::end(const TxnProducer& producer, bool commit) {
  kafka::EndTxnRequest request;
  request.transactional_id = id_;
  request.producer_id = producer.id;
  request.producer_epoch = producer.epoch;
  request.committed = commit;
  const auto check = [&](const auto& told) {
    return std::pair(told.error_code,
                     commit ? "cannot commit the transaction" : "cannot abort the transaction");
  };
  TRY(call<kafka::EndTxnResponse>(request, kEndTxnVersion, check));
  return {};
}

Result<std::optional<NativeTransactions::Latest>> NativeTransactions::describe() {
  TRY_ASSIGN(const client::Connection* const coordinator,
             session_.retry([&] { return session_.coordinator(id_); }));
  if (coordinator->version_of(kafka::ApiKey::kDescribeTransactions) < 0) return std::nullopt;
  kafka::DescribeTransactionsRequest request;
  request.transactional_ids.push_back(id_);
  const auto code_of = [](const auto& told) {
    const auto& all = told.transaction_states;
    return all.empty() ? ErrorCode::kTransactionalIdNotFound : all.front().error_code;
  };
  const auto check = [&](const auto& told) {
    return std::pair(is_passing(code_of(told)) ? code_of(told) : ErrorCode::kNone,
                     "cannot describe the transaction");
  };
  TRY_ASSIGN(const auto told,
             call<kafka::DescribeTransactionsResponse>(request, client::kNewest, check));
  if (code_of(told) != ErrorCode::kNone) return std::nullopt;
  const auto& row = told.transaction_states.front();
  for (const TxnState state :
       {TxnState::kEmpty, TxnState::kOngoing, TxnState::kPrepareCommit, TxnState::kPrepareAbort,
        TxnState::kCompleteCommit, TxnState::kCompleteAbort})
    if (kafka::txn_state_name(state) == row.transaction_state)
      return Latest{{row.producer_id, row.producer_epoch}, state, row.transaction_timeout_ms};
  return std::nullopt;
}

void NativeTransactions::wait_until_visible(const std::function<void()>& without_describe) {
  for (const std::int64_t end = steady_ms() + kVisibleMs; steady_ms() < end;) {
    const auto latest = describe().value_or(std::nullopt);
    if (!latest) return without_describe();
    if (latest->state != TxnState::kPrepareCommit) return;
    if (!back_off(kVisiblePollMs, session_.options().give_up)) return;
  }
}

}  // namespace spool::remote

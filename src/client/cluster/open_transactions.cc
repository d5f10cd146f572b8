#include "client/cluster/open_transactions.h"

#include <algorithm>
#include <array>
#include <map>

#include <fmt/format.h>

#include "client/txn_calls.h"
#include "protocol/messages/producers.h"
#include "protocol/messages/txn_admin.h"
#include "protocol/txn_record.h"

namespace spool::remote {

namespace {

using client::OpenTransaction;
using kafka::ErrorCode;
using kafka::TxnState;

/// In which a transaction has an end to come.
constexpr std::array kOpenStates{TxnState::kOngoing, TxnState::kPrepareCommit,
                                 TxnState::kPrepareAbort, TxnState::kPrepareEpochFence};

Result<void> add_open(RawTopic& topic, PartitionId partition, std::vector<OpenTransaction>& out) {
  kafka::DescribeProducersRequest request;
  request.topics.push_back({topic.name(), {partition.value()}});
  TRY_ASSIGN(const ErrorCode code,
             topic.ask_leader(partition, [&](client::Connection& leader) -> Result<ErrorCode> {
               TRY_ASSIGN(const auto told, leader.call<kafka::DescribeProducersResponse>(request));
               if (told.topics.size() != 1 || told.topics.front().partitions.size() != 1)
                 return fail(Errc::kIo, "the broker's response is for the wrong partition");
               const auto& row = told.topics.front().partitions.front();
               for (const auto& p : row.active_producers) {
                 if (p.current_txn_start_offset < 0) continue;
                 OpenTransaction& open = out.emplace_back();
                 open.at = {topic.name(), partition};
                 open.producer = {p.producer_id, static_cast<std::int16_t>(p.producer_epoch)};
                 open.coordinator_epoch = p.coordinator_epoch;
                 open.first = Offset(p.current_txn_start_offset);
                 open.since = TimestampMs(p.last_timestamp);
               }
               return row.error_code;
             }));
  return check_code(code, topic.place(partition), {on_topic("READ", topic.name())});
}

/// Of a transactional id whose coordinator is asked: which of the transactions are its.
void note_owner(const kafka::DescribeTransactionsResponse::Transaction& told,
                std::vector<OpenTransaction>& open) {
  const auto state = std::find_if(kOpenStates.begin(), kOpenStates.end(), [&](TxnState s) {
    return kafka::txn_state_name(s) == told.transaction_state;
  });
  if (told.error_code != ErrorCode::kNone || state == kOpenStates.end()) return;
  for (OpenTransaction& t : open) {
    if (t.producer.id != told.producer_id) continue;
    for (const auto& topic : told.topics) {
      const auto& in = topic.partitions;
      if (topic.topic != t.at.topic ||
          std::find(in.begin(), in.end(), t.at.partition.value()) == in.end())
        continue;
      t.id = told.transactional_id;
      t.state = *state;
      if (told.transaction_start_time_ms >= 0)
        t.began = TimestampMs(told.transaction_start_time_ms);
    }
  }
}

Result<void> ask_coordinator(client::Connection& server, std::vector<OpenTransaction>& open) {
  kafka::ListTransactionsRequest list;
  for (const OpenTransaction& t : open)
    list.producer_id_filters.push_back(t.producer.id);
  std::vector<std::string> ids;
  {
    TRY_ASSIGN(const auto told, server.call<kafka::ListTransactionsResponse>(list));
    if (told.error_code != ErrorCode::kNone)
      return fail(kafka::error_of(told.error_code, "transactions"));
    for (const auto& t : told.transaction_states)
      ids.emplace_back(t.transactional_id);
  }
  if (ids.empty()) return {};
  kafka::DescribeTransactionsRequest describe;
  describe.transactional_ids.assign(ids.begin(), ids.end());
  TRY_ASSIGN(const auto told, server.call<kafka::DescribeTransactionsResponse>(describe));
  for (const auto& t : told.transaction_states)
    note_owner(t, open);
  return {};
}

}  // namespace

Result<std::vector<OpenTransaction>> open_transactions(RawTopic& topic,
                                                       const std::vector<PartitionId>& partitions) {
  std::vector<OpenTransaction> out;
  for (const PartitionId p : partitions)
    TRY(add_open(topic, p, out));
  std::sort(out.begin(), out.end(), [](const OpenTransaction& a, const OpenTransaction& b) {
    return std::pair(a.at, a.first) < std::pair(b.at, b.first);
  });
  if (out.empty()) return out;
  TRY(topic.session().ask_coordinators(kafka::kTransactionTopic, [&](client::Connection& server) {
    return ask_coordinator(server, out);
  }));
  return out;
}

Result<void> end_transaction(RawTopic& topic, const OpenTransaction& t) {
  if (t.id.empty()) {
    TRY_ASSIGN(
        const ErrorCode code,
        topic.ask_leader(t.at.partition, [&](client::Connection& leader) -> Result<ErrorCode> {
          TRY(client::abort_hanging(leader, t));
          return ErrorCode::kNone;
        }));
    (void)code;  // an error of the server's is one of the call
    return {};
  }
  // Only its coordinator knows the id.
  bool ended = false;
  const auto fence = [&](client::Connection& server) -> Result<void> {
    if (ended) return {};
    kafka::DescribeTransactionsRequest request;
    request.transactional_ids.push_back(t.id);
    {
      TRY_ASSIGN(const auto told, server.call<kafka::DescribeTransactionsResponse>(request));
      if (told.transaction_states.size() != 1 ||
          told.transaction_states.front().error_code != ErrorCode::kNone)
        return {};
    }
    auto fenced = client::fence_transaction(server, t.id);
    ended = fenced.has_value();
    return fenced;
  };
  TRY(topic.session().ask_coordinators(kafka::kTransactionTopic, fence));
  if (ended) return {};
  return fail(Errc::kConflict, fmt::format("the coordinator of '{}' has just changed", t.id),
              {"try again"});
}

}  // namespace spool::remote

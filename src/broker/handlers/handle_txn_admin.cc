// Looking at transactions: ListTransactions, DescribeTransactions, DescribeProducers.

#include <algorithm>
#include <array>
#include <memory>

#include "broker/handlers/handlers.h"
#include "broker/name_pattern.h"
#include "broker/security/access.h"
#include "broker/txn/txn_service.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

constexpr std::array kStates{TxnState::kEmpty,          TxnState::kOngoing,
                             TxnState::kPrepareCommit,  TxnState::kPrepareAbort,
                             TxnState::kCompleteCommit, TxnState::kCompleteAbort,
                             TxnState::kDead,           TxnState::kPrepareEpochFence};

template <class T>
bool asked_for(const std::vector<T>& filter, const T& value) {
  return filter.empty() || std::ranges::find(filter, value) != filter.end();
}

bool sees_a_transaction(const Context& context) {
  bool found = false;
  context.broker.transactions().look([&](const Transactions& transactions, TxnTime) {
    transactions.each([&](const std::string& id, const TxnRecord&) {
      found = found || has_right(context, right::kDescribeTxn, id);
    });
  });
  return found;
}

kafka::DescribeProducersResponse::Partition producers(const Context& context,
                                                      const TopicAccess& topic,
                                                      std::int32_t number) {
  kafka::DescribeProducersResponse::Partition out;
  out.partition_index = number;
  const auto partition = topic.partition(number);
  if (!partition) {
    out.error_code = topic.missing;
    return out;
  }
  const auto found = [&]() -> Result<std::map<std::int64_t, ProducerEntry>> {
    TRY(partition->open());
    return partition->producers();
  }();
  if (!found) {
    context.broker.log(found.error().message());
    out.error_code = ErrorCode::kKafkaStorageError;
    return out;
  }
  for (const auto& [id, p] : *found)
    out.active_producers.push_back({id, p.epoch, p.last_sequence, p.timestamp.value(),
                                    p.coordinator_epoch, p.first_offset.value()});
  return out;
}

}  // namespace

void handle(const Context& context, const kafka::ListTransactionsRequest& request) {
  kafka::ListTransactionsResponse out;
  for (const std::string_view name : request.state_filters)
    if (std::ranges::none_of(kStates, [&](TxnState s) { return txn_state_name(s) == name; }))
      out.unknown_state_filters.push_back(name);
  NamePattern pattern;
  if (request.transactional_id_pattern && !request.transactional_id_pattern->empty()) {
    // Compiling can be expensive, which a client without rights must not be able to exploit.
    if (acls_apply(context) && !sees_a_transaction(context)) return context.reply(out);
    pattern = compile_name_pattern(*request.transactional_id_pattern).value_or(nullptr);
    if (!pattern) {
      out.error_code = ErrorCode::kInvalidRegularExpression;
      return context.reply(out);
    }
  }
  wire::Scratch scratch;
  context.broker.transactions().look([&](const Transactions& transactions, TxnTime now) {
    transactions.each([&](const std::string& id, const TxnRecord& r) {
      const std::string_view state = txn_state_name(r.state);
      if (!asked_for(request.state_filters, state)) return;
      if (!asked_for(request.producer_id_filters, r.producer.id)) return;
      if (request.duration_filter >= 0 &&
          (!r.started || (now - *r.started).count() <= request.duration_filter))
        return;
      if (!has_right(context, right::kDescribeTxn, id)) return;
      if (pattern && !pattern(id)) return;
      out.transaction_states.push_back({scratch.keep(id), r.producer.id, state});
    });
  });
  context.reply(out);
}

void handle(const Context& context, const kafka::DescribeTransactionsRequest& request) {
  kafka::DescribeTransactionsResponse out;
  wire::Scratch scratch;
  for (const std::string_view id : request.transactional_ids) {
    auto& row = out.transaction_states.emplace_back();
    row.transactional_id = id;
    row.error_code = denial(context, right::kDescribeTxn, id);
  }
  context.broker.transactions().look([&](const Transactions& transactions, TxnTime) {
    for (auto& row : out.transaction_states) {
      if (row.error_code != ErrorCode::kNone) continue;
      const std::string_view id = row.transactional_id;
      const TxnRecord* r = transactions.find(id);
      if (r == nullptr) {
        row.error_code =
            id.empty() ? ErrorCode::kInvalidRequest : ErrorCode::kTransactionalIdNotFound;
        continue;
      }
      row.transaction_state = txn_state_name(r->state);
      row.transaction_timeout_ms = r->timeout_ms;
      row.transaction_start_time_ms = r->started ? r->started->count() : -1;
      row.producer_id = r->producer.id;
      row.producer_epoch = r->producer.epoch;
      for (const TopicPartition& p : r->partitions) {
        if (!has_right(context, right::kDescribeTopic, p.topic)) continue;
        if (row.topics.empty() || row.topics.back().topic != p.topic)
          row.topics.push_back({scratch.keep(p.topic), {}});
        row.topics.back().partitions.push_back(p.partition.value());
      }
    }
  });
  context.reply(out);
}

void handle(const Context& context, const kafka::DescribeProducersRequest& request) {
  std::vector<std::pair<std::string, std::vector<std::int32_t>>> asked;
  for (const auto& t : request.topics)
    asked.emplace_back(t.name, t.partition_indexes);
  // The log may have to be read for it.
  context.broker.workers().run([context, asked = std::move(asked)] {
    kafka::DescribeProducersResponse out;
    for (const auto& [name, partitions] : asked) {
      const TopicAccess topic = access_topic(context, right::kReadTopic, name);
      kafka::DescribeProducersResponse::Topic row;
      row.name = name;
      for (const std::int32_t p : partitions)
        row.partitions.push_back(producers(context, topic, p));
      out.topics.push_back(std::move(row));
    }
    context.reply(out);
  });
}

}  // namespace spool::broker

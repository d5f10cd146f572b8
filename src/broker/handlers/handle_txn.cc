// Transactions as producers drive them: InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn,
// EndTxn; and WriteTxnMarkers, by which an administrator ends what hangs.

#include <algorithm>
#include <atomic>
#include <memory>

#include "broker/group/group_service.h"
#include "broker/handlers/handlers.h"
#include "broker/txn/markers.h"
#include "broker/txn/txn_service.h"

namespace spool::broker {

namespace {

using kafka::ErrorCode;

/// Old clients know one error for both.
ErrorCode fenced_before(const Context& context, std::int16_t version, ErrorCode error) {
  const bool old = context.header.api_version < version;
  return old && error == ErrorCode::kProducerFenced ? ErrorCode::kInvalidProducerEpoch : error;
}

/// Ignores the request's producer ID, as Kafka does. Nothing proves that the ID belongs to this
/// client, and two producers with one ID would have their batches dropped as duplicates.
void init_idempotent(const Context& context) {
  context.broker.metadata().run([context] {
    kafka::InitProducerIdResponse out;
    const auto id = context.broker.metadata().next_producer_id();
    if (id) {
      out.producer_id = *id;
    } else {
      out.error_code = kafka::error_code_of(id.error());
      context.broker.log(id.error().message());
    }
    context.reply(out);
  });
}

/// What one transaction of AddPartitionsToTxn wants, and what it is told.
struct Added {
  std::string id;
  struct Topic {
    std::string name;
    std::vector<std::int32_t> partitions;
  };
  std::vector<Topic> topics;
  std::set<TopicPartition> unknown;
  std::set<TopicPartition> missing;
  ErrorCode error = ErrorCode::kNone;

  [[nodiscard]] ErrorCode error_of(const TopicPartition& at) const {
    if (unknown.contains(at)) return ErrorCode::kUnknownTopicOrPartition;
    if (!unknown.empty()) return ErrorCode::kOperationNotAttempted;
    if (error != ErrorCode::kNone) return error;
    return missing.contains(at) ? ErrorCode::kTransactionAbortable : ErrorCode::kNone;
  }
};
struct Adding {
  std::vector<Added> transactions;
  std::atomic<std::size_t> left{0};
};

void answer(const Context& context, const Adding& adding) {
  kafka::AddPartitionsToTxnResponse out;
  for (const Added& a : adding.transactions) {
    std::vector<kafka::AddPartitionsToTxnResponse::Topic> topics;
    for (const Added::Topic& t : a.topics) {
      kafka::AddPartitionsToTxnResponse::Topic topic;
      topic.name = t.name;
      for (const std::int32_t p : t.partitions)
        topic.results_by_partition.push_back(
            {p, fenced_before(context, 2, a.error_of({t.name, PartitionId(p)}))});
      topics.push_back(std::move(topic));
    }
    if (context.header.api_version < 4) {
      out.results_by_topic_v3_and_below = std::move(topics);
    } else {
      out.results_by_transaction.push_back({a.id, std::move(topics)});
    }
  }
  context.reply(out);
}

/// Asks for one of them; the last one that is told answers the request.
void add(const Context& context, const std::shared_ptr<Adding>& adding, Added& one,
         const TxnProducer& producer, bool only_verify) {
  TxnAdd event;
  event.id = one.id;
  event.producer = producer;
  event.only_verify = only_verify;
  for (const Added::Topic& t : one.topics) {
    const TopicPtr topic = context.broker.topics().find(t.name);
    for (const std::int32_t p : t.partitions) {
      TopicPartition at{t.name, PartitionId(p)};
      if (!topic || !topic->partition(p)) one.unknown.insert(at);
      event.partitions.push_back(std::move(at));
    }
  }
  const auto told = [context, adding, &one](const TxnReply& reply) {
    one.error = reply.error;
    one.missing.insert(reply.missing.begin(), reply.missing.end());
    if (--adding->left == 0) answer(context, *adding);
  };
  if (!one.unknown.empty()) return told({});
  context.broker.transactions().take(std::move(event), told);
}

template <class Topics>
Added wanted(std::string_view id, const Topics& topics) {
  Added out;
  out.id = id;
  for (const auto& t : topics)
    out.topics.push_back({std::string(t.name), t.partitions});
  return out;
}

}  // namespace

void handle(const Context& context, const kafka::InitProducerIdRequest& request) {
  if (!request.transactional_id) return init_idempotent(context);
  TxnInit event;
  event.id = *request.transactional_id;
  event.timeout_ms = request.transaction_timeout_ms;
  if (request.producer_id >= 0 && request.producer_epoch >= 0)
    event.known = TxnProducer{request.producer_id, request.producer_epoch};
  context.broker.metadata().run([context, event = std::move(event)]() mutable {
    context.broker.transactions().init(std::move(event), [context](const TxnReply& reply) {
      kafka::InitProducerIdResponse out;
      out.error_code = fenced_before(context, 4, reply.error);
      if (reply.error == ErrorCode::kNone) {
        out.producer_id = reply.producer.id;
        out.producer_epoch = reply.producer.epoch;
      }
      context.reply(out);
    });
  });
}

void handle(const Context& context, const kafka::AddPartitionsToTxnRequest& request) {
  const auto adding = std::make_shared<Adding>();
  if (context.header.api_version < 4) {
    adding->transactions.push_back(
        wanted(request.v3_and_below_transactional_id, request.v3_and_below_topics));
    adding->left = 1;
    return add(context, adding, adding->transactions.front(),
               {request.v3_and_below_producer_id, request.v3_and_below_producer_epoch}, false);
  }
  if (request.transactions.empty()) return answer(context, *adding);
  for (const auto& t : request.transactions)
    adding->transactions.push_back(wanted(t.transactional_id, t.topics));
  adding->left = request.transactions.size();
  for (std::size_t i = 0; i < request.transactions.size(); ++i) {
    const auto& t = request.transactions[i];
    add(context, adding, adding->transactions[i], {t.producer_id, t.producer_epoch}, t.verify_only);
  }
}

void handle(const Context& context, const kafka::AddOffsetsToTxnRequest& request) {
  const auto tell = [context](ErrorCode error) {
    kafka::AddOffsetsToTxnResponse out;
    out.error_code = fenced_before(context, 2, error);
    context.reply(out);
  };
  if (request.group_id.empty()) return tell(ErrorCode::kInvalidGroupId);
  TxnAdd event;
  event.id = request.transactional_id;
  event.producer = {request.producer_id, request.producer_epoch};
  const auto add = [context, tell, event = std::move(event),
                    group = std::string(request.group_id)]() mutable {
    const auto partition = context.broker.offsets().partition_of(group);
    if (!partition) {
      context.broker.log(partition.error().message());
      return tell(ErrorCode::kCoordinatorNotAvailable);
    }
    event.partitions = {{std::string(kOffsetsTopic), *partition}};
    context.broker.transactions().take(std::move(event),
                                       [tell](const TxnReply& reply) { tell(reply.error); });
  };
  when_made(context, kOffsetsTopic, [context, add] { context.broker.groups().write(add); });
}

void handle(const Context& context, const kafka::EndTxnRequest& request) {
  TxnEnd event;
  event.id = request.transactional_id;
  event.producer = {request.producer_id, request.producer_epoch};
  event.commit = request.committed;
  event.raises_epoch = context.header.api_version >= 5;
  context.broker.transactions().end(std::move(event), [context](const TxnReply& reply) {
    kafka::EndTxnResponse out;
    out.error_code = fenced_before(context, 2, reply.error);
    if (reply.error == ErrorCode::kNone) {
      out.producer_id = reply.producer.id;
      out.producer_epoch = reply.producer.epoch;
    }
    context.reply(out);
  });
}

void handle(const Context& context, const kafka::WriteTxnMarkersRequest& request) {
  struct Marking {
    std::vector<std::shared_ptr<MarkerRun>> runs;
    std::atomic<std::size_t> left{0};
  };
  const auto marking = std::make_shared<Marking>();
  for (const auto& m : request.markers) {
    auto run = std::make_shared<MarkerRun>();
    run->marker = {m.producer_id, m.producer_epoch, m.coordinator_epoch, m.transaction_result};
    for (const auto& t : m.topics)
      for (const std::int32_t p : t.partition_indexes)
        run->at.push_back({std::string(t.name), PartitionId(p)});
    marking->runs.push_back(std::move(run));
  }
  const auto answer = [context, marking] {
    kafka::WriteTxnMarkersResponse out;
    for (const auto& run : marking->runs) {
      kafka::WriteTxnMarkersResponse::Marker marker;
      marker.producer_id = run->marker.producer_id;
      for (std::size_t i = 0; i < run->at.size(); ++i) {
        if (marker.topics.empty() || marker.topics.back().name != run->at[i].topic)
          marker.topics.push_back({run->at[i].topic, {}});
        marker.topics.back().partitions.push_back({run->at[i].partition.value(), run->errors[i]});
      }
      out.markers.push_back(std::move(marker));
    }
    context.reply(out);
  };
  marking->left = marking->runs.size();
  if (marking->runs.empty()) return answer();
  for (const auto& run : marking->runs)
    write_markers(
        context.broker, run, [] {},
        [marking, answer](bool) {
          if (--marking->left == 0) answer();
        });
}

}  // namespace spool::broker

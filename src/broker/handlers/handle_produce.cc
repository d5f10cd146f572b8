// Produce: append now, answer when it is as safe as the client wants it. A partition takes a batch
// of a transaction only when the coordinator has admitted its producer, who is asked about with the
// first one: a newer client leaves it to us to add the partition to its transaction, an older one
// has done that.

#include <atomic>
#include <set>

#include "broker/handlers/handlers.h"
#include "broker/metadata/whereabouts.h"
#include "broker/security/access.h"
#include "broker/txn/txn_service.h"
#include "store/internal_topics.h"

namespace spool::broker {

namespace {

using cluster::ReplicationWindows;
using kafka::ErrorCode;

/// What one partition is told.
struct ProduceRow {
  std::int32_t index = 0;
  std::shared_ptr<Partition> partition;  ///< empty: `missing` says why
  ErrorCode missing = ErrorCode::kUnknownTopicOrPartition;
  Appended appended;
  std::uint64_t question = 0;  ///< by which the partition knows what the coordinator is asked
  ReplicationWindows::Reservation reservation;  ///< until the batch is appended or refused
  bool flush = false;                           ///< acks=1 waits for the local disk
};
struct TopicRows {
  Uuid id;
  std::string name;
  std::vector<ProduceRow> rows;
  bool answered = false;  ///< the request timed out before its batches were appended
};

/// A produce request that waits for disks.
struct Pending {
  std::vector<TopicRows> topics;
  std::vector<ProduceRow*> stored;
  std::vector<std::atomic<bool>> decided;  ///< for each of `stored`: by its ack or by the timeout
  std::atomic<std::size_t> left{0};
  std::optional<net::Loop::TimerId> timer;
};

/// A local command is told the leader epoch too, by which it sees whether a disk has lost
/// something.
void answer(const Context& context, const std::vector<TopicRows>& topics) {
  const bool local = context.broker.is_local(*context.connection);
  kafka::ProduceResponse out;
  out.throttle_time_ms = context.throttle_ms;
  std::set<std::int32_t> leaders;
  std::size_t record_errors = 0;
  for (const TopicRows& t : topics) {
    kafka::ProduceResponse::Topic topic;
    topic.topic_id = t.id;
    topic.name = t.name;
    for (const ProduceRow& r : t.rows) {
      kafka::ProduceResponse::Partition row;
      row.index = r.index;
      row.error_code = r.appended.error;
      row.base_offset = r.appended.base.value();
      row.log_append_time_ms = r.appended.append_time_ms;
      row.log_start_offset = r.appended.log_start.value();
      if (r.appended.error != ErrorCode::kNone) row.error_message = r.appended.message;
      for (const InvalidRecord& invalid : r.appended.invalid_records)
        if (++record_errors <= kInvalidRecordsMax)
          row.record_errors.push_back({invalid.index, invalid.reason});
      if (local) row.current_leader = {context.broker.options().node_id, r.appended.epoch.value()};
      if (r.appended.error == ErrorCode::kNotLeaderOrFollower && r.partition) {
        const cluster::PartitionState now = r.partition->replicas();
        row.current_leader = {now.leader, now.leader_epoch};
        // A local command ends when it is told of another node, and tries again when it is not.
        if (now.leader == cluster::kNobody || now.leader == context.broker.options().node_id)
          row.error_message = std::nullopt;
        leaders.insert(now.leader);
      }
      topic.partition_responses.push_back(std::move(row));
    }
    out.responses.push_back(std::move(topic));
  }
  if (leaders.empty()) return context.reply(out);
  // So that the client need not ask where they are (KIP-951).
  const Whereabouts where(context);
  for (const std::int32_t id : leaders)
    if (const Whereabouts::Node* const n = where.node(id))
      out.node_endpoints.push_back({n->id, n->host, n->port, n->rack});
  context.reply(out);
}

/// As in Kafka, the timeout limits the wait for followers, not for the leader's own disk. Local
/// commands have no retry for it and keep waiting.
bool can_time_out(const Context& context, const kafka::ProduceRequest& request) {
  return request.acks == -1 && context.broker.replication_windows() != nullptr &&
         !context.broker.is_local(*context.connection);
}

Appended replication_timed_out() {
  return refused(
      ErrorCode::kRequestTimedOut,
      "the batch was not replicated within the request's timeout; it may still be committed");
}

void row_decided(const Context& context, const std::shared_ptr<Pending>& pending) {
  if (--pending->left > 0) return;
  if (!pending->timer) return answer(context, pending->topics);
  context.connection->loop().post([context, pending] {
    context.connection->loop().cancel(*pending->timer);
    answer(context, pending->topics);
  });
}

void time_out_rows(const Context& context, const std::shared_ptr<Pending>& pending) {
  for (std::size_t i = 0; i < pending->stored.size(); ++i) {
    ProduceRow& row = *pending->stored[i];
    if (row.partition->replicas().replicas.size() == 1 || pending->decided[i].exchange(true))
      continue;
    row.appended = replication_timed_out();
    row_decided(context, pending);
  }
}

/// Marks the rows that flush.messages or flush.ms want synced before an acks=1 response, and
/// schedules the syncs that no response waits for. Returns whether any row is marked.
bool apply_flush_configs(const Context& context, std::int16_t acks,
                         std::vector<TopicRows>& topics) {
  bool any = false;
  for (TopicRows& t : topics)
    for (ProduceRow& r : t.rows) {
      if (r.appended.error != ErrorCode::kNone) continue;
      const auto delay_ms = r.partition->flush_delay_ms(r.appended.upto);
      if (!delay_ms) continue;
      if (*delay_ms > 0) {
        context.connection->loop().after(*delay_ms, [weak = std::weak_ptr(r.partition)] {
          if (const auto partition = weak.lock()) partition->flush();
        });
      } else if (acks == 0) {
        r.partition->wait_for_disk(r.appended.upto, [](bool) {});
      } else {
        any = r.flush = true;
      }
    }
  return any;
}

/// Answers when all that was stored is on disk; what cannot be told so is told as failed.
void answer_from_disk(const Context& context, const kafka::ProduceRequest& request,
                      std::vector<TopicRows> topics) {
  const auto pending = std::make_shared<Pending>();
  pending->topics = std::move(topics);
  std::vector<ProduceRow*>& stored = pending->stored;
  for (TopicRows& t : pending->topics)
    for (ProduceRow& r : t.rows)
      if (r.appended.error == ErrorCode::kNone && (request.acks == -1 || r.flush))
        stored.push_back(&r);
  if (stored.empty()) return answer(context, pending->topics);
  pending->left = stored.size();
  if (can_time_out(context, request)) {
    pending->decided = std::vector<std::atomic<bool>>(stored.size());
    const std::int64_t waited_ms = (RequestTimes::now_us() - context.began_us) / 1000;
    pending->timer =
        context.connection->loop().after(std::max<std::int64_t>(request.timeout_ms - waited_ms, 0),
                                         [context, pending] { time_out_rows(context, pending); });
  }
  for (std::size_t i = 0; i < stored.size(); ++i) {
    ProduceRow* const row = stored[i];
    const auto done = [context, pending, row, i](bool ok) {
      if (pending->timer && pending->decided[i].exchange(true)) return;
      if (!ok) {
        const bool moved = row->partition->standing() == Partition::Standing::kElsewhere;
        const bool few = !moved && !row->flush && !row->partition->enough_in_sync();
        row->appended.error = moved ? ErrorCode::kNotLeaderOrFollower
                              : few ? ErrorCode::kNotEnoughReplicasAfterAppend
                                    : ErrorCode::kKafkaStorageError;
        row->appended.message =
            moved ? "the leader changed before the batch was replicated"
            : few ? "the ISR shrank below min.insync.replicas after the batch was appended"
                  : "the broker could not sync the batch to disk";
        row->appended.base = Offset(-1);
      } else if (row->appended.base < Offset(0)) {
        row->appended.epoch = row->partition->bounds().epoch;
      }
      row_decided(context, pending);
    };
    if (row->flush) {
      row->partition->wait_for_disk(row->appended.upto, done);
      continue;
    }
    row->partition->when_on_disk(row->appended.upto, done,
                                 row->appended.base < Offset(0) ? Epoch(-1) : row->appended.epoch);
  }
}

/// They lie in the frame, or in a copy of it, which is ours to change.
MutableBytes ours(Bytes records) {
  return {const_cast<std::byte*>(records.data()), records.size()};
}

/// A local command that has appended with acks=1 sends no records with acks=all, and is answered
/// when all that is there is on disk: it shares syncs as it does without a server.
Appended append_one(const ProduceRow& row, const kafka::ProduceRequest::Partition& data,
                    std::int16_t acks, Rules rules, std::optional<std::int64_t> look_bytes_max) {
  if (row.missing == ErrorCode::kTopicAuthorizationFailed)
    return refused(row.missing, std::string(kDeniedMessage));
  if (acks < -1 || acks > 1)
    return refused(ErrorCode::kInvalidRequiredAcks, "acks must be 0, 1 or -1");
  if (!row.partition) return refused(row.missing, "the topic or partition does not exist");
  if (const auto own = check_not_state(row.partition->place().topic); !own)
    return refused(ErrorCode::kInvalidTopic, own.error().message());
  if (row.partition->standing() == Partition::Standing::kElsewhere)
    return refused(ErrorCode::kNotLeaderOrFollower,
                   "another node leads the partition, which only a Kafka client or a newly started "
                   "spool command can reach");
  if (acks == -1 && !row.partition->enough_in_sync())
    return refused(ErrorCode::kNotEnoughReplicas,
                   "the partition has fewer in-sync replicas than min.insync.replicas");
  const Bytes* records = std::get_if<Bytes>(&data.records);
  if ((records == nullptr || records->empty()) && rules == Rules::kLocal)
    return row.partition->appended();
  if (records == nullptr || records->empty())
    return refused(ErrorCode::kInvalidRecord, "the request has no records for the partition");
  Appended out = row.partition->append(ours(*records), rules, look_bytes_max);
  if (out.error != ErrorCode::kNone) return out;
  if (row.reservation) row.partition->hold_until_replicated(out.upto, row.reservation);
  Traffic& traffic = row.partition->traffic();
  traffic.bytes_in += static_cast<std::int64_t>(records->size());
  traffic.records_in += BatchHeader::decode(records->data()).count;
  return out;
}

/// A request that goes on when its frame is gone.
struct Kept {
  kafka::ProduceRequest request;
  std::string transactional_id;
  std::vector<Buffer> records;
};

std::shared_ptr<Kept> keep(const kafka::ProduceRequest& request) {
  auto kept = std::make_shared<Kept>();
  kept->request = request;
  if (request.transactional_id) {
    kept->transactional_id = *request.transactional_id;
    kept->request.transactional_id = kept->transactional_id;
  }
  for (auto& t : kept->request.topic_data) {
    t.name = {};
    for (auto& p : t.partition_data) {
      const Bytes* records = std::get_if<Bytes>(&p.records);
      if (records == nullptr) continue;
      Buffer copy(records->size());
      copy.append(*records);
      p.records = copy.bytes();
      kept->records.push_back(std::move(copy));
    }
  }
  return kept;
}

/// Who waits for no reply is told of an error by the end of the connection: it looks then where the
/// partitions are.
void answer_nothing(const Context& context, const std::vector<TopicRows>& topics) {
  for (const TopicRows& t : topics)
    for (const ProduceRow& r : t.rows)
      if (r.appended.error != ErrorCode::kNone) return context.close();
  context.reply_nothing();
}

void finish(const Context& context, const kafka::ProduceRequest& request,
            std::vector<TopicRows> topics) {
  context.connection->allow_pipelining();
  if (!topics.empty() && topics.front().answered) return context.connection->release();
  if (request.acks == -1 || apply_flush_configs(context, request.acks, topics))
    return answer_from_disk(context, request, std::move(topics));
  if (request.acks == 0) return answer_nothing(context, topics);
  answer(context, topics);
}

/// As clients of this request know what the coordinator says.
ErrorCode told(const Context& context, ErrorCode error) {
  switch (error) {
    case ErrorCode::kProducerFenced:
      return ErrorCode::kInvalidProducerEpoch;
    case ErrorCode::kConcurrentTransactions:
    case ErrorCode::kCoordinatorNotAvailable:
      return ErrorCode::kNotEnoughReplicas;  // the client tries again, and asks for no metadata
    case ErrorCode::kInvalidTxnState:
      return context.header.api_version >= 11 ? ErrorCode::kTransactionAbortable : error;
    default:
      return error;
  }
}

TxnProducer producer_of(const kafka::ProduceRequest::Partition& data) {
  const BatchHeader h = BatchHeader::decode(std::get<Bytes>(data.records).data());
  return {h.producer_id, h.producer_epoch};
}

Rules produce_rules(const Context& context) {
  if (context.broker.is_local(*context.connection)) return Rules::kLocal;
  return context.header.api_version >= 12 ? Rules::kEpochPerTransaction : Rules::kClients;
}

/// Appends what was not admitted, now that the coordinator was asked.
void append_rest(const kafka::ProduceRequest& request, std::vector<TopicRows>& topics,
                 const Context& context, const TxnReply& reply) {
  for (std::size_t t = 0; t < topics.size(); ++t)
    for (std::size_t p = 0; p < topics[t].rows.size(); ++p) {
      ProduceRow& row = topics[t].rows[p];
      if (!row.appended.not_admitted) continue;
      const auto& data = request.topic_data[t].partition_data[p];
      const PartitionPlace place = row.partition->place();
      const bool yes =
          reply.error == ErrorCode::kNone &&
          std::ranges::count(reply.missing, TopicPartition{place.topic, place.partition}) == 0;
      row.partition->end_admission(row.question, producer_of(data).epoch, yes);
      if (reply.error == ErrorCode::kNone)
        row.appended = append_one(row, data, request.acks, produce_rules(context), std::nullopt);
      if (!row.appended.not_admitted) continue;
      ErrorCode error = reply.error == ErrorCode::kNone ? row.appended.error : reply.error;
      // The transaction has ended since: the client tries again, and is told of that.
      if (yes) error = ErrorCode::kConcurrentTransactions;
      row.appended.error = told(context, error);
    }
}

void ask_then_append(const Context& context, const std::shared_ptr<Kept>& kept,
                     std::vector<TopicRows> topics) {
  TxnAdd event;
  event.id = kept->transactional_id;
  event.only_verify = context.header.api_version < 12;
  for (std::size_t t = 0; t < topics.size(); ++t)
    for (std::size_t p = 0; p < topics[t].rows.size(); ++p) {
      ProduceRow& row = topics[t].rows[p];
      if (!row.appended.not_admitted) continue;
      const TxnProducer producer = producer_of(kept->request.topic_data[t].partition_data[p]);
      if (event.partitions.empty()) event.producer = producer;
      // A request is of one producer.
      if (producer != event.producer) continue;
      const PartitionPlace place = row.partition->place();
      event.partitions.push_back({place.topic, place.partition});
      row.question = row.partition->begin_admission(producer.id);
    }
  context.broker.transactions().take(
      std::move(event), [context, kept, topics = std::move(topics)](const TxnReply& reply) {
        context.connection->loop().post([context, kept, topics, reply]() mutable {
          append_rest(kept->request, topics, context, reply);
          finish(context, kept->request, std::move(topics));
        });
      });
}

/// With each row and its part of the request.
template <class Request, class F>
void for_each(Request& request, std::vector<TopicRows>& topics, F call) {
  for (std::size_t t = 0; t < topics.size(); ++t)
    for (std::size_t p = 0; p < topics[t].rows.size(); ++p)
      call(topics[t].rows[p], request.topic_data[t].partition_data[p]);
}

void ask_or_finish(const Context& context, const kafka::ProduceRequest& request,
                   std::vector<TopicRows> topics) {
  bool ask = false;
  for_each(request, topics, [&](ProduceRow& row, const auto&) {
    ask = ask || row.appended.not_admitted;
    row.reservation.reset();  // a slow transaction coordinator must not block other producers
  });
  if (ask && request.transactional_id)
    return ask_then_append(context, keep(request), std::move(topics));
  finish(context, request, std::move(topics));
}

/// A small batch can give hundreds of megabytes, packing anew takes its time, and a request may be
/// for more partitions than can be open at once: those are seen to one after the other, in a thread
/// that nobody else waits for. What comes next on the connection does.
void judge_then_append(const Context& context, const std::shared_ptr<Kept>& kept, Rules rules,
                       std::vector<TopicRows> topics) {
  context.broker.judges().run([context, kept, rules, topics = std::move(topics)]() mutable {
    for_each(kept->request, topics, [&](ProduceRow& row, auto& data) {
      if (!row.appended.takes_long) return;
      Buffer repacked;
      if (auto no = row.partition->judge(ours(std::get<Bytes>(data.records)), rules, repacked)) {
        row.appended = *std::move(no);
        return;
      }
      if (repacked.size() > 0) {
        data.records = repacked.bytes();
        kept->records.push_back(std::move(repacked));
      }
      row.appended = append_one(row, data, kept->request.acks, rules, std::nullopt);
    });
    context.connection->loop().post([context, kept, topics = std::move(topics)]() mutable {
      ask_or_finish(context, kept->request, std::move(topics));
    });
  });
}

void append_all(const Context& context, const kafka::ProduceRequest& request,
                std::vector<TopicRows> topics) {
  const Rules rules = produce_rules(context);
  std::int64_t look_bytes_max = Partition::kQuickBytesMax;
  bool judge = false;
  for_each(request, topics, [&](ProduceRow& row, const auto& data) {
    row.appended = append_one(row, data, request.acks, rules, look_bytes_max);
    judge = judge || row.appended.takes_long;
    look_bytes_max -= row.appended.takes_long ? look_bytes_max : row.appended.unpacked_bytes;
  });
  if (judge) return judge_then_append(context, keep(request), rules, std::move(topics));
  ask_or_finish(context, request, std::move(topics));
}

void append_reserved(const Context& context, const kafka::ProduceRequest& request,
                     std::vector<TopicRows> topics, ReplicationWindows::Reservations reservations) {
  auto next = reservations.begin();
  for_each(request, topics,
           [&](ProduceRow& row, const auto&) { row.reservation = std::move(*next++); });
  append_all(context, request, std::move(topics));
}

/// The batches are still appended later, so that those after them find no gap in the sequence.
void time_out_before_append(const Context& context, std::vector<TopicRows>& topics) {
  context.connection->hold();  // until finish(), because this response precedes the append
  for (TopicRows& t : topics) {
    t.answered = true;
    for (ProduceRow& row : t.rows)
      row.appended =
          row.partition ? replication_timed_out() : append_one(row, {}, -1, Rules::kClients, 0);
  }
  answer(context, topics);
}

/// While a request waits for followers to catch up, its connection is not read. That keeps the
/// producer's batches in order and slows it down through TCP flow control, whatever its acks.
void reserve_then_append(const Context& context, const kafka::ProduceRequest& request,
                         std::vector<TopicRows> topics) {
  ReplicationWindows* const windows = context.broker.replication_windows();
  if (windows == nullptr) return append_all(context, request, std::move(topics));
  std::vector<ReplicationWindows::Batch> batches;
  for_each(request, topics, [&](const ProduceRow& row, const auto& data) {
    ReplicationWindows::Batch& batch = batches.emplace_back();
    const Bytes* records = std::get_if<Bytes>(&data.records);
    if (row.partition && records != nullptr && !records->empty())
      batch = {row.partition->window_isr(), static_cast<std::int64_t>(records->size())};
  });
  if (auto reserved = windows->try_reserve(batches))
    return append_reserved(context, request, std::move(topics), std::move(*reserved));
  const auto rows = std::make_shared<std::vector<TopicRows>>(std::move(topics));
  std::optional<net::Loop::TimerId> timer;
  if (can_time_out(context, request))
    timer = context.connection->loop().after(
        request.timeout_ms, [context, rows] { time_out_before_append(context, *rows); });
  windows->reserve(std::move(batches), [context, kept = keep(request), rows,
                                        timer](ReplicationWindows::Reservations granted) {
    context.connection->loop().post(
        [context, kept, rows, timer, space = std::move(granted)]() mutable {
          if (timer) context.connection->loop().cancel(*timer);
          append_reserved(context, kept->request, std::move(*rows), std::move(space));
        });
  });
}

}  // namespace

void handle(const Context& context, const kafka::ProduceRequest& request) {
  std::vector<TopicRows> topics;
  std::vector<std::shared_ptr<Partition>> partitions;
  bool all_open = true;
  for (const auto& t : request.topic_data) {
    TopicRows rows;
    const bool by_id = context.header.api_version >= 13;
    rows.id = t.topic_id;
    rows.name = t.name;
    const TopicAccess found = by_id ? access_topic(context, right::kWriteTopic, t.topic_id)
                                    : access_topic(context, right::kWriteTopic, t.name);
    for (const auto& p : t.partition_data) {
      ProduceRow row;
      row.index = p.index;
      row.partition = found.partition(p.index);
      row.missing = found.missing;
      if (row.partition) {
        all_open = row.partition->takes_appends() && all_open;
        partitions.push_back(row.partition);
      }
      rows.rows.push_back(std::move(row));
    }
    topics.push_back(std::move(rows));
  }
  if (all_open) return reserve_then_append(context, request, std::move(topics));
  const auto kept = keep(request);
  when_open(context, Use::kAppend, std::move(partitions),
            [context, kept, topics = std::move(topics)] {
              reserve_then_append(context, kept->request, topics);
            });
}

}  // namespace spool::broker

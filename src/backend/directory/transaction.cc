#include "backend/directory/transaction.h"

#include <algorithm>
#include <deque>
#include <utility>

#include <fmt/format.h>

#include "backend/directory/local_server.h"
#include "client/produce_calls.h"
#include "client/txn_calls.h"
#include "log/producers.h"
#include "record/marker.h"

namespace spool::client {

using kafka::TxnProducer;
using kafka::TxnRecord;
using kafka::TxnState;

namespace {

/// What a server waits before it aborts a transaction whose producer is gone, and nobody has met
/// it: Kafka's default for a producer. More for what takes long to write, up to what servers allow.
constexpr std::int64_t kTimeoutMs = 60'000;
constexpr std::int64_t kTimeoutMaxMs = 900'000;
constexpr std::int64_t kBytesPerMs = 1000;

bool ended_as_committed(const TxnRecord& r, const TxnProducer& asked) {
  const bool committed =
      r.state == TxnState::kPrepareCommit || r.state == TxnState::kCompleteCommit;
  const bool raised = r.producer.id == asked.id && r.producer.epoch == asked.epoch + 1;
  const bool renewed = r.previous_producer_id == asked.id && r.producer.epoch == 0 &&
                       asked.epoch >= kafka::kTxnEpochMax;
  return committed && (raised || renewed);
}

}  // namespace

Transaction::Transaction(Store& store, const Connection::Options& server, bool synced)
    : store_(store),
      give_up_(server.give_up),
      root_(store.root()),
      synced_(synced),
      files_(store, synced),
      ids_(store.env()),
      locks_(store.env().fs, store.root(), store.env().file_mode),
      server_(store.root(), server),
      held_(store.root()) {}

Result<void> Transaction::hold(const TopicInfo& topic, PartitionId partition, Bytes batch) {
  const TopicPartition at{topic.name, partition};
  const auto [lane, is_new] = lane_of_.try_emplace(at, lanes_.size());
  if (is_new) lanes_.push_back({at, topic.id, 0});
  return held_.add(lane->second, batch);
}

/// The id under which this process writes, as long as it lives.
Result<void> Transaction::take_slot() {
  if (slot_) return {};
  for (std::int32_t slot = 0; slot < (1 << kTxnSlotBits); ++slot) {
    TRY_ASSIGN(const bool got, locks_.try_lock(txn_slot_base() + slot));
    if (!got) continue;
    slot_ = slot;
    id_ = txn_slot_id(slot);
    return {};
  }
  return fail(Errc::kConflict,
              fmt::format("'{}': the limit of {} transactional producers is reached", root_,
                          1 << kTxnSlotBits),
              {"wait for one to finish"});
}

Result<void> Transaction::commit(const Consumed* consumed) {
  if (held_.empty() && (consumed == nullptr || consumed->changes.empty())) return {};
  TRY(take_slot());
  Turns turns(root_, give_up_);
  for (;;) {
    TRY_ASSIGN(const bool before, settle());
    if (before) {
      held_.clear();
      open_ = false;
      return {};
    }
    open_ = true;
    Result<void> done;
    if (consumed == nullptr || !consumed->by_server) done = commit_here(consumed);
    const bool ask =
        consumed != nullptr ? consumed->by_server : !done && done.error().code == Errc::kServed;
    if (ask) {
      TRY(files_.sync());  // releases the partitions of an attempt that the broker interrupted
      done = commit_there(consumed);
    }
    if (done) {
      held_.clear();
      open_ = false;
      return {};
    }
    if (done.error().code != Errc::kUnreachable) return done;
    if (consumed != nullptr)
      return fail(Errc::kRebalancing,
                  fmt::format("group '{}' is rebalancing", consumed->who.group));
    TRY(turns.next(done.error()));
  }
}

Result<bool> Transaction::settle() {
  if (!unknown_) return false;
  Turns turns(root_, give_up_);
  for (;;) {
    TRY_ASSIGN(const bool served, is_served(store_.env().fs, root_));
    if (!served) {
      // Who asked a server that is gone now: what it has not stored it never will.
      TRY_ASSIGN(const TxnLog::Known* const known, files_.log().find(id_));
      const bool committed = known != nullptr && ended_as_committed(known->record, *unknown_);
      if (committed) {
        // It may have died before it wrote the markers, which readers wait for.
        const auto finished = files_.end(id_);
        if (!finished && finished.error().code == Errc::kServed) continue;
        TRY(finished);
      }
      unknown_.reset();
      return committed;
    }
    const auto server = server_.get();
    const auto told = server ? end_transaction(**server, id_, *unknown_, true)
                             : Result<TxnProducer>(fail(server.error()));
    line_ = 0;
    if (told || told.error().code == Errc::kConflict) {
      unknown_.reset();
      return told.has_value();
    }
    server_.drop();
    if (told.error().code != Errc::kUnreachable) return fail(told.error());
    TRY(turns.next(told.error()));
  }
}

Result<void> Transaction::abort() {
  held_.clear();
  if (!std::exchange(open_, false)) return {};
  TRY(settle());
  auto ended = files_.end(id_);
  if (ended || ended.error().code != Errc::kServed) return ended;
  line_ = 0;
  TRY_ASSIGN(Connection* const server, server_.get());
  return fence_transaction(*server, id_);
}

/// Gives the batches of held_ as this attempt writes them.
Result<void> Transaction::each_stamped(
    const std::function<Result<void>(Lane& lane, MutableBytes batch)>& call) {
  for (Lane& lane : lanes_)
    lane.sequence = 0;
  last_written_.clear();
  // By lane: where the limit of open files is small, each partition is opened once.
  return held_.each(HeldBatches::Order::kByLane, [&](std::size_t number, MutableBytes batch) {
    Lane& lane = lanes_[number];
    // Not set_producer(), which would compute the CRC a second time.
    store_be<std::int64_t>(batch.data() + batch_field::kProducerId, producer_.id);
    store_be<std::int16_t>(batch.data() + batch_field::kProducerEpoch, producer_.epoch);
    store_be<std::int32_t>(batch.data() + batch_field::kBaseSequence, lane.sequence);
    set_transactional(batch);
    lane.sequence =
        Producers::sequence_after(lane.sequence, BatchHeader::decode(batch.data()).count);
    return call(lane, batch);
  });
}

/// What the transaction begins with: the producer of the last one, whose end has raised its epoch.
Result<TxnRecord> Transaction::next_record() {
  TRY_ASSIGN(const TxnLog::Known* const known, files_.log().find(id_));
  TxnRecord out = known != nullptr ? known->record : TxnRecord();
  if (known == nullptr || out.producer.epoch >= kafka::kTxnEpochMax) {
    out.previous_producer_id = out.producer.id;
    TRY_ASSIGN(out.producer.id, ids_.next());
    out.producer.epoch = 0;
  }
  out.state = TxnState::kOngoing;
  out.client_version = 0;
  out.updated = files_.now();
  out.started = out.updated;
  out.timeout_ms =
      static_cast<std::int32_t>(std::min(kTimeoutMs + held_.bytes() / kBytesPerMs, kTimeoutMaxMs));
  out.partitions.clear();
  return out;
}

Result<void> Transaction::commit_here(const Consumed* consumed) {
  TRY(store_.env().locks.begin());  // a server's log of transactions need not be read
  TxnLog& log = files_.log();
  TRY(files_.end(id_));
  TRY_ASSIGN(TxnRecord record, next_record());
  held_.each_lane([&](std::size_t lane) { record.partitions.insert(lanes_[lane].at); });
  TRY(files_.create_missing(record.partitions));
  if (consumed != nullptr) {
    TRY_ASSIGN(const PartitionId offsets, consumed->offsets.partition_of(consumed->who.group));
    record.partitions.insert({std::string(kOffsetsTopic), offsets});
  }
  TRY_ASSIGN(const TxnLog::Known* const before, log.find(id_));
  // On disk before anything that it speaks of: a power cut must not leave records in a transaction
  // that nobody knows.
  TRY(log.put(id_, record, before != nullptr ? before->at : Offset(-1), synced_));
  producer_ = record.producer;
  // One batch reaches the disk whole or not at all, so it can share the sync of its marker.
  const bool single = consumed == nullptr && held_.count() == 1 && !before_decision;
  auto written = write_here(record, consumed, single);
  if (written && before_decision) written = before_decision(producer_, last_written_);
  if (!written) {
    // Where this fails, too, the next command does it.
    (void)files_.end(id_);
    return written;
  }
  TRY_ASSIGN(const TxnLog::Known* const ongoing, log.find(id_));
  record.state = TxnState::kPrepareCommit;
  record.client_version = 2;
  ++record.producer.epoch;
  record.updated = files_.now();
  const auto decided = log.put(id_, record, ongoing->at, synced_);
  if (!decided &&
      (decided.error().code == Errc::kServed || decided.error().code == Errc::kConflict))
    return decided;
  if (!decided) {
    Error error = decided.error();
    error.context =
        "the transaction's outcome is unknown until the next transaction starts: " + error.context;
    return fail(std::move(error));
  }
  const auto finished = files_.finish(id_);
  if (!finished && single && synced_) {
    TRY_ASSIGN(Appender* const to, files_.appender(*record.partitions.begin()));
    if (to != nullptr) TRY(to->sync());
  }
  if (!finished && finished.error().code != Errc::kServed)
    store_.env().reporter.warning(
        "the transaction is committed, but not visible until the next transaction starts: " +
        finished.error().message());
  return {};
}

/// All that the transaction has, up to the decision.
Result<void> Transaction::write_here(const TxnRecord& record, const Consumed* consumed,
                                     bool single) {
  TRY_ASSIGN(const TxnLog::Known* const known, files_.log().find(id_));
  const Offset ongoing = known->at;
  const auto still = [&]() -> Result<void> {
    TRY_ASSIGN(const TxnLog::Known* const newest, files_.log().find(id_));
    if (newest != nullptr && newest->at == ongoing) return {};
    return fail(Errc::kConflict, "the transaction was aborted by another process");
  };
  const auto appended = each_stamped([&](Lane& lane, MutableBytes batch) -> Result<void> {
    TRY_ASSIGN(Appender* const to, files_.appender(lane.at));
    if (to == nullptr || to->place().topic_id != lane.topic_id)
      return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", lane.at.topic));
    TRY_ASSIGN(const Appender::Appended at, to->append(batch, still));
    last_written_[lane.at] = at.last;
    return {};
  });
  TRY(appended);
  if (!single) TRY(files_.sync());
  if (consumed == nullptr) return {};
  TRY_ASSIGN(const PartitionId offsets, consumed->offsets.partition_of(consumed->who.group));
  consumed->offsets.admit(offsets, record.producer.id, record.producer.epoch);
  TRY(consumed->offsets.commit_in_transaction(consumed->who.group, record.producer.id,
                                              record.producer.epoch, consumed->changes));
  // Asked now, and not before: a reset that comes later has its offsets behind ours, and those
  // count, whenever this transaction ends.
  TRY_ASSIGN(const std::int32_t generation, consumed->offsets.generation(consumed->who.group));
  if (generation != consumed->who.generation)
    return fail(
        Errc::kConflict,
        fmt::format(
            "cannot commit: group '{}' was reset by another process (generation {}, was {})",
            consumed->who.group, generation, consumed->who.generation),
        {"restart the consumer"});
  return consumed->still ? consumed->still() : Result<void>();
}

Result<void> Transaction::commit_there(const Consumed* consumed) {
  TRY_ASSIGN(Connection* const server, server_.get());
  const auto is_silent = [](const Error& error) {
    return error.code == Errc::kUnreachable || error.code == Errc::kCancelled;
  };
  const auto lost = [&](const Error& error) {
    if (is_silent(error)) server_.drop();  // its reply may still come
    line_ = 0;
    return fail(error);
  };
  if (line_ != server_.number()) {
    const auto told = begin_producer(*server, id_,
                                     static_cast<std::int32_t>(std::min(
                                         kTimeoutMs + held_.bytes() / kBytesPerMs, kTimeoutMaxMs)));
    if (!told) return lost(told.error());
    producer_ = *told;
    line_ = server_.number();
  }
  auto written = write_there(*server, consumed);
  if (written && before_decision) written = before_decision(producer_, last_written_);
  if (!written) {
    // Replies that are still to come would be taken for this one's.
    server_.drop();
    if (const auto again = server_.get()) (void)end_transaction(**again, id_, producer_, false);
    return lost(written.error());
  }
  unknown_ = producer_;
  const auto ended = end_transaction(*server, id_, producer_, true);
  if (!ended) {
    if (!is_silent(ended.error())) unknown_.reset();
    return lost(ended.error());
  }
  unknown_.reset();
  producer_ = *ended;
  return {};
}

Result<void> Transaction::write_there(Connection& server, const Consumed* consumed) {
  struct Sent {
    PartitionPlace place;
    std::int32_t last_offset_delta = 0;
  };
  std::deque<Sent> under_way;
  const auto receive = [&]() -> Result<void> {
    const auto& [place, delta] = under_way.front();
    TRY_ASSIGN(const auto stored, receive_produced(server, place));
    last_written_[{place.topic, place.partition}] = Offset(stored.base_offset) + delta;
    under_way.pop_front();
    return {};
  };
  const auto sent = each_stamped([&](Lane& lane, MutableBytes batch) -> Result<void> {
    if (under_way.size() >= Producers::kBatchesMax) TRY(receive());
    PartitionPlace place;
    place.topic = lane.at.topic;
    place.partition = lane.at.partition;
    place.topic_id = lane.topic_id;
    const std::int16_t acks = synced_ ? -1 : 1;
    TRY(send_produce(server, place, Bytes(batch), acks, id_));
    under_way.push_back({std::move(place), BatchHeader::decode(batch.data()).last_offset_delta});
    return {};
  });
  TRY(sent);
  while (!under_way.empty())
    TRY(receive());
  if (consumed == nullptr) return {};
  return commit_offsets_in(server, id_, producer_, consumed->who, consumed->changes);
}

}  // namespace spool::client

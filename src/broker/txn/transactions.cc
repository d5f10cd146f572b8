#include "broker/txn/transactions.h"

#include <algorithm>

#include "base/check.h"

namespace spool::broker {

using kafka::ErrorCode;

namespace {

/// Requests that wait for one id.
constexpr std::size_t kWaitingMax = 64;
/// The TxnRecord::client_version after a timeout. No EndTxn sets this value, in Kafka or here.
constexpr std::int16_t kVersionAfterTimeout = 1;
/// In the state Empty, the same value says that the last producer itself asked for the epoch.
constexpr std::int16_t kVersionAfterOwnInit = 1;

TxnReply refusal(TxnToken token, ErrorCode error) {
  TxnReply reply;
  reply.token = token;
  reply.error = error;
  return reply;
}

TxnToken token_of(const TxnEvent& event) {
  return std::visit([](const auto& e) { return e.token; }, event);
}

/// Whether the record's producer is the direct successor of `before`: the next epoch, or a new ID
/// after the last epoch.
bool succeeds(const TxnRecord& r, const TxnProducer& before) {
  if (before.id == r.producer.id) return before.epoch + 1 == r.producer.epoch;
  return before.id == r.previous_producer_id && before.epoch >= kafka::kTxnEpochMax &&
         r.producer.epoch == 0;
}

/// Whether the last change of the record was an EndTxn of `producer` that raised its epoch. A
/// replacement, a timeout and the next transaction all reset the client version.
bool was_raised_by_end(const TxnRecord& r, const TxnProducer& producer) {
  return r.client_version >= 2 && r.completed() && succeeds(r, producer);
}

/// Whether the last change of the record was an InitProducerId of `producer` itself. Unlike
/// Entry::reinitialized, this outlasts a restart or a new coordinator.
bool was_raised_by_own_init(const TxnRecord& r, const TxnProducer& producer) {
  return r.client_version == kVersionAfterOwnInit && r.state == TxnState::kEmpty &&
         succeeds(r, producer);
}

/// Whether a timeout has aborted the transaction of `producer`, and no producer has replaced it.
bool was_raised_by_timeout(const TxnRecord& r, const TxnProducer& producer) {
  return r.client_version == kVersionAfterTimeout && r.state == TxnState::kCompleteAbort &&
         succeeds(r, producer);
}

}  // namespace

void Transactions::load(const std::string& id, TxnRecord record, TxnTime now, TxnActions& out) {
  const auto [it, is_new] = entries_.try_emplace(id);
  if (!is_new) return;
  it->second.record = std::move(record);
  if (it->second.record.prepared()) begin_markers(it->second, id, out);
  settle(it, now, out);
}

void Transactions::unload() {
  entries_.clear();
  tickets_.clear();
  wakes_.clear();
}

/// While something is under way it may be the last epoch's end, or the id's.
bool Transactions::needs_id(const TxnInit& event) const {
  const auto it = entries_.find(event.id);
  return it == entries_.end() || it->second.phase != Phase::kIdle ||
         it->second.record.producer.epoch >= kafka::kTxnEpochMax - 1;
}

void Transactions::take(TxnEvent event, TxnTime now, TxnActions& out) {
  const std::string id = std::visit([](const auto& e) { return e.id; }, event);
  const TxnToken token = token_of(event);
  if (id.empty()) {
    out.emplace_back(refusal(token, ErrorCode::kInvalidRequest));
    return;
  }
  auto it = entries_.find(id);
  if (it == entries_.end()) {
    if (!std::holds_alternative<TxnInit>(event)) {
      out.emplace_back(refusal(token, ErrorCode::kInvalidProducerIdMapping));
      return;
    }
    it = entries_.try_emplace(id).first;
  }
  Entry& entry = it->second;
  // Nobody knows for how long a disk refuses, so that the client had better ask again.
  if (entry.phase == Phase::kPausing || entry.waiting.size() >= kWaitingMax) {
    out.emplace_back(refusal(token, ErrorCode::kConcurrentTransactions));
    return;
  }
  entry.waiting.push_back(std::move(event));
  settle(it, now, out);
}

void Transactions::settle(Map::iterator it, TxnTime now, TxnActions& out) {
  Entry& entry = it->second;
  while (entry.phase == Phase::kIdle && !entry.waiting.empty()) {
    TxnEvent event = std::move(entry.waiting.front());
    entry.waiting.pop_front();
    std::visit([&](auto& e) { handle(entry, it->first, e, now, out); }, event);
  }
  // Nothing of it was ever stored.
  if (entry.phase == Phase::kIdle && entry.record.producer.epoch < 0) {
    if (entry.wake_at) wakes_.erase({*entry.wake_at, it->first});
    entries_.erase(it);
    return;
  }
  arm(it);
}

void Transactions::handle(Entry& entry, const std::string& id, TxnInit& event, TxnTime now,
                          TxnActions& out) {
  const TxnRecord& r = entry.record;
  const auto refuse = [&](ErrorCode error) { out.emplace_back(refusal(event.token, error)); };
  if (event.timeout_ms <= 0 || TxnTime(event.timeout_ms) > config_.max_timeout)
    return refuse(ErrorCode::kInvalidTransactionTimeout);
  const bool is_new = r.producer.epoch < 0;
  if (event.known && !is_new) {
    // The producer has missed the response that raised its epoch, and was not replaced since.
    if (*event.known == entry.reinitialized || was_raised_by_end(r, *event.known) ||
        was_raised_by_own_init(r, *event.known)) {
      out.emplace_back(TxnReply{event.token, ErrorCode::kNone, r.producer, {}});
      return;
    }
    if (*event.known != r.producer) return refuse(ErrorCode::kProducerFenced);
  }
  if (r.state == TxnState::kOngoing) {
    // Its transaction is aborted first, and this goes on when that is done.
    if (event.known) event.fenced = std::exchange(event.known, std::nullopt);
    entry.waiting.emplace_front(std::move(event));
    return fence(entry, id, FenceCause::kInit, now, out);
  }
  TxnRecord next = r;
  if (is_new || r.producer.epoch >= kafka::kTxnEpochMax) {
    if (!event.fresh_id) return refuse(ErrorCode::kCoordinatorNotAvailable);
    next.previous_producer_id = r.producer.id;
    next.producer = {*event.fresh_id, 0};
  } else {
    ++next.producer.epoch;
  }
  next.state = TxnState::kEmpty;
  next.partitions.clear();
  next.started.reset();
  next.client_version = event.known && !is_new ? kVersionAfterOwnInit : 0;
  next.timeout_ms = event.timeout_ms;
  entry.reply = TxnReply{event.token, ErrorCode::kNone, next.producer, {}};
  entry.next_reinitialized = event.known ? event.known : event.fenced;
  if (is_new)
    entry.next_reinitialized.reset();  // nothing shows that the claimed ID was ever its own
  store(entry, id, std::move(next), now, out);
}

void Transactions::handle(Entry& entry, const std::string& id, TxnAdd& event, TxnTime now,
                          TxnActions& out) {
  const TxnRecord& r = entry.record;
  if (event.producer.id != r.producer.id) {
    out.emplace_back(refusal(event.token, ErrorCode::kInvalidProducerIdMapping));
    return;
  }
  if (event.producer.epoch != r.producer.epoch) {
    out.emplace_back(refusal(event.token, ErrorCode::kProducerFenced));
    return;
  }
  TxnReply reply{event.token, ErrorCode::kNone, r.producer, {}};
  std::vector<TopicPartition> there;
  for (TopicPartition& p : event.partitions)
    (r.partitions.contains(p) ? there : reply.missing).push_back(std::move(p));
  if (event.only_verify || reply.missing.empty()) {
    if (!there.empty()) out.emplace_back(AdmitProducer{r.producer, std::move(there)});
    out.emplace_back(std::move(reply));
    return;
  }
  TxnRecord next = r;
  if (r.state != TxnState::kOngoing) {
    next.state = TxnState::kOngoing;
    next.started = now;
    next.client_version = 0;
  }
  next.partitions.insert(reply.missing.begin(), reply.missing.end());
  entry.admit = std::move(there);
  entry.admit.insert(entry.admit.end(), reply.missing.begin(), reply.missing.end());
  reply.missing.clear();
  entry.reply = std::move(reply);
  entry.next_reinitialized.reset();
  store(entry, id, std::move(next), now, out);
}

void Transactions::handle(Entry& entry, const std::string& id, TxnEnd& event, TxnTime now,
                          TxnActions& out) {
  const ErrorCode error = end(entry, id, event, now, out);
  if (entry.phase != Phase::kIdle) return;
  TxnReply reply = refusal(event.token, error);
  if (error == ErrorCode::kNone) reply.producer = entry.record.producer;
  out.emplace_back(std::move(reply));
}

/// Begins a step, or gives the answer at once.
ErrorCode Transactions::end(Entry& entry, const std::string& id, const TxnEnd& event, TxnTime now,
                            TxnActions& out) {
  const TxnRecord& r = entry.record;
  const bool done =
      r.state == (event.commit ? TxnState::kCompleteCommit : TxnState::kCompleteAbort);
  // The reply was lost, or a client of the older way ends what one of the newer way began and
  // ended: the epoch tells that it is the same transaction.
  if (was_raised_by_end(r, event.producer))
    return done ? ErrorCode::kNone : ErrorCode::kInvalidTxnState;
  // An older EndTxn cannot return the new epoch, so its producer stays fenced, as in Kafka.
  if (event.raises_epoch && !event.commit && was_raised_by_timeout(r, event.producer))
    return resume_after_timeout(entry, id, event, now, out);
  if (event.producer.id != r.producer.id) return ErrorCode::kInvalidProducerIdMapping;
  if (event.producer.epoch != r.producer.epoch) return ErrorCode::kProducerFenced;
  if (r.state != TxnState::kOngoing) {
    if (!event.raises_epoch) return done ? ErrorCode::kNone : ErrorCode::kInvalidTxnState;
    // Nothing was added to it; its epoch is done with all the same, since something may be late.
    if (event.commit) return ErrorCode::kInvalidTxnState;
  }
  TxnRecord next = r;
  next.client_version = event.raises_epoch ? 2 : 0;
  if (event.raises_epoch) {
    if (r.producer.epoch >= kafka::kTxnEpochMax) {
      if (!event.fresh_id) return ErrorCode::kCoordinatorNotAvailable;
      next.next_producer_id = *event.fresh_id;
    }
    ++next.producer.epoch;
  }
  next.state = event.commit ? TxnState::kPrepareCommit : TxnState::kPrepareAbort;
  entry.reply = TxnReply{event.token, ErrorCode::kNone, next.producer, {}};
  if (next.next_producer_id >= 0) entry.reply->producer = {next.next_producer_id, 0};
  entry.next_reinitialized.reset();
  store(entry, id, std::move(next), now, out);
  return ErrorCode::kNone;
}

/// The producer continues with the epoch of the abort markers, or with a new ID after the last one.
ErrorCode Transactions::resume_after_timeout(Entry& entry, const std::string& id,
                                             const TxnEnd& event, TxnTime now, TxnActions& out) {
  if (entry.record.producer.epoch <= kafka::kTxnEpochMax) return ErrorCode::kNone;
  if (!event.fresh_id) return ErrorCode::kCoordinatorNotAvailable;
  TxnRecord next = entry.record;
  next.previous_producer_id = next.producer.id;
  next.producer = {*event.fresh_id, 0};
  entry.reply = TxnReply{event.token, ErrorCode::kNone, next.producer, {}};
  entry.next_reinitialized.reset();
  store(entry, id, std::move(next), now, out);
  return ErrorCode::kNone;
}

/// Aborts an open transaction, whose producer may write nothing more in its epoch.
void Transactions::fence(Entry& entry, const std::string& id, FenceCause cause, TxnTime now,
                         TxnActions& out) {
  TxnRecord next = entry.record;
  next.state = TxnState::kPrepareAbort;
  next.client_version = cause == FenceCause::kTimeout ? kVersionAfterTimeout : 0;
  ++next.producer.epoch;
  entry.next_reinitialized.reset();
  store(entry, id, std::move(next), now, out);
}

void Transactions::store(Entry& entry, const std::string& id, std::optional<TxnRecord> next,
                         TxnTime now, TxnActions& out) {
  CHECK(entry.phase == Phase::kIdle);
  if (next) next->updated = now;
  entry.phase = Phase::kStoring;
  entry.ticket = ++last_ticket_;
  entry.next = std::move(next);
  tickets_.emplace(entry.ticket, id);
  out.emplace_back(StoreTxn{entry.ticket, id, entry.next});
}

Transactions::Map::iterator Transactions::of_ticket(TxnTicket ticket, Phase phase) {
  const auto found = tickets_.find(ticket);
  if (found == tickets_.end()) return entries_.end();
  const auto it = entries_.find(found->second);
  CHECK(it != entries_.end() && it->second.ticket == ticket);
  return it->second.phase == phase ? it : entries_.end();
}

void Transactions::stored(TxnTicket ticket, bool ok, TxnTime now, TxnActions& out) {
  const auto it = of_ticket(ticket, Phase::kStoring);
  if (it == entries_.end()) return;
  tickets_.erase(ticket);
  Entry& entry = it->second;
  entry.phase = Phase::kIdle;
  entry.ticket = 0;
  std::optional<TxnRecord> next = std::exchange(entry.next, std::nullopt);
  const std::vector<TopicPartition> admit = std::exchange(entry.admit, {});
  if (!ok) {
    // All is as it was. A time-out is not tried again and again.
    entry.not_before = now + config_.retry_backoff;
    if (auto reply = std::exchange(entry.reply, std::nullopt))
      out.emplace_back(refusal(reply->token, ErrorCode::kCoordinatorNotAvailable));
    refuse_waiting(entry, ErrorCode::kCoordinatorNotAvailable, out);
    return settle(it, now, out);
  }
  entry.not_before.reset();
  if (!next) {
    // Who came meanwhile finds an id that nobody knows.
    std::list<TxnEvent> waiting = std::move(entry.waiting);
    if (entry.wake_at) wakes_.erase({*entry.wake_at, it->first});
    entries_.erase(it);
    for (TxnEvent& event : waiting)
      take(std::move(event), now, out);
    return;
  }
  entry.record = std::move(*next);
  entry.reinitialized = entry.next_reinitialized;
  if (entry.record.prepared()) {
    begin_markers(entry, it->first, out);
    return settle(it, now, out);
  }
  if (!admit.empty()) out.emplace_back(AdmitProducer{entry.record.producer, admit});
  if (auto reply = std::exchange(entry.reply, std::nullopt)) out.emplace_back(std::move(*reply));
  settle(it, now, out);
}

void Transactions::begin_markers(Entry& entry, const std::string& id, TxnActions& out) {
  const TxnRecord& r = entry.record;
  entry.phase = Phase::kMarking;
  entry.ticket = ++last_ticket_;
  tickets_.emplace(entry.ticket, id);
  out.emplace_back(WriteMarkers{entry.ticket,
                                r.producer,
                                r.state == TxnState::kPrepareCommit,
                                {r.partitions.begin(), r.partitions.end()}});
}

void Transactions::written(TxnTicket ticket, TxnActions& out) {
  const auto it = of_ticket(ticket, Phase::kMarking);
  if (it == entries_.end()) return;
  if (auto reply = std::exchange(it->second.reply, std::nullopt))
    out.emplace_back(std::move(*reply));
}

void Transactions::marked(TxnTicket ticket, bool ok, TxnTime now, TxnActions& out) {
  const auto it = of_ticket(ticket, Phase::kMarking);
  if (it == entries_.end()) return;
  if (ok) written(ticket, out);
  tickets_.erase(ticket);
  Entry& entry = it->second;
  entry.ticket = 0;
  if (!ok) {
    entry.phase = Phase::kPausing;
    entry.not_before = now + config_.retry_backoff;
    // It is decided how it ends; but an older client that were told so could go on writing under
    // the same epoch where there is no marker yet.
    if (const auto reply = std::exchange(entry.reply, std::nullopt))
      out.emplace_back(refusal(reply->token, ErrorCode::kConcurrentTransactions));
    refuse_waiting(entry, ErrorCode::kConcurrentTransactions, out);
    return arm(it);
  }
  entry.phase = Phase::kIdle;
  entry.not_before.reset();
  TxnRecord& r = entry.record;
  r.state =
      r.state == TxnState::kPrepareCommit ? TxnState::kCompleteCommit : TxnState::kCompleteAbort;
  r.partitions.clear();
  r.updated = now;
  if (r.next_producer_id >= 0) {
    r.previous_producer_id = r.producer.id;
    r.producer = {r.next_producer_id, 0};
    r.next_producer_id = -1;
  }
  // Should it be lost, the markers are written once more, and nothing else has happened since: all
  // that does is stored behind it.
  out.emplace_back(StoreTxn{0, it->first, r});
  settle(it, now, out);
}

void Transactions::refuse_waiting(Entry& entry, ErrorCode error, TxnActions& out) {
  for (const TxnEvent& event : entry.waiting)
    out.emplace_back(refusal(token_of(event), error));
  entry.waiting.clear();
}

std::optional<TxnTime> Transactions::due(const Entry& entry) const {
  const TxnRecord& r = entry.record;
  const TxnTime not_before = entry.not_before.value_or(TxnTime(0));
  if (entry.phase == Phase::kPausing) return not_before;
  if (entry.phase != Phase::kIdle) return std::nullopt;
  if (r.state == TxnState::kOngoing)
    return std::max(not_before, r.started.value_or(r.updated) + TxnTime(r.timeout_ms));
  return std::max(not_before, r.updated + config_.id_expiration);
}

void Transactions::arm(Map::iterator it) {
  Entry& entry = it->second;
  const std::optional<TxnTime> at = due(entry);
  if (at == entry.wake_at) return;
  if (entry.wake_at) wakes_.erase({*entry.wake_at, it->first});
  if (at) wakes_.emplace(*at, it->first);
  entry.wake_at = at;
}

std::optional<TxnTime> Transactions::next_deadline() const {
  if (wakes_.empty()) return std::nullopt;
  return wakes_.begin()->first;
}

void Transactions::on_time(TxnTime now, TxnActions& out) {
  while (!wakes_.empty() && wakes_.begin()->first <= now) {
    const auto it = entries_.find(wakes_.begin()->second);
    CHECK(it != entries_.end());
    Entry& entry = it->second;
    if (entry.phase == Phase::kPausing) {
      begin_markers(entry, it->first, out);
    } else if (entry.record.state == TxnState::kOngoing) {
      fence(entry, it->first, FenceCause::kTimeout, now, out);
    } else {
      store(entry, it->first, std::nullopt, now, out);
    }
    arm(it);
  }
}

const TxnRecord* Transactions::find(std::string_view id) const {
  const auto it = entries_.find(id);
  return it == entries_.end() || it->second.record.producer.epoch < 0 ? nullptr
                                                                      : &it->second.record;
}

void Transactions::each(
    const std::function<void(const std::string& id, const TxnRecord&)>& call) const {
  for (const auto& [id, entry] : entries_)
    if (entry.record.producer.epoch >= 0) call(id, entry.record);
}

void Transactions::check() const {
  std::size_t wakes = 0;
  std::size_t tickets = 0;
  for (const auto& [id, entry] : entries_) {
    const TxnRecord& r = entry.record;
    const bool busy = entry.phase == Phase::kStoring || entry.phase == Phase::kMarking;
    CHECK(busy == (entry.ticket != 0));
    CHECK(busy || entry.waiting.empty());
    CHECK(busy || !entry.reply);
    CHECK(entry.wake_at == due(entry));
    CHECK(r.prepared() == (entry.phase == Phase::kMarking || entry.phase == Phase::kPausing));
    CHECK(r.partitions.empty() || r.prepared() || r.state == TxnState::kOngoing);
    if (busy) ++tickets;
    if (!entry.wake_at) continue;
    ++wakes;
    CHECK(wakes_.contains({*entry.wake_at, id}));
  }
  CHECK(wakes == wakes_.size());
  CHECK(tickets == tickets_.size());
}

}  // namespace spool::broker

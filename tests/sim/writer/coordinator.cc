#include "coordinator.h"

namespace spool::sim {

using kafka::ErrorCode;

ErrorCode Coordinator::availability(int node) const {
  if (node != node_) return ErrorCode::kNotCoordinator;
  return world_.now() < loaded_at_ ? ErrorCode::kCoordinatorLoadInProgress : ErrorCode::kNone;
}

const kafka::TxnRecord* Coordinator::find(std::string_view id) {
  broker::TxnActions actions;
  state_.on_time(now(), actions);
  perform(std::move(actions));
  return state_.find(id);
}

ErrorCode Coordinator::verify(std::string_view id, kafka::TxnProducer producer,
                              const TopicPartition& at) {
  const kafka::TxnRecord* const txn = find(id);
  if (txn == nullptr || txn->producer.id != producer.id)
    return ErrorCode::kInvalidProducerIdMapping;
  if (txn->producer.epoch != producer.epoch) return ErrorCode::kInvalidProducerEpoch;
  if (txn->state != kafka::TxnState::kOngoing || !txn->partitions.contains(at))
    return ErrorCode::kInvalidTxnState;
  return ErrorCode::kNone;
}

bool Coordinator::is_open(const TopicPartition& at, std::int64_t producer_id) {
  return at.topic == kGroupLogTopic ? group->pending().contains(producer_id)
                                    : topic_.at(at.partition.value()).open.contains(producer_id);
}

std::optional<std::string> Coordinator::open_transaction() {
  if (group != nullptr && !group->pending().empty()) return "a transaction hangs in the group";
  std::optional<std::string> out;
  state_.each([&](const std::string& /*id*/, const kafka::TxnRecord& record) {
    for (int partition = 0; partition < topic_.size(); ++partition)
      if (topic_.at(partition).open.contains(record.producer.id))
        out = fmt::format("a transaction hangs in {}-{}", topic_.name, partition);
  });
  return out;
}

broker::TxnReply Coordinator::take(int node, broker::TxnEvent event) {
  if (const ErrorCode error = availability(node); error != ErrorCode::kNone)
    return {0, error, {}, {}};
  const std::string id = std::visit([](const auto& e) { return e.id; }, event);
  const broker::TxnReply busy{0, ErrorCode::kConcurrentTransactions, {}, {}};
  if (const auto* record = find(id); record != nullptr && record->prepared()) return busy;
  std::visit([&](auto& e) { e.token = ++token_; }, event);
  auto* const init = std::get_if<broker::TxnInit>(&event);
  if (init != nullptr) init->fresh_id = next_producer_id_++;
  const bool plain_init = init != nullptr && !init->known;
  broker::TxnActions actions;
  state_.take(std::move(event), now(), actions);
  const auto reply = perform(std::move(actions));
  // It has begun an abort. Kafka does not keep the request until that is over.
  if (!reply && plain_init) reload();
  return reply.value_or(busy);
}

std::optional<broker::TxnReply> Coordinator::perform(broker::TxnActions actions) {
  std::optional<broker::TxnReply> out;
  for (std::size_t i = 0; i < actions.size(); ++i) {
    const broker::TxnAction action = std::move(actions[i]);
    if (const auto* reply = std::get_if<broker::TxnReply>(&action)) {
      if (reply->token == token_) out = *reply;
    } else if (const auto* store = std::get_if<broker::StoreTxn>(&action)) {
      if (store->value)
        world_.trace("coordinator: {}, producer {} epoch {}, timeout {}",
                     txn_state_name(store->value->state), store->value->producer.id,
                     store->value->producer.epoch, store->value->timeout_ms);
      if (store->value && store->value->prepared() && reopened &&
          store->value->producer.id == reopened->id) {
        if (store->value->state == kafka::TxnState::kPrepareAbort && on_reopened_abort)
          on_reopened_abort(*reopened);
        reopened.reset();
      }
      // It times out also if no request comes.
      if (store->value && store->value->state == kafka::TxnState::kOngoing)
        world_.after(store->value->timeout_ms, [this] { (void)find(); });
      state_.stored(store->ticket, true, now(), actions);
    } else if (const auto* markers = std::get_if<broker::WriteMarkers>(&action)) {
      state_.written(markers->ticket, actions);
      write_markers(*markers);
    }
  }
  return out;
}

void Coordinator::write_markers(const broker::WriteMarkers& markers) {
  marking_[markers.producer.id] = markers.ticket;
  const std::int64_t delay_max = world_.chance(70) ? 1 : world_.chance(85) ? 20 : kMarkerDelayMaxMs;
  for (const TopicPartition& at : markers.partitions)
    world_.after(world_.pick<std::int64_t>(0, delay_max), [this, markers, at] {
      if (markers.ticket == marking_[markers.producer.id]) write_marker(markers, at);
    });
  world_.after(delay_max, [this, ticket = markers.ticket] {
    broker::TxnActions actions;
    state_.marked(ticket, true, now(), actions);
    perform(std::move(actions));
  });
}

/// A marker decides all that its producer id has open there, under any epoch.
void Coordinator::write_marker(const broker::WriteMarkers& markers, const TopicPartition& at) {
  const auto [producer_id, epoch] = markers.producer;
  ClusterTopic& topic = at.topic == kGroupLogTopic ? group->log : topic_;
  if (topic.at(at.partition.value()).restarting) {
    if (!is_open(at, producer_id)) return;
    world_.reach(
        fmt::format("{} marker skipped in {}", markers.commit ? "commit" : "abort", at.topic));
    skipped_.emplace(producer_id, at);
    return;
  }
  skipped_.erase({producer_id, at});
  if (at.topic == kGroupLogTopic) return group->write_marker(producer_id, markers.commit);
  topic.append(at.partition.value(), make_marker(producer_id, epoch, markers.commit, world_.now()));
}

void Coordinator::move() {
  node_ = world_.pick(0, brokers_ - 1);
  loaded_at_ = world_.now() + (world_.chance(70) ? 0 : world_.pick<std::int64_t>(1, 5 * kSecond));
  world_.inject(Fault::kMove, fmt::format("of the coordinator to broker {}", node_));
  reload();
}

/// Keeps only what the log has: not the waiting requests, nor the producer's previous epoch.
void Coordinator::reload() {
  if (find() == nullptr) return;
  std::vector<std::pair<std::string, kafka::TxnRecord>> records;
  state_.each([&](const auto& id, const auto& record) { records.emplace_back(id, record); });
  broker::TxnActions actions;
  state_.unload();
  for (const auto& [id, record] : records)
    state_.load(id, record, now(), actions);
  perform(std::move(actions));
}

void Coordinator::expire() {
  const kafka::TxnRecord* const record = find();
  if (record == nullptr || record->open()) return;
  world_.inject(Fault::kExpire);
  state_.unload();
}

void Coordinator::fence() {
  if (find() == nullptr) return;
  world_.inject(Fault::kFence);
  (void)take(node_, broker::TxnInit{0, id_, 60'000, std::nullopt});
}

}  // namespace spool::sim

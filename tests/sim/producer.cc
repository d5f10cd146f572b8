#include "producer.h"

#include "record/builder.h"

namespace spool::sim {

void Producer::prepare_batch() {
  if (kind_ == Kind::kTransactional && transaction_ == nullptr)
    transaction_ = &transactions_.emplace_back(Outcome::kOpen);
  for (std::int64_t left = world_.pick(1, 3); left > 0; --left) {
    const auto kind = world_.chance(25) ? Record::Kind::kTombstone : Record::Kind::kValue;
    // Keys go out of use, so that no later record hides a lost one.
    const std::int64_t key = world_.ms() / 700 + world_.pick(0, 5);
    request_.push_back({kind, next_record_id(), key, transaction_});
  }
}

void Producer::prepare_marker() {
  *transaction_ = world_.chance(50) ? Outcome::kCommit : Outcome::kAbort;
  world_.count(*transaction_ == Outcome::kCommit ? "transactions committed"
                                                 : "transactions aborted");
  request_ = {{Record::Kind::kMarker, next_record_id(), -1, transaction_}};
}

broker::Appended Producer::append_to(broker::Partition& leader) {
  if (request_.front().kind == Record::Kind::kMarker)
    return leader.end_transaction({id_, epoch_, 0, *transaction_ == Outcome::kCommit});
  BatchBuilder builder;
  for (const Record& record : request_) {
    const std::string value = std::to_string(record.id);
    builder.add(world_.now(), std::to_string(record.key),
                record.kind == Record::Kind::kValue ? std::optional<std::string_view>(value)
                                                    : std::nullopt);
  }
  if (kind_ != Kind::kPlain) builder.set_producer(id_, epoch_, sequence_);
  const MutableBytes batch = *builder.seal(Codec::kNone, nullptr);
  if (transaction_ != nullptr) {
    set_transactional(batch);
    leader.admit(id_, epoch_);
  }
  return leader.append(batch);
}

void Producer::send() {
  Node* const node = cluster_.any_leader();
  if (node == nullptr) return;
  broker::Partition& leader = node->replica();
  if (!leader.takes_appends() && !leader.open()) return;
  if (request_.empty())
    transaction_ != nullptr&& world_.chance(50) ? prepare_marker() : prepare_batch();
  // A replaced leader would apply it to an earlier transaction. In a broker its lease has expired.
  if (request_.front().kind == Record::Kind::kMarker &&
      node->metadata_version() < cluster_.metadata_version())
    return;
  const Offset end = leader.log_end();
  const broker::Appended result = append_to(leader);
  const std::vector<Record> records =
      kind_ == Kind::kPlain ? std::exchange(request_, {}) : request_;
  const Record& first = records.front();
  world_.trace("node {} puts {} {} at offsets {} to {} {}", node->id(),
               first.kind != Record::Kind::kMarker   ? "batch"
               : first.outcome() == Outcome::kCommit ? "commit"
                                                     : "abort",
               first.id, result.base.value(), result.upto.value() - 1, result.message);
  const Machine& machine = cluster_.machine(node->id());
  const bool stored = result.error == kafka::ErrorCode::kNone;
  // A process that dies in a write may leave the whole batch.
  if (stored ? result.upto > end : !machine.running())
    cluster_.history().appended(leader.bounds().epoch, end, records);
  // A trim can remove a producer's last batch, and so can compaction if the next one is truncated
  // afterwards. Clients then bump their epoch.
  if (result.error == kafka::ErrorCode::kOutOfOrderSequenceNumber &&
      (last_batch_ < cluster_.history().trimmed() || cluster_.topic().compacted)) {
    ++epoch_;
    sequence_ = 0;
    request_.clear();
  }
  if (!stored) return;
  if (result.upto <= end) world_.count("retries recognized as duplicates");
  const auto answer = [this, &machine, &leader, records, base = result.base](bool ok) {
    if (!ok || !machine.running()) return;
    cluster_.history().observe(machine.id, leader);
    cluster_.history().acknowledged(base, records);
    // Some responses are lost.
    if (!request_.empty() && request_.front().id == records.front().id && world_.chance(85))
      acknowledged(base);
  };
  leader.when_on_disk(
      result.upto, [node, answer](bool ok) { node->after(0, [=] { answer(ok); }); }, result.epoch);
}

void Producer::acknowledged(Offset base) {
  if (request_.front().kind == Record::Kind::kMarker) {
    transaction_ = nullptr;
  } else {
    last_batch_ = base;
    sequence_ += static_cast<std::int32_t>(request_.size());
  }
  request_.clear();
}

bool Producer::finish() {
  if (request_.empty() && transaction_ == nullptr) return true;
  if (request_.empty()) prepare_marker();
  send();
  return false;
}

}  // namespace spool::sim

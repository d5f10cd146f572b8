#include "protocol/txn_record.h"

namespace spool::kafka {

namespace {

/// Borrows the names of the topics.
TransactionLogValue value_of(const TxnRecord& r) {
  TransactionLogValue v;
  v.producer_id = r.producer.id;
  v.producer_epoch = r.producer.epoch;
  v.previous_producer_id = r.previous_producer_id;
  v.next_producer_id = r.next_producer_id;
  v.transaction_timeout_ms = r.timeout_ms;
  v.transaction_status = static_cast<std::int8_t>(r.state);
  v.transaction_last_update_ms = r.updated.count();
  v.transaction_start_ms = r.started ? r.started->count() : -1;
  v.client_transaction_version = r.client_version;
  if (r.state == TxnState::kEmpty) return v;
  v.transaction_partitions.emplace();
  for (const TopicPartition& p : r.partitions) {
    if (v.transaction_partitions->empty() || v.transaction_partitions->back().topic != p.topic)
      v.transaction_partitions->push_back({p.topic, {}});
    v.transaction_partitions->back().partition_ids.push_back(p.partition.value());
  }
  return v;
}

}  // namespace

std::string_view txn_state_name(TxnState state) {
  switch (state) {
    case TxnState::kEmpty:
      return "Empty";
    case TxnState::kOngoing:
      return "Ongoing";
    case TxnState::kPrepareCommit:
      return "PrepareCommit";
    case TxnState::kPrepareAbort:
      return "PrepareAbort";
    case TxnState::kCompleteCommit:
      return "CompleteCommit";
    case TxnState::kCompleteAbort:
      return "CompleteAbort";
    case TxnState::kDead:
      return "Dead";
    case TxnState::kPrepareEpochFence:
      return "PrepareEpochFence";
  }
  return "Unknown";
}

void TxnRecord::complete(TxnTime now) {
  state = state == TxnState::kPrepareCommit ? TxnState::kCompleteCommit : TxnState::kCompleteAbort;
  partitions.clear();
  updated = now;
  if (next_producer_id < 0) return;
  previous_producer_id = producer.id;
  producer = {next_producer_id, 0};
  next_producer_id = -1;
}

Result<TxnKeyValue> encode_transaction(std::string_view id, const TxnRecord* record) {
  TxnKeyValue out;
  wire::Output key;
  TRY(write_transaction_key({id}, key));
  out.key = std::string(key.bytes.text());
  if (record == nullptr) return out;
  wire::Output value;
  TRY(write_transaction_value(value_of(*record), value));
  out.value = std::string(value.bytes.text());
  return out;
}

Result<TxnRecord> decode_transaction(std::string_view value) {
  TRY_ASSIGN(const TransactionLogValue v, read_transaction_value(as_bytes(value)));
  TxnRecord r;
  r.producer = {v.producer_id, v.producer_epoch};
  r.previous_producer_id = v.previous_producer_id;
  r.next_producer_id = v.next_producer_id;
  r.timeout_ms = v.transaction_timeout_ms;
  r.state = static_cast<TxnState>(v.transaction_status);
  r.updated = TxnTime(v.transaction_last_update_ms);
  if (v.transaction_start_ms >= 0) r.started = TxnTime(v.transaction_start_ms);
  r.client_version = v.client_transaction_version;
  if (v.transaction_partitions)
    for (const auto& t : *v.transaction_partitions)
      for (const std::int32_t p : t.partition_ids)
        r.partitions.insert({std::string(t.topic), PartitionId(p)});
  return r;
}

}  // namespace spool::kafka

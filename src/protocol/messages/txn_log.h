#pragma once
/// The records of `__transaction_state`: a key is a version of two bytes, 0, and the transactional
/// id; a value is a version and what a coordinator knows of it. A null value: it knows nothing any
/// more.

#include "protocol/message.h"

namespace spool::kafka {

struct TransactionLogKey {
  static constexpr wire::Api kApi{-1, "TransactionLogKey", {0, 0}};
  std::string_view transactional_id;

  static void fields(auto& io, auto& m) { io("transactional_id", m.transactional_id); }
};

/// Version 1 is what a broker of Kafka 4 writes, and we do.
struct TransactionLogValue {
  static constexpr wire::Api kApi{-1, "TransactionLogValue", {0, 1}, 1};
  struct Topic {
    std::string_view topic;
    std::vector<std::int32_t> partition_ids;
    static void fields(auto& io, auto& m) {
      io("topic", m.topic);
      io("partition_ids", m.partition_ids);
    }
  };
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;
  std::int32_t transaction_timeout_ms = 0;
  std::int8_t transaction_status = 0;
  std::optional<std::vector<Topic>> transaction_partitions;  ///< null: Empty
  std::int64_t transaction_last_update_ms = 0;
  std::int64_t transaction_start_ms = -1;
  std::int64_t previous_producer_id = -1;
  std::int64_t next_producer_id = -1;
  std::int16_t client_transaction_version = 0;

  static void fields(auto& io, auto& m) {
    io("producer_id", m.producer_id);
    io("producer_epoch", m.producer_epoch);
    io("transaction_timeout_ms", m.transaction_timeout_ms);
    io("transaction_status", m.transaction_status);
    io("transaction_partitions", m.transaction_partitions);
    io("transaction_last_update_ms", m.transaction_last_update_ms);
    io("transaction_start_ms", m.transaction_start_ms);
    io.tagged(0, "previous_producer_id", m.previous_producer_id, since(1), -1);
    io.tagged(1, "next_producer_id", m.next_producer_id, since(1), -1);
    io.tagged(2, "client_transaction_version", m.client_transaction_version, since(1));
  }
};

/// With the version in front; borrowed from `bytes`. Errors: kInvalid, and kUnsupported for a
/// version that is not known.
[[nodiscard]] Result<TransactionLogKey> read_transaction_key(Bytes bytes);
[[nodiscard]] Result<TransactionLogValue> read_transaction_value(Bytes bytes);
[[nodiscard]] Result<> write_transaction_key(const TransactionLogKey& key, wire::Output& out);
[[nodiscard]] Result<> write_transaction_value(const TransactionLogValue& value, wire::Output& out);

}  // namespace spool::kafka

#include "protocol/messages/txn_log.h"

#include <fmt/format.h>

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::TransactionLogKey)
SPOOL_WIRE_MESSAGE(spool::kafka::TransactionLogValue)

namespace spool::kafka {
namespace {

template <class M>
Result<M> read_versioned(Bytes bytes) {
  if (bytes.size() < 2)
    return fail(Errc::kInvalid, fmt::format("{}: no version in front", M::kApi.name));
  return wire::read<M>(bytes.subspan(2), load_be<std::int16_t>(bytes.data()));
}

/// In the newest version.
template <class M>
Result<> write_versioned(const M& message, wire::Output& out) {
  const std::size_t start = out.bytes.size();
  out.bytes.resize(start + 2);
  store_be(out.bytes.data() + start, M::kApi.versions.last);
  return wire::write(message, M::kApi.versions.last, out);
}

}  // namespace

Result<TransactionLogKey> read_transaction_key(Bytes bytes) {
  return read_versioned<TransactionLogKey>(bytes);
}
Result<TransactionLogValue> read_transaction_value(Bytes bytes) {
  return read_versioned<TransactionLogValue>(bytes);
}
Result<> write_transaction_key(const TransactionLogKey& key, wire::Output& out) {
  return write_versioned(key, out);
}
Result<> write_transaction_value(const TransactionLogValue& value, wire::Output& out) {
  return write_versioned(value, out);
}

}  // namespace spool::kafka

#include "protocol/messages/consumer_protocol.h"

#include <algorithm>

#include <fmt/format.h>

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::ConsumerProtocolSubscription)
SPOOL_WIRE_MESSAGE(spool::kafka::ConsumerProtocolAssignment)

namespace spool::kafka {
namespace {

template <class M>
Result<M> read_known_part(Bytes bytes, std::int16_t newest = M::kApi.versions.last) {
  const std::int16_t version =
      bytes.size() < 2 ? std::int16_t{-1} : load_be<std::int16_t>(bytes.data());
  if (version < 0)
    return fail(Errc::kInvalid, fmt::format("{}: no version in front", M::kApi.name));
  M message;
  wire::Reader reader(bytes.subspan(2), std::min(version, newest), false);
  reader.structure(message);
  // Not done(): newer versions only add to the end.
  if (!reader.ok()) return fail(reader.error(M::kApi));
  return message;
}

template <class M>
Result<> write_versioned(const M& message, std::int16_t version, wire::Output& out) {
  const std::size_t start = out.bytes.size();
  out.bytes.resize(start + 2);
  store_be(out.bytes.data() + start, version);
  return wire::write(message, version, out);
}

}  // namespace

Result<ConsumerProtocolSubscription> read_subscription(Bytes bytes) {
  return read_known_part<ConsumerProtocolSubscription>(bytes);
}
Result<std::vector<std::string_view>> read_subscribed_topics(Bytes bytes) {
  TRY_ASSIGN(auto subscription, read_known_part<ConsumerProtocolSubscription>(bytes, 0));
  return std::move(subscription.topics);
}
Result<ConsumerProtocolAssignment> read_assignment(Bytes bytes) {
  return read_known_part<ConsumerProtocolAssignment>(bytes);
}
Result<> write_subscription(const ConsumerProtocolSubscription& subscription, std::int16_t version,
                            wire::Output& out) {
  return write_versioned(subscription, version, out);
}
Result<> write_assignment(const ConsumerProtocolAssignment& assignment, std::int16_t version,
                          wire::Output& out) {
  return write_versioned(assignment, version, out);
}

}  // namespace spool::kafka

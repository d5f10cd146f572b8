#pragma once
/// Produce, for one partition a request: the halves of the call, since several are under way.

#include <cstdint>
#include <optional>
#include <string_view>

#include "client/connection.h"
#include "log/place.h"
#include "protocol/messages/produce.h"

namespace spool::client {

/// `records` may be none. `transaction`: the transactional id of who writes them.
[[nodiscard]] Result<void> send_produce(Connection& server, const PartitionPlace& place,
                                        wire::Records records, std::int16_t acks,
                                        std::optional<std::string_view> transaction = {});

/// The answer for the one partition that was asked about; what the server refused is an error as it
/// would be without a server. Errc::kUnreachable from a server that is about to end.
[[nodiscard]] Result<kafka::ProduceResponse::Partition> receive_produced(
    Connection& server, const PartitionPlace& place);

}  // namespace spool::client

#pragma once
/// Finds out why a cluster that answered at its bootstrap address does nothing else.

#include <vector>

#include "client/config/client_options.h"

namespace spool::remote {

enum class Unreached : std::uint8_t {
  kAll,  ///< report only if no broker can be reached, and stop at the first that can
  kAny,
};

/// Tries to connect to the addresses that the brokers advertise, for half of `reach_ms`.
/// Errc::kUnreachable names one that cannot be reached.
[[nodiscard]] Result<void> check_advertised(const ClientOptions& options,
                                            const std::vector<Node>& nodes, Unreached report);

}  // namespace spool::remote

#pragma once
/// Connects to any one of several servers.

#include <memory>
#include <vector>

#include "client/connection.h"

namespace spool::remote {

[[nodiscard]] bool same_address(const net::Address& a, const net::Address& b);

/// Tries the addresses side by side, each a moment after the one before it, and first the one that
/// answered last in this process. If none answers: a refused login, or else the last one's error.
[[nodiscard]] Result<std::unique_ptr<client::Connection>> connect_first(
    std::vector<net::Address> addresses, const client::Connection::Options& options);

}  // namespace spool::remote

#pragma once
/// Tells a server from its clones, which have the same system identifier, by its address.

#include <string>

#include "base/result.h"

namespace spool {

/// Returns the hosts and ports that libpq would try for `url`, with its environment and service
/// files, such as "db1:5432,db2:5432". Their order is fixed. It connects to none.
[[nodiscard]] Result<std::string> server_address(const std::string& url);

}  // namespace spool

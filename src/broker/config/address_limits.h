#pragma once
/// Limits the connections from one IP address: max.connections.per.ip and its overrides.

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "broker/config/settings.h"

namespace spool::broker {

/// Parses "ADDRESS:COUNT,..."; nullopt if it is malformed. The keys are binary IPv6 addresses.
[[nodiscard]] std::optional<std::map<std::string, std::int32_t>> parse_address_limits(
    std::string_view text);

/// Thread-safe. `peer` is ADDRESS:PORT; peers on Unix sockets are not limited.
class AddressLimits {
 public:
  /// Counts a new connection, unless its address is at the limit.
  [[nodiscard]] bool acquire(const Settings& settings, std::string_view peer);
  void release(std::string_view peer);

 private:
  std::mutex mutex_;  ///< guards counts_
  std::map<std::string, std::int64_t> counts_;
};

}  // namespace spool::broker

#pragma once
/// Finds the byte rate quota of a client, and measures its rate as Kafka does.

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/state.h"

namespace spool::security {

inline constexpr std::string_view kProducerByteRate = "producer_byte_rate";
inline constexpr std::string_view kConsumerByteRate = "consumer_byte_rate";

/// Errc::kUsage for a key that is not enforced, or an invalid rate. nullopt is a removal.
[[nodiscard]] Result<void> validate_quota(std::string_view key, std::optional<double> value);

struct ClientQuota {
  /// The clients that share the rate. A client id may be 32 KiB long, so only its hash is kept.
  struct Group {
    std::string_view key = {};
    std::optional<std::string> user = {};
    std::optional<std::size_t> client_id_hash = {};

    auto operator<=>(const Group&) const = default;
  };
  Group group = {};
  double bytes_per_second = 0;

  bool operator==(const ClientQuota&) const = default;
};

/// The most specific quota. `key` is one of the two constants.
[[nodiscard]] std::optional<ClientQuota> find_quota(const State::Quotas& quotas,
                                                    std::string_view key, std::string_view user,
                                                    std::string_view client_id);

/// Thread-safe. Times are monotonic.
class QuotaMeters {
 public:
  /// Beyond this, the new client ids of a user share one group.
  static constexpr std::size_t kGroupsMax = 50000;

  QuotaMeters(std::int64_t windows, std::int64_t window_ms)
      : windows_(windows), window_ms_(window_ms) {}

  struct Usage {
    std::int32_t throttle_ms = 0;      ///< the pause that brings the rate back to the quota
    std::int32_t unserved_ms = 0;      ///< the remainder of the group's earlier throttle
    std::int32_t fetch_bytes_max = 0;  ///< the unused burst, plus one second at the quota
  };
  /// With 0 bytes, changes no rate.
  Usage record(const ClientQuota& quota, std::int64_t bytes, std::int64_t now_ms);

 private:
  struct Window {
    std::int64_t start_ms, last_ms, bytes;
  };
  struct Meter {
    std::vector<Window> windows;
    std::int64_t throttled_until_ms = 0;
    double bytes_per_second = 0;  ///< the quota that throttled_until_ms was computed for
  };
  [[nodiscard]] Meter& meter_of(ClientQuota::Group group, std::int64_t now_ms);
  void expire(Meter& meter, std::int64_t now_ms) const;

  const std::int64_t windows_;
  const std::int64_t window_ms_;
  std::mutex mutex_;  ///< guards all below
  std::map<ClientQuota::Group, Meter> meters_;
  std::int64_t next_sweep_ms_ = 0;
};

}  // namespace spool::security

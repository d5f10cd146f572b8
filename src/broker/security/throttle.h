#pragma once
/// Enforces byte rate quotas. All functions run in the connection's loop.
///
/// As in Kafka, a request that exceeds the quota is answered with a throttle time, and its
/// connection is muted for that long. Requests on the client's other connections are delayed too,
/// so that reconnecting does not end a throttle.

#include <cstddef>
#include <cstdint>
#include <functional>

namespace spool::broker {

struct Context;

/// Charges a Produce request and sets its throttle_ms. Returns how long a request of any kind must
/// be delayed.
[[nodiscard]] std::int32_t throttle_request(Context& context, std::size_t bytes);
/// Reads no further request for `ms`, or until the quota changes, and then runs `then`, if any.
void mute(const Context& context, std::int32_t ms, std::function<void()> then = {});

/// The most bytes that a Fetch response should carry.
[[nodiscard]] std::int64_t fetch_quota_bytes(const Context& context);
/// Charges a Fetch response and returns its throttle time.
[[nodiscard]] std::int32_t throttle_fetch(const Context& context, std::int64_t bytes);

}  // namespace spool::broker

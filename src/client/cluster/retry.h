#pragma once
/// Repeats a request after a lost connection or a retriable broker error.

#include <algorithm>
#include <cstdint>
#include <functional>

#include "base/backoff.h"
#include "base/clock.h"
#include "client/config/client_options.h"

namespace spool::remote {

/// A change of leaders takes about so long, and is not worth a word.
inline constexpr std::int64_t kTellAfterMs = 2000;
/// However little patience there is, a busy broker may be silent for this long.
inline constexpr std::int64_t kSilenceMinMs = 5000;

/// Sleeps for `ms`. Errc::kCancelled as soon as `give_up`, which may be empty, returns true.
[[nodiscard]] inline Result<void> back_off(std::int64_t ms, const std::function<bool()>& give_up) {
  for (const std::int64_t end = steady_ms() + ms; steady_ms() < end;) {
    if (give_up && give_up()) return fail(Errc::kCancelled, "cancelled");
    wait_for({}, static_cast<int>(std::min<std::int64_t>(ms, 20)));
  }
  return {};
}

/// Calls `request` until it succeeds, fails permanently, or `options.reach_ms` have passed.
template <class Request>
[[nodiscard]] auto with_retries(const ClientOptions& options, const Request& request)
    -> decltype(request()) {
  const std::int64_t begin = steady_ms();
  for (Backoff pauses(20, 500);;) {
    auto result = request();
    if (result || steady_ms() - begin > options.reach_ms) return result;
    const Errc code = result.error().code;
    if (code != Errc::kUnreachable && code != Errc::kTimeout) return result;
    TRY(back_off(pauses.next_ms(), options.give_up));
  }
}

}  // namespace spool::remote

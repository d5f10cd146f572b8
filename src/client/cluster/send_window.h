#pragma once
/// How many bytes a producer may hold without an acknowledgement: what the link, or a quota, passes
/// in two seconds. More would keep a transaction open until it times out.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace spool::remote {

/// One thread calls note(), and any thread bytes().
class SendWindow {
 public:
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  /// A request of `own` bytes took `ms`, during which `all` bytes were acknowledged. A quota lets a
  /// burst through before it throttles, so one fast response proves only so much.
  void note(std::size_t own, std::size_t all, std::int64_t ms, std::int64_t throttle_ms = 0) {
    const std::size_t now = bytes();
    ms = std::max<std::int64_t>(ms + std::max<std::int64_t>(throttle_ms, 0), 1);
    const std::size_t passes = all * kSpanMs / static_cast<std::size_t>(ms);
    has_quota_ = has_quota_ || throttle_ms > 0;
    if (passes > now) {
      bytes_ = std::min({passes, now + (has_quota_ ? own / 16 : 3 * own), kMostBytes});
    } else if (ms > kSlowMs) {  // a faster one was too small to fill the link
      bytes_ = std::max({passes, now / 4, kLeastBytes});
    }
  }

 private:
  static constexpr std::size_t kSpanMs = 2000;
  static constexpr std::int64_t kSlowMs = 1000;
  static constexpr std::size_t kLeastBytes = std::size_t{8} << 10;
  static constexpr std::size_t kFirstBytes = std::size_t{64} << 10;
  static constexpr std::size_t kMostBytes = std::size_t{10} << 20;

  std::atomic<std::size_t> bytes_{kFirstBytes};
  bool has_quota_ = false;
};

}  // namespace spool::remote

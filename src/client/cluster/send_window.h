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
  /// burst through, so one fast response proves only so much.
  void note(std::size_t own, std::size_t all, std::int64_t ms) {
    const std::size_t now = bytes();
    const std::size_t passes =
        all * kSpanMs / static_cast<std::size_t>(std::max<std::int64_t>(ms, 1));
    if (passes > now) {
      bytes_ = std::min({passes, now + 3 * own, kMostBytes});
    } else if (ms > kSlowMs) {  // a faster one was too small to fill the link
      bytes_ = std::max({passes, now / 4, kLeastBytes});
    }
  }

 private:
  static constexpr std::size_t kSpanMs = 2000;
  static constexpr std::int64_t kSlowMs = 1000;
  static constexpr std::size_t kLeastBytes = std::size_t{8} << 10;
  static constexpr std::size_t kFirstBytes = std::size_t{64} << 10;
  static constexpr std::size_t kMostBytes = std::size_t{12} << 20;

  std::atomic<std::size_t> bytes_{kFirstBytes};
};

}  // namespace spool::remote

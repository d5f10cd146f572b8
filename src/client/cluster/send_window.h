#pragma once
/// How many bytes a producer may hold without an acknowledgement: what the link, or a quota, passes
/// in two seconds. More would keep a transaction open until it times out.
///
/// A slow response alone does not show a slow link. A lagging replica or a queue in the network
/// delays a small request as much as a large one, and a smaller window would only lower the rate.
/// So requests of different sizes are compared, and the part of their time that does not depend on
/// the size is the base delay. Above half a second, the window covers four times that delay.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace spool::remote {

/// One thread calls note(), and any thread bytes().
class SendWindow {
 public:
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  /// A request of `own` bytes took `ms`, during which `all` bytes were acknowledged.
  void note(std::size_t own, std::size_t all, std::int64_t ms, std::int64_t throttle_ms = 0);

 private:
  static constexpr std::size_t kFirstBytes = std::size_t{64} << 10;

  /// A request, and its share of the time in which it was acknowledged with others.
  struct Sample {
    double bytes = 0;
    double ms = 0;
  };
  /// What is known about the time of `reference_`.
  enum class Evidence : std::uint8_t {
    kNone,      ///< it was seen once; then kRepeated or kCompared
    kRepeated,  ///< the window does not change by itself; then kProbing, if responses are slow
    kProbing,   ///< the window was doubled, and is kept; then kCompared
    kCompared,  ///< with a request of another size, or no such request came
  };

  [[nodiscard]] std::int64_t span_ms() const;
  void compare(const Sample& sample, bool slow);

  std::atomic<std::size_t> bytes_{kFirstBytes};
  bool has_quota_ = false;
  std::int64_t delay_ms_ = 0;
  Sample reference_;
  Evidence evidence_ = Evidence::kNone;
  int probe_responses_ = 0;
};

}  // namespace spool::remote

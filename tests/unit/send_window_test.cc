#include "client/cluster/send_window.h"

#include <random>

#include <gtest/gtest.h>

namespace spool::test {
namespace {

/// Whatever the link, and however it changes, a full window soon passes within seconds.
TEST(SendWindow, FollowsTheRateOfTheLink) {
  for (std::uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    remote::SendWindow window;
    for (int change = 0; change < 4; ++change) {
      const std::size_t bytes_per_ms = std::size_t{4} << (random() % 16);
      const std::size_t round_trip_ms = random() % 300;
      std::size_t ms = 0;
      for (int round = 0; round < 12; ++round) {
        const std::size_t bytes = window.bytes();
        ms = round_trip_ms + bytes / bytes_per_ms;
        window.note(bytes, bytes, static_cast<std::int64_t>(ms));
        ASSERT_LE(window.bytes(), 4 * bytes) << "seed " << seed;
      }
      ASSERT_LE(ms, 2500U) << "seed " << seed;
      ASSERT_TRUE(ms >= 1000 || window.bytes() >= (std::size_t{8} << 20)) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace spool::test

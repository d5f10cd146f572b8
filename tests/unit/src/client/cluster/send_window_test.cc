#include "client/cluster/send_window.h"

#include <deque>
#include <random>
#include <utility>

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

/// A producer that fills half of the window with batches, as NativeProducer does.
class Path {
 public:
  std::size_t bytes_per_ms = 1 << 20;
  std::int64_t delay_ms = 0;
  bool serial = false;  ///< the broker delays one request after the other, as Kafka's acks=all does
  std::int64_t slowest_ms = 0;

  /// Returns the bytes that are acknowledged in that time.
  std::size_t run(std::int64_t ms) {
    const std::size_t before = acknowledged_;
    slowest_ms = 0;
    for (const std::int64_t end = now_ms_ + ms; now_ms_ < end; in_flight_.pop_front()) {
      while (sent_ - acknowledged_ < window_.bytes() / 2 && in_flight_.size() < 5)
        send();
      const Request& oldest = in_flight_.front();
      now_ms_ = oldest.answered_ms;
      acknowledged_ += oldest.bytes;
      slowest_ms = std::max(slowest_ms, now_ms_ - oldest.sent_ms);
      window_.note(oldest.bytes, acknowledged_ - oldest.acknowledged, now_ms_ - oldest.sent_ms);
    }
    return acknowledged_ - before;
  }

 private:
  struct Request {
    std::size_t bytes = 0;
    std::size_t acknowledged = 0;  ///< when it was sent
    std::int64_t sent_ms = 0;
    std::int64_t answered_ms = 0;
  };

  /// The next batch is built while this one waits for room.
  void send() {
    const std::size_t bytes =
        std::exchange(open_bytes_, std::min<std::size_t>(window_.bytes() / 2, 750'000) - 100);
    const std::int64_t delay = delay_ms + std::int64_t(random_() % 50) * delay_ms / 1000;
    free_ms_ = std::max(free_ms_, now_ms_) + std::int64_t(bytes / bytes_per_ms) + 1;
    const std::int64_t answered_ms = std::max(free_ms_ + delay, last_answer_ms_);
    if (serial) free_ms_ = answered_ms;
    in_flight_.push_back({bytes, acknowledged_, now_ms_, last_answer_ms_ = answered_ms});
    sent_ += bytes;
  }

  remote::SendWindow window_;
  std::mt19937 random_;
  std::deque<Request> in_flight_;
  std::size_t open_bytes_ = window_.bytes() / 2 - 100;
  std::size_t sent_ = 0;
  std::size_t acknowledged_ = 0;
  std::int64_t now_ms_ = 0;
  std::int64_t free_ms_ = 0;  ///< when the link can take the next request
  std::int64_t last_answer_ms_ = 0;
};

TEST(SendWindow, DelayIsNoLackOfBandwidth) {
  for (const bool serial : {false, true})
    for (const bool from_start : {false, true})
      for (std::int64_t delay_ms = 600; delay_ms <= 5000; delay_ms += 100) {
        SCOPED_TRACE(testing::Message() << serial << from_start << " " << delay_ms);
        Path path;
        path.serial = serial;
        if (!from_start) path.run(1000);
        path.delay_ms = delay_ms;
        path.run(40 * delay_ms);
        EXPECT_GE(path.run(40 * delay_ms) / 40, 500'000U);
      }
}

TEST(SendWindow, ASlowLinkIsNoDelay) {
  for (const bool after_delay : {false, true})
    for (std::size_t bytes_per_ms = 8; bytes_per_ms < 4000; bytes_per_ms += bytes_per_ms / 4) {
      SCOPED_TRACE(testing::Message() << after_delay << " " << bytes_per_ms);
      Path path;
      path.delay_ms = 3000;
      if (after_delay) path.run(60'000);
      path.delay_ms = 100;
      path.bytes_per_ms = bytes_per_ms;
      if (after_delay) path.run(1'000'000);
      path.run(60'000);
      EXPECT_GE(path.run(600'000), 600'000 * bytes_per_ms * 3 / 4);
      EXPECT_LE(path.slowest_ms, 4500);
    }
}

/// As with librdkafka, which is drained after each window.
TEST(SendWindow, AWindowThatIsSentAtOnceGrowsUnderDelay) {
  for (std::int64_t delay_ms = 600; delay_ms <= 10'000; delay_ms += 100) {
    remote::SendWindow window;
    for (int round = 0; round < 16; ++round)
      window.note(window.bytes(), window.bytes(), delay_ms);
    EXPECT_GE(window.bytes(), std::size_t{1} << 20) << delay_ms;
  }
}

}  // namespace
}  // namespace spool::test

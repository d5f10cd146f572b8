// Limits on connections that have not logged in.
#include "broker/security/logins.h"

#include <future>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace spool::broker {
namespace {

TEST(Logins, EvictsTheOldestConnectionOfTheBusiestHost) {
  Logins logins;
  logins.remove("done", logins.add("done", [] { ADD_FAILURE(); }));
  EXPECT_FALSE(logins.evict_one());
  (void)logins.add("quiet", [] { ADD_FAILURE(); });
  std::vector<std::size_t> evicted;
  for (std::size_t i = 0; i <= Logins::kPendingMax; ++i)
    (void)logins.add("busy", [&evicted, i] { evicted.push_back(i); });
  EXPECT_EQ(evicted, (std::vector<std::size_t>{0, 1}));
}

TEST(Logins, HashQueuesTakeTurns) {
  std::promise<void> queued;
  std::promise<void> done;
  const auto go = queued.get_future();
  const auto finished = done.get_future();
  std::string order;
  Logins logins;
  logins.hash("a", 1, [&] { go.wait(); });
  logins.hash("a", 2, [&] { order += "a"; });
  logins.hash("a", 3, [&] { order += "cancelled"; });
  logins.hash("a", 4, [&] { done.set_value(); });
  logins.hash("b", 5, [&] { order += "b"; });
  logins.cancel("a", 3);
  queued.set_value();
  finished.wait();
  EXPECT_EQ(order, "ba");
}

TEST(Logins, LimitsLogLinesPerMinute) {
  Logins logins;
  for (int i = 0; i < 200; ++i)
    EXPECT_EQ(logins.may_log(i), i < 100);
  EXPECT_TRUE(logins.may_log(60'000));
}

}  // namespace
}  // namespace spool::broker

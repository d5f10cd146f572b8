#include <gtest/gtest.h>

#include "log/index_file.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class IndexIntervalTest : public LogTest {};

TEST_F(IndexIntervalTest, EntriesStayOrderedWhenAnotherProcessOpensWithASmallerInterval) {
  const auto p = new_process();
  (void)p->create("t");
  const auto running = p->appender("t");
  for (int i = 0; i < 30; ++i) {
    must(append(*running, {std::string(200, 'v')}, TimestampMs(kStart.value() + i)));
    if (i != 10) continue;
    const auto other = new_process();
    must(other->store->alter_topic("t", {.set = {{"index.interval.bytes", "100"}}}, false));
    must(other->appender("t")->open());
  }
  const auto expect_ordered = [](const auto& index) {
    ASSERT_EQ(index.count(), 29);  // the running appender takes the new interval too
    for (std::int64_t i = 1; i < index.count(); ++i)
      EXPECT_LT(must(index.at(i - 1)).offset, must(index.at(i)).offset);
  };
  expect_ordered(must(OffsetIndex::open_read(fast_fs(), log_file(0, kIndexSuffix), Offset(0))));
  expect_ordered(must(TimeIndex::open_read(fast_fs(), log_file(0, kTimeIndexSuffix), Offset(0))));
}

}  // namespace
}  // namespace spool::test

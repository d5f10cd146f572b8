#include <gtest/gtest.h>

#include "engine/child_processes/outcome.h"

namespace spool {
namespace {

TEST(RetryWatch, WarnsOnceAfterThirtySeconds) {
  std::vector<Diagnostic> said;
  RetryWatch watch(Reporter::to([&](const Diagnostic& one) { said.push_back(one); }));
  Attempts stuck;
  Attempts parallel;
  watch.on_failure(stuck, "first", 1000);
  watch.on_failure(parallel, "same outage", 2000);
  watch.on_failure(stuck, "latest", 16'000);
  watch.check(stuck, 30'999);
  EXPECT_TRUE(said.empty());

  watch.check(stuck, 31'000);
  ASSERT_EQ(said.size(), 1U);
  EXPECT_EQ(said[0].level, Level::kWarning);
  EXPECT_EQ(said[0].text, "latest; still retrying after 30 seconds");

  Attempts later;
  watch.check(parallel, 32'000);
  watch.on_failure(stuck, "again", 100'000);
  watch.check(later, 100'000);
  watch.on_failure(later, "another outage", 100'000);
  EXPECT_EQ(said.size(), 1U);
  watch.on_failure(later, "another outage", 130'000);
  EXPECT_EQ(said.size(), 2U);
}

}  // namespace
}  // namespace spool

#include "broker/partition/descriptors.h"

#include <algorithm>
#include <cerrno>
#include <sys/resource.h>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

namespace spool::test {
namespace {

/// With a limit of 256 files.
class DescriptorsTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before_), 0);
    const rlimit less{std::min<rlim_t>(256, before_.rlim_cur), before_.rlim_max};
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &less), 0);
  }
  void TearDown() override {
    close_some(true);
    ::setrlimit(RLIMIT_NOFILE, &before_);
  }
  void take(int count) {
    for (int i = 0; i < count; ++i)
      if (const int fd = ::dup(STDERR_FILENO); fd >= 0) taken_.push_back(fd);
  }
  void close_some(bool all) {
    closed_.push_back(all);
    for (std::size_t left = all ? 0 : taken_.size() / 2; taken_.size() > left; taken_.pop_back())
      ::close(taken_.back());
  }

  rlimit before_{};
  std::vector<int> taken_;
  std::vector<bool> closed_;
};

TEST_F(DescriptorsTest, SomeAreClosedWhereFewAreLeft) {
  broker::Descriptors descriptors([this](bool all) { close_some(all); });
  EXPECT_FALSE(descriptors.few());
  descriptors.make_room();
  EXPECT_EQ(closed_, std::vector<bool>());
  take(220);
  while (!descriptors.few()) {  // it may have counted before
  }
  descriptors.make_room();
  EXPECT_EQ(closed_, std::vector<bool>{false});
  EXPECT_FALSE(descriptors.few());
}

TEST_F(DescriptorsTest, AllAreClosedForAFileThatCannotBeOpened) {
  broker::Descriptors descriptors([this](bool all) { close_some(all); });
  int tries = 0;
  EXPECT_TRUE(descriptors.open([&]() -> Result<void> {
    if (++tries == 1) return fail(system_error(EMFILE, "one"));
    return {};
  }));
  EXPECT_EQ(tries, 2);
  EXPECT_EQ(closed_, std::vector<bool>{true});
  EXPECT_FALSE(descriptors.open([&]() -> Result<void> {
    ++tries;
    return fail(system_error(EIO, "another"));
  }));
  EXPECT_EQ(tries, 3);
}

}  // namespace
}  // namespace spool::test

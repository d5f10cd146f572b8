#include "store/producer_ids.h"

#include <gtest/gtest.h>

#include "io/atomic_file.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class ProducerIdsTest : public LogTest {
 protected:
  std::int64_t next(Process& p) { return must(ProducerIds(p.store->env()).next()); }
  [[nodiscard]] std::string path() const { return root + "/" + kProducerIdsFile; }
};

TEST_F(ProducerIdsTest, BlocksFollowEachOther) {
  auto p = new_process();
  const std::int64_t first = next(*p);
  EXPECT_EQ(first, (std::int64_t{1} << 40) + kStart.value() * 64);
  ProducerIds ids(p->store->env());
  for (int i = 0; i < 1001; ++i)
    EXPECT_EQ(must(ids.next()), first + 1000 + i);
  EXPECT_EQ(next(*p), first + 3000);
  EXPECT_TRUE(p->notices.empty());
}

TEST_F(ProducerIdsTest, WhereTheFileIsLostNoIdIsGivenTwice) {
  auto p = new_process();
  std::int64_t before = next(*p);
  const std::string whole = slurp(path());
  for (const std::string& damaged : {std::string(), whole.substr(0, 30), "s" + whole,
                                     whole.substr(0, whole.size() - 2) + "x\n"}) {
    clock.set(clock.now() + 60'000);
    spew(path(), damaged);
    const std::int64_t now = next(*p);
    EXPECT_GT(now, before + 1000);
    EXPECT_LT(now, std::int64_t{1} << 48) << "where clusters begin";
    ASSERT_EQ(p->notices.size(), 1U);
    EXPECT_NE(p->notices[0].find(path()), std::string::npos);
    p->notices.clear();
    EXPECT_EQ(next(*p), now + 1000);
    before = now + 1000;
  }
  clock.set(clock.now() + 60'000);
  std::filesystem::remove(path());
  EXPECT_GT(next(*p), before + 1000);
  EXPECT_TRUE(p->notices.empty());
}

TEST_F(ProducerIdsTest, AFileOfANewerSpoolIsLeftAlone) {
  auto p = new_process();
  const std::string newer = with_checksum("spool producer-ids 2\nnext 5\n");
  spew(path(), newer);
  EXPECT_EQ(ProducerIds(p->store->env()).next().error().code, Errc::kUnsupported);
  EXPECT_EQ(slurp(path()), newer);
}

}  // namespace
}  // namespace spool::test

// What a replica cuts because its leader has something else there, and keeps beside the log.

#include <gtest/gtest.h>

#include "log/appender.h"
#include "support/log_fixture.h"

namespace spool::test {
namespace {

class CutBack : public LogTest {
 protected:
  void fill() {
    p = new_process();
    (void)p->create("t");
    appender = p->appender("t");
    for (int n = 0; n < 5; ++n)
      must(append(*appender, {"value-" + std::to_string(n)}));
  }
  std::unique_ptr<Process> p;
  std::unique_ptr<Appender> appender;
};

TEST_F(CutBack, KeepsTheEndOfASegment) {
  fill();
  const std::string before = slurp(log_file());
  const std::size_t at = batch_starts(log_file())[3];
  must(appender->cut_back(Offset(3)));
  EXPECT_EQ(slurp(log_file()), before.substr(0, at));
  EXPECT_EQ(slurp(file("spool.cut-3")), before.substr(at));
  EXPECT_EQ(must(append(*appender, {"other"})).base, Offset(3));
  must(appender->cut_back(Offset(3)));
  EXPECT_EQ(slurp(file("spool.cut-3")), before.substr(at));
  EXPECT_TRUE(exists(file("spool.cut-3-1")));
}

TEST_F(CutBack, KeepsWholeSegments) {
  small_segments(1);
  fill();
  const std::string third = slurp(log_file(3));
  const std::string last = slurp(log_file(4));
  must(appender->cut_back(Offset(3)));
  EXPECT_FALSE(exists(log_file(4)));
  EXPECT_EQ(slurp(file("spool.cut-3")), third);
  EXPECT_EQ(slurp(file("spool.cut-4")), last);
  EXPECT_EQ(must(append(*appender, {"other"})).base, Offset(3));
  EXPECT_EQ(p->read("t").values(),
            (std::vector<std::string>{"value-0", "value-1", "value-2", "other"}));
}

TEST_F(CutBack, KeepsAllWhereNothingIsItsLeaders) {
  small_segments(1);
  fill();
  must(appender->begin_anew(Offset(7), true));
  for (int base = 0; base < 5; ++base)
    EXPECT_TRUE(exists(file("spool.cut-" + std::to_string(base)))) << base;
  must(append(*appender, {"other"}));
  must(appender->begin_anew(Offset(9), false));
  EXPECT_FALSE(exists(file("spool.cut-7")));
  EXPECT_EQ(must(append(*appender, {"other"})).base, Offset(9));
}

}  // namespace
}  // namespace spool::test

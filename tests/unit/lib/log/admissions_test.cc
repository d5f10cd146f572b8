#include "log/admissions.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(Admissions, HoldUntilTheNextMarkerAndInOneEpoch) {
  Admissions a;
  a.admit(7, 3);
  EXPECT_TRUE(a.has(7, 3));
  EXPECT_FALSE(a.has(7, 4));
  EXPECT_FALSE(a.has(8, 3));
  a.end(8);
  EXPECT_TRUE(a.has(7, 3));
  a.end(7);
  EXPECT_FALSE(a.has(7, 3));
}

TEST(Admissions, AMarkerAfterTheQuestionVoidsTheAnswer) {
  Admissions a;
  const std::uint64_t late = a.ask(7);
  const std::uint64_t other = a.ask(8);
  a.end(7);
  const std::uint64_t next = a.ask(7);
  a.answer(late, 3, true);
  EXPECT_FALSE(a.has(7, 3));
  a.answer(other, 0, true);
  EXPECT_TRUE(a.has(8, 0));
  a.answer(next, 3, true);
  EXPECT_TRUE(a.has(7, 3));
  a.end(7);
  a.answer(next, 3, true);
  EXPECT_FALSE(a.has(7, 3)) << "answered twice";
  a.answer(a.ask(7), 3, false);
  EXPECT_FALSE(a.has(7, 3));
}

TEST(Admissions, NoAnswerFromBeforeCountsAfterAChangeOfLeaders) {
  Admissions a;
  a.admit(7, 3);
  const std::uint64_t before = a.ask(8);
  a.clear();
  EXPECT_NE(a.ask(9), before);
  a.answer(before, 0, true);
  EXPECT_FALSE(a.has(7, 3));
  EXPECT_FALSE(a.has(8, 0));
  EXPECT_FALSE(a.has(9, 0));
}

}  // namespace
}  // namespace spool

#include "base/nearest.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(Nearest, CountsTypingErrors) {
  EXPECT_EQ(edit_distance("", ""), 0U);
  EXPECT_EQ(edit_distance("abc", ""), 3U);
  EXPECT_EQ(edit_distance("", "abc"), 3U);
  EXPECT_EQ(edit_distance("consume", "consme"), 1U);
  EXPECT_EQ(edit_distance("consume", "consummme"), 2U);
  EXPECT_EQ(edit_distance("topics", "topsci"), 2U);
  EXPECT_EQ(edit_distance("list", "lsit"), 1U) << "swapped";
  EXPECT_EQ(edit_distance("kitten", "sitting"), 3U);
}

std::string nearest(std::string_view typed) {
  Nearest n(typed);
  for (const char* name : {"produce", "consume", "topics", "ab"})
    n.offer(name);
  return n.name();
}

TEST(Nearest, OffersWhatIsMeantAndNothingElse) {
  EXPECT_EQ(nearest("cosnume"), "consume");
  EXPECT_EQ(nearest("topic"), "topics");
  EXPECT_EQ(nearest("produced"), "produce");
  EXPECT_EQ(nearest("a"), "") << "half of it is wrong";
  EXPECT_EQ(nearest("groups"), "");
  EXPECT_EQ(nearest(""), "");
  EXPECT_EQ(nearest(std::string(100'000, 'x')), "");
  EXPECT_EQ(Nearest("x").question(), "");
  Nearest n("topisc");
  n.offer("topics");
  EXPECT_EQ(n.question(), " (did you mean 'topics'?)");
  n.offer("topisc");
  n.offer("topics");
  EXPECT_EQ(n.question(), "") << "it is there by now";
}

}  // namespace
}  // namespace spool

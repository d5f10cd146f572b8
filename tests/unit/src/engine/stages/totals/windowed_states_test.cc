/// Which rows of a job's state have a total to give, and which ones a commit must save.

#include "engine/stages/totals/windowed_states.h"

#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

namespace spool {
namespace {

/// A row is written as START/KEY=STATE, and a deleted row as START/KEY.
class WindowedStatesTest : public testing::Test {
 protected:
  static constexpr unsigned kPending = WindowedStates::kPending;

  static std::string text_of(const WindowedStates::Row& row, bool is_deleted) {
    return fmt::format("{}/{}", row.start, row.key) +
           (is_deleted ? "" : fmt::format("={}", row.state));
  }
  void put(std::int64_t start, std::string_view key, std::string_view state, unsigned flags = 0) {
    states_.put(states_.find(start, key), flags, state);
  }
  void restore(const WindowedStates::Row& row) { states_.restore(row, /*is_deleted=*/false); }
  /// Gives all pending totals, and lists them in that order.
  [[nodiscard]] std::string give(bool is_in_target = true) {
    std::vector<std::string> rows;
    while (const auto start = states_.first_pending_window()) {
      const WindowedStates::Row row = states_.next_pending(*start).value();
      rows.push_back(text_of(row, /*is_deleted=*/false));
      states_.mark_given(row, is_in_target);
    }
    return fmt::format("{}", fmt::join(rows, " "));
  }
  /// Saves the states, and lists the written rows in sorted order.
  [[nodiscard]] std::string save() {
    std::vector<std::string> rows;
    states_.save([&](const WindowedStates::Row& row, bool is_deleted) {
      rows.push_back(text_of(row, is_deleted));
    });
    std::ranges::sort(rows);
    return fmt::format("{}", fmt::join(rows, " "));
  }

  WindowedStates states_{/*is_saved=*/true};
};

TEST_F(WindowedStatesTest, GivesEachChangedTotalOnceByWindowAndKey) {
  put(20, "a", "1", kPending);
  put(10, "b", "2", kPending);
  put(10, "a", "3", kPending);
  put(10, "b", "4", kPending);
  put(10, "c", "5");
  EXPECT_EQ(give(), "10/a=3 10/b=4 20/a=1");
  EXPECT_EQ(give(), "");
  states_.mark_all_pending();
  EXPECT_EQ(give(), "10/a=3 10/b=4 10/c=5 20/a=1");
}

TEST_F(WindowedStatesTest, NumbersPrecedeStringsAndAreOrderedByValue) {
  put(0, "1", "text", kPending);
  for (const char* key : {"10", "9"})
    put(0, key, "number", kPending | WindowedStates::kKeyIsJson);
  EXPECT_EQ(give(), "0/9=number 0/10=number 0/1=text");
}

TEST_F(WindowedStatesTest, ARowStaysPendingUntilItIsGiven) {
  put(0, "a", "1", kPending);
  put(0, "a", "2");
  EXPECT_EQ(give(), "0/a=2");
}

TEST_F(WindowedStatesTest, SavesOnlyTheRowsThatChanged) {
  put(0, "a", "1");
  put(0, "b", "2", kPending);
  put(0, "a", "3");
  EXPECT_EQ(save(), "0/a=3 0/b=2");
  EXPECT_EQ(save(), "");
  EXPECT_EQ(give(), "0/b=2");
  EXPECT_EQ(save(), "0/b=2");  // Its flags have changed.
}

TEST_F(WindowedStatesTest, ANullStateIsKeptOnlyWhileATotalDependsOnIt) {
  put(0, "never", "");
  put(0, "cleared", "1");
  put(0, "cleared", "");
  put(0, "given", "", WindowedStates::kGiven);
  put(0, "pending", "", kPending);
  EXPECT_EQ(save(), "0/cleared 0/given= 0/pending=");
  EXPECT_FALSE(states_.find(0, "cleared").exists());
  EXPECT_EQ(give(/*is_in_target=*/false), "0/pending=");
  EXPECT_EQ(save(), "0/pending");
}

TEST_F(WindowedStatesTest, TheRowsOfADroppedWindowAreSavedAsDeleted) {
  put(10, "a", "1");
  put(20, "a", "2");
  EXPECT_EQ(save(), "10/a=1 20/a=2");
  put(10, "a", "3");
  states_.drop_before(20);
  EXPECT_FALSE(states_.find(10, "a").exists());
  EXPECT_EQ(states_.find(20, "a").state, "2");
  EXPECT_EQ(save(), "10/a");
  EXPECT_EQ(save(), "");
}

TEST_F(WindowedStatesTest, ARestoredRowKeepsItsFlagsAndIsNotSavedAgain) {
  restore({.start = 0, .key = "b", .state = "1", .flags = kPending});
  restore({.start = 0, .key = "a", .state = "2"});
  states_.finish_restore();
  EXPECT_EQ(save(), "");
  EXPECT_EQ(give(), "0/b=1");
}

TEST_F(WindowedStatesTest, ARestoredRowReplacesAnEarlierOne) {
  restore({.start = 0, .key = "given", .state = "1", .flags = kPending});
  restore({.start = 0, .key = "pending", .state = "2", .flags = kPending});
  restore({.start = 0, .key = "given", .state = "3"});
  restore({.start = 0, .key = "pending", .state = "4", .flags = kPending});
  states_.finish_restore();
  EXPECT_EQ(states_.find(0, "given").state, "3");
  EXPECT_EQ(give(), "0/pending=4");
}

TEST_F(WindowedStatesTest, RestoredDeletionsLeaveNoEmptyWindow) {
  restore({.start = 0, .key = "a", .state = "1", .flags = kPending});
  states_.restore({.start = 0, .key = "a"}, /*is_deleted=*/true);
  states_.restore({.start = 10, .key = "compacted"}, /*is_deleted=*/true);
  states_.finish_restore();
  EXPECT_TRUE(states_.empty());
  EXPECT_EQ(give(), "");
}

TEST(UnsavedStates, ANullStateIsErasedAtOnce) {
  WindowedStates states(/*is_saved=*/false);
  states.put(states.find(0, "a"), 0, "1");
  EXPECT_EQ(states.find(0, "a").state, "1");
  states.put(states.find(0, "a"), 0, "");
  EXPECT_FALSE(states.find(0, "a").exists());
}

}  // namespace
}  // namespace spool

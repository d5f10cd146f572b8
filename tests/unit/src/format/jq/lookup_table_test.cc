/// Which value of each key the table of --lookup keeps.

#include "format/jq/lookup_table.h"

#include <algorithm>
#include <set>
#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

class LookupTableTest : public testing::Test {
 protected:
  [[nodiscard]] std::string_view value_of(std::string_view key) const {
    const auto found = table_.find(key);
    return found ? found->value : "(none)";
  }
  [[nodiscard]] std::multiset<std::string> keys() const {
    std::multiset<std::string> out;
    table_.each_key([&](std::string_view key) { out.emplace(key); });
    return out;
  }

  LookupTable table_{"users"};
};

TEST_F(LookupTableTest, KeepsTheLastValueOfAKey) {
  EXPECT_EQ(value_of("k"), "(none)");
  for (const char* value : {"one", "two", "a longer one", "", "x"}) {
    table_.put({"k", value});
    EXPECT_EQ(value_of("k"), value);
  }
  table_.put({"", "of the empty key"});
  EXPECT_EQ(value_of(""), "of the empty key");
  EXPECT_EQ(keys(), (std::multiset<std::string>{"", "k"}));
}

TEST_F(LookupTableTest, ATombstoneDeletesTheKey) {
  table_.put({"a", "1"});
  table_.put({"b", "2"});
  table_.put({"a", std::nullopt});
  EXPECT_EQ(value_of("a"), "(none)");
  EXPECT_EQ(keys(), std::multiset<std::string>{"b"});
  EXPECT_EQ(table_.some_key(), "b");
  table_.put({"b", std::nullopt});
  EXPECT_EQ(table_.some_key(), std::nullopt);
  table_.put({"a", "3"});
  EXPECT_EQ(value_of("a"), "3");
}

TEST_F(LookupTableTest, TimestampsDecideOnlyBetweenPartitions) {
  table_.put({.key = "k", .value = "a", .partition = 0, .timestamp = 20});
  table_.put({.key = "k", .value = "b", .partition = 0, .timestamp = 10});
  EXPECT_EQ(value_of("k"), "b");
  table_.put({.key = "k", .value = "c", .partition = 1, .timestamp = 9});
  table_.put({.key = "k", .value = std::nullopt, .partition = 1, .timestamp = 9});
  EXPECT_EQ(value_of("k"), "b");
  table_.put({.key = "k", .value = "d", .partition = 1, .timestamp = 10});
  EXPECT_EQ(value_of("k"), "d");
}

TEST_F(LookupTableTest, ATombstoneHidesOlderRecordsUntilItIsForgotten) {
  const LookupTable::Change older{.key = "k", .value = "old", .partition = 1, .timestamp = 10};
  table_.put({.key = "k", .value = std::nullopt, .partition = 0, .timestamp = 20});
  table_.put(older);
  EXPECT_EQ(value_of("k"), "(none)");
  table_.forget_deleted();
  table_.put(older);
  EXPECT_EQ(value_of("k"), "old");
}

TEST_F(LookupTableTest, GrowsAndShrinksWithoutLosingAKey) {
  const std::size_t empty_bytes = table_.bytes();
  for (int n = 0; n < 1000; ++n)
    table_.put({std::to_string(n), std::to_string(2 * n)});
  // The first round forgets the odd keys, and the second one the rest.
  for (const int first : {1, 0}) {
    for (int n = first; n < 1000; n += 2) {
      ASSERT_EQ(value_of(std::to_string(n)), std::to_string(2 * n));
      table_.put({std::to_string(n), std::nullopt});
    }
    table_.forget_deleted();
    EXPECT_EQ(keys().size(), first == 1 ? 500U : 0U);
  }
  EXPECT_EQ(table_.bytes(), empty_bytes);
}

TEST_F(LookupTableTest, AValueCanBeEditedInPlace) {
  table_.put({"k", "abc"});
  std::ranges::reverse(table_.edit("k"));
  EXPECT_EQ(value_of("k"), "cba");
  EXPECT_TRUE(table_.edit("other").empty());
}

TEST(LookupRow, IsTextIfItIsUtf8WithoutControlCharacters) {
  for (const char* text : {"", "plain", "{\n\t\"a\": 1\r\n}", "\xc3\xa4"})
    EXPECT_TRUE(is_text_row(text)) << text;
  EXPECT_FALSE(is_text_row(std::string_view("\0\0\0\0\1a", 6)));
  EXPECT_FALSE(is_text_row("a\x1f"));
  EXPECT_FALSE(is_text_row("\xe4"));
}

}  // namespace
}  // namespace spool

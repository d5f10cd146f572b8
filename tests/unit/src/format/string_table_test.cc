#include "format/string_table.h"

#include <map>
#include <random>
#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(StringTable, AgreesWithAMapThroughRandomChanges) {
  std::mt19937 random(1);
  StringTable table;
  std::map<std::string, std::string> wanted;
  for (int step = 0; step < 20'000; ++step) {
    const std::string key = step % 97 == 0 ? "" : std::to_string(random() % 300);
    const std::string value(random() % (step % 10 == 0 ? 2000 : 20), static_cast<char>(step));
    const StringTable::Id id = table.find(key);
    ASSERT_EQ(id != StringTable::kNone, wanted.contains(key)) << step;
    if (id == StringTable::kNone) {
      ASSERT_EQ(table.flags(table.add(key, wanted[key] = value)), 0U);
      continue;
    }
    ASSERT_EQ(table.key(id), key);
    ASSERT_EQ(table.value(id), wanted[key]);
    table.set_flags(id, 5);
    if (random() % 2 == 0) {
      table.erase(id);
      wanted.erase(key);
    } else {
      table.set_value(id, wanted[key] = value);
      ASSERT_EQ(table.flags(id), 5U);
    }
  }
  EXPECT_EQ(table.ids().size(), wanted.size());
  for (const StringTable::Id id : table.ids())
    table.erase(id);
  EXPECT_LT(table.bytes(), 300U * 50);
}

TEST(StringTable, ExtendingAValueCopiesEachByteOnlyAFewTimes) {
  StringTable table;
  std::string wanted = "[0]";
  const StringTable::Id id = table.add("key", wanted);
  std::size_t copied_bytes = 0;
  for (int i = 1; i < 50'000; ++i) {
    const std::string end = ',' + std::to_string(i) + ']';
    const std::size_t bytes = table.bytes();
    table.extend_value(id, end);
    wanted.replace(wanted.size() - 1, 1, end);
    if (table.bytes() != bytes) copied_bytes += wanted.size();
  }
  EXPECT_EQ(table.key(id), "key");
  EXPECT_EQ(table.value(id), wanted);
  EXPECT_LT(copied_bytes, 32 * wanted.size());
  EXPECT_LT(table.bytes(), wanted.size() + wanted.size() / 10);
}

}  // namespace
}  // namespace spool

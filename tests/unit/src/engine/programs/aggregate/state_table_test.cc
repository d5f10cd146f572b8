#include "engine/programs/aggregate/state_table.h"

#include <map>
#include <random>
#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(StateTable, AgreesWithAMapThroughRandomChanges) {
  std::mt19937 random(1);
  StateTable table;
  std::map<std::string, std::string> wanted;
  for (int step = 0; step < 20'000; ++step) {
    const std::string key = step % 97 == 0 ? "" : std::to_string(random() % 300);
    const std::string state(random() % (step % 10 == 0 ? 2000 : 20), static_cast<char>(step));
    const StateTable::Id id = table.find(key);
    ASSERT_EQ(id != StateTable::kNone, wanted.contains(key)) << step;
    if (id == StateTable::kNone) {
      ASSERT_EQ(table.flags(table.add(key, wanted[key] = state)), 0U);
      continue;
    }
    ASSERT_EQ(table.key(id), key);
    ASSERT_EQ(table.state(id), wanted[key]);
    table.set_flags(id, 5);
    if (random() % 2 == 0) {
      table.erase(id);
      wanted.erase(key);
    } else {
      table.set_state(id, wanted[key] = state);
      ASSERT_EQ(table.flags(id), 5U);
    }
  }
  EXPECT_EQ(table.ids().size(), wanted.size());
  for (const StateTable::Id id : table.ids())
    table.erase(id);
  EXPECT_LT(table.bytes(), 300U * 50);
}

}  // namespace
}  // namespace spool

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "format/jq/json_fields.h"

namespace spool {
namespace {

TEST(FieldSet, CoversNoObjectWithAnotherField) {
  const std::vector<std::string> names{"a", "ab", "", "a\\b", "a\":1,\"c"};
  const std::vector<std::string> spellings{"a", "ab", "", "a\\b", "c"};
  const std::vector<std::string> values{
      "1",       "null",           R"("}")",           R"(",\"a\":")",
      R"("\\")", R"([{"c":"]"}])", R"({"a":1,"c":2})", " []"};
  FieldSet known;
  for (const std::string& name : names)
    known.add(name);
  std::mt19937 rng(1);
  int covered = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string json;
    for (auto n = 1 + rng() % 3; n > 0; --n) {
      json += json.empty() ? "{\"" : ",\"";
      json += spellings[rng() % spellings.size()] + "\":";
      json += values[rng() % values.size()];
    }
    json += '}';
    if (!known.covers(json)) continue;
    ++covered;
    const JsonFields fields(json);
    ASSERT_TRUE(fields.is_object()) << json;
    for (std::size_t at = 0; at < fields.size(); ++at)
      ASSERT_EQ(std::ranges::count(names, fields.name_at(at)), 1) << json;
  }
  EXPECT_GT(covered, 2000);
}

}  // namespace
}  // namespace spool

#include "engine/stages/totals/key_order.h"

#include <vector>

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(KeyOrder, IsThatOfJq) {
  std::vector<TotalKey> sorted;
  for (const char* json : {"false", "true", "-10", "-9.5", "0", "1e-07", "9", "10",
                           "9007199254740992", "9007199254740993", "1e+200"})
    sorted.push_back({json, true});
  for (const char* text : {"", "10", "9", "[", "a", "\xc3\xa4"})
    sorted.push_back({text, false});
  for (const char* json :
       {"[]", "[null,1]", "[9]", "[9,1]", "[10]", R"(["10"])", R"(["9"])", R"(["a",9])",
        R"(["a",10])", R"(["a b"])", R"(["a\"",9])", R"(["a\"",10])", R"({"a":9})", R"({"a":10})"})
    sorted.push_back({json, true});
  for (std::size_t i = 0; i < sorted.size(); ++i)
    for (std::size_t j = 0; j < sorted.size(); ++j)
      EXPECT_EQ(key_precedes(sorted[i], sorted[j]), i < j)
          << sorted[i].text << " and " << sorted[j].text;
}

}  // namespace
}  // namespace spool

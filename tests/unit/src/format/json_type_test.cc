#include "format/json_type.h"

#include <gtest/gtest.h>

#include "format/avro_logical.h"
#include "format/jq/json_query.h"
#include "format/schema/avro.h"

namespace spool {
namespace {

TEST(JsonTypeTest, OrdersDecimalsExactly) {
  const auto ascending = {"-1e30", "-10", "-9.99", "-0.001", "0", "0.1", "0.10000000000000000001",
                          "9",     "10",  "1e30"};
  for (const auto* a = ascending.begin(); a != ascending.end(); ++a)
    for (const auto* b = ascending.begin(); b != ascending.end(); ++b) {
      const auto left = schema::avro::Decimal::parse(*a);
      const auto right = schema::avro::Decimal::parse(*b);
      EXPECT_TRUE(left && right && left->compare(*right) == (a <=> b)) << *a << " " << *b;
    }
}

TEST(JsonTypeTest, TypeBelongsToTheDecodedBuffer) {
  // Without its type the value is a string, and two strings compare as text.
  const auto query = JsonQuery::compile(R"(. == "0.490")", "--where", JsonQuery::Role::kFilter);
  auto codec = schema::open_avro(
      {"test", R"({"type":"bytes","logicalType":"decimal","precision":4,"scale":2})"}, {}, {});
  ASSERT_TRUE(query && codec);
  std::string json;
  ASSERT_TRUE((*codec)->decode("\x02\x31", json));
  codec->reset();
  EXPECT_EQ(query->match({json}), true);
  EXPECT_EQ(query->match({std::string(json)}), false);
  set_json_type(json, nullptr);
  EXPECT_EQ(query->match({json}), false);
}

}  // namespace
}  // namespace spool

/// tests/CMakeLists.txt also compiles this file with the portable form of the scan.

#include "format/shapes/json_shapes.h"

#include <gtest/gtest.h>

#include "support/json_records.h"
#include "support/scan_comparison.h"

namespace spool::test {
namespace {

bool scans_padded(JsonShapes& shapes, std::string_view text) {
  std::string buffer(text.size() + kJsonPadding, '\0');
  return shapes.scan(padded_copy(text, buffer.data()));
}

/// Returns an object whose fields k0, k1 and so on each have a 1 within `depth` arrays.
std::string object_of_arrays(std::size_t fields, std::size_t depth) {
  std::string out;
  for (std::size_t i = 0; i < fields; ++i) {
    out += (i == 0 ? "{\"k" : ",\"k") + std::to_string(i) + "\":";
    out += std::string(depth, '[') + '1' + std::string(depth, ']');
  }
  return out + '}';
}

TEST(JsonShapes, AgreeWithTheParserOnMutatedRecords) {
  int replayed = 0;
  int found = 0;
  for (std::uint32_t seed = 1; seed <= 400; ++seed) {
    ScanComparison comparison;
    for (const std::string& record : JsonRecords(seed).series())
      ASSERT_EQ(comparison.difference(record), "") << "seed " << seed << ": " << record;
    replayed += comparison.replayed;
    found += comparison.found;
  }
  EXPECT_GT(replayed, 4000);
  EXPECT_GT(found, 6000);
}

/// Random damage seldom hits the one byte that matters, such as the last of a long gap.
TEST(JsonShapes, AgreeWithTheParserOnEachChangedByte) {
  const std::string record = R"({"a":{"b":[-0.5e+1,10],"a":false},"a name of more than 32 bytes.":)"
                             R"(true,"b":"\ud83d\ude00\\\")"
                             "\u00e9"
                             R"(","c":{},"a":{"a":null}})";
  for (std::size_t at = 0; at < record.size(); ++at) {
    ScanComparison comparison;
    ASSERT_EQ(comparison.difference(record.substr(0, at)), "") << at;
    for (const char c : std::string_view("\"\\/:,]} 09.-cdu\x1f\x80")) {
      std::string changed = record;
      changed[at] = c;
      ASSERT_EQ(comparison.difference(record), "");
      ASSERT_EQ(comparison.difference(changed), "") << changed;
    }
  }
}

TEST(JsonShapes, LeaveDeepTextsToTheParser) {
  ScanComparison comparison;
  for (const std::size_t depth : {63U, 64U, 1022U, 1023U, 1024U})
    EXPECT_EQ(comparison.difference(object_of_arrays(1, depth)), "") << depth;
  JsonShapes shapes;
  EXPECT_TRUE(scans_padded(shapes, object_of_arrays(1, 63)));
  EXPECT_FALSE(scans_padded(shapes, object_of_arrays(1, 64)));
}

TEST(JsonShapes, StopLearningAtTheirLimitsUntilTheyForget) {
  for (const std::string& large : {object_of_arrays(5000, 0), object_of_arrays(100, 60),
                                   "{\"" + std::string(300, 'n') + "\":1}"}) {
    JsonShapes shapes;
    EXPECT_TRUE(scans_padded(shapes, R"({"old":1})"));
    EXPECT_FALSE(scans_padded(shapes, large)) << large.size();
    EXPECT_TRUE(scans_padded(shapes, R"({"old":2})"));
    EXPECT_FALSE(scans_padded(shapes, R"({"new":1})"));
    shapes.forget_if_full();
    EXPECT_TRUE(scans_padded(shapes, R"({"new":1})"));
  }
}

TEST(JsonShapes, LearnManyPathsOfADocumentAtOnce) {
  constexpr std::size_t kFields = 200;
  std::deque<std::string> names;
  std::deque<FieldPath> paths;
  for (std::size_t i = 0; i < kFields; ++i)
    paths.emplace_back(std::vector<std::string_view>{names.emplace_back("k" + std::to_string(i))});
  jq::Document document;
  const auto count_found = [&](const std::string& text) {
    EXPECT_TRUE(document.scan(text));
    jq::Value value;
    return static_cast<std::size_t>(std::ranges::count_if(paths, [&](const FieldPath& path) {
      return document.find(path.node(), value) && value.text() == "1";
    }));
  };
  EXPECT_LT(count_found(object_of_arrays(kFields, 0)), kFields / 2);
  EXPECT_EQ(count_found(object_of_arrays(kFields, 0) + ' '), kFields);
}

}  // namespace
}  // namespace spool::test

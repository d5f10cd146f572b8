#include "format/schema/avro.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace spool::schema {
namespace {

TEST(AvroCodecTest, ResolvesNamesAndDefaultsAcrossReferences) {
  const std::vector<Source> references{
      {"unit", R"({"type":"enum","name":"a.Unit","symbols":["KG","LB"]})"},
      {"weight", R"({"type":"record","name":"Weight","namespace":"a","fields":[
          {"name":"unit","type":"Unit"},{"name":"n","type":"int","default":3}]})"}};
  const Source parcel{"parcel", R"({"type":"record","name":"b.Parcel","fields":[
      {"name":"own","type":{"type":"enum","name":"Unit","symbols":["X","Y","Z"]},"default":"Y"},
      {"name":"again","type":"Unit"},
      {"name":"weight","type":"a.Weight","default":{"unit":"LB"}}]})"};
  EXPECT_FALSE(open_avro(parcel, {}, {}));
  const auto codec = open_avro(parcel, references, {});
  ASSERT_TRUE(codec) << codec.error().message();

  std::string out = ">";
  ASSERT_TRUE((*codec)->encode(R"({"again":"Z"})", out));
  EXPECT_EQ(out, ">\2\4\2\6");
  out = ">";
  ASSERT_TRUE((*codec)->decode("\2\4\2\6", out));
  EXPECT_EQ(out, R"(>{"own":"Y","again":"Z","weight":{"unit":"LB","n":3}})");
}

}  // namespace
}  // namespace spool::schema

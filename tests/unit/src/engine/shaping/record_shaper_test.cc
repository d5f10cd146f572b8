#include "engine/shaping/record_shaper.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

class RecordShaperTest : public testing::Test {
 protected:
  static JsonQuery path(std::string_view text) {
    return JsonQuery::compile(text, "--path", JsonQuery::Role::kPath).value();
  }
  Result<RecordShaper::Shaped> shape(std::optional<std::string_view> value,
                                     const JsonInput* decoded = nullptr) {
    if (!shaper) shaper.emplace(options, nullptr, Reporter());
    record = {TimestampMs(5), "old", value, {}};
    return shaper->apply(record, {"t", "a.log", decoded});
  }

  ShapeOptions options;
  std::optional<RecordShaper> shaper;
  ProducerRecord record;
};

TEST_F(RecordShaperTest, ChangesNothingWithoutOptions) {
  EXPECT_FALSE(shape("text").value().new_key);
  EXPECT_TRUE(shaper->is_identity());
  EXPECT_EQ(record.key, "old");
  EXPECT_EQ(record.timestamp, TimestampMs(5));
}

TEST_F(RecordShaperTest, SetsWhatIsGiven) {
  options.source_key = true;
  options.timestamp = TimestampMs(9);
  options.headers = {{"a", "1"}};
  options.source_header = "file";
  EXPECT_FALSE(shape("text").value().new_key);
  EXPECT_EQ(record.key, "a.log");
  EXPECT_EQ(record.timestamp, TimestampMs(9));
  ASSERT_EQ(record.headers.size(), 2U);
  EXPECT_EQ(record.headers[1].value, "a.log");
}

TEST_F(RecordShaperTest, AKeyFromTheValueIsNewEvenIfItIsTheSame) {
  options.key_from = path(".id");
  options.record_bytes_max = 16;
  EXPECT_TRUE(shape(R"({"id":"old"})").value().new_key);
  EXPECT_EQ(shape(R"({"id":"longer"})").error().code, Errc::kTooLarge);
  EXPECT_EQ(shape("{}").error().code, Errc::kInvalid);
  EXPECT_EQ(shape(std::nullopt).error().code, Errc::kInvalid);
  const JsonInput decoded{R"({"id":7})"};
  ASSERT_TRUE(shape("binary", &decoded));
  EXPECT_EQ(record.key, "7");
  EXPECT_EQ(record.value, "binary");
}

TEST_F(RecordShaperTest, ATombstoneKeepsItsTime) {
  options.timestamp_from = path(".at");
  options.timestamp_format = TimeFormat::compile("%d.%m.%Y %T %z").value();
  ASSERT_TRUE(shape(R"({"at":"02.01.1970 00:00:01 +0000"})"));
  EXPECT_EQ(record.timestamp, TimestampMs(86'401'000));
  ASSERT_TRUE(shape(std::nullopt));
  EXPECT_EQ(record.timestamp, TimestampMs(5));
  EXPECT_EQ(shape(R"({"at":"soon"})").error().code, Errc::kInvalid);
}

TEST_F(RecordShaperTest, ATombstoneCanHaveATimeOutsideItsValue) {
  options.timestamp_from = path("$timestamp * 100000000");
  options.times_tombstones = true;
  ASSERT_TRUE(shape(std::nullopt));
  EXPECT_EQ(record.timestamp, TimestampMs(500'000'000'000));
}

TEST_F(RecordShaperTest, CanKeepARecordWithoutItsKeyAndTime) {
  options.key_from = path(".id");
  options.timestamp_from = path(".at");
  options.keeps_incomplete = options.inherits_times = true;
  ASSERT_TRUE(shape(R"({"id":1,"at":1700000000})"));
  EXPECT_FALSE(shape("{}").value().new_key);
  EXPECT_EQ(record.key, std::nullopt);
  EXPECT_EQ(record.timestamp, TimestampMs(1'700'000'000'000));
}

}  // namespace
}  // namespace spool

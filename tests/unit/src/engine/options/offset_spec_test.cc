#include "engine/options/offset_spec.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "format/values.h"

namespace spool {
namespace {

constexpr TimestampMs kNoon{1'767'323'045'678};  // 2026-01-02T03:04:05.678Z

std::string text_of(const std::optional<Bound>& bound) {
  if (!bound) return "-";
  return fmt::format("{}{}", bound->kind == Bound::Kind::kTime ? "@" : "", bound->value);
}
/// "FROM UNTIL", times in milliseconds behind an @.
std::string span_of(const std::string& spec) {
  const auto parsed = parse_offset_spec(spec, kNoon);
  if (!parsed) return parsed.error().message();
  return text_of(parsed->from) + " " + text_of(parsed->until);
}
std::string time_of(const std::string& text) {
  return fmt::format("@{}", parse_time(text, kNoon)->value());
}

TEST(OffsetSpec, ARangeOfTimesIsPartedWhereBothHaveAsManyColons) {
  EXPECT_EQ(span_of("@16:00:18:00"), time_of("16:00") + " " + time_of("18:00"));
  EXPECT_EQ(span_of("@16:00:00:18:00:30"), time_of("16:00") + " " + time_of("18:00:30"));
  EXPECT_EQ(span_of("@2026-01-01T16:00:18:00"),
            time_of("2026-01-01T16:00") + " " + time_of("18:00"));
  EXPECT_EQ(span_of("@1700000000:1700000005"), "@1700000000000 @1700000005000");
}

TEST(OffsetSpec, OneWayToReadItIsTaken) {
  EXPECT_EQ(span_of("@16:00:18"), time_of("16:00:18") + " -") << "one time";
  EXPECT_EQ(span_of("@16:00:"), time_of("16:00") + " -");
  EXPECT_EQ(span_of("@:18:00"), "- " + time_of("18:00"));
  EXPECT_EQ(span_of("@6h:18:00"), time_of("6h") + " " + time_of("18:00"));
  EXPECT_EQ(span_of("3:@18:00"), "3 " + time_of("18:00"));
  EXPECT_EQ(span_of("3:7"), "3 7");
}

TEST(OffsetSpec, NothingIsGuessed) {
  EXPECT_EQ(span_of("@16:00:18:00:30"),
            "'16:00:18:00:30' is ambiguous; put an @ before the end time too");
  EXPECT_EQ(span_of("@16:00:@18:00:30"), time_of("16:00") + " " + time_of("18:00:30"));
}

}  // namespace
}  // namespace spool

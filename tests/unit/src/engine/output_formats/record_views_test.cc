/// The heading that --pretty prints for a record.

#include "engine/output_formats/record_views.h"

#include <gtest/gtest.h>

namespace spool {
namespace {

TEST(PrettyView, GivesNoTimeZoneToATimestampThatIsNoDate) {
  struct Row {
    const char* rule;
    std::int64_t timestamp;
    const char* printed;
  };
  const auto rows = std::to_array<Row>({
      {"the record has no timestamp", -1, "-1  partition 0  offset 7\n  x\n"},
      {"a producer has sent microseconds", 1'700'000'000'000'000,
       "1700000000000000  partition 0  offset 7\n  x\n"},
      {"the timestamp is the largest possible", INT64_MAX,
       "9223372036854775807  partition 0  offset 7\n  x\n"},
  });
  const auto view = PrettyView::make(/*with_topic=*/false, /*color=*/false, /*on_terminal=*/true);
  ASSERT_TRUE(view);
  const std::vector<HeaderView> headers;
  for (const Row& row : rows) {
    const RecordView record{Offset(7), TimestampMs(row.timestamp), std::nullopt, "x", &headers};
    std::string out;
    view->append({.topic = "t", .record = &record}, out);
    EXPECT_EQ(out, row.printed) << row.rule;
  }
}

}  // namespace
}  // namespace spool

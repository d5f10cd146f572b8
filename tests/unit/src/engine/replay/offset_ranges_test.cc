/// How the offsets of a copy are recorded, and which ranges are merged.

#include "engine/replay/offset_ranges.h"

#include <array>
#include <iterator>
#include <sstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace spool {
namespace {

/// Plays the words of `events` on a copy that begins at source offset 0 and target offset 100.
///
///   copy E B N   N records from below source offset E are stored at target offset B
///   commit       the next copy follows a transaction marker
///   skip E       nothing is left to copy below E
///   filter F     the filter changes; at first it is 1
///   shrink N     at most N ranges may remain
OffsetRanges offset_ranges_after(const std::string& events) {
  OffsetRanges ranges({Offset(0), Offset(100)});
  std::uint32_t filter = 1;
  bool after_marker = false;
  std::istringstream words(events);
  const auto next_number = [&] { return *std::istream_iterator<std::uint32_t>(words); };
  for (std::string word; words >> word;) {
    if (word == "copy") {
      const Offset source_end(next_number());
      const Offset base(next_number());
      ranges.add(source_end, base, next_number(), filter, after_marker);
    }
    after_marker = word == "commit";
    if (word == "skip") ranges.skip_to(Offset(next_number()), filter);
    if (word == "filter") filter = next_number();
    if (word == "shrink") ranges.shrink(next_number());
  }
  return ranges;
}

/// Returns `SOURCE>TARGET:RECORDS` for each range, with its filter unless that is 1.
std::string offset_ranges_as_text(const OffsetRanges& ranges) {
  std::string out;
  for (const OffsetRanges::Range& r : ranges.ranges())
    out += fmt::format("{}{}-{}>{}-{}:{}{}{}", out.empty() ? "" : ", ", r.begin.source.value(),
                       r.end.source.value(), r.begin.target.value(), r.end.target.value(),
                       r.records, r.shared ? " shared" : "",
                       r.filter == 1 ? "" : fmt::format(" filter {}", r.filter));
  return out;
}

TEST(OffsetRanges, FollowsItsTable) {
  struct Row {
    const char* rule;
    const char* events;
    const char* ranges;
  };
  const auto rows = std::to_array<Row>({
      {"copied records make a range", "copy 5 100 5", "0-5>100-105:5"},
      {"ranges that map one to one are merged", "copy 5 100 5 copy 9 105 4", "0-9>100-109:9"},
      {"a range with left-out records is not", "copy 5 100 5 copy 9 105 2",
       "0-5>100-105:5, 5-9>105-107:2"},
      {"a gap in the target may be another writer's", "copy 5 101 5",
       "0-0>100-101:0 shared, 0-5>101-106:5"},
      {"one offset after a commit is its marker", "commit copy 5 101 5",
       "0-0>100-101:0, 0-5>101-106:5"},
      {"two offsets are more than that", "commit copy 5 102 5",
       "0-0>100-102:0 shared, 0-5>102-107:5"},
      {"a repeated report is ignored", "copy 5 100 5 copy 5 100 5", "0-5>100-105:5"},
      {"records that are sent again count as another writer's", "copy 5 100 5 copy 6 105 3",
       "0-5>100-105:5, 5-6>105-108:0 shared"},
      {"a truncated target loses its ranges", "copy 5 100 5 copy 8 102 3", "5-8>102-105:3"},
      {"skipped offsets get no target offsets", "copy 5 100 5 skip 8",
       "0-5>100-105:5, 5-8>105-105:0"},
      {"a skip never goes back", "copy 5 100 5 skip 3", "0-5>100-105:5"},
      {"of equal ranges, the old ones are merged first",
       "copy 4 100 2 copy 8 102 2 copy 12 104 2 shrink 2", "0-8>100-104:4, 8-12>104-106:2"},
      {"a long old range is spared", "copy 99 100 50 copy 103 150 2 copy 107 152 2 shrink 2",
       "0-99>100-150:50, 99-107>150-154:4"},
      {"a shared range is merged last", "copy 4 101 2 copy 8 103 2 shrink 2",
       "0-0>100-101:0 shared, 0-8>101-105:4"},
      {"it then makes the whole shared", "copy 4 101 2 shrink 1", "0-4>100-103:2 shared"},
      {"a merge of two filters has neither", "copy 4 100 2 filter 2 copy 8 102 2 shrink 1",
       "0-8>100-104:4 filter 0"},
  });
  for (const Row& row : rows) {
    const OffsetRanges ranges = offset_ranges_after(row.events);
    EXPECT_EQ(offset_ranges_as_text(ranges), row.ranges) << row.rule;
    const auto saved = OffsetRanges::parse(ranges.text());
    EXPECT_EQ(saved ? offset_ranges_as_text(*saved) : "malformed", row.ranges) << row.rule;
  }
}

TEST(OffsetRanges, RefusesMalformedText) {
  for (const char* text : {"", "0", "-1 0", "0 0 5,5,5,0", "0 0 5,5,5,0,x", "0 0 -5,5,5,0,1",
                           "0 0 5,-5,-5,0,1", "0 0 5,4,5,0,1", "1 0 9223372036854775807,5,5,0,1"})
    EXPECT_FALSE(OffsetRanges::parse(text)) << text;
}

}  // namespace
}  // namespace spool

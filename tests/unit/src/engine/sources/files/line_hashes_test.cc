/// Whether a file that changed before it was loaded still has its lines, as after a correction.

#include "engine/sources/files/line_hashes.h"

#include <array>
#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Returns the lines "row FIRST" to "row LAST".
std::string numbered_rows(int first, int last) {
  std::string out;
  for (int n = first; n <= last; ++n)
    out += "row " + std::to_string(n) + '\n';
  return out;
}

TEST(LineHashes, FollowsItsTable) {
  struct Row {
    const char* rule;
    std::string before;
    std::string after;
    int kept;
    int missing;
  };
  const std::string table = "id,name\n1,ann\n2,bob\n3,cy\n";
  const auto rows = std::to_array<Row>({
      {"a correction keeps the other lines", table, "id,name\n1,ann\n2,rob\n3,cy\n", 2, 1},
      {"a replacement keeps only the header, which does not count", table, "id,name\n7,di\n", 0, 3},
      {"the header may be corrected", table, "key,who\n1,ann\n2,bob\n3,cy\n", 3, 0},
      {"of two lines, the first counts too", "a\nb\n", "a\nc\n", 1, 1},
      {"the order does not matter", table, "3,cy\n2,bob\n1,ann\n", 3, 0},
      {"nor do separators and quotes", table, "1;\"ann\"\n2\tbob\n3 cy\n", 3, 0},
      {"nor do line ends", table, "1,ann\r\n2,bob\r3,cy\n", 3, 0},
      {"nor does the encoding", "caf\xe9\n", "caf\xc3\xa9\n", 1, 0},
      {"case matters", "ann\n", "Ann\n", 0, 1},
      {"digits matter", "1,ann\n", "2,ann\n", 0, 1},
      {"an emptied file has lost all", table, "", 0, 3},
      {"a repeated line counts once", "a\na\na\na\n", "a\n", 1, 0},
      {"a line without letters or digits is ignored", "\n---\na\n", "b\n", 0, 1},
      {"so is an unfinished line", "a\nb", "a\nb", 1, 0},
      {"an empty file has nothing to lose", "", table, 0, 0},
      {"four lines stand for a long file", numbered_rows(1, 99), "", 0, 4},
      {"they are spread over its first 32", numbered_rows(1, 99), "row 8\nrow 16\nrow 24\nrow 32\n",
       4, 0},
      {"lines may be inserted before them", "a\n", numbered_rows(1, 200) + "a\n", 1, 0},
      {"but the search ends after 256", "a\n", numbered_rows(1, 300) + "a\n", 0, 1},
  });
  for (const Row& row : rows) {
    const LineHashes::Match match = LineHashes::of(row.before).find_in(row.after);
    EXPECT_EQ(match.kept, row.kept) << row.rule;
    EXPECT_EQ(match.missing, row.missing) << row.rule;
  }
}

}  // namespace
}  // namespace spool

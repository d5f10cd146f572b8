/// How many entries of a page `produce --paged` stores.

#include "engine/sources/cursor/page_cutter.h"

#include <array>
#include <sstream>
#include <string>

#include <gtest/gtest.h>

namespace spool {
namespace {

class PageCutterTest : public testing::Test {
 protected:
  static constexpr std::int64_t kWhole = INT64_MAX;

  /// Makes a line of each word: a record with that cursor value, `-` for a record without a value,
  /// or `?` for a malformed one.
  static std::string page(const std::string& words) {
    std::string out;
    std::istringstream in(words);
    for (std::string word; in >> word;)
      out += word == "-" ? "{}\n" : word == "?" ? "{\"c\":{\n" : "{\"c\":" + word + "}\n";
    return out;
  }
  [[nodiscard]] CursorRun run_after(const std::string& saved) const {
    return {SavedCursor{.path = ".c", .value = saved}, query_, /*has_cells=*/false};
  }

  const JsonQuery query_ =
      JsonQuery::compile(".c", "--cursor-from", JsonQuery::Role::kPath).value();
};

TEST_F(PageCutterTest, CutsByItsTable) {
  struct Row {
    const char* rule;
    const char* words;
    std::int64_t stored;
    const char* saved = "";
  };
  const auto rows = std::to_array<Row>({
      {"the last value is left to the next run", "4 5 5 6 6", 3},
      {"even if it has only one record", "4 4 5", 2},
      {"a page with one value is stored whole", "4 4 4", kWhole},
      {"an empty page is not cut", "", kWhole},
      {"the saved value is not a new one", "4 4 5 5", kWhole, "4"},
      {"its records still count as entries", "4 4 5 6", 3, "4"},
      {"a record without a value belongs to the value before it", "4 - - 5 -", 3},
      {"or to the next value, if the page begins with such a record", "- 4 - - 5", 2},
      {"a malformed record counts as an entry", "4 ? 5", 2},
      {"a malformed first record does not put the values last", "? 4 - 5", 3},
      {"the loader must reach a falling value, to refuse the page", "4 5 6 3", kWhole},
  });
  for (const Row& row : rows) {
    PageCutter cutter({}, run_after(row.saved));
    cutter.read_ahead(page(row.words), /*eof=*/true);
    EXPECT_EQ(cutter.released(), row.stored) << row.rule;
    EXPECT_EQ(cutter.is_cut(), row.stored != kWhole) << row.rule;
  }
}

TEST_F(PageCutterTest, ReleasesALaterValueOnceTheNextOneBegins) {
  PageCutter cutter({}, run_after(""));
  std::string text;
  const auto released_after = [&](const std::string& more) {
    cutter.read_ahead(text += more, /*eof=*/false);
    return cutter.released();
  };
  EXPECT_EQ(released_after(page("4")), 1);
  EXPECT_EQ(released_after(page("4")), 2);
  EXPECT_EQ(released_after(page("5 5")), 2);
  EXPECT_EQ(released_after("{\"c\":6"), 2);
  EXPECT_EQ(released_after("}\n"), 4);
  EXPECT_FALSE(cutter.is_cut());
}

TEST_F(PageCutterTest, ReadsEachRecordOnceWhileTheLoaderRemovesText) {
  PageCutter cutter({}, run_after(""));
  cutter.read_ahead(page("4 5 5"), /*eof=*/false);
  cutter.on_parsed(page("4").size());
  cutter.read_ahead(page("5 5 6 7"), /*eof=*/true);
  EXPECT_EQ(cutter.released(), 4);
  EXPECT_EQ(cutter.run().records(), 5);
  EXPECT_EQ(cutter.run().state().value, "7");
}

}  // namespace
}  // namespace spool

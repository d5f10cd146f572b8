/// Which records of a command --cursor-from stores, drops as repeated ties, or refuses.

#include "engine/sources/cursor/cursor.h"

#include <sstream>

#include <gtest/gtest.h>

namespace spool {
namespace {

/// Plays the words of `runs`, and returns what became of each record of the last run: `new`,
/// `known`, `bad`, or `refused`, which ends it. Then follow `@` and the cursor, unless it was
/// refused.
///
///   VALUE      a record with this JSON value in the cursor's field
///   VALUE#ID   another record with that value
///   ?TEXT      text that could not be parsed
///   |          the run is committed, and the next one begins
std::string cursor_verdicts(const std::string& runs, bool has_cells) {
  const JsonQuery query = JsonQuery::compile(".c", "--cursor-from", JsonQuery::Role::kPath).value();
  std::optional<CursorRun> run(std::in_place, SavedCursor{.path = ".c"}, query, has_cells);
  std::string out;
  std::istringstream words(runs);
  for (std::string word; words >> word;) {
    if (word == "|") {
      run.emplace(SavedCursor(run->state()), query, has_cells);
      out.clear();
      continue;
    }
    const std::size_t id = std::min(word.find('#'), word.size());
    const std::string json =
        R"({"c":)" + word.substr(0, id) + R"(,"id":")" + word.substr(id) + "\"}";
    std::optional<Error> bad;
    const auto is_new = word.starts_with('?') ? run->admit_unparsed(word) : run->admit(json, bad);
    if (!is_new) return out + "refused";
    out += !*is_new ? "known " : bad ? "bad " : "new ";
  }
  return out + "@" + run->state().value;
}

TEST(CursorRun, AdmitsByItsTable) {
  struct Row {
    const char* rule;
    const char* runs;
    const char* verdicts;
    bool has_cells = false;
  };
  const auto rows = std::to_array<Row>({
      {"rising values are new", "1 2 3", "new new new @3"},
      {"a query with > repeats nothing", "1 2 | 3", "new @3"},
      {"a query with >= repeats the last record", "1 2 | 2 3", "known new @3"},
      {"a late record with the saved value is new", "1 2#a | 2#a 2#b", "known new @2"},
      {"ties may come in another order", "2#a 2#b | 2#b 2#a", "known known @2"},
      {"ties add up over runs", "2#a | 2#b | 2#a 2#b 2#c", "known known new @2"},
      {"a saved tie drops only one equal record", "2#a | 2#a 2#a", "known new @2"},
      {"equal records within a run are all new", "2#a 2#a", "new new @2"},
      {"a record without a value leaves the cursor", "1 null", "new new @1"},
      {"and it is a tie", "1 null | 1 null", "known known @1"},
      {"so is malformed text", "1 ?x | ?x ?y", "known new @1"},
      {"ties end when the cursor moves", "1 null | 2 null", "new new @2"},
      {"only the last ties are saved", "1 null 2 | null", "new @2"},
      {"a record on which the query fails is bad", "1 {", "new bad @1"},

      {"a number may not fall within a run", "1 3 2", "new new refused"},
      {"nor between runs", "1 3 | 2", "refused"},
      {"numbers are not compared as text", "9 10 10.5", "new new new @10.5"},
      {"long integers are compared exactly", "100000000000000000000002 100000000000000000000001",
       "new refused"},
      {"a time may not fall", R"("2026-01-02T00:00Z" "2026-01-01T00:00Z")", "new refused"},
      {"its zone counts", R"("2026-01-01T10:00+02:00" "2026-01-01T09:00Z")",
       "new new @2026-01-01T09:00Z"},
      {"and so do its microseconds",
       R"("2026-01-01T00:00:00.000002Z" "2026-01-01T00:00:00.000001Z")", "new refused"},
      {"other text has no order", R"("z" "a")", "new new @a"},
      {"nor have digits in a string", R"("3" "2")", "new new @2"},
      {"except in a table, which has only strings", R"("3" "2")", "new refused", true},
      {"text may not return to the saved value", R"("x" "y" | "z" "y")", "new refused"},
      {"nor to the start of the last run", R"("x" "y" | "x")", "refused"},
      {"a value must fit into a variable", R"("a\u0000b")", "refused"},
  });
  for (const Row& row : rows)
    EXPECT_EQ(cursor_verdicts(row.runs, row.has_cells), row.verdicts) << row.rule;
}

}  // namespace
}  // namespace spool

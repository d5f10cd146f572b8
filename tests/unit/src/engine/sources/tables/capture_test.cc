#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/sources/tables/row_format.h"
#include "engine/sources/tables/saved_capture.h"
#include "engine/sources/tables/server_address.h"
#include "engine/sources/tables/server_objects.h"

namespace spool {
namespace {

using enum RowColumn::Type;

/// Returns the JSON of one cell, and the names of the headers that it needs.
std::string captured_cell(RowColumn::Type type, std::string_view text, bool is_array = false) {
  const RowFormat format({{"c", type, is_array}});
  SourceRow row;
  format.write_row(std::vector<SqlCell>{{text}}, row);
  std::string out(row.json.substr(5, row.json.size() - 6));
  for (const HeaderView& mark : row.marks)
    (out += ' ') += mark.name;
  return out;
}

std::string captured_key(std::vector<RowColumn> columns, const std::vector<SqlCell>& cells) {
  std::string out;
  return RowFormat(std::move(columns)).write_key(cells, out) ? out : "(none)";
}

TEST(RowFormat, ConvertsScalars) {
  EXPECT_EQ(captured_cell(kNumber, "-1.50"), "-1.50");
  EXPECT_EQ(captured_cell(kNumber, "-Infinity"), R"("-Infinity")");
  EXPECT_EQ(captured_cell(kBool, "f"), "false");
  EXPECT_EQ(captured_cell(kTimestamp, "2026-01-31 10:00:00"), R"("2026-01-31T10:00:00")");
  EXPECT_EQ(captured_cell(kTimestamp, "0044-03-15 10:00:00+00 BC"), R"("0044-03-15T10:00:00Z BC")");
  EXPECT_EQ(captured_cell(kString, "the last byte of this is \""),
            R"("the last byte of this is \"")");
  EXPECT_EQ(captured_cell(kJson, " [1,\n2] "), "[1, 2]");
}

TEST(RowFormat, ConvertsOnlyUnambiguousArrays) {
  EXPECT_EQ(captured_cell(kNumber, "{{1,NULL},{NaN,4}}", true), R"([[1,null],["NaN",4]])");
  EXPECT_EQ(captured_cell(kString, R"({"","NULL","a\"\\"})", true), R"(["","NULL","a\"\\"])");
  EXPECT_EQ(captured_cell(kNumber, "[0:1]={1,2}", true), R"("[0:1]={1,2}")");
  EXPECT_EQ(captured_cell(kJson, R"({"null"})", true), R"("{\"null\"}")");
}

TEST(RowFormat, MarksJsonThatATableWouldMisread) {
  EXPECT_EQ(captured_cell(kJson, "null"), "null spool.json-null");
  EXPECT_EQ(captured_cell(kJson, R"("{}")"), R"("{}" spool.json-string)");
  EXPECT_EQ(captured_cell(kJson, R"(" \n\u005b")"), R"(" \n\u005b" spool.json-string)");
  EXPECT_EQ(captured_cell(kJson, R"("a[")"), R"("a[")");
  EXPECT_EQ(captured_cell(kJson, "{}"), "{}");
  EXPECT_EQ(captured_cell(kString, "{}"), R"("{}")");
}

TEST(RowFormat, WritesKeys) {
  const RowColumn text{"k", kString, false, true};
  EXPECT_EQ(captured_key({{"k", kNumber, false, true}}, {{"7"}}), "7");
  EXPECT_EQ(captured_key({text}, {{"\u00e9\\"}}), "\u00e9\\");
  EXPECT_EQ(captured_key({text}, {{""}}), R"({"k":""})");
  EXPECT_EQ(captured_key({text}, {{"{"}}), R"({"k":"{"})");
  EXPECT_EQ(captured_key({text}, {{"\"7\""}}), R"({"k":"\"7\""})");
  EXPECT_EQ(captured_key({text}, {{{}, SqlCell::Kind::kNull}}), "(none)");
  EXPECT_EQ(captured_key({text, {"v"}, {"n", kNumber, false, true}}, {{"a"}, {"b"}, {"1"}}),
            R"({"k":"a","n":1})");
}

/// This is the fixture of the saved format.
TEST(CaptureState, ReadsTheNotesOfItsFirstRelease) {
  const std::vector<std::string> notes{
      R"(capture 'spool_t_0f 'database\x20shop 'db:5432 11 200 190 852076800000000 3)",
      "exclude 't.pw", "table 't 'public.t 16384 5 7 9 1:2253634179:4 4:6:8",
      "hidden 't 2 'pw 'digest"};
  CaptureState state;
  for (const std::string& note : notes)
    ASSERT_TRUE(state.read_note(note)) << note;
  EXPECT_EQ(state.slot, "spool_t_0f");
  EXPECT_EQ(state.origin, "database shop");
  EXPECT_EQ(state.address, "db:5432");
  EXPECT_EQ(state.history, 11);
  EXPECT_EQ(state.position, (LogPosition{200, 190, 852076800000000, 3}));
  EXPECT_THAT(state.excluded, testing::ElementsAre("t.pw"));
  const SavedTable& table = state.tables.at("t");
  EXPECT_EQ(std::tuple(table.name, table.id, table.membership, table.layout, table.shape),
            std::tuple("public.t", 16384, 5, 7, 9));
  EXPECT_EQ(table.column_named("id"), table.columns.data());
  EXPECT_EQ(table.column_numbered(4)->type, 8);
  EXPECT_THAT(table.hidden, testing::ElementsAre(HiddenColumn{2, "pw", "digest"}));
  EXPECT_EQ(state.notes(), notes);
}

TEST(CaptureState, RefusesOtherNotes) {
  for (const char* const note : {"cursor 'a 'b 'c 1", "capture 'slot", "table 't 'n 1 2 3 4 5:6",
                                 "hidden 't 2 'pw 'pw 'more", "exclude pw"})
    EXPECT_FALSE(CaptureState().read_note(note)) << note;
}

TEST(ServerObjects, FindsTheJobAmongTheStandbys) {
  for (const char* const setting :
       {"*", "a, SPOOL", "FIRST 1 (a,spool)", "any 2 (a, \"*\")", "1 (\"spool\")", "\"(\",spool"})
    EXPECT_TRUE(names_standby(setting, "spool")) << setting;
  for (const char* const setting : {"", "spool2", "ANY 1 (a, b)", "\"a,spool\"", "\"a*\""})
    EXPECT_FALSE(names_standby(setting, "spool")) << setting;
  EXPECT_FALSE(names_standby("first 1 (a)", "first"));
  EXPECT_TRUE(names_standby(R"("a ""b")", "a \"b"));
}

TEST(ServerAddress, IgnoresAllButHostsAndPorts) {
  EXPECT_EQ(server_address("postgresql://u:secret@localhost:2,127.0.0.1:1/shop").value(),
            "127.0.0.1:1,localhost:2");
  EXPECT_EQ(server_address("postgresql:///shop?host=/b,/a&port=7&sslmode=require").value(),
            "/a:7,/b:7");
}

}  // namespace
}  // namespace spool

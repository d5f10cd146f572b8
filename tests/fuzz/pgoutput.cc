// The input is a frame of PostgreSQL's logical replication. A change of a row must be the only
// encoding of what was parsed, and its cells are then converted as each type.

#include "engine/sources/tables/pgoutput.h"

#include <string>

#include "base/check.h"
#include "engine/sources/tables/row_format.h"
#include "format/json_members.h"
#include "fuzz/targets.h"

namespace spool::test {
namespace {

/// The letter 'w', two positions and a time precede each message of pgoutput.
constexpr std::size_t kPgoutputEnvelopeBytes = 25;

std::string big_endian_text(std::uint64_t value, int bytes) {
  std::string out;
  while (bytes-- > 0)
    out += static_cast<char>(value >> (8 * bytes));
  return out;
}

std::string encoded_cells(const std::vector<SqlCell>& cells) {
  std::string out = big_endian_text(cells.size(), 2);
  for (const SqlCell& cell : cells) {
    if (cell.kind == SqlCell::Kind::kText) {
      out += 't' + big_endian_text(cell.text.size(), 4) + std::string(cell.text);
    } else {
      out += cell.kind == SqlCell::Kind::kNull ? 'n' : 'u';
    }
  }
  return out;
}

void convert_as_each_type(const std::vector<SqlCell>& cells) {
  using enum RowColumn::Type;
  for (const RowColumn::Type type : {kString, kBool, kNumber, kJson, kTimestamp})
    for (const bool is_array : {false, true}) {
      std::vector<RowColumn> columns(cells.size(), {"c", type, is_array});
      if (!columns.empty()) columns.front().is_key = true;
      const RowFormat format(std::move(columns));
      SourceRow row;
      format.write_row(cells, row);
      CHECK(row.json.size() <= row.space.size());
      CHECK(format.write_key(cells, row.key) ==
            (!cells.empty() && cells.front().kind == SqlCell::Kind::kText));
      // The server's numbers, JSON and arrays are trusted to be well-formed.
      if (is_array || type == kNumber || type == kJson) continue;
      std::vector<JsonMember> fields;
      CHECK(take_json_members(row.json, fields) && row.json.empty());
      CHECK(fields.size() == cells.size());
    }
}

}  // namespace

void fuzz_pgoutput(std::string_view input) {
  using enum LogMessage::Kind;
  LogMessage message;
  if (!message.parse(input) || message.kind == kIgnored) return;
  CHECK(!LogMessage().parse(input.substr(0, input.size() - 1)));
  CHECK(!LogMessage().parse(std::string(input) + '\0'));
  if (message.kind != kInsert && message.kind != kUpdate && message.kind != kDelete) return;
  CHECK(message.has_new == (message.kind != kDelete));
  const std::string_view body = input.substr(kPgoutputEnvelopeBytes + 1);
  std::string again = big_endian_text(message.table, 4);
  if (message.has_old) again += (body[4] == 'O' ? 'O' : 'K') + encoded_cells(message.old_row);
  if (message.has_new) again += 'N' + encoded_cells(message.new_row);
  CHECK(again == body);
  convert_as_each_type(message.has_new ? message.new_row : message.old_row);
}

FuzzSeeds pgoutput_seeds() {
  using std::string_literals::operator""s;
  const std::string table = big_endian_text(16384, 4);
  const std::string lsn = big_endian_text(0x16B374D848, 8);
  const std::string key = encoded_cells({{"7"}, {{}, SqlCell::Kind::kNull}});
  const std::string row = encoded_cells({{"7"}, {{}, SqlCell::Kind::kUnchanged}});
  const std::string values = encoded_cells({{"2026-01-31 10:00:00.5+00 BC"},
                                            {R"({{"a\"b",NULL},{1,"null"}})"},
                                            {R"( " \u007b" )"},
                                            {"a text that is longer than a block, with \u00e9"}});
  FuzzSeeds out{'k' + lsn + lsn + '\1'};
  for (const std::string& message :
       {'B' + lsn + lsn + table, "C\0"s + lsn + lsn + lsn, 'O' + lsn + "origin\0"s,
        'R' + table + "public\0t\0d\0\1\1id\0"s + table + table, 'I' + table + 'N' + values,
        'U' + table + 'K' + key + 'N' + row, 'D' + table + 'O' + values,
        'T' + big_endian_text(2, 4) + '\0' + table + table}) {
    out.push_back('w' + lsn + lsn + lsn + message);
    CHECK(LogMessage().parse(out.back()));
  }
  return out;
}

}  // namespace spool::test

/// Compares the vectorized path for CSV rows with the general path. The input is a byte for the
/// separator, one for flags, four for column types, and then the file.

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "format/readers/csv_input.h"
#include "fuzz/targets.h"

namespace spool::test {
namespace {

constexpr std::size_t kCsvSettingBytes = 6;

CsvOptions csv_row_options(std::string_view settings) {
  CsvOptions options;
  options.separator = static_cast<char>(settings[0] & 0x7f);
  if (std::string_view("\"\r\n").find(options.separator) != std::string_view::npos)
    options.separator = '\0';
  options.titles = (settings[1] & 1) != 0;
  options.has_header = (settings[1] & 2) == 0;
  if (!options.has_header) options.columns = {{"a", {}}, {"b", {}}, {"c", {}}, {"d", {}}};
  options.on_numbered = [](const std::string&) {};
  options.type_of = [types = settings.substr(2)](std::string_view name) {
    const char bits = types[static_cast<unsigned char>(name.front() - 'a') % types.size()];
    return CellType{static_cast<CellType::Kind>(bits & 3), (bits & 4) != 0, (bits & 8) != 0};
  };
  return options;
}

/// All that a caller can see after RecordReader::next().
struct CsvOutcome {
  RecordReader::Kind kind = RecordReader::Kind::kNeedMore;
  std::size_t consumed = 0;
  std::string text;
  std::array<std::int64_t, 3> place{};
  Hints hints;
  std::string warning;
  bool has_skipped_title = false;
  bool is_total = false;

  bool operator==(const CsvOutcome&) const = default;
};

/// Passes the first `bytes` of `rest` in an allocation of that size, so that ASan sees an overread.
CsvOutcome next_csv_outcome(RecordReader& reader, std::string_view rest, std::size_t bytes) {
  const std::string_view given = rest.substr(0, bytes);
  const std::vector<char> buffer(given.begin(), given.end());
  const auto piece = reader.next({buffer.data(), buffer.size()}, bytes >= rest.size());
  const auto guess = std::exchange(reader.guess, std::nullopt);
  return {piece.kind,
          piece.consumed,
          std::string(piece.kind == RecordReader::Kind::kSkipped ? "" : piece.text),
          {reader.line, reader.mark().number, reader.mark().context},
          std::exchange(reader.hints, {}),
          guess ? guess->text : "",
          std::exchange(reader.has_skipped_title, false),
          std::exchange(reader.is_total, false)};
}

std::size_t after_csv_line(std::string_view text, std::size_t from) {
  const std::size_t at = text.find_first_of("\r\n", from);
  return at == text.npos ? text.size() : at + (text.substr(at).starts_with("\r\n") ? 2 : 1);
}

}  // namespace

void fuzz_csv_rows(std::string_view input) {
  using Kind = RecordReader::Kind;
  if (input.size() < kCsvSettingBytes) return;
  const CsvOptions options = csv_row_options(input.substr(0, kCsvSettingBytes));
  const auto general = read_csv_objects(options, {}, {});
  const auto vectorized = read_csv_objects(options, {}, {});
  const auto near_end = read_csv_objects(options, {}, {});
  std::size_t margin = static_cast<unsigned char>(input[1]) / 4;
  for (std::string_view rest = input.substr(kCsvSettingBytes);;) {
    // The vectorized path declines a row at the end of its buffer, and a row of several lines.
    std::size_t bytes = general->dialect().empty() ? rest.size() : after_csv_line(rest, 0);
    CsvOutcome want = next_csv_outcome(*general, rest, bytes);
    if (want.kind == Kind::kNeedMore) {
      bytes = rest.size();
      want = next_csv_outcome(*general, rest, bytes);
    }
    CHECK(next_csv_outcome(*vectorized, rest, bytes + 256) == want);
    CHECK(next_csv_outcome(*near_end, rest, bytes + margin++ % 64) == want);
    if (want.kind == Kind::kEnd || want.kind == Kind::kFatal) return;
    CHECK(want.consumed > 0);
    rest.remove_prefix(want.consumed);
  }
}

FuzzSeeds csv_rows_seeds() {
  const std::string head = "a,b,c,d\nfirst,1,2.5,true\n";
  const std::string tail = "a last row that leaves room for the vectors of the others,1,2,false\n";
  std::string lengths;
  for (std::size_t n = 0; n < 35; ++n)
    lengths += std::string(n, 'x') + ',' + std::string(35 - n, '7') + ",0.5,true\n";
  const std::array tables{
      head + lengths,
      head + "x,-0,-0.0,false\nx,007,.5,Y\nx,+1,1.,0\nx, 1 ,1E+5,TRUE\nx,1.0,1,t\nx,-,1,n\n" +
          "x,1,01.5,f\nx,1,1.2.3,1\nx,1,1,maybe\nx,,,\n,,,\n,1,1,true\n",
      head + "\"x,y\",\"1\",\"2\",\"true\"\r\n\"\",1,2,true\r\"x\"\"y\",1,2,true\n\n" +
          "\"x\ny,z\",1,2,true\nx\"y,1,2,true\n\"x\"y,1,2,true\n \"x\" ,1,2,true\nx\\y,1,2,true\n",
      head + "\xc3\xa9\xe2\x82\xac\x7f,1,2,true\n\xc3,1,2,true\n\x01,1,2,true\nx,1,2\n" +
          "x,1,2,true,\na,b,c,d\n\xef\xbb\xbfx,1,2,true\nTotal:,1,2,true\nsum,1,2,true\n",
      std::string("title\n\na name of more than two vectors in length,\"b\"\"\",c\\,d\n\n") +
          "w,x,y,z\nx,1,2,true\n",
      std::string("a,a,c,c\nw,x,1,2\nw,x,3.0,1.000\n"),
      std::string("a,,,d\nw,x,,true\nw,,1,true\n")};
  FuzzSeeds seeds;
  for (const char separator : std::string_view(",;\t| .\\"))
    for (const char* settings : {"a0000", "a0123", "b4567", "d<9:;"})
      for (std::string table : tables) {
        std::ranges::replace(table += tail, ',', separator);
        seeds.push_back((separator == ';' ? '\0' : separator) + (settings + table));
      }
  // Around the longest row that the vectorized path takes.
  for (const std::size_t bytes : {16'370UL, 16'380UL, 16'390UL})
    seeds.emplace_back(",a4567" + head).append(bytes, 'x').append(",,.5,n\n").append(tail);
  return seeds;
}

}  // namespace spool::test

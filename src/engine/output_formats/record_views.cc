#include "engine/output_formats/record_views.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>

#include <fmt/format.h>

#include "base/csv.h"
#include "base/printable.h"
#include "base/shell_words.h"
#include "base/time_text.h"
#include "format/escapes.h"
#include "format/jq/json_fields.h"
#include "format/jq/json_text.h"
#include "format/json_check.h"
#include "format/json_record.h"
#include "format/json_scanner.h"
#include "format/utf8.h"

namespace spool {
namespace {

constexpr std::string_view kViewBlanks = " \t\r\n";
// The colors are parameters of the terminal's SGR sequence.
constexpr std::string_view kHeadingColor = "2";
constexpr std::string_view kKeyColor = "1";
constexpr std::string_view kNameColor = "34";
constexpr std::string_view kStringColor = "32";
constexpr std::string_view kScalarColor = "33";
/// Deeper levels are not indented further, which bounds the growth of a value.
constexpr std::size_t kIndentedLevels = 32;
/// This holds a newline and the deepest indentation.
constexpr auto kNewLine = [] {
  std::array<char, 1 + 2 * kIndentedLevels> text{};
  text.fill(' ');
  text[0] = '\n';
  return text;
}();

/// Returns whether a cell can do without quotes and without a guard.
bool is_plain_csv_cell(std::string_view cell) {
  static constexpr auto kPlain = [] {
    std::array<bool, 256> table{};
    table.fill(true);
    for (const char c : std::string_view(",;\"'\t\r\n=+@#[{"))
      table[static_cast<unsigned char>(c)] = false;
    return table;
  }();
  if (cell.empty()) return true;
  if (cell.front() == '-')
    return !json_error_position(cell) && cell.find_first_of(kViewBlanks) == std::string_view::npos;
  return cell.front() != ' ' && cell.back() != ' ' &&
         std::ranges::all_of(cell, [](char c) { return kPlain[static_cast<unsigned char>(c)]; });
}

/// Returns whether the cell is one figure, such as -$1,250.00 or -3,5%, and so is no formula.
bool is_negative_amount(std::string_view cell) {
  if (cell.ends_with('%')) cell.remove_suffix(1);
  const std::string_view sign = cell.substr(0, cell.find_last_not_of("0123456789.,") + 1);
  // The currencies are the dollar, the euro and the pound.
  const bool is_minus = sign == "-" || sign == "-$" || sign == "-\u20ac" || sign == "-\u00a3";
  return is_minus && cell.find_first_of("0123456789") != cell.npos;
}

std::string path_of_field(std::string_view name) {
  std::string path = ".";
  append_json_bytes(name, path);
  return path;
}

/// Returns a valid JSON string with the \u escapes of visible characters beyond ASCII decoded.
std::string with_readable_escapes(std::string_view token) {
  constexpr std::size_t kEscapeBytes = 6;
  const auto unit = [&](std::size_t at) {
    std::uint32_t out = 0;
    std::from_chars(token.data() + at + 2, token.data() + at + kEscapeBytes, out, 16);
    return out;
  };
  std::string out;
  while (!token.empty()) {
    std::uint32_t code = token.starts_with("\\u") ? unit(0) : 0;
    const bool is_pair = (code & 0xfc00) == 0xd800;
    if (is_pair) code = 0x10000 + ((code & 0x3ff) << 10) + (unit(kEscapeBytes) & 0x3ff);
    const bool is_ascii_or_control = code < 0xa0;
    const bool is_direction_mark = code == 0x61c || code == 0x200e || code == 0x200f;
    const bool is_break_or_override = code >= 0x2028 && code <= 0x202e;
    const bool is_direction_isolate = code >= 0x2066 && code <= 0x2069;
    const bool stays =
        is_ascii_or_control || is_direction_mark || is_break_or_override || is_direction_isolate;
    const std::size_t size = stays ? (token[0] == '\\' ? 2 : 1) : (is_pair ? 2 : 1) * kEscapeBytes;
    if (stays) out += token.substr(0, size);
    if (!stays) jq::append_utf8(code, out);
    token.remove_prefix(size);
  }
  return out;
}

/// Returns whether `produce -J` might take compact JSON for text, a tombstone or base64.
bool looks_like_bytes(std::string_view json) {
  constexpr std::string_view kWrapper = R"({"base64":)";
  if (!json.starts_with(kWrapper)) return json.starts_with('"') || json == "null";
  const std::string_view rest = json.substr(kWrapper.size());
  return (rest.starts_with('"') ? json_string_end(rest, 0) : rest.find_first_of("{[,}")) + 1 ==
         rest.size();
}

Result<JsonQuery> column_query(std::string_view text) {
  return JsonQuery::compile(text, "--csv", JsonQuery::Role::kPath);
}

/// Replaces the RFC 3339 time that starts `line`, which is `time` in UTC, by the local time.
void localize_leading_time(TimestampMs time, std::string& line) {
  const std::size_t zone = line.find(' ') - 1;
  if (line[zone] != 'Z') return;
  line.replace(zone, 1, local_time_text("{:%z}", time).insert(3, 1, ':'));
  line.replace(0, line.find('.'), local_time_text("{:%FT%T}", time));
}

}  // namespace

Result<PrettyView> PrettyView::make(bool with_topic, bool color, bool on_terminal) {
  PrettyView view;
  view.color_ = color;
  view.on_terminal_ = on_terminal;
  TRY_ASSIGN(
      view.heading_format_,
      OutputFormat::compile(
          fmt::format("%d{{iso}}  {}partition %p  offset %o", with_topic ? "%t  " : ""), ""));
  return view;
}

void PrettyView::paint(std::string_view color, std::string_view text, std::string& out) const {
  if (color_) out.append("\x1b[").append(color) += 'm';
  append_printable(text, out);
  if (color_) out += "\x1b[0m";
}

/// Appends nothing, and returns false, if the value is not JSON.
bool PrettyView::append_json(std::string_view value, std::string& out) const {
  const std::size_t begin = out.size();
  std::size_t level = 1;
  const auto new_line = [&] {
    out.append(kNewLine.data(), 1 + 2 * std::min(level, kIndentedLevels));
  };
  // The only control characters that a token can have are DEL and those beyond ASCII.
  const bool is_plain =
      !color_ && !on_terminal_ && is_ascii(value) && value.find('\x7f') == value.npos;
  const auto put = [&](std::string_view color, std::string_view token) {
    if (is_plain) {
      out += token;
    } else if (on_terminal_ && token.find('\\') != token.npos) {
      paint(color, with_readable_escapes(token), out);
    } else {
      paint(color, token, out);
    }
  };
  JsonScanner scanner(value,
                      [&](JsonToken kind, std::string_view token) __attribute__((always_inline)) {
                        switch (kind) {
                          case JsonToken::kOpen:
                            ++level;
                            [[fallthrough]];
                          case JsonToken::kComma:
                            out += token.front();
                            return new_line();
                          case JsonToken::kClose:
                            --level;
                            new_line();
                            [[fallthrough]];
                          case JsonToken::kEmpty:
                            out += token;
                            return;
                          case JsonToken::kName:
                            put(kNameColor, token);
                            (out += ':') += ' ';
                            return;
                          case JsonToken::kString:
                            return put(kStringColor, token);
                          case JsonToken::kScalar:
                            return put(kScalarColor, token);
                          case JsonToken::kBlanks:
                            return;
                        }
                      });
  new_line();
  if (scanner.whole()) return true;
  out.resize(begin);
  return false;
}

void PrettyView::append(const RecordContext& context, std::string& out) const {
  const RecordView& record = *context.record;
  heading_.clear();
  heading_format_->append(context, heading_);
  if (on_terminal_) localize_leading_time(record.timestamp, heading_);
  paint(kHeadingColor, heading_, out);
  if (record.key) paint(kKeyColor, *record.key, out += "  key ");
  for (const HeaderView& header : *record.headers) {
    paint(kNameColor, header.name, out += "  ");
    if (header.value) out += '=' + printable(*header.value);
  }
  if (!record.value) {
    paint(kHeadingColor, "(tombstone)", out += "  ");
  } else if (!append_json(*record.value, out)) {
    // Indented, so that no value can pass for the first line of another record.
    for (std::size_t at = 0; at <= record.value->size();) {
      const std::string_view line = record.value->substr(at, record.value->find('\n', at) - at);
      append_printable(line, out += "\n  ", "\t");
      at += line.size() + 1;
    }
  }
  out += '\n';
}

/// Quotes and guards the cell that starts at `begin` and ends `out`.
void CsvView::finish_cell(std::size_t begin, std::string& out) const {
  const std::string_view text = std::string_view(out).substr(begin);
  if (is_plain_csv_cell(text)) return;
  std::string cell = csv_field(std::string(text));
  // A cell was guarded if it has gained an apostrophe.
  const bool guarded = std::ranges::count(cell, '\'') > std::ranges::count(text, '\'');
  if (guarded && (!formula_guard_ || is_negative_amount(text))) {
    cell.erase(cell.find('\''), 1);
  } else if (guarded && std::exchange(reports_guard_, false)) {
    reporter_.event(fmt::format("--csv puts an apostrophe before cells such as {}, so that a "
                                "spreadsheet does not run them",
                                in_quotes(text)),
                    {"to give the command the cells unchanged, add --no-formula-guard"});
  }
  out.replace(begin, text.size(), cell);
}

std::string CsvView::header() const {
  std::string out;
  if (!has_header_ || (star_end_ && !is_fixed_)) return out;
  for (const Column& column : columns_) {
    const auto is_its_field = [&](const Column& c) { return c.field && c.title == column.title; };
    const std::size_t begin = out.size();
    if (column.path && std::ranges::any_of(columns_, is_its_field)) out += '.';
    out += column.title;
    finish_cell(begin, out);
    out += ',';
  }
  out.back() = '\n';
  return out;
}

Result<void> CsvView::admit_fields(std::string_view json) const {
  const JsonFields fields(json);
  // Most records have their fields in column order.
  std::size_t next = *star_end_ - star_columns_;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const std::string_view name = fields.name_at(i);
    if (next < *star_end_ && columns_[next].title == name) {
      ++next;
      continue;
    }
    if (members_.contains(name)) continue;
    if (is_fixed_)
      return fail(
          Errc::kInvalid,
          fmt::format("--csv '*': the header has no column for the new field {}", in_quotes(name)),
          {"name such fields as columns, as in --csv " + shell_word("*," + path_of_field(name))});
    TRY_ASSIGN(JsonQuery query, column_query(path_of_field(name)));
    columns_.insert(columns_.begin() + static_cast<std::ptrdiff_t>((*star_end_)++),
                    {std::move(query), {}, std::string(name), true});
    ++star_columns_;
    members_.emplace(name);
  }
  return {};
}

bool CsvView::adopt_columns(const CsvView& main) {
  if (!star_end_ || is_fixed_) return true;
  if (!main.is_fixed_) return false;
  // A worker keeps its own queries for the named columns, so that each failure is counted once.
  const auto added = std::span(main.columns_).subspan(*star_end_, main.star_columns_);
  columns_.insert(columns_.begin() + static_cast<std::ptrdiff_t>(*star_end_), added.begin(),
                  added.end());
  star_end_ = main.star_end_;
  star_columns_ = main.star_columns_;
  members_ = main.members_;
  is_fixed_ = true;
  return true;
}

/// Appends the header. Objects without any field are printed whole.
void CsvView::fix_columns(std::string& out) const {
  if (columns_.empty()) {
    columns_.push_back({*column_query("."), {}, "."});
    star_end_ = star_columns_ = 1;
  }
  is_fixed_ = true;
  out += header();
}

Result<CsvView> CsvView::make(std::string_view columns, bool formula_guard,
                              const Reporter& reporter) {
  using Field = std::pair<std::string_view, std::string_view>;
  constexpr auto kFields = std::to_array<Field>({{"key", "%k"},
                                                 {"value", "%v"},
                                                 {"timestamp", "%d{iso}"},
                                                 {"topic", "%t"},
                                                 {"partition", "%p"},
                                                 {"offset", "%o"}});
  CsvView view;
  view.formula_guard_ = formula_guard;
  view.reporter_ = reporter;
  for (bool more = true; more;) {
    std::string_view name = columns.substr(0, jq_expression_end(columns, ','));
    more = name.size() < columns.size();
    columns.remove_prefix(name.size() + (more ? 1 : 0));
    name.remove_prefix(std::min(name.find_first_not_of(' '), name.size()));
    name = name.substr(0, name.find_last_not_of(' ') + 1);
    if (name == "*" && !view.star_end_) {
      view.star_end_ = view.columns_.size();
      continue;
    }
    Column& column = view.columns_.emplace_back();
    if (const auto* field = std::ranges::find(kFields, name, &Field::first);
        field != kFields.end()) {
      TRY_ASSIGN(column.field, OutputFormat::compile(field->second, ""));
    } else if (name.find_first_of(".$|([{\"@") != name.npos) {
      TRY_ASSIGN(column.path, column_query(name));
      column.is_member = column.path->field().has_value();
      name = column.path->field().value_or(name.substr(name.size() > 1 && name[0] == '.' ? 1 : 0));
    } else {
      return fail(
          Errc::kUsage, fmt::format("--csv: {} is not a column", in_quotes(name)),
          {"use a path such as .user, '*', or key, value, timestamp, topic, partition or offset"});
    }
    column.title = name;
    if (column.is_member) view.members_.insert(column.title);
  }
  return view;
}

void CsvView::append(const RecordContext& context, std::string& out) const {
  if (star_end_ && !is_fixed_) {
    if (!context.record->value) return;  // --last-per-key can deliver a tombstone.
    fix_columns(out);
  }
  const std::size_t row = out.size();
  // Each query may compare the whole value with the last one, so many columns share one parse.
  constexpr std::size_t kQueriesMax = 16;
  const bool parses_whole = star_end_ || columns_.size() > kQueriesMax;
  std::optional<JsonFields> fields;
  for (const Column& column : columns_) {
    const std::size_t begin = out.size();
    if (column.field) {
      column.field->append(context, out);
    } else if (const auto& value = context.record->value) {
      const bool is_member = column.is_member && parses_whole;
      if (is_member && !fields) fields.emplace(*value);
      // Null is an empty cell, unlike the string "null".
      if (!is_member || !fields->append(column.title, out))
        column.path->append({*value, context.record, context.topic, context.partition}, out, "");
    }
    finish_cell(begin, out);
    out += ',';
  }
  out.back() = '\n';
  if (out.size() == row + 1) out.insert(row, "\"\"");  // Readers drop an empty line.
}

void CsvView::report_failures() const {
  // A value that is not JSON fails in every column that reads it, so one column reports for all.
  const auto most = std::ranges::max_element(
      columns_, {}, [](const Column& c) { return c.path ? c.path->not_json_count() : 0; });
  for (const Column& column : columns_)
    if (column.path)
      column.path->report_failures("left an empty cell for", reporter_, &column == &*most);
}

bool append_embeddable_json(std::string_view value, std::string& out) {
  const std::size_t begin = out.size();
  out.resize(begin + value.size());
  const auto compact = compact_json(value, out.data() + begin);
  const bool embeds = compact &&
                      value.find_first_not_of(kViewBlanks, compact->read) == value.npos &&
                      !looks_like_bytes(compact->json);
  out.resize(begin + (embeds ? compact->json.size() : 0));
  return embeds;
}

}  // namespace spool

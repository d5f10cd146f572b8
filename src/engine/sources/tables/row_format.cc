#include "engine/sources/tables/row_format.h"

#include <algorithm>

#include "format/byte_scan.h"
#include "format/json_record.h"
#include "format/json_string.h"

namespace spool {
namespace {

constexpr std::string_view kSqlJsonBlanks = " \t\n\r";
/// put_simple_cell() writes at most so much more than the cell's text.
constexpr std::size_t kSimpleCellGrowth = 5;

/// NaN and Infinity are no numbers in JSON.
bool ends_in_digit(std::string_view text) {
  return !text.empty() && text.back() >= '0' && text.back() <= '9';
}

/// Returns whether the text is ASCII, and needs no escape in a JSON string.
bool is_literal_in_json(std::string_view text) {
  constexpr std::size_t kBlock = sizeof(ByteVector);
  if (text.size() < kBlock)
    return std::ranges::all_of(
        text, [](unsigned char c) { return c >= ' ' && c < 0x80 && c != '"' && c != '\\'; });
  for (std::size_t at = 0; at < text.size(); at += kBlock) {
    const ByteVector v = load_vector(text.data() + std::min(at, text.size() - kBlock));
    if (high_bits((v <= 0x1f) | (v >= 0x80) | (v == '"') | (v == '\\')) != 0) return false;
  }
  return true;
}

char* put_sql_text(std::string_view text, char* to) {
  return std::ranges::copy(text, to).out;
}

/// Rewrites "2026-01-31 10:00:00+00" as "2026-01-31T10:00:00Z". A " BC" may follow.
char* put_sql_time(std::string_view text, char* to) {
  constexpr std::string_view kUtc = "+00";
  constexpr std::string_view kEra = " BC";
  const bool has_era = text.ends_with(kEra);
  if (has_era) text.remove_suffix(kEra.size());
  const bool has_zone = text.ends_with(kUtc);
  if (has_zone) text.remove_suffix(kUtc.size());
  char* end = put_sql_text(text, to);
  if (char* const blank = std::find(to, end, ' '); blank != end) *blank = 'T';
  if (has_zone) *end++ = 'Z';
  return has_era ? put_sql_text(kEra, end) : end;
}

/// Writes the values that most cells have, without a check for room. Returns null for JSON, and
/// for a string that needs escapes.
char* put_simple_cell(RowColumn::Type type, std::string_view text, char* to) {
  using enum RowColumn::Type;
  if (type == kNumber && ends_in_digit(text)) return put_sql_text(text, to);
  if (type == kBool) return put_sql_text(text == "t" ? "true" : "false", to);
  if (type == kJson || !is_literal_in_json(text)) return nullptr;
  *to++ = '"';
  to = type == kTimestamp ? put_sql_time(text, to) : put_sql_text(text, to);
  *to++ = '"';
  return to;
}

void append_sql_scalar(RowColumn::Type type, std::string_view text, std::string& out) {
  const std::size_t begin = out.size();
  if (type == RowColumn::Type::kJson) {
    text.remove_prefix(std::min(text.find_first_not_of(kSqlJsonBlanks), text.size()));
    out += text.substr(0, text.find_last_not_of(kSqlJsonBlanks) + 1);
    // A line end can only be between tokens, and a record must be one line.
    for (char& c : std::span(out).subspan(begin))
      c = c == '\n' || c == '\r' ? ' ' : c;
    return;
  }
  out.resize(begin + text.size() + kSimpleCellGrowth);
  const char* const end = put_simple_cell(type, text, &out[begin]);
  out.resize(end != nullptr ? static_cast<std::size_t>(end - out.data()) : begin);
  if (end == nullptr) append_json_bytes(text, out);
}

/// Returns false for an array that JSON cannot tell from another one: it does not begin at index
/// 1, or is of JSON and has several dimensions or a JSON null.
bool append_sql_array(RowColumn::Type type, std::string_view text, std::string& out) {
  const bool is_json = type == RowColumn::Type::kJson;
  if (!text.starts_with('{') || (is_json && text.starts_with("{{"))) return false;
  std::string element;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '{' || c == '}' || c == ',') {
      out += c == '{' ? '[' : c == '}' ? ']' : c;
    } else if (c == '"') {
      for (element.clear(), ++i; i + 1 < text.size() && text[i] != '"'; ++i)
        element += text[text[i] == '\\' ? ++i : i];
      const std::size_t begin = out.size();
      append_sql_scalar(type, element, out);
      if (is_json && std::string_view(out).substr(begin) == "null") return false;
    } else {
      const std::string_view bare = text.substr(i, text.find_first_of(",}", i) - i);
      if (bare == "NULL") {
        out += "null";
      } else {
        append_sql_scalar(type, bare, out);
      }
      i += bare.size() - 1;
    }
  }
  return true;
}

void append_sql_cell(const RowColumn& column, const SqlCell& cell, std::string& out) {
  if (cell.kind != SqlCell::Kind::kText) {
    out += cell.kind == SqlCell::Kind::kJson ? cell.text : "null";
  } else if (!column.is_array) {
    append_sql_scalar(column.type, cell.text, out);
  } else if (const std::size_t begin = out.size(); !append_sql_array(column.type, cell.text, out)) {
    out.resize(begin);
    append_json_bytes(cell.text, out);
  }
}

/// Returns the header that this value of a JSON column needs, or nothing.
std::string_view mark_of_json(std::string_view json) {
  if (json == "null") return kJsonNullHeader;
  if (!json.starts_with('"')) return {};
  const std::string text = unquote_json(json).value_or("");
  const std::size_t first = text.find_first_not_of(kSqlJsonBlanks);
  return first != text.npos && (text[first] == '{' || text[first] == '[') ? kJsonStringHeader : "";
}

}  // namespace

bool is_row_mark(std::string_view header) {
  return header == kJsonNullHeader || header == kJsonStringHeader;
}

RowFormat::RowFormat(std::vector<RowColumn> columns) : columns_(std::move(columns)) {
  for (const RowColumn& column : columns_) {
    if (column.is_key) keys_.push_back(labels_.size());
    append_json_bytes(column.name, labels_.emplace_back(","));
    labels_.back() += ':';
    labels_bytes_ += labels_.back().size();
  }
}

/// This is most of a snapshot's work, so it finds room once for the row, and not for each part.
void RowFormat::write_row(std::span<const SqlCell> cells, SourceRow& out) const {
  std::size_t room = labels_bytes_ + 2;
  for (const SqlCell& cell : cells)
    room += cell.text.size() + kSimpleCellGrowth;
  if (out.space.size() < room) out.space.resize(room);
  out.marks.clear();
  char* to = out.space.data();
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const RowColumn& column = columns_[i];
    const SqlCell& cell = cells[i];
    to = put_sql_text(labels_[i], to);
    if (cell.kind == SqlCell::Kind::kNull) {
      to = put_sql_text("null", to);
      continue;
    }
    const bool is_scalar = cell.kind == SqlCell::Kind::kText && !column.is_array;
    if (char* const end = is_scalar ? put_simple_cell(column.type, cell.text, to) : nullptr) {
      to = end;
      continue;
    }
    out.scratch.clear();
    append_sql_cell(column, cell, out.scratch);
    const std::ptrdiff_t used = to - out.space.data();
    room += out.scratch.size();
    if (out.space.size() < room) out.space.resize(room);
    to = put_sql_text(out.scratch, out.space.data() + used);
    if (column.type == RowColumn::Type::kJson && !column.is_array)
      if (const std::string_view mark = mark_of_json(out.scratch); !mark.empty())
        out.marks.push_back({mark, column.name});
  }
  if (columns_.empty()) ++to;
  *to++ = '}';
  out.space[0] = '{';  // in place of the first comma
  out.json = {out.space.data(), to};
}

bool RowFormat::write_key(std::span<const SqlCell> cells, std::string& out) const {
  if (keys_.size() == 1) {
    // The usual keys, such as an integer or a UUID, are their own text.
    const RowColumn& column = columns_[keys_[0]];
    const std::string_view text = cells[keys_[0]].text;
    const bool is_own_text = column.type == RowColumn::Type::kNumber
                                 ? ends_in_digit(text)
                                 : column.type == RowColumn::Type::kString && !text.empty() &&
                                       text[0] != '{' && is_literal_in_json(text);
    if (is_own_text && !column.is_array) {
      out = text;
      return true;
    }
  }
  out.clear();
  for (const std::size_t i : keys_) {
    if (cells[i].kind == SqlCell::Kind::kNull || cells[i].kind == SqlCell::Kind::kUnchanged)
      return false;
    append_sql_cell(columns_[i], cells[i], out += labels_[i]);
  }
  if (keys_.empty()) return false;
  if (keys_.size() == 1 && columns_[keys_[0]].type != RowColumn::Type::kJson) {
    auto text = unquote_json(std::string_view(out).substr(labels_[keys_[0]].size()));
    if (text && !text->empty() && text->front() != '{' && text->front() != '"') {
      out = std::move(*text);
      return true;
    }
  }
  out[0] = '{';
  out += '}';
  return true;
}

}  // namespace spool

#include "engine/databases/sql_number.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "engine/databases/database.h"
#include "format/cell_type.h"
#include "format/json_check.h"
#include "format/values.h"

namespace spool {
namespace {

/// A double gives any number with so many digits back.
constexpr std::size_t kDigitsOfDouble = 15;

bool is_integer_text(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && std::ranges::all_of(text, is_digit);
}

bool is_beyond_64_bits(std::string_view text) {
  std::int64_t whole = 0;
  return text.size() > kDigitsOfDouble && is_integer_text(text) && !number(text, whole);
}

/// Rewrites numbers such as 1.0 and 1e3 as integers.
void simplify_integer(std::string& text) {
  if (is_integer_text(text)) return;
  const auto n = plain_decimal(text);
  if (n && n->fraction.empty())
    text = n->whole.empty() ? "0" : (n->is_negative ? "-" : "") + n->whole;
}

/// Rewrites the string "3.0" as "3". It leaves "3.000", which is three thousand in much of Europe.
void drop_zero_fraction(std::string& text) {
  const std::size_t point = text.find('.');
  if (point == text.npos || point == 0 || !is_digit(text[point - 1])) return;
  const std::size_t end = std::min(text.find_first_not_of('0', point + 1), text.size());
  if (text.find_first_not_of(" \t", end) != text.npos) return;
  const std::size_t first = text.find_first_of("0123456789");
  const bool may_be_thousands = end - point == 4 && point - first <= 3 && text[first] != '0';
  if (!may_be_thousands) text.erase(point);
}

bool is_short_decimal(std::string_view json) {
  return json.size() <= kDigitsOfDouble &&
         std::ranges::none_of(json, [](char c) { return c == 'e' || c == 'E'; });
}

/// Returns whether a double gives the number's digits back.
bool fits_double(std::string_view json) {
  const auto digits_of = [](std::string_view text) {
    std::string out(text.substr(0, text.find_first_of("eE")));
    std::erase_if(out, [](char c) { return !is_digit(c); });
    out.erase(out.find_last_not_of('0') + 1);
    return out.erase(0, out.find_first_not_of('0'));
  };
  double real = 0;
  if (!number(json, real)) return false;
  const std::string digits = digits_of(json);
  return digits.size() <= kDigitsOfDouble || digits == digits_of(fmt::format("{}", real)) ||
         digits == digits_of(fmt::format("{:.16e}", real));
}

/// Returns whether SQLite's integer or double gives the number's digits back.
bool fits_sqlite(std::string_view json) {
  std::int64_t whole = 0;
  return is_short_decimal(json) || number(json, whole) || fits_double(json);
}

/// Returns whether SQLite would round the number only after so many decimal places.
bool fits_sqlite_to_scale(std::string_view json, std::size_t scale) {
  const auto n = plain_decimal(json);
  return n && fits_double(fmt::format("0{}.{}0", n->whole, n->fraction.substr(0, scale)));
}

/// Returns the text in lower case, and without blanks around it.
std::string sql_word(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  return folded_name(std::string(text.substr(0, text.find_last_not_of(" \t\r\n") + 1)));
}

/// Takes what PostgreSQL takes, which is any unique start of these words.
Result<void> convert_sqlite_boolean(const SqlColumn& column, SqlValue& value) {
  const std::string word = sql_word(value.text);
  const auto starts = [&](auto... names) {
    return (std::string_view(names).starts_with(word) || ...);
  };
  const bool is_true = starts("true", "yes", "on", "1");
  if (is_true == starts("false", "no", "off", "0")) return column_misfit(column, "is no boolean");
  value = {is_true ? "true" : "false", SqlValue::Kind::kBool};
  return {};
}

Unexpected no_sqlite_number(const SqlColumn& column) {
  return column_misfit(column,
                       column.type == SqlColumn::Type::kInteger ? "is no integer" : "is no number");
}

Unexpected too_long_for_sqlite(const SqlColumn& column) {
  return column_misfit(column, "has more digits than SQLite keeps in a number",
                       {"a column of the type text keeps them all"});
}

/// spool has chosen the type of such a column, so the database must not convert "007" or 1 for it.
Unexpected not_of_chosen_type(const SqlColumn& column) {
  return column_misfit(
      column, "has another JSON type than its column",
      {"convert it with --jq, or change the column's type to text, which takes any value"});
}

/// Returns whether a string stays the same value in a column whose type spool has chosen.
bool suits_chosen_type(SqlColumn::Type type, std::string_view text) {
  if (type == SqlColumn::Type::kBoolean)
    return sql_word(text) == "true" || sql_word(text) == "false";
  // --from-table writes the last three as strings.
  return type != SqlColumn::Type::kDecimal || is_json_number_text(text) || text == "NaN" ||
         text == "Infinity" || text == "-Infinity";
}

/// In a column of a type that it does not know, such as uuid or string, SQLite makes a number of
/// any text that looks like one.
Result<void> check_numeric_affinity(const SqlColumn& column, std::string_view text) {
  std::string json;
  if (!append_json_number(text, json)) return {};
  if (is_beyond_64_bits(json) || !fits_sqlite(json)) return too_long_for_sqlite(column);
  if (text.size() < 2 || text[0] != '0' || !is_digit(text[1])) return {};
  return column_misfit(column, "would lose its leading zeros in SQLite",
                       {"a column of the type text keeps them"});
}

Result<void> convert_sqlite_string(const SqlColumn& column, SqlValue& value) {
  using enum SqlColumn::Type;
  if (column.type == kBoolean) return convert_sqlite_boolean(column, value);
  if (column.type == kOther) return check_numeric_affinity(column, value.text);
  const auto kind = column.type == kInteger ? CellType::Kind::kInt : CellType::Kind::kNumber;
  if (std::string json; append_typed_cell(kind, value.text, json)) {
    value.text = std::move(json);
    return convert_sql_number(column, value);
  }
  std::string word = sql_word(value.text);
  if (column.type == kInteger && (word == "true" || word == "false")) {
    value = {std::move(word), SqlValue::Kind::kBool};
    return {};
  }
  const bool is_negative = word.starts_with('-');
  if (is_negative || word.starts_with('+')) word.erase(0, 1);
  if (column.type == kInteger || (word != "inf" && word != "infinity"))
    return no_sqlite_number(column);
  value = {is_negative ? "-inf" : "inf", SqlValue::Kind::kNumber};
  return {};
}

}  // namespace

std::optional<PlainDecimal> plain_decimal(std::string_view json) {
  constexpr int kExponentMax = 40;
  PlainDecimal out{json.starts_with('-'), {}, {}};
  if (out.is_negative) json.remove_prefix(1);
  int exponent = 0;
  if (const std::size_t e = json.find_first_of("eE"); e != json.npos) {
    if (!number(json.substr(json[e + 1] == '+' ? e + 2 : e + 1), exponent)) return std::nullopt;
    json = json.substr(0, e);
  }
  if (exponent > kExponentMax || exponent < -kExponentMax) return std::nullopt;
  const std::string zeros(kExponentMax, '0');
  const std::string_view whole = take_field(json, '.');
  const std::string digits = fmt::format("{0}{1}{2}{0}", zeros, whole, json);
  const std::size_t point = whole.size() + static_cast<std::size_t>(kExponentMax + exponent);
  out.whole = digits.substr(0, point);
  out.whole.erase(0, out.whole.find_first_not_of('0'));
  out.fraction = digits.substr(point);
  out.fraction.erase(out.fraction.find_last_not_of('0') + 1);
  return out;
}

bool is_json_number_text(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789+-.eE") == text.npos &&
         !json_error_position(text);
}

Result<void> convert_sql_number(const SqlColumn& column, SqlValue& value) {
  using enum SqlColumn::Type;
  std::string& text = value.text;
  value.kind = SqlValue::Kind::kNumber;
  if (column.type == kInteger) simplify_integer(text);
  if (column.type == kBoolean && column.is_own) return not_of_chosen_type(column);
  if (!column.is_lax) return {};
  if (column.type == kBoolean) return convert_sqlite_boolean(column, value);
  if (column.type == kInteger && !is_integer_text(text)) return no_sqlite_number(column);
  if (is_short_decimal(text)) return {};
  if (text == "9e999" || text == "-9e999") {  // This is how SQLite itself writes infinity.
    text = text[0] == '-' ? "-inf" : "inf";
    return {};
  }
  if (column.type == kUntyped) {
    if (is_beyond_64_bits(text) || !fits_sqlite(text)) value.kind = SqlValue::Kind::kText;
    return {};
  }
  const bool may_round = column.is_measure && column.type != kInteger;
  if (double real = 0; !number(text, real)) return column_misfit(column, "is out of range");
  if (is_beyond_64_bits(text) && !may_round) return too_long_for_sqlite(column);
  if (column.type != kDecimal || may_round) return {};
  simplify_integer(text);
  const bool fits =
      fits_sqlite(text) || (column.scale && fits_sqlite_to_scale(text, *column.scale));
  return fits ? Result<void>() : too_long_for_sqlite(column);
}

Result<void> convert_sql_string(const SqlColumn& column, SqlValue& value) {
  if (column.is_own && !suits_chosen_type(column.type, value.text))
    return not_of_chosen_type(column);
  if (column.type == SqlColumn::Type::kInteger) drop_zero_fraction(value.text);
  return column.is_lax ? convert_sqlite_string(column, value) : Result<void>();
}

Result<void> convert_sql_other(const SqlColumn& column, SqlValue& value) {
  using enum SqlColumn::Type;
  const bool is_bool = value.text[0] == 't' || value.text[0] == 'f';
  value.kind = is_bool ? SqlValue::Kind::kBool : SqlValue::Kind::kText;
  if (column.type == kBoolean && is_bool) return {};
  if (column.is_own && (column.type == kBoolean || column.type == kDecimal))
    return not_of_chosen_type(column);
  if (!column.is_lax || column.type == kOther || column.type == kUntyped) return {};
  if (column.type == kBoolean) return convert_sqlite_boolean(column, value);
  return column.type == kInteger && is_bool ? Result<void>() : no_sqlite_number(column);
}

}  // namespace spool

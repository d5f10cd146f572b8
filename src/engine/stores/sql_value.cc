#include "engine/stores/sql_value.h"

#include <algorithm>
#include <ctime>

#include <fmt/format.h>

#include "base/encoding.h"
#include "base/text_file.h"
#include "format/escapes.h"
#include "format/json_members.h"
#include "format/json_string.h"

namespace spool {
namespace {

Unexpected misfit(const SqlColumn& column, std::string_view why, Hints hints = {}) {
  return fail(Errc::kInvalid, fmt::format("the field for {} {}", in_quotes(column.name), why),
              std::move(hints));
}

/// A JSON number without its exponent. Neither part has needless zeros, so both are empty for 0.
struct PlainDecimal {
  bool is_negative = false;
  std::string whole;
  std::string fraction;
};

/// Returns nullopt for an exponent that no integer or time has.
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

/// Rewrites numbers such as 1.0 and 1e3 as integers.
void simplify_integer(std::string& text) {
  if (std::ranges::all_of(text, [](char c) { return is_digit(c) || c == '-'; })) return;
  const auto n = plain_decimal(text);
  if (n && n->fraction.empty())
    text = n->whole.empty() ? "0" : (n->is_negative ? "-" : "") + n->whole;
}

/// Returns whether SQLite's integer or double gives the number's digits back.
bool fits_sqlite(std::string_view json) {
  const auto digits_of = [](std::string_view text) {
    std::string out(text.substr(0, text.find_first_of("eE")));
    std::erase_if(out, [](char c) { return !is_digit(c); });
    out.erase(out.find_last_not_of('0') + 1);
    return out.erase(0, out.find_first_not_of('0'));
  };
  if (std::int64_t whole = 0; number(json, whole)) return true;
  double real = 0;
  if (!number(json, real)) return false;
  const std::string digits = digits_of(json);
  return digits.size() <= 15 || digits == digits_of(fmt::format("{}", real)) ||
         digits == digits_of(fmt::format("{:.16e}", real));
}

/// Returns a time in UTC as SQL text. `fraction` is empty, or a dot and digits. The year is padded
/// to four digits, which strftime(3) does not do.
std::string utc_text(std::time_t seconds, std::string_view fraction) {
  std::tm utc{};
  ::gmtime_r(&seconds, &utc);
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02}{}+00", utc.tm_year + 1900, utc.tm_mon + 1,
                     utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec, fraction);
}

/// Rewrites seconds, milliseconds, microseconds or nanoseconds since 1970. As for --timestamp-from,
/// the count of digits tells them apart. The unit of a negative number cannot be told.
Result<void> convert_epoch(const SqlColumn& column, std::string& text) {
  constexpr std::size_t kSecondsDigits = 10;
  const auto n = plain_decimal(text);
  const std::size_t size = n ? n->whole.size() : 0;
  // These are more likely 20260131 and 20260131120000 than times before 1973.
  const bool is_like_a_date = size == 8 || size == 14 || size == 17;
  if (!n || n->is_negative || size > 19 || is_like_a_date)
    return misfit(column, "is no epoch time from 1970 on",
                  {R"(write it as a string, such as "2026-01-31T12:00:00Z")"});
  const std::size_t below_second = size <= kSecondsDigits ? 0 : (size - kSecondsDigits + 2) / 3 * 3;
  std::int64_t seconds = 0;
  (void)number(n->whole.substr(0, size - below_second), seconds);
  const std::string fraction = n->whole.substr(size - below_second) + n->fraction;
  text = utc_text(seconds, fraction.empty() ? "" : "." + fraction);
  return {};
}

/// Rewrites a time with an offset as UTC. PostgreSQL would drop the offset for a column without a
/// zone.
Result<void> convert_to_utc(const SqlColumn& column, std::string& text) {
  const std::size_t colon = text.find(':');
  const std::size_t sign = text.find_first_of("+-", colon);
  if (sign == text.npos) return {};
  std::string_view clock = std::string_view(text).substr(0, sign);
  clock = clock.substr(0, clock.find_last_not_of(' ') + 1);
  const std::string_view fraction = clock.substr(std::min(clock.find('.', colon), clock.size()));
  std::string whole(clock.substr(0, clock.size() - fraction.size()));
  if (std::ranges::count(whole, ':') == 1) whole += ":00";
  if (const std::size_t t = whole.find_first_of("Tt"); t != whole.npos) whole[t] = ' ';
  whole += text.substr(sign);
  std::tm parts{};
  const char* const end = ::strptime(whole.c_str(), "%Y-%m-%d %H:%M:%S%z", &parts);
  const long offset = parts.tm_gmtoff;
  const int day = parts.tm_mday;
  const std::time_t local = ::timegm(&parts);  // It moves February 30 into March.
  if (end == nullptr || *end != '\0' || parts.tm_mday != day)
    return misfit(column, "has an offset, but is no time such as 2026-01-31T12:00:00+01:00");
  text = utc_text(local - offset, fraction);
  return {};
}

Result<void> convert_bytes(const SqlColumn& column, SqlValue& value) {
  std::string bytes;
  const bool is_valid = value.text.starts_with("\\x")
                            ? decode_hex(std::string_view(value.text).substr(2), bytes)
                            : decode_base64(value.text, Padding::kPadded, bytes);
  if (!is_valid) return misfit(column, "is not base64");
  value = {"\\x", SqlValue::Kind::kBytes};
  append_hex(bytes, value.text);
  return {};
}

/// Appends PostgreSQL's form of a JSON array. In an array of JSON, a nested array is an element.
Result<void> append_array(std::string_view json, const SqlColumn& element, std::string& out) {
  std::vector<JsonMember> members;
  (void)take_json_members(json, members);
  out += '{';
  SqlValue value;
  for (const JsonMember& member : members) {
    if (&member != &members.front()) out += ',';
    if (member.value.starts_with('[') && element.type != SqlColumn::Type::kJson) {
      TRY(append_array(member.value, element, out));
      continue;
    }
    TRY(convert_json(member.value, element, value));
    if (value.kind == SqlValue::Kind::kNull) {
      out += "null";
      continue;
    }
    out += '"';
    for (const char c : value.text)
      (c == '"' || c == '\\' ? out += '\\' : out) += c;
    out += '"';
  }
  out += '}';
  return {};
}

}  // namespace

void assign_json_string(std::string_view json, std::string& out) {
  out = json.substr(1, json.size() - 2);
  if (out.find('\\') != out.npos) out = unquote_json(json).value_or("");
}

Result<void> convert_text(const SqlColumn& column, SqlValue& value) {
  using enum SqlColumn::Type;
  const SqlColumn::Type type = column.is_array ? kOther : column.type;
  value.kind = SqlValue::Kind::kText;
  if (type == kText || type == kUntyped || type == kJson) return {};
  if (type == kBytes) return convert_bytes(column, value);
  // CSV has no other way to leave a number or a date out.
  if (value.text.empty()) value.kind = SqlValue::Kind::kNull;
  return type == kTimestamp ? convert_to_utc(column, value.text) : Result<void>();
}

Result<void> convert_json(std::string_view json, const SqlColumn& column, SqlValue& out) {
  using enum SqlColumn::Type;
  const SqlColumn::Type type = column.is_array ? kOther : column.type;
  const char first = json.front();
  if (first == '"' && type != kJson) {
    assign_json_string(json, out.text);
    return convert_text(column, out);
  }
  out.kind = first == 'n' ? SqlValue::Kind::kNull : SqlValue::Kind::kText;
  if (first == '[' && column.is_array) {
    out.text.clear();
    return append_array(json, {.name = column.name, .type = column.type}, out.text);
  }
  out.text = json;
  if (first == 'n' || type == kText || type == kJson) return {};
  if (type == kBytes) return misfit(column, "is not base64");
  if (first == 't' || first == 'f') out.kind = SqlValue::Kind::kBool;
  if (first != '-' && !is_digit(first)) return {};
  if (type == kTimestamp || type == kTimestampWithZone) return convert_epoch(column, out.text);
  if (type != kUntyped || fits_sqlite(json)) out.kind = SqlValue::Kind::kNumber;
  if (type == kInteger) simplify_integer(out.text);
  return {};
}

}  // namespace spool

#include "format/json_value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <map>
#include <new>

#include <fmt/format.h>

#include "format/avro_logical.h"
#include "format/json_check.h"
#include "format/json_syntax.h"
#include "format/values.h"

namespace spool {
namespace {

using JsonElementType = simdjson::dom::element_type;

std::string replace_json_numbers(std::string_view text, std::string (*replace)(std::string_view)) {
  std::string out;
  while (!text.empty()) {
    const bool number = text[0] == '-' || is_digit(text[0]);
    const std::size_t size = number           ? text.find_first_not_of("0123456789+-.eE")
                             : text[0] == '"' ? json_string_end(text, 0)
                                              : 1;
    const std::string_view token = text.substr(0, size);
    if (number)
      out += replace(token);
    else
      out += token;
    text.remove_prefix(token.size());
  }
  return out;
}

/// Keeps a 64-bit integer, and spells any other number as the nearest finite double.
std::string representable_json_number(std::string_view number) {
  const auto fits = [&](auto integer) {
    const auto [end, problem] = std::from_chars(number.begin(), number.end(), integer);
    return problem == std::errc() && end == number.end();
  };
  std::string text(number);
  if (number != "-0" && (fits(std::int64_t{}) || fits(std::uint64_t{}))) return text;
  constexpr double kLargest = std::numeric_limits<double>::max();
  return fmt::format("{:.16e}",
                     std::clamp(std::strtod(text.c_str(), nullptr), -kLargest, kLargest));
}

enum class JsonRank : std::uint8_t { kNull, kFalse, kTrue, kNumber, kString, kArray, kObject };

JsonRank json_rank(JsonElement value) {
  if (value.is_string()) return JsonRank::kString;
  if (value.is_number()) return JsonRank::kNumber;
  if (value.is_null()) return JsonRank::kNull;
  if (value.is_bool()) return value.get_bool().value_unsafe() ? JsonRank::kTrue : JsonRank::kFalse;
  return value.is_array() ? JsonRank::kArray : JsonRank::kObject;
}

long double exact_json_number(JsonElement value) {
  static_assert(std::numeric_limits<long double>::digits >= 64);
  if (value.type() == JsonElementType::INT64)
    return static_cast<long double>(value.get_int64().value_unsafe());
  if (value.type() == JsonElementType::UINT64)
    return static_cast<long double>(value.get_uint64().value_unsafe());
  return static_cast<long double>(value.get_double().value_unsafe());
}

std::partial_ordering compare_json_arrays(simdjson::dom::array a, simdjson::dom::array b) {
  auto other = b.begin();
  for (const JsonElement item : a) {
    if (other == b.end()) return std::partial_ordering::greater;
    if (const auto order = compare_json(item, *other); std::is_neq(order)) return order;
    ++other;
  }
  return other == b.end() ? std::partial_ordering::equivalent : std::partial_ordering::less;
}

std::partial_ordering compare_json_objects(JsonElement a, JsonElement b) {
  const auto left = sorted_json_members(a);
  const auto right = sorted_json_members(b);
  const auto by = [&](auto compare) -> std::partial_ordering {
    return std::lexicographical_compare_three_way(left.begin(), left.end(), right.begin(),
                                                  right.end(), compare);
  };
  const auto names = by([](const auto& x, const auto& y) { return x.first <=> y.first; });
  if (std::is_neq(names)) return names;
  return by([](const auto& x, const auto& y) { return compare_json(x.second, y.second); });
}

/// The shortest digits that identify the double. jq uses an exponent below 0.0001, and in place of
/// more than 15 trailing zeros.
void append_jq_double(double value, std::string& out) {
  std::array<char, 32> buffer{};
  const std::string_view text(
      buffer.data(),
      std::to_chars(buffer.begin(), buffer.end(), value, std::chars_format::scientific).ptr);
  const std::size_t e = text.find('e');
  const std::int64_t point = std::strtol(&buffer[e + 1], nullptr, 10) + 1;
  std::string digits(text.substr(0, e));
  std::erase_if(digits, [](char c) { return !is_digit(c); });
  if (point <= -4 || point > std::ssize(digits) + 15) {
    out += text;
    return;
  }
  if (text[0] == '-') out += '-';
  const auto places = static_cast<std::size_t>(std::abs(point));
  if (point <= 0)
    out.append("0.").append(places, '0').append(digits);
  else if (places >= digits.size())
    out.append(digits).append(places - digits.size(), '0');
  else
    out.append(digits, 0, places).append(".").append(digits, places);
}

void append_jq_string(std::string_view text, std::string& out) {
  out += '"';
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte != 0x7f && c != '"' && c != '\\') {
      out += c;
    } else if (const auto i = std::string_view("\"\\\b\f\n\r\t").find(c); i != std::string::npos) {
      out += '\\';
      out += "\"\\bfnrt"[i];
    } else {
      out += fmt::format("\\u{:04x}", byte);
    }
  }
  out += '"';
}

/// A duplicate name has its first position and its last value.
void append_jq_object(JsonElement value, std::string& out, std::optional<JsonElement> written) {
  std::map<std::string_view, JsonElement> sources;
  if (written) sources = sorted_json_members(*written);
  auto unprinted = sorted_json_members(value);
  const simdjson::dom::object object = value.get_object().value_unsafe();
  out += '{';
  for (const auto member : object) {
    const auto last = unprinted.extract(member.key);
    if (!last) continue;
    append_jq_string(member.key, out);
    out += ':';
    append_compact_json(last.mapped(), out,
                        written ? std::optional(sources.at(member.key)) : std::nullopt);
    if (!unprinted.empty()) out += ',';
  }
  out += '}';
}

}  // namespace

std::map<std::string_view, JsonElement> sorted_json_members(JsonElement value) {
  std::map<std::string_view, JsonElement> out;
  const simdjson::dom::object object = value.get_object().value_unsafe();
  for (const auto member : object)
    out[member.key] = member.value;
  return out;
}

const JsonElement* JsonDocument::parse(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  if (text == std::string_view(padded_.data(), size_)) return valid_ ? &root_ : nullptr;
  size_ = text.size();
  // Release the memory that an unusually large value needed.
  if (padded_.size() > (std::size_t{1} << 20) && size_ < padded_.size() / 8) {
    parser_ = simdjson::dom::parser();
    std::string().swap(padded_);
  }
  if (padded_.size() < size_ + simdjson::SIMDJSON_PADDING)
    padded_.resize(size_ + simdjson::SIMDJSON_PADDING);
  text.copy(padded_.data(), size_);
  padded_[size_] = ' ';
  auto error = parser_.parse(padded_.data(), size_, false).get(root_);
  // simdjson rejects valid numbers that are too large for its types.
  if (error != simdjson::SUCCESS && !json_error_position(text))
    error = parser_.parse(replace_json_numbers(text, representable_json_number)).get(root_);
  // A group would commit the record if it were merely reported as invalid.
  if (error == simdjson::MEMALLOC) throw std::bad_alloc();
  valid_ = error == simdjson::SUCCESS;
  return valid_ ? &root_ : nullptr;
}

std::string quote_json_numbers(std::string_view text) {
  return replace_json_numbers(text, [](std::string_view n) { return fmt::format("\"{}\"", n); });
}

namespace {

bool may_have_negative_zero(std::string_view text) {
  for (auto at = text.find("-0"); at != std::string_view::npos; at = text.find("-0", at + 2))
    if (text.substr(at + 2, 1).find_first_not_of(",]} \t\r\n") == std::string_view::npos)
      return true;
  return false;
}

}  // namespace

std::optional<std::string> respell_negative_zero(std::string_view text) {
  if (!may_have_negative_zero(text)) return std::nullopt;
  return replace_json_numbers(text, representable_json_number);
}

bool may_have_inexact_number(std::string_view text) {
  constexpr std::size_t kExactDigits = 15;
  std::size_t digits = 0;
  for (const char c : text) {
    if (is_digit(c) ? ++digits > kExactDigits : digits > 0 && (c == 'e' || c == 'E')) return true;
    if (!is_digit(c) && c != '.') digits = 0;
  }
  return may_have_negative_zero(text);
}

std::partial_ordering compare_json(JsonElement a, JsonElement b) {
  const JsonRank rank = json_rank(a);
  if (const JsonRank other = json_rank(b); rank != other) return rank <=> other;
  switch (rank) {
    case JsonRank::kNumber:
      return exact_json_number(a) <=> exact_json_number(b);
    case JsonRank::kString:
      return a.get_string().value_unsafe() <=> b.get_string().value_unsafe();
    case JsonRank::kArray:
      return compare_json_arrays(a.get_array().value_unsafe(), b.get_array().value_unsafe());
    case JsonRank::kObject:
      return compare_json_objects(a, b);
    default:
      return std::partial_ordering::equivalent;
  }
}

void append_compact_json(JsonElement value, std::string& out, std::optional<JsonElement> written) {
  if (written && value.is_number()) {
    const std::string_view source = written->get_string().value_unsafe();
    std::string shortest;
    append_compact_json(value, shortest);
    const auto before = schema::avro::Decimal::parse(source);
    const auto after = schema::avro::Decimal::parse(shortest);
    const bool same = source != "-0" && before && after && std::is_eq(before->compare(*after));
    out += same ? shortest : source;
    return;
  }
  switch (value.type()) {
    case JsonElementType::INT64:
      out += fmt::format_int(value.get_int64().value_unsafe()).c_str();
      return;
    case JsonElementType::UINT64:
      out += fmt::format_int(value.get_uint64().value_unsafe()).c_str();
      return;
    case JsonElementType::DOUBLE:
      return append_jq_double(value.get_double().value_unsafe(), out);
    case JsonElementType::STRING:
      return append_jq_string(value.get_string().value_unsafe(), out);
    case JsonElementType::OBJECT:
      return append_jq_object(value, out, written);
    case JsonElementType::ARRAY: {
      const simdjson::dom::array array = value.get_array().value_unsafe();
      out += '[';
      simdjson::dom::array::iterator source;
      if (written) source = written->get_array().value_unsafe().begin();
      for (const JsonElement item : array) {
        if (out.back() != '[') out += ',';
        append_compact_json(item, out, written ? std::optional(*source++) : std::nullopt);
      }
      out += ']';
      return;
    }
    case JsonElementType::BOOL:
      out += value.get_bool().value_unsafe() ? "true" : "false";
      return;
    default:
      out += "null";
  }
}

}  // namespace spool

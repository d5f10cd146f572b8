#include "format/json_functions.h"

#include <algorithm>

#include <fmt/format.h>

#include "format/values.h"

namespace spool {
namespace {

using JsonKind = JsonExpression::Kind;

std::string_view json_text(JsonElement value) {
  return value.get_string().value_unsafe();
}

bool json_contains(JsonElement whole, JsonElement part) {
  if (json_kind_name(whole) != json_kind_name(part)) return false;
  if (whole.is_string()) return json_text(whole).find(json_text(part)) != std::string_view::npos;
  if (whole.is_object()) {
    const auto members = sorted_json_members(whole);
    return std::ranges::all_of(sorted_json_members(part), [&](const auto& wanted) {
      const auto member = members.find(wanted.first);
      return member != members.end() && json_contains(member->second, wanted.second);
    });
  }
  if (!whole.is_array()) return std::is_eq(compare_json(whole, part));
  const simdjson::dom::array items = whole.get_array().value_unsafe();
  const simdjson::dom::array parts = part.get_array().value_unsafe();
  for (const JsonElement wanted : parts) {
    auto item = items.begin();
    while (item != items.end() && !json_contains(*item, wanted))
      ++item;
    if (item == items.end()) return false;
  }
  return true;
}

/// array.size() saturates at 24 bits.
std::int64_t json_array_length(JsonElement value) {
  const simdjson::dom::array array = value.get_array().value_unsafe();
  std::int64_t length = 0;
  for (auto it = array.begin(); it != array.end(); ++it)
    ++length;
  return length;
}

std::optional<bool> json_has(const TypedJson& input, JsonElement key) {
  if (input.json.is_null()) return false;
  if (input.json.is_object() && key.is_string()) {
    const std::string_view name =
        input.type != nullptr ? input.type->child(json_text(key), input.json).key : json_text(key);
    return input.json.at_key(name).error() == simdjson::SUCCESS;
  }
  if (!input.json.is_array() || !key.is_number()) return std::nullopt;
  const double index = key.get_double().value_unsafe();
  return index > -1 && index < static_cast<double>(json_array_length(input.json));
}

bool append_json_length(JsonElement input, std::string& out) {
  if (input.is_bool()) return false;
  if (input.is_number()) {
    append_compact_json(input, out);
    if (out.starts_with('-')) out.erase(0, 1);
    return true;
  }
  const auto starts_character = [](char c) { return (static_cast<unsigned char>(c) >> 6) != 2; };
  out +=
      fmt::format_int(input.is_string()  ? std::ranges::count_if(json_text(input), starts_character)
                      : input.is_array() ? json_array_length(input)
                      : input.is_object() ? std::ssize(sorted_json_members(input))
                                          : 0)
          .c_str();
  return true;
}

}  // namespace

bool append_json_number(std::string_view text, std::string& out) {
  const auto take = [&](std::string_view any) {
    const bool found = !text.empty() && any.find(text.front()) != std::string_view::npos;
    text.remove_prefix(found ? 1 : 0);
    return found;
  };
  const auto digits = [&] {
    const std::string_view all = text.substr(0, text.find_first_not_of("0123456789"));
    text.remove_prefix(all.size());
    return all;
  };
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  if (text.starts_with('-')) out += '-';
  take("+-");
  const std::string_view whole = digits();
  const std::string_view fraction = take(".") ? digits() : "";
  if (whole.empty() && fraction.empty()) return false;
  const std::size_t first = whole.find_first_not_of('0');
  out += first == std::string_view::npos ? "0" : whole.substr(first);
  if (!fraction.empty()) out.append(".").append(fraction);
  if (take("eE")) {
    out += text.starts_with('-') ? "e-" : "e";
    take("+-");
    if (text.empty() || !is_digit(text.front())) return false;
    out += digits();
  }
  return text.find_first_not_of(kBlanks) == std::string_view::npos;
}

std::string_view json_kind_name(JsonElement value) {
  if (value.is_string()) return "a string";
  if (value.is_number()) return "a number";
  if (value.is_null()) return "null";
  if (value.is_bool()) return value.get_bool().value_unsafe() ? "true" : "false";
  return value.is_array() ? "an array" : "an object";
}

std::optional<bool> json_predicate(const JsonExpression& function, const TypedJson& input,
                                   JsonElement argument) {
  const JsonElement value = input.json;
  if (function.kind == JsonKind::kHas) return json_has(input, argument);
  if (function.kind == JsonKind::kContains) {
    if (json_kind_name(value) != json_kind_name(argument)) return std::nullopt;
    return json_contains(value, argument);
  }
  if (!value.is_string()) return std::nullopt;
  if (function.kind == JsonKind::kTest) return function.regex->finds(json_text(value));
  if (!argument.is_string()) return std::nullopt;
  return function.kind == JsonKind::kStartsWith ? json_text(value).starts_with(json_text(argument))
                                                : json_text(value).ends_with(json_text(argument));
}

bool append_json_result(JsonKind function, JsonElement input, std::string& out) {
  if (function == JsonKind::kLength) return append_json_length(input, out);
  if (function == JsonKind::kToNumber && input.is_number()) append_compact_json(input, out);
  if (function == JsonKind::kToNumber)
    return input.is_number() || (input.is_string() && append_json_number(json_text(input), out));
  if (!input.is_string()) return false;
  append_compact_json(input, out);  // its escapes have no capitals
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return true;
}

}  // namespace spool

#include "format/json_type.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "format/avro_logical.h"

namespace spool {
namespace {

using JsonMeaning = JsonType::Meaning;
using JsonDecimal = schema::avro::Decimal;

struct TypedBuffer {
  const std::string* owner = nullptr;
  std::string_view text;  ///< empty if it has no type
  std::shared_ptr<const JsonType> type;
};
/// The keys and values of two decoders. A new buffer replaces the oldest.
thread_local std::array<TypedBuffer, 4> typed_buffers;

JsonMeaning meaning_of(const TypedJson& value) {
  return value.type != nullptr && value.json.is_string() ? value.type->meaning() : JsonMeaning{};
}

/// Dates and times are in seconds.
std::optional<JsonDecimal> quantity_of(std::string_view text, JsonMeaning::Kind kind) {
  if (kind == JsonMeaning::kNumber) {
    // No finite value comes near these exponents.
    if (text == "Infinity" || text == "-Infinity")
      return JsonDecimal{text[0] == '-', "1", -(std::int64_t{1} << 60)};
    return JsonDecimal::parse(text);
  }
  if (kind == JsonMeaning::kDuration)
    return text.ends_with('s') ? JsonDecimal::parse(text.substr(0, text.size() - 1)) : std::nullopt;
  return schema::avro::seconds_from_text(text, kind != JsonMeaning::kTime);
}

/// nullopt if `other` does not have the form of `text`.
std::optional<std::partial_ordering> compare_quantity(std::string_view text, JsonMeaning meaning,
                                                      const TypedJson& other) {
  const bool nan = meaning.kind == JsonMeaning::kNumber && text == "NaN";
  auto left = quantity_of(text, meaning.kind);
  std::optional<JsonDecimal> right;
  const bool number = other.json.is_number() || meaning_of(other).kind == JsonMeaning::kNumber;
  if (other.json.is_string()) {
    const std::string_view spelling = other.json.get_string().value_unsafe();
    if (number && spelling == "NaN") return std::partial_ordering::unordered;
    right = quantity_of(spelling, number ? JsonMeaning::kNumber : meaning.kind);
  } else if (number) {
    std::string digits(other.literal);
    if (digits.empty()) append_compact_json(other.json, digits);
    right = JsonDecimal::parse(digits);
  }
  if (nan && (number || right)) return std::partial_ordering::unordered;
  if (!left || !right) return std::nullopt;
  if (number && meaning.kind == JsonMeaning::kDate)
    left = JsonDecimal::parse(fmt::to_string(schema::avro::date_from_text(text).value_or(0)));
  else if (number)
    right->scale += meaning.places;
  if (!left) return std::nullopt;
  return left->compare(*right);
}

std::partial_ordering compare_typed_arrays(const TypedJson& a, const TypedJson& b) {
  const simdjson::dom::array left = a.json.get_array().value_unsafe();
  const simdjson::dom::array right = b.json.get_array().value_unsafe();
  const JsonType* const left_type = a.type != nullptr ? a.type->element() : nullptr;
  const JsonType* const right_type = b.type != nullptr ? b.type->element() : nullptr;
  auto other = right.begin();
  for (const JsonElement item : left) {
    if (other == right.end()) return std::partial_ordering::greater;
    const auto order = compare_typed({item, left_type}, {*other, right_type});
    if (!std::is_eq(order)) return order;
    ++other;
  }
  return other == right.end() ? std::partial_ordering::equivalent : std::partial_ordering::less;
}

}  // namespace

void set_json_type(const std::string& json, const std::shared_ptr<const JsonType>& type) {
  auto& all = typed_buffers;
  auto* slot = std::ranges::find(all, &json, &TypedBuffer::owner);
  if (slot == all.end()) {
    std::ranges::rotate(all, all.end() - 1);
    slot = all.begin();
    slot->owner = &json;
  }
  // The memory may have belonged to a buffer that has since been freed.
  for (TypedBuffer& other : all)
    if (other.text.data() == json.data()) other.text = {};
  slot->text = type ? json : std::string_view();
  if (type && type != slot->type) slot->type = type;
}

const JsonType* find_json_type(std::string_view json) {
  for (const TypedBuffer& buffer : typed_buffers)
    if (buffer.text.data() == json.data() && buffer.text.size() == json.size() && !json.empty())
      return buffer.type.get();
  return nullptr;
}

std::partial_ordering compare_typed(const TypedJson& a, const TypedJson& b) {
  if (a.type == nullptr && b.type == nullptr) return compare_json(a.json, b.json);
  if (a.json.is_array() && b.json.is_array()) return compare_typed_arrays(a, b);
  const JsonMeaning meaning = meaning_of(a);
  // The side that is a time decides how the other is read.
  if (meaning_of(b).kind > meaning.kind) return 0 <=> compare_typed(b, a);
  if (meaning.kind != JsonMeaning::kText)
    if (const auto order = compare_quantity(a.json.get_string().value_unsafe(), meaning, b))
      return *order;
  return compare_json(a.json, b.json);
}

}  // namespace spool

#include "format/jq/value_index.h"

#include <bit>
#include <optional>
#include <string>

#include "format/cell_type.h"
#include "format/jq/typed_numbers.h"

namespace spool::jq {
namespace {

std::size_t hash_of_number(const Value& number) {
  return std::hash<double>()(static_cast<double>(number.to_number()));
}

std::size_t mixed_hash(std::size_t a, std::size_t b) {
  return (std::rotl(a, 23) ^ b) * 0x9e3779b97f4a7c15U;
}

/// Returns nullopt for a value that is or contains a time, or a schema's number without digits.
std::optional<std::size_t> hash_of(Run& run, const Value& value) {
  run.step(1 + value.size / 32);
  if (value.type != nullptr && unit_of(value)) return std::nullopt;
  if (value.is(Kind::kNumber)) return hash_of_number(value);
  if (value.is(Kind::kString)) {
    const auto meaning = value.meaning().kind;
    if (meaning > JsonType::Meaning::kNumber) return std::nullopt;
    if (std::string digits; append_json_number(value.text(), digits))
      return hash_of_number(Value::of(Kind::kNumber, digits, Form::kWritten));
    if (meaning == JsonType::Meaning::kNumber) return std::nullopt;
    return std::hash<std::string_view>()(value.text());
  }
  auto out = static_cast<std::size_t>(value.kind);
  if (value.is(Kind::kArray))
    for (const Value& item : value.items()) {
      const auto hash = hash_of(run, item);
      if (!hash) return std::nullopt;
      out = mixed_hash(out, *hash);
    }
  // The order of an object's members does not count.
  if (value.is(Kind::kObject))
    for (const auto& [name, member] : value.members()) {
      const auto hash = hash_of(run, member);
      if (!hash) return std::nullopt;
      out += mixed_hash(std::hash<std::string_view>()(name.text()), *hash);
    }
  return out;
}

}  // namespace

ValueIndex::ValueIndex(Run& run, std::span<const Value> values) : values_(values) {
  List<std::pair<std::size_t, const Value*>> order(run.arena, values.size());
  for (const Value& value : values) {
    const auto hash = hash_of(run, value);
    if (!hash) return;
    order.add({*hash, &value});
  }
  std::ranges::sort(order.all());
  List<Value> sorted(run.arena, values.size());
  List<std::size_t> hashes(run.arena, values.size());
  for (const auto& [hash, value] : order.all()) {
    hashes.add(hash);
    sorted.add(*value);
  }
  values_ = sorted.all();
  hashes_ = hashes.all();
}

std::span<const Value> ValueIndex::candidates(Run& run, const Value& wanted) const {
  const auto hash = hashes_.empty() ? std::nullopt : hash_of(run, wanted);
  if (!hash) return values_;
  const auto found = std::ranges::equal_range(hashes_, *hash);
  return values_.subspan(static_cast<std::size_t>(found.begin() - hashes_.begin()), found.size());
}

}  // namespace spool::jq

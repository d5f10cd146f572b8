#pragma once
/// A parsed Avro schema. libavro's parser drops logical types and defaults, knows no references,
/// and rejects a NUL in a string, which is the usual default of a decimal.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/result.h"
#include "format/json_type.h"
#include "format/json_value.h"
#include "format/schema/codec.h"

namespace spool::schema::avro {

template <class... Args>
[[nodiscard, gnu::cold]] auto rejected(fmt::format_string<Args...> format, Args&&... args) {
  return fail(Errc::kInvalid, fmt::format(format, std::forward<Args>(args)...));
}

/// User text made safe and short enough for a message.
[[nodiscard]] std::string abridged(std::string_view text);

/// A JSON document that keeps the digits of its numbers, and allows NaN and Infinity.
class ExactJson {
 public:
  /// Valid until the next call. Numbers must be read with number().
  Result<JsonElement> parse(std::string_view text);
  /// Empty if `value` is not a number.
  [[nodiscard]] std::string_view number(JsonElement value) const;

 private:
  simdjson::dom::parser parser_;
  std::string text_;
  std::string indexed_;  ///< text_ with each number replaced by its position
};

enum class Base : std::uint8_t {
  kNull,
  kBoolean,
  kInt,
  kLong,
  kFloat,
  kDouble,
  kBytes,
  kString,
  kFixed,
  kEnum,
  kArray,
  kMap,
  kRecord,
  kUnion
};
enum class Logical : std::uint8_t {
  kNone,
  kDecimal,
  kBigDecimal,
  kUuid,
  kDate,
  kTime,
  kTimestamp,
  kLocalTimestamp,
  kDuration
};
enum class JsonKind : std::uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

struct Type;

/// A field of a record, a symbol of an enum or a branch of a union.
struct Member {
  std::string name;
  std::string quoted;  ///< as a JSON string
  const Type* type = nullptr;
  std::optional<JsonElement> default_value;
  bool tagged = false;            ///< the branch prints as {"name": value}
  bool tagged_nonfinite = false;  ///< it does so for "NaN" and "Infinity"
};

struct Type final : JsonType {
  Base base = Base::kNull;
  Logical logical = Logical::kNone;
  std::string name;       ///< the full name, or that of the base type
  std::int64_t size = 0;  ///< of a fixed
  std::int64_t precision = 0;
  int places = 0;  ///< the fractional digits of a decimal or time
  const Type* items = nullptr;
  std::vector<Member> members;
  std::map<std::string, std::size_t, std::less<>> positions;  ///< of the members
  const ExactJson* document = nullptr;                        ///< where the type is defined

  /// How its values print. Not for unions.
  [[nodiscard]] JsonKind json_kind() const;
  [[nodiscard]] bool is_floating() const { return base == Base::kFloat || base == Base::kDouble; }
  [[nodiscard]] const Member* member(std::string_view key) const;
  /// Of a union, the branch that prints as `kind` without a tag, if any.
  [[nodiscard]] const Type* untagged(JsonKind kind) const;

  [[nodiscard]] Meaning meaning() const override;
  [[nodiscard]] const JsonType* element() const override;
  [[nodiscard]] Child child(std::string_view key, std::string_view type_url) const override;
};

/// Owns the types of a schema and its references.
class Types {
 public:
  /// `source` may use the names that earlier ones defined.
  Result<const Type*> add(const Source& source);

 private:
  Result<const Type*> parse(JsonElement json, std::string_view space);
  Result<> parse_named(JsonElement json, std::string_view space, Type& type);
  Result<> parse_union(simdjson::dom::array branches, std::string_view space, Type& type);
  Result<const Type*> resolve(std::string_view name, std::string_view space) const;

  std::deque<ExactJson> documents_;
  std::deque<Type> types_;
  std::map<std::string, const Type*> named_;
  std::string place_;  ///< the innermost field that failed to parse
};

}  // namespace spool::schema::avro

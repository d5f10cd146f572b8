#include "format/schema/avro_schema.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <new>

#include "base/printable.h"
#include "format/avro_logical.h"
#include "format/json_check.h"
#include "format/json_record.h"
#include "format/schema/avro.h"

namespace spool::schema::avro {
namespace {

constexpr std::size_t kFullNameBytesMax = 1024;

/// In the order of Base.
constexpr std::array<std::string_view, 13> kBaseNames{
    "null",   "boolean", "int",  "long",  "float", "double", "bytes",
    "string", "fixed",   "enum", "array", "map",   "record"};

struct LogicalRule {
  std::string_view name;
  Base base;
  Logical logical;
  int places = 0;
  std::int64_t size = 0;
};
constexpr auto kLogicalRules = std::to_array<LogicalRule>({
    {"big-decimal", Base::kBytes, Logical::kBigDecimal},
    {"uuid", Base::kString, Logical::kUuid},
    {"uuid", Base::kFixed, Logical::kUuid, 0, kUuidBytes},
    {"duration", Base::kFixed, Logical::kDuration, 0, kDurationBytes},
    {"date", Base::kInt, Logical::kDate},
    {"time-millis", Base::kInt, Logical::kTime, 3},
    {"time-micros", Base::kLong, Logical::kTime, 6},
    {"timestamp-millis", Base::kLong, Logical::kTimestamp, 3},
    {"timestamp-micros", Base::kLong, Logical::kTimestamp, 6},
    {"timestamp-nanos", Base::kLong, Logical::kTimestamp, 9},
    {"local-timestamp-millis", Base::kLong, Logical::kLocalTimestamp, 3},
    {"local-timestamp-micros", Base::kLong, Logical::kLocalTimestamp, 6},
    {"local-timestamp-nanos", Base::kLong, Logical::kLocalTimestamp, 9},
});

std::string_view bare_token(std::string_view text, std::size_t at) {
  return text.substr(at, text.find_first_of(",]} \t\r\n", at) - at);
}

template <class T = JsonElement>
std::optional<T> attribute(JsonElement json, std::string_view key) {
  T value;
  return json[key].get(value) == simdjson::SUCCESS ? std::optional(value) : std::nullopt;
}

/// Negative unless the attribute is a 32-bit count.
std::int64_t count_attribute(const Type& type, JsonElement json, std::string_view key) {
  const auto value = attribute(json, key);
  const std::int64_t n = value ? exact_integer(type.document->number(*value)).value_or(-1) : -1;
  return n <= INT32_MAX ? n : -1;
}

/// The specification says to ignore a logical type that is unknown or invalid.
void apply_logical_type(JsonElement json, Type& type) {
  const auto name = attribute<std::string_view>(json, "logicalType");
  for (const LogicalRule& rule : kLogicalRules)
    if (name == rule.name && type.base == rule.base && type.size == rule.size) {
      type.logical = rule.logical;
      type.places = rule.places;
    }
  if (name != "decimal" || (type.base != Base::kBytes && type.base != Base::kFixed)) return;
  const std::int64_t precision = count_attribute(type, json, "precision");
  const std::int64_t scale = attribute(json, "scale") ? count_attribute(type, json, "scale") : 0;
  const auto capacity =
      static_cast<std::int64_t>(static_cast<double>(type.size * 8 - 1) * std::log10(2.0));
  if (precision < 1 || scale < 0 || scale > precision) return;
  if (type.base == Base::kFixed && precision > capacity) return;
  type.logical = Logical::kDecimal;
  type.precision = std::min(precision, kDecimalDigitsMax);
  type.places = static_cast<int>(scale);
}

std::string qualified_name(std::string_view name, std::string_view space) {
  if (name.starts_with('.')) return std::string(name.substr(1));
  if (space.empty() || name.find('.') != std::string_view::npos) return std::string(name);
  return fmt::format("{}.{}", space, name);
}

Result<> add_member(Type& owner, std::string_view name, const Type* type) {
  if (!owner.positions.emplace(name, owner.members.size()).second)
    return rejected("'{}' occurs twice in {}", abridged(name), abridged(owner.name));
  Member& member = owner.members.emplace_back();
  member.name = name;
  member.type = type;
  append_json_bytes(name, member.quoted);
  return {};
}

/// Tags the branches whose JSON could be mistaken for that of another branch.
void tag_ambiguous_branches(Type& type) {
  std::map<JsonKind, int> kinds;
  for (const Member& branch : type.members)
    ++kinds[branch.type->json_kind()];
  bool any = false;
  for (Member& branch : type.members) {
    branch.tagged = kinds[branch.type->json_kind()] > 1;
    branch.tagged_nonfinite = branch.type->is_floating() && kinds[JsonKind::kString] > 0;
    any = any || branch.tagged || branch.tagged_nonfinite;
  }
  // A tag is itself an object.
  for (Member& branch : type.members) {
    if (!any || branch.tagged || branch.type->json_kind() != JsonKind::kObject) continue;
    branch.tagged = branch.type->base == Base::kMap ||
                    std::ranges::any_of(type.members, [&](const Member& other) {
                      return branch.type->member(other.name) != nullptr;
                    });
  }
}

}  // namespace

std::string abridged(std::string_view text) {
  if (text.size() <= 160) return printable(text);
  return printable(text.substr(0, 60)) + "..." + printable(text.substr(text.size() - 60));
}

Result<JsonElement> ExactJson::parse(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  text_ = text;
  indexed_.clear();
  std::size_t copied = 0;
  bool valid = true;
  for (std::size_t at = 0; valid && at < text.size();) {
    const char c = text[at];
    if (c != '-' && c != 'N' && c != 'I' && (c < '0' || c > '9')) {
      at = c == '"' ? json_string_end(text, at) : at + 1;
      continue;
    }
    const std::string_view token = bare_token(text, at);
    valid = !json_error_position(token) || token == "NaN" || token == "Infinity" ||
            token == "-Infinity";
    indexed_.append(text, copied, at - copied).append(fmt::format_int(at).c_str());
    copied = at += token.size();
  }
  indexed_.append(text, copied).append(simdjson::SIMDJSON_PADDING, ' ');
  JsonElement root;
  const auto problem =
      parser_.parse(indexed_.data(), indexed_.size() - simdjson::SIMDJSON_PADDING, false).get(root);
  if (valid && problem == simdjson::SUCCESS) return root;
  if (problem == simdjson::MEMALLOC) throw std::bad_alloc();
  if (problem == simdjson::DEPTH_ERROR)
    return rejected("the JSON is nested {} or more levels deep", kJsonDepthMax);
  if (problem == simdjson::UTF8_ERROR) return rejected("the JSON is not valid UTF-8");
  return rejected("invalid JSON at byte {}", json_error_position(text).value_or(0) + 1);
}

std::string_view ExactJson::number(JsonElement value) const {
  return value.is_number() ? bare_token(text_, value.get_uint64().value_unsafe()) : "";
}

JsonKind Type::json_kind() const {
  if (logical != Logical::kNone) return JsonKind::kString;
  switch (base) {
    case Base::kNull:
      return JsonKind::kNull;
    case Base::kBoolean:
      return JsonKind::kBoolean;
    case Base::kInt:
    case Base::kLong:
    case Base::kFloat:
    case Base::kDouble:
      return JsonKind::kNumber;
    case Base::kArray:
      return JsonKind::kArray;
    case Base::kMap:
    case Base::kRecord:
      return JsonKind::kObject;
    default:
      return JsonKind::kString;
  }
}

const Member* Type::member(std::string_view key) const {
  const auto found = positions.find(key);
  return found == positions.end() ? nullptr : &members[found->second];
}

const Type* Type::untagged(JsonKind kind) const {
  for (const Member& branch : members)
    if (!branch.tagged && branch.type->json_kind() == kind) return branch.type;
  return nullptr;
}

JsonType::Meaning Type::meaning() const {
  if (base == Base::kUnion) {
    // Without a string branch, a string is a NaN or an infinity.
    const Type* const branch = untagged(JsonKind::kString);
    return branch != nullptr ? branch->meaning() : Meaning{Meaning::kNumber};
  }
  if (logical == Logical::kDecimal || logical == Logical::kBigDecimal)
    return {.kind = Meaning::kNumber, .is_decimal = true};
  if (is_floating()) return {Meaning::kNumber};
  if (logical == Logical::kTimestamp || logical == Logical::kLocalTimestamp)
    return {Meaning::kTimestamp, places};
  if (logical == Logical::kTime) return {Meaning::kTime, places};
  return {logical == Logical::kDate ? Meaning::kDate : Meaning::kText};
}

const JsonType* Type::element() const {
  const Type* const array = base == Base::kUnion ? untagged(JsonKind::kArray) : this;
  return array != nullptr ? array->items : nullptr;
}

JsonType::Child Type::child(std::string_view key, std::string_view type_url) const {
  if (base == Base::kMap) return {key, items};
  const Member* const found = member(key);
  if (base == Base::kUnion && (found == nullptr || !(found->tagged || found->tagged_nonfinite)))
    if (const Type* const branch = untagged(JsonKind::kObject)) return branch->child(key, type_url);
  return {key, found != nullptr ? found->type : nullptr};
}

Result<const Type*> Types::add(const Source& source) {
  const std::size_t first = types_.size();
  const auto json = documents_.emplace_back().parse(without_json_comments(source.text));
  auto root = json ? parse(*json, "") : fail(json.error());
  if (!root)
    return rejected("{}: invalid Avro schema: {}{}", printable(source.name), place_,
                    root.error().context);
  // Recursive records are complete only now.
  for (std::size_t i = first; i < types_.size(); ++i)
    if (types_[i].base == Base::kUnion) tag_ambiguous_branches(types_[i]);
  return root;
}

Result<const Type*> Types::resolve(std::string_view name, std::string_view space) const {
  for (const std::string_view candidate : {space, std::string_view()})
    if (const auto found = named_.find(qualified_name(name, candidate)); found != named_.end())
      return found->second;
  return rejected("unknown type '{}'", abridged(name));
}

Result<const Type*> Types::parse(JsonElement json, std::string_view space) {
  std::string_view name = "union";
  Base base = Base::kUnion;
  if (!json.is_array()) {
    if (attribute(json, "type").value_or(json).get(name) != simdjson::SUCCESS)
      return rejected("expected a type name, a union, or an object whose \"type\" is a name");
    const auto known = std::ranges::find(kBaseNames, name == "error" ? "record" : name);
    base = static_cast<Base>(known - kBaseNames.begin());
    if (known == kBaseNames.end() || (json.is_string() && base > Base::kString))
      return resolve(name, space);
  }
  Type& type = types_.emplace_back();
  type.base = base;
  type.name = name;
  type.document = &documents_.back();
  if (base == Base::kUnion) {
    TRY(parse_union(json.get_array().value_unsafe(), space, type));
  } else if (base == Base::kArray || base == Base::kMap) {
    const std::string_view key = base == Base::kArray ? "items" : "values";
    const auto items = attribute(json, key);
    if (!items) return rejected("the {} needs \"{}\"", name, key);
    TRY_ASSIGN(type.items, parse(*items, space));
  } else if (base > Base::kString) {
    TRY(parse_named(json, space, type));
  }
  apply_logical_type(json, type);
  return &type;
}

Result<> Types::parse_union(simdjson::dom::array branches, std::string_view space, Type& type) {
  for (const JsonElement json : branches) {
    TRY_ASSIGN(const Type* const branch, parse(json, space));
    if (branch->base == Base::kUnion) return rejected("a union cannot directly contain a union");
    TRY(add_member(type, branch->name, branch));
  }
  return {};
}

Result<> Types::parse_named(JsonElement json, std::string_view space, Type& type) {
  const auto name = attribute<std::string_view>(json, "name").value_or("");
  if (name.empty()) return rejected("the {} needs a \"name\"", type.name);
  type.name = qualified_name(name, attribute<std::string_view>(json, "namespace").value_or(space));
  const std::string label = abridged(type.name);
  if (type.name.size() > kFullNameBytesMax)
    return rejected("the name {} is longer than {} bytes", label, kFullNameBytesMax);
  // Two references may each embed the same type.
  const Type* const earlier = std::exchange(named_[type.name], &type);
  if (earlier != nullptr && earlier->document == type.document)
    return rejected("{} is defined twice", label);
  if (type.base == Base::kFixed) {
    type.size = count_attribute(type, json, "size");
    if (type.size < 0) return rejected("{} needs a \"size\" from 0 to {}", label, INT32_MAX);
    return {};
  }
  const std::string_view key = type.base == Base::kEnum ? "symbols" : "fields";
  const auto members = attribute<simdjson::dom::array>(json, key);
  if (!members) return rejected("{} needs an array \"{}\"", label, key);
  const std::size_t dot = type.name.rfind('.');
  space = std::string_view(type.name).substr(0, dot == std::string::npos ? 0 : dot);
  for (const JsonElement member : *members) {
    if (type.base == Base::kEnum) {
      if (!member.is_string()) return rejected("the symbols of {} must be strings", label);
      TRY(add_member(type, member.get_string().value_unsafe(), nullptr));
      continue;
    }
    const auto field = attribute<std::string_view>(member, "name");
    const auto definition = attribute(member, "type");
    if (!field || !definition)
      return rejected("field {} of {} needs a \"name\" and a \"type\"", type.members.size() + 1,
                      label);
    const auto parsed = parse(*definition, space);
    if (!parsed) {
      if (place_.empty()) place_ = fmt::format("field '{}' of {}: ", abridged(*field), label);
      return fail(parsed.error());
    }
    TRY(add_member(type, *field, *parsed));
    type.members.back().default_value = attribute(member, "default");
  }
  return {};
}

}  // namespace spool::schema::avro

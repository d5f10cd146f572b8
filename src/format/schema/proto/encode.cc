/// JSON to binary Protobuf. Fields are written in the order of their numbers, as generated code
/// does, so that equal keys get the same partition from every producer.

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <cmath>
#include <google/protobuf/io/coded_stream.h>
#include <map>
#include <optional>
#include <utility>

#include "base/text_file.h"
#include "format/schema/proto/mapping.h"

namespace spool::schema::proto {
namespace {

[[noreturn]] void expected(std::string_view what, JsonElement json) {
  throw Mismatch{fmt::format("expected {}, found {}", what,
                             json.is_object()  ? "an object"
                             : json.is_array() ? "an array"
                                               : excerpt(simdjson::minify(json)))};
}

template <class T>
T as(JsonElement json, std::string_view what) {
  T value{};
  if (json.get(value) != simdjson::SUCCESS) expected(what, json);
  return value;
}

/// Beyond 2^53, a number with a fraction or an exponent may already have been rounded.
template <class T>
std::optional<T> integer_of(double real) {
  if (real != std::trunc(real) || std::abs(real) >= 0x1p53) return std::nullopt;
  if (!std::in_range<T>(static_cast<std::int64_t>(real))) return std::nullopt;
  return static_cast<T>(real);
}

template <class T>
std::optional<T> integer_of(std::string_view text) {
  if (T exact = 0; number(text, exact)) return exact;
  double real = 0;
  return number(text, real) ? integer_of<T>(real) : std::nullopt;
}

template <class T>
std::optional<T> integer_of(JsonElement json) {
  const auto narrow = [](auto wide) {
    return std::in_range<T>(wide) ? std::optional(static_cast<T>(wide)) : std::nullopt;
  };
  if (json.is_int64()) return narrow(json.get_int64().value_unsafe());
  if (json.is_uint64()) return narrow(json.get_uint64().value_unsafe());
  if (json.is_number()) return integer_of<T>(json.get_double().value_unsafe());
  return json.is_string() ? integer_of<T>(json.get_string().value_unsafe()) : std::nullopt;
}

/// The bits that stand for an integer on the wire. `input` is a JSON value or a map key.
template <class Input>
std::optional<std::uint64_t> integer_bits(const Field& field, Input input) {
  if (field.cpp_type() == Field::CPPTYPE_UINT64) return integer_of<std::uint64_t>(input);
  if (field.cpp_type() == Field::CPPTYPE_UINT32) return integer_of<std::uint32_t>(input);
  const auto value = integer_of<std::int64_t>(input);
  if (!value || (field.cpp_type() != Field::CPPTYPE_INT64 && !std::in_range<std::int32_t>(*value)))
    return std::nullopt;
  const bool zigzag = field.type() == Field::TYPE_SINT32 || field.type() == Field::TYPE_SINT64;
  return zigzag ? Wire::ZigZagEncode64(*value) : static_cast<std::uint64_t>(*value);
}

double real_of(const Field& field, JsonElement json) {
  double real = 0;
  if (json.get(real) == simdjson::SUCCESS) return real;
  const auto text = as<std::string_view>(json, field.type_name());
  if (!number(text, real) ||
      !(std::isfinite(real) || text == "NaN" || text == "Infinity" || text == "-Infinity"))
    expected(field.type_name(), json);
  return real;
}

std::uint64_t enum_bits(const Field& field, JsonElement json) {
  if (json.is_null() && is_null_enum(field)) return 0;
  const pb::EnumDescriptor& type = *field.enum_type();
  if (json.is_string())
    if (const auto* named = type.FindValueByName(std::string(json.get_string().value_unsafe())))
      return static_cast<std::uint64_t>(named->number());
  const auto value = integer_of<std::int32_t>(json);
  const bool closed = field.file()->syntax() != pb::FileDescriptor::SYNTAX_PROTO3;
  if (!value || (closed && type.FindValueByNumber(*value) == nullptr))
    expected("a value of enum " + type.full_name(), json);
  return static_cast<std::uint64_t>(*value);
}

std::uint64_t scalar_bits(const Field& field, JsonElement json) {
  switch (field.cpp_type()) {
    case Field::CPPTYPE_BOOL:
      return as<bool>(json, "true or false") ? 1 : 0;
    case Field::CPPTYPE_ENUM:
      return enum_bits(field, json);
    case Field::CPPTYPE_DOUBLE:
      return std::bit_cast<std::uint64_t>(real_of(field, json));
    case Field::CPPTYPE_FLOAT: {
      const double real = real_of(field, json);
      const auto rounded = static_cast<float>(real);
      if (std::isinf(rounded) && !std::isinf(real))
        expected("a number in the range of float", json);
      return std::bit_cast<std::uint32_t>(rounded);
    }
    default:
      if (const auto bits = integer_bits(field, json)) return *bits;
      expected(fmt::format("an integer in the range of {}", field.type_name()), json);
  }
}

/// Reads the parts of a Timestamp or Duration, and throws where the text does not fit.
class TimeText {
 public:
  TimeText(JsonElement json, std::string_view form)
      : json_(json), form_(form), rest_(as<std::string_view>(json, form)) {}

  void require(bool condition) const {
    if (!condition) expected(form_, json_);
  }
  [[nodiscard]] bool done() const { return rest_.empty(); }
  bool take(std::string_view one_of) {
    if (done() || one_of.find(rest_[0]) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }
  /// A width of 0 allows any number of digits.
  std::int64_t digits(std::size_t width, std::int64_t max, std::string_view separator = {}) {
    const std::string_view run = rest_.substr(0, rest_.find_first_not_of("0123456789"));
    rest_.remove_prefix(run.size());
    std::int64_t value = 0;
    require((width == 0 || run.size() == width) && number(run, value) && value <= max);
    require(separator.empty() || take(separator));
    return value;
  }
  std::int64_t fraction() {
    if (!take(".")) return 0;
    const std::size_t before = rest_.size();
    std::int64_t nanos = digits(0, 999'999'999);
    require(before - rest_.size() <= 9);
    for (std::size_t width = before - rest_.size(); width < 9; ++width)
      nanos *= 10;
    return nanos;
  }

 private:
  JsonElement json_;
  std::string_view form_;
  std::string_view rest_;
};

using SecondsAndNanos = std::pair<std::int64_t, std::int64_t>;

SecondsAndNanos timestamp_of(JsonElement json) {
  TimeText text(json, "a timestamp such as \"2024-01-31T12:00:00Z\"");
  const std::chrono::year year(static_cast<int>(text.digits(4, 9999, "-")));
  const auto month = year / static_cast<int>(text.digits(2, 12, "-"));
  const auto day = month / static_cast<int>(text.digits(2, 31, "Tt"));
  text.require(day.ok());
  std::int64_t seconds = std::chrono::sys_days(day).time_since_epoch().count() * 86'400;
  seconds += text.digits(2, 23, ":") * 3600;
  seconds += text.digits(2, 59, ":") * 60;
  seconds += text.digits(2, 59);
  const std::int64_t nanos = text.fraction();
  if (!text.take("Zz")) {
    const int sign = text.take("-") ? -1 : 1;
    text.require(sign < 0 || text.take("+"));
    seconds -= sign * text.digits(2, 23, ":") * 3600;
    seconds -= sign * text.digits(2, 59) * 60;
  }
  text.require(text.done() && seconds >= kTimestampMin && seconds <= kTimestampMax);
  return {seconds, nanos};
}

SecondsAndNanos duration_of(JsonElement json) {
  TimeText text(json, "a duration such as \"1.5s\"");
  const int sign = text.take("-") ? -1 : 1;
  const std::int64_t seconds = text.digits(0, kDurationMax);
  const std::int64_t nanos = text.fraction();
  text.require(text.take("s") && text.done());
  return {sign * seconds, sign * nanos};
}

const Field& field_named(const Type& type, std::string_view key) {
  const std::string name(key);
  const Field* field = type.FindFieldByCamelcaseName(name);
  if (field != nullptr && field->json_name() == name) return *field;
  field = find_field(type, key, false);
  if (field == nullptr) throw Mismatch{"no such field in " + type.full_name()};
  return *field;
}

/// null means that a field is absent, except for the two types that can represent it.
bool is_absent(const Field& field, JsonElement json) {
  if (!json.is_null()) return false;
  if (field.is_repeated()) return true;
  if (field.message_type() == nullptr) return !is_null_enum(field);
  return well_known(*field.message_type()) != Type::WELLKNOWNTYPE_VALUE;
}

const char* value_kind(JsonElement json) {
  if (json.is_null()) return "null_value";
  if (json.is_number()) return "number_value";
  if (json.is_string()) return "string_value";
  if (json.is_bool()) return "bool_value";
  return json.is_object() ? "struct_value" : "list_value";
}

class WireWriter {
 public:
  WireWriter(const Host& host, const pb::DescriptorPool& pool, std::string& out)
      : host_(host), pool_(pool), out_(out) {}

  void message(const Type& type, JsonElement json, int depth, bool in_any = false) {
    check_depth(depth);
    switch (well_known(type)) {
      case Type::WELLKNOWNTYPE_UNSPECIFIED:
        return members(type, json, depth, in_any);
      case Type::WELLKNOWNTYPE_ANY:
        return any(type, json, depth);
      case Type::WELLKNOWNTYPE_FIELDMASK:
        return field_mask(*type.field(0), json);
      case Type::WELLKNOWNTYPE_TIMESTAMP:
        return time(type, timestamp_of(json));
      case Type::WELLKNOWNTYPE_DURATION:
        return time(type, duration_of(json));
      case Type::WELLKNOWNTYPE_VALUE:
        return value(*type.FindFieldByName(value_kind(json)), json, depth);
      default:  // wrappers, Struct and ListValue
        return values(*type.field(0), json, depth);
    }
  }

 private:
  static bool omits_default(const Field& field) {
    return !field.is_repeated() && !field.has_presence() &&
           field.containing_type()->map_key() == nullptr;
  }

  void insert_varint(std::size_t at, std::uint64_t bits) {
    std::array<std::uint8_t, 10> bytes{};
    const auto* end = pb::io::CodedOutputStream::WriteVarint64ToArray(bits, bytes.data());
    out_.insert(at, reinterpret_cast<const char*>(bytes.data()),
                static_cast<std::size_t>(end - bytes.data()));
  }

  void tag(const Field& field, Wire::WireType type) {
    insert_varint(out_.size(), Wire::MakeTag(field.number(), type));
  }

  void untagged(const Field& field, std::uint64_t bits) {
    if (wire_type(field) == Wire::WIRETYPE_VARINT) return insert_varint(out_.size(), bits);
    for (int left = wire_type(field) == Wire::WIRETYPE_FIXED32 ? 4 : 8; left > 0;
         --left, bits >>= 8)
      out_ += static_cast<char>(bits);
  }

  void scalar(const Field& field, std::uint64_t bits) {
    if (bits == 0 && omits_default(field)) return;
    tag(field, wire_type(field));
    untagged(field, bits);
  }

  template <class Write>
  void delimited(const Field& field, Write write) {
    const std::size_t before = out_.size();
    tag(field, Wire::WIRETYPE_LENGTH_DELIMITED);
    const std::size_t start = out_.size();
    write();
    if (out_.size() == start && (omits_default(field) || field.is_packed()))
      out_.resize(before);
    else
      insert_varint(start, out_.size() - start);
  }

  void members(const Type& type, JsonElement json, int depth, bool in_any) {
    struct Member {
      const Field* field;
      simdjson::dom::key_value_pair json;
    };
    std::map<int, Member> present;
    std::map<const pb::OneofDescriptor*, std::string_view> chosen;
    for (const auto member : as<simdjson::dom::object>(json, "an object")) {
      if (member.key == "@type" && std::exchange(in_any, false)) continue;
      within(member.key, [&] {
        const Field& field = field_named(type, member.key);
        if (is_absent(field, member.value)) return;
        if (!present.emplace(field.number(), Member{&field, member}).second)
          throw Mismatch{"duplicate field"};
        const auto* oneof = field.real_containing_oneof();
        if (oneof != nullptr && !chosen.emplace(oneof, member.key).second)
          throw Mismatch{fmt::format("oneof {} already has '{}'", oneof->name(), chosen[oneof])};
      });
    }
    for (int i = 0; i < type.field_count(); ++i)
      if (type.field(i)->is_required() && !present.contains(type.field(i)->number()))
        throw Mismatch{"missing required field " + type.field(i)->name()};
    for (const auto& numbered : present) {
      const Member& member = numbered.second;
      within(member.json.key, [&] { values(*member.field, member.json.value, depth); });
    }
  }

  void values(const Field& field, JsonElement json, int depth) {
    if (!field.is_repeated()) return value(field, json, depth);
    if (field.is_map()) return map(field, json, depth + 1);
    const auto write = [&] {
      int index = 0;
      for (const JsonElement item : as<simdjson::dom::array>(json, "an array"))
        within(index++, [&] { value(field, item, depth); });
    };
    if (field.is_packed())
      delimited(field, write);
    else
      write();
  }

  void map(const Field& field, JsonElement json, int depth) {
    std::map<std::string_view, JsonElement> entries;
    for (const auto member : as<simdjson::dom::object>(json, "an object"))
      if (!entries.emplace(member.key, member.value).second)
        throw Mismatch{fmt::format("duplicate key '{}'", excerpt(member.key))};
    for (const auto& entry : entries)
      within(entry.first, [&] {
        check_depth(depth);
        delimited(field, [&] {
          map_key(*field.message_type()->map_key(), entry.first);
          value(*field.message_type()->map_value(), entry.second, depth);
        });
      });
  }

  void map_key(const Field& field, std::string_view key) {
    if (field.type() == Field::TYPE_STRING) return delimited(field, [&] { out_ += key; });
    if (field.type() != Field::TYPE_BOOL) {
      if (const auto bits = integer_bits(field, key)) return scalar(field, *bits);
    } else if (key == "true" || key == "false") {
      return scalar(field, key == "true" ? 1 : 0);
    }
    throw Mismatch{fmt::format("the key is not a valid {}", field.type_name())};
  }

  void value(const Field& field, JsonElement json, int depth) {
    switch (field.type()) {
      case Field::TYPE_GROUP:
        tag(field, Wire::WIRETYPE_START_GROUP);
        message(*field.message_type(), json, depth + 1);
        return tag(field, Wire::WIRETYPE_END_GROUP);
      case Field::TYPE_MESSAGE:
        return delimited(field, [&] { message(*field.message_type(), json, depth + 1); });
      case Field::TYPE_STRING:
        return delimited(field, [&] { out_ += as<std::string_view>(json, "a string"); });
      case Field::TYPE_BYTES:
        return delimited(field, [&] { base64(json); });
      default:
        if (field.is_packed()) return untagged(field, scalar_bits(field, json));
        return scalar(field, scalar_bits(field, json));
    }
  }

  /// The standard or the URL-safe alphabet, with or without padding.
  void base64(JsonElement json) {
    std::string text(as<std::string_view>(json, "a base64 string"));
    std::ranges::replace(text, '-', '+');
    std::ranges::replace(text, '_', '/');
    if (!host_.decode_base64(text, text.ends_with('=') ? Padding::kPadded : Padding::kRaw, out_))
      expected("a base64 string", json);
  }

  void any(const Type& type, JsonElement json, int depth) {
    const auto object = as<simdjson::dom::object>(json, "an object");
    if (object.size() == 0) return;
    std::string_view url;
    if (object["@type"].get(url) != simdjson::SUCCESS)
      throw Mismatch{"an Any needs a string \"@type\""};
    const Type& packed = any_type(pool_, url);
    if (well_known(packed) != Type::WELLKNOWNTYPE_UNSPECIFIED &&
        (object.size() != 2 || object["value"].get(json) != simdjson::SUCCESS))
      throw Mismatch{"an Any of " + packed.name() + " needs exactly \"@type\" and \"value\""};
    delimited(*type.field(0), [&] { out_ += url; });
    delimited(*type.field(1), [&] { message(packed, json, depth + 1, true); });
  }

  void field_mask(const Field& paths, JsonElement json) {
    const auto text = as<std::string_view>(json, "a string");
    for (std::size_t at = 0; !text.empty() && at <= text.size(); ++at)
      delimited(paths, [&] {
        for (; at < text.size() && text[at] != ','; ++at) {
          const char c = text[at];
          if (c == '_') expected("paths in lowerCamelCase", json);
          if (c >= 'A' && c <= 'Z')
            out_ += {'_', static_cast<char>(c - 'A' + 'a')};
          else
            out_ += c;
        }
      });
  }

  void time(const Type& type, SecondsAndNanos parts) {
    scalar(*type.field(0), static_cast<std::uint64_t>(parts.first));
    scalar(*type.field(1), static_cast<std::uint64_t>(parts.second));
  }

  const Host& host_;
  const pb::DescriptorPool& pool_;
  std::string& out_;
};

}  // namespace

void from_json(const Host& host, const Type& type, JsonElement json, std::string& out) {
  const std::size_t start = out.size();
  WireWriter(host, *type.file()->pool(), out).message(type, json, 1);
  check_size(out.size() - start);
}

}  // namespace spool::schema::proto

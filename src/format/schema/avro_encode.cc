/// The encoding half of avro_convert.h.

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/encoding.h"
#include "base/nearest.h"
#include "format/avro_logical.h"
#include "format/json_record.h"
#include "format/schema/avro.h"
#include "format/schema/avro_convert.h"

namespace spool::schema::avro {
namespace {

/// Nested defaults can expand exponentially without producing any output.
constexpr std::size_t kDefaultedValuesMax = 4'000'000;

JsonKind kind_of_element(JsonElement json) {
  if (json.is_string()) return JsonKind::kString;
  if (json.is_number()) return JsonKind::kNumber;
  if (json.is_null()) return JsonKind::kNull;
  if (json.is_bool()) return JsonKind::kBoolean;
  return json.is_array() ? JsonKind::kArray : JsonKind::kObject;
}

std::string member_names(const Type& type) {
  std::string names;
  for (const Member& member : type.members)
    names.append(names.empty() ? "" : ", ").append(member.name);
  return abridged(names);
}

std::string expected_form(const Type& type, Logical logical) {
  const auto clock = [&] {
    return std::string("23:59:59.999999999", 9 + static_cast<std::size_t>(type.places));
  };
  switch (logical) {
    case Logical::kDecimal:
      return fmt::format("a decimal with precision {} and scale {}", type.precision, type.places);
    case Logical::kBigDecimal:
      return fmt::format("a decimal of at most {} digits", kDecimalDigitsMax);
    case Logical::kUuid:
      return "a UUID";
    case Logical::kDate:
      return "a date such as 2024-12-31";
    case Logical::kTime:
      return fmt::format("a time such as {}", clock());
    case Logical::kTimestamp:
      return fmt::format("a timestamp with a zone, such as 2024-12-31T{}Z", clock());
    case Logical::kLocalTimestamp:
      return fmt::format("a timestamp without a zone, such as 2024-12-31T{}", clock());
    case Logical::kDuration:
      return "a duration such as P1M2DT3.004S";
    case Logical::kNone:
      break;
  }
  switch (type.base) {
    case Base::kNull:
      return "null";
    case Base::kInt:
      return "an int (32 bits)";
    case Base::kLong:
      return "a long (64 bits)";
    case Base::kBytes:
      return type.logical == Logical::kBigDecimal ? "the bytes of a big-decimal" : "bytes";
    case Base::kFixed:
      return fmt::format("{} bytes", type.size);
    case Base::kEnum:
    case Base::kUnion:
      return fmt::format("one of [{}]", member_names(type));
    case Base::kArray:
      return "an array";
    case Base::kMap:
    case Base::kRecord:
      return "an object";
    default:
      return "a " + type.name;
  }
}

/// Defaults spell bytes as the code points 0 to 255. `text` is valid UTF-8.
bool code_points_to_bytes(std::string_view text, std::string& out) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    const int lead = text[i] & 0xff;
    if (lead > 0xc3) return false;
    out += static_cast<char>(lead < 0x80 ? lead : lead << 6 | (text[++i] & 0x3f));
  }
  return true;
}

bool may_be_omitted(const Member& field) {
  return field.default_value ||
         (field.type->base == Base::kUnion && field.type->member("null") != nullptr);
}

bool accepts_quoted_longs = false;

class BinaryEncoder : public Conversion {
 public:
  /// `standard` selects the JSON encoding of the Avro specification: bytes as code points, no
  /// logical types, and a tag on every union value but null.
  BinaryEncoder(std::string& out, bool standard) : Conversion(out), standard_(standard) {}

  /// Whether the input had a union tag that the decoder would not print.
  [[nodiscard]] bool saw_extra_tag() const { return extra_tag_; }
  [[nodiscard]] bool saw_binary() const { return binary_; }
  /// Whether the bytes of a decimal also read as digits with a fraction.
  [[nodiscard]] bool saw_digits() const { return digits_; }
  /// Whether the standard encoding could give the input another meaning.
  [[nodiscard]] bool ambiguous() const { return extra_tag_ && (binary_ || tag_as_content_); }

  Result<> run(const Type& type, const ExactJson& document, JsonElement json) {
    input_ = document_ = &document;
    return finish(value(type, json, 0));
  }

 private:
  /// Defaults have the specification's form: no logical types, no base64 and no tags.
  [[nodiscard]] bool in_default() const { return document_ != input_; }
  [[nodiscard]] Logical logical(const Type& type) const {
    return in_default() || standard_ ? Logical::kNone : type.logical;
  }
  void put_count(auto n) { append_binary(static_cast<std::int64_t>(n), out_); }
  void put_prefixed(std::string_view bytes) {
    put_count(bytes.size());
    out_ += bytes;
  }
  /// The text of a string or number; empty for other values.
  [[nodiscard]] std::string_view spelling(JsonElement json) const {
    return json.is_string() ? json.get_string().value_unsafe() : document_->number(json);
  }

  [[nodiscard]] Unexpected mismatch(const Type& type, JsonElement json) const {
    std::string got;
    if (json.is_object() || json.is_array())
      got = json.is_object() ? "an object" : "an array";
    else if (json.is_number())
      got = spelling(json);
    else if (json.is_string())
      append_json_bytes(spelling(json), got);
    else
      got = json.is_null() ? "null" : fmt::to_string(json.get_bool().value_unsafe());
    const bool base64 = !in_default() && type.logical == Logical::kNone &&
                        (type.base == Base::kBytes || type.base == Base::kFixed);
    return rejected("{}expected {}{}, got {}",
                    in_default() ? "invalid default in the schema: " : "",
                    expected_form(type, logical(type)), base64 ? " in base64" : "", abridged(got));
  }

  /// On the stack up to twice per level, so its larger callees are not inlined.
  Result<> value(const Type& type, JsonElement json, int depth) {
    TRY(check_limits(depth));
    if (in_default() && ++defaulted_ > kDefaultedValuesMax)
      return rejected("defaults expand to more than {} values", kDefaultedValuesMax);
    if (type.base == Base::kUnion) {
      TRY_ASSIGN(const Member* const branch, choose(type, json));
      put_count(branch - type.members.data());
      return value(*branch->type, json, depth);
    }
    if (type.base == Base::kRecord && json.is_object())
      return record(type, json.get_object().value_unsafe(), depth + 1);
    if (type.base == Base::kMap && json.is_object())
      return map(*type.items, json.get_object().value_unsafe(), depth + 1);
    if (type.base == Base::kArray && json.is_array())
      return array(*type.items, json.get_array().value_unsafe(), depth + 1);
    if (scalar(type, json)) return {};
    return mismatch(type, json);
  }

  bool scalar(const Type& type, JsonElement json) {
    scratch_.clear();
    switch (type.base) {
      case Base::kNull:
        return json.is_null();
      case Base::kBoolean:
        if (json.is_bool()) out_ += json.get_bool().value_unsafe() ? '\1' : '\0';
        return json.is_bool();
      case Base::kInt:
      case Base::kLong:
        return integer(type, json);
      case Base::kFloat:
        return floating<float>(json);
      case Base::kDouble:
        return floating<double>(json);
      case Base::kString:
        put_prefixed(spelling(json));
        return json.is_string() && (in_default() || type.logical != Logical::kUuid ||
                                    uuid_from_text(spelling(json), scratch_));
      case Base::kBytes:
        if (!binary(type, json)) return false;
        put_prefixed(scratch_);
        return true;
      case Base::kFixed:
        if (!binary(type, json)) return false;
        out_ += scratch_;
        return std::ssize(scratch_) == type.size;
      case Base::kEnum: {
        const Member* const symbol = json.is_string() ? type.member(spelling(json)) : nullptr;
        if (symbol != nullptr) put_count(symbol - type.members.data());
        return symbol != nullptr;
      }
      default:
        return false;
    }
  }

  bool integer(const Type& type, JsonElement json) {
    const std::string_view text = spelling(json);
    const Logical form = logical(type);
    std::optional<std::int64_t> n;
    if (json.is_number())
      n = exact_integer(text);
    else if (form == Logical::kDate)
      n = date_from_text(text);
    else if (form == Logical::kTime)
      n = time_from_text(text, type.places);
    else if (form != Logical::kNone)
      n = timestamp_from_text(text, type.places, form == Logical::kTimestamp);
    if (!n && accepts_quoted_longs && type.base == Base::kLong && json.is_string() &&
        text.find_first_not_of("-0123456789") == text.npos)
      n = exact_integer(text);
    if (!n || (type.base == Base::kInt && !std::in_range<std::int32_t>(*n))) return false;
    append_binary(*n, out_);
    return type.logical != Logical::kTime || is_time_of_day(*n, type.places);
  }

  template <class T>
  bool floating(JsonElement json) {
    const std::string_view text = spelling(json);
    if (!json.is_number() && text != "NaN" && text != "Infinity" && text != "-Infinity")
      return false;
    T n = 0;
    if (std::from_chars(text.begin(), text.end(), n).ec != std::errc()) return false;
    append_binary(n, out_);
    return true;
  }

  /// Leaves the content of a bytes or fixed value in scratch_.
  bool binary(const Type& type, JsonElement json) {
    const std::string_view text = spelling(json);
    binary_ = binary_ || !in_default();
    switch (logical(type)) {
      case Logical::kUuid:
        return uuid_from_text(text, scratch_);
      case Logical::kDuration:
        return duration_from_text(text, scratch_);
      case Logical::kDecimal:
      case Logical::kBigDecimal:
        return decimal(type, text);
      default:
        if (!json.is_string()) return false;
        if (!in_default() && !standard_) return decode_base64(text, Padding::kPadded, scratch_);
        return code_points_to_bytes(text, scratch_) && holds_decimal(type, scratch_);
    }
  }

  /// False if the type is a decimal and `bytes` is not a value of it. A default need only decode.
  bool holds_decimal(const Type& type, std::string_view bytes) {
    if (type.logical == Logical::kBigDecimal) {
      std::int64_t n = 0;
      if (!read_binary(bytes, n) || n < 1 || n > std::ssize(bytes)) return false;
      bytes.remove_prefix(static_cast<std::size_t>(n));
      return read_binary(bytes, n) && bytes.empty() && std::in_range<std::int32_t>(n);
    }
    if (type.logical != Logical::kDecimal || in_default()) return true;
    if (const auto digits = Decimal::parse(bytes); digits && digits->scale > 0 && bytes[0] != '.')
      digits_ = true;
    const auto n = Decimal::from_bytes(bytes, 0);
    return !bytes.empty() && n && std::ssize(n->digits) <= type.precision;
  }

  bool decimal(const Type& type, std::string_view text) {
    auto n = Decimal::parse(text);
    if (!n || std::cmp_greater(type.size, kResultBytesMax)) return false;
    if (type.logical == Logical::kBigDecimal) {
      if (std::ssize(n->digits) > kDecimalDigitsMax || !std::in_range<std::int32_t>(n->scale))
        return false;
      const std::string unscaled = n->to_bytes();
      append_binary(std::int64_t{std::ssize(unscaled)}, scratch_);
      append_binary(n->scale, scratch_ += unscaled);
      return true;
    }
    if (!n->rescale(type.places, type.precision)) return false;
    scratch_ = n->to_bytes();
    if (const std::int64_t padding = type.size - std::ssize(scratch_); padding > 0)
      scratch_.insert(0, static_cast<std::size_t>(padding), n->negative ? '\xff' : '\0');
    return true;
  }

  [[gnu::noinline]] Result<> array(const Type& type, simdjson::dom::array items, int depth) {
    std::size_t count = 0;  // size() saturates at 24 bits
    for (auto item = items.begin(); item != items.end(); ++item)
      ++count;
    if (count > 0) put_count(count);
    std::size_t i = 0;
    for (const JsonElement item : items)
      TRY(within(i++, value(type, item, depth)));
    put_count(0);
    return {};
  }

  [[gnu::noinline]] Result<> map(const Type& type, simdjson::dom::object entries, int depth) {
    std::size_t count = 0;
    for (auto entry = entries.begin(); entry != entries.end(); ++entry)
      ++count;
    if (count > 0) put_count(count);
    for (const auto entry : entries) {
      put_prefixed(entry.key);
      TRY(within(entry.key, value(type, entry.value, depth)));
    }
    put_count(0);
    return {};
  }

  [[gnu::noinline]] static Result<> unknown_field(const Type& type, std::string_view name) {
    Nearest nearest(name.substr(0, 100));
    for (const Member& field : type.members)
      nearest.offer(field.name);
    return rejected("no such field in {}{}", abridged(type.name), abridged(nearest.question()));
  }

  [[gnu::noinline]] Result<> record(const Type& type, simdjson::dom::object object, int depth) {
    std::vector<std::optional<JsonElement>> given(type.members.size());
    for (const auto entry : object) {
      const auto found = type.positions.find(entry.key);
      if (found == type.positions.end()) return within(entry.key, unknown_field(type, entry.key));
      if (std::exchange(given[found->second], entry.value))
        return within(entry.key, rejected("given twice"));
    }
    for (std::size_t i = 0; i < given.size(); ++i) {
      const Member& field = type.members[i];
      TRY(within(field.name,
                 given[i] ? value(*field.type, *given[i], depth) : omitted(type, field, depth)));
    }
    return {};
  }

  Result<> omitted(const Type& owner, const Member& field, int depth) {
    if (!may_be_omitted(field)) return rejected("missing, and the schema has no default");
    if (!field.default_value) {
      put_count(field.type->positions.at("null"));
      return {};
    }
    const ExactJson* const outer = std::exchange(document_, owner.document);
    TRY(value(*field.type, *field.default_value, depth));
    document_ = outer;
    return {};
  }

  /// Looks at one level only, because backtracking through nested unions takes exponential time.
  bool fits(const Type& type, JsonElement json) {
    if (type.base == Base::kUnion)
      return json.is_object() || std::ranges::any_of(type.members, [&](const Member& branch) {
               return resembles(*branch.type, json);
             });
    if (type.base == Base::kArray) return json.is_array();
    if (type.base == Base::kMap) return json.is_object();
    if (type.base == Base::kRecord && json.is_object()) {
      auto required =
          std::ssize(type.members) - std::ranges::count_if(type.members, may_be_omitted);
      const simdjson::dom::object object = json.get_object().value_unsafe();
      for (const auto entry : object) {
        const Member* const field = type.member(entry.key);
        if (field == nullptr) return false;
        if (!may_be_omitted(*field)) --required;
      }
      return required <= 0;
    }
    const std::size_t size = out_.size();
    const bool ok = scalar(type, json);
    out_.resize(size);
    return ok;
  }

  bool resembles(const Type& type, JsonElement json) {
    return (type.base != Base::kUnion && type.json_kind() == kind_of_element(json)) ||
           fits(type, json);
  }

  /// Whether `json` can be a value of a map, as opposed to the map itself after the tag "map".
  bool is_map_value(const Type& type, JsonElement json) {
    if (!json.is_object()) return resembles(type, json);
    if (type.base != Base::kUnion) return fits(type, json);
    const simdjson::dom::object object = json.get_object().value_unsafe();
    return (object.size() == 1 && named_branch(type, object.begin().key()) != nullptr) ||
           std::ranges::any_of(type.members,
                               [&](const Member& branch) { return fits(*branch.type, json); });
  }

  /// The branch with this full name, or the only one with this name in any namespace.
  static const Member* named_branch(const Type& type, std::string_view tag) {
    const Member* found = type.member(tag);
    if (found != nullptr) return found;
    for (const Member& branch : type.members)
      if (std::string_view(branch.name).substr(branch.name.rfind('.') + 1) == tag &&
          std::exchange(found, &branch) != nullptr)
        return nullptr;
    return found;
  }

  /// Selects the branch of a union, and removes any tag from `json`. The forms that the decoder
  /// prints take precedence, so that they always select the branch that they came from.
  [[gnu::noinline]] Result<const Member*> choose(const Type& type, JsonElement& json) {
    if (in_default()) return infer(type, json);
    const Member* plain = nullptr;
    for (const Member& branch : type.members)
      if (!branch.tagged && branch.type->json_kind() == kind_of_element(json)) plain = &branch;
    if (simdjson::dom::object object; json.get(object) == simdjson::SUCCESS && object.size() == 1) {
      const auto entry = *object.begin();
      if (const Member* const branch = named_branch(type, entry.key)) {
        const bool content =
            plain != nullptr && !standard_ &&
            (plain->type->base == Base::kMap ? is_map_value(*plain->type->items, entry.value)
                                             : plain->type->member(entry.key) != nullptr);
        if (!content) {
          json = entry.value;
          if (!branch->tagged && !(branch->tagged_nonfinite && json.is_string())) extra_tag_ = true;
          return branch;
        }
        tag_as_content_ = true;
      }
    }
    if (standard_ && !json.is_null()) return mismatch(type, json);
    if (plain != nullptr) return plain;
    return infer(type, json);
  }

  /// Selects a branch for a value that has no tag.
  Result<const Member*> infer(const Type& type, JsonElement json) {
    if (json.is_number() && !in_default())
      for (const std::string_view name : {"int", "long", "double", "float"}) {
        const Member* const branch = type.member(name);
        if (branch != nullptr && branch->type->logical == Logical::kNone &&
            fits(*branch->type, json))
          return branch;
      }
    const Member* found = nullptr;
    for (const Member& branch : type.members) {
      if (!fits(*branch.type, json)) continue;
      if (in_default()) return &branch;
      if (found != nullptr)
        return rejected("ambiguous union value: write {{{}: ...}} or {{{}: ...}}",
                        abridged(found->quoted), abridged(branch.quoted));
      found = &branch;
    }
    if (found != nullptr) return found;
    // For a nullable type, that type's own error says more.
    if (type.members.size() == 2 && type.member("null") != nullptr)
      return &type.members[1 - type.positions.at("null")];
    return mismatch(type, json);
  }

  const bool standard_;
  bool extra_tag_ = false;
  bool tag_as_content_ = false;
  bool binary_ = false;
  bool digits_ = false;
  const ExactJson* input_ = nullptr;
  const ExactJson* document_ = nullptr;  ///< holds the value being encoded: the input or a schema
  std::size_t defaulted_ = 0;
  std::string scratch_;
};

}  // namespace

Result<bool> json_to_binary(const Type& type, const ExactJson& document, JsonElement json,
                            std::string& out) {
  const std::size_t start = out.size();
  BinaryEncoder own(out, false);
  const auto done = own.run(type, document, json);
  if (done && !own.ambiguous()) return false;
  std::string encoded;
  BinaryEncoder standard(encoded, true);
  if (standard.run(type, document, json) && standard.saw_extra_tag()) {
    // "5.25" is hardly meant as four bytes, but it is the encoding of 8922209.81.
    if (standard.saw_digits())
      return rejected(
          "ambiguous decimal: with the union tags of Avro's JSON encoding, each "
          "character of its string is a byte; write it as a JSON number");
    out.replace(start, std::string::npos, encoded);
    return standard.saw_binary();
  }
  TRY(done);
  return false;
}

}  // namespace spool::schema::avro

void spool::schema::accept_quoted_avro_longs() {
  avro::accepts_quoted_longs = true;
}

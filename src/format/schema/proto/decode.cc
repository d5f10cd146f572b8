/// Binary Protobuf to JSON.

#include <algorithm>
#include <cmath>
#include <google/protobuf/io/coded_stream.h>
#include <iterator>
#include <map>
#include <memory>
#include <vector>

#include "format/schema/proto/mapping.h"

namespace spool::schema::proto {
namespace {

/// Bounds the parsed message, and separately its JSON: two bytes can stand for a wide message.
constexpr std::size_t kExpandedBytesMax = std::size_t{256} << 20;

void check_expansion(std::size_t bytes) {
  if (bytes > kExpandedBytesMax)
    throw Mismatch{
        fmt::format("the decoded message exceeds the limit of {} MiB", kExpandedBytesMax >> 20)};
}

/// Checks a message before libprotobuf parses it, whose parser neither says why it fails nor limits
/// its memory.
class WireCheck {
 public:
  WireCheck(std::string_view data, std::size_t& memory)
      : data_(data),
        in_(reinterpret_cast<const std::uint8_t*>(data.data()), static_cast<int>(data.size())),
        memory_(memory) {}

  void message(const Type& type, int depth, std::uint32_t end_tag = 0) {
    check_depth(depth);
    charge(64 + 24 * static_cast<std::size_t>(type.field_count()));
    while (in_.BytesUntilLimit() > 0) {
      const int start = in_.CurrentPosition();
      const std::uint32_t tag = read_tag();
      const int number = Wire::GetTagFieldNumber(tag);
      if (number == 0) throw Mismatch{fmt::format("invalid field tag at byte {}", start)};
      if (tag == end_tag) return;
      const Field* field = type.FindFieldByNumber(number);
      if (field == nullptr) field = type.file()->pool()->FindExtensionByNumber(&type, number);
      charge(32);
      if (field != nullptr)
        within(field->json_name(), [&] { value(*field, tag, depth); });
      else if (!Wire::SkipField(&in_, tag))
        throw Mismatch{fmt::format("truncated or malformed field {} at byte {}", number, start)};
      else if (Wire::GetTagWireType(tag) == Wire::WIRETYPE_START_GROUP)
        charge(32 * static_cast<std::size_t>(in_.CurrentPosition() - start));
    }
    if (end_tag != 0) throw Mismatch{"truncated group"};
  }

 private:
  void charge(std::size_t bytes) { check_expansion(memory_ += bytes); }

  /// 0 if invalid. libprotobuf drops the excess bits of a tag, which turns it into another field's.
  std::uint32_t read_tag() {
    std::uint64_t tag = 0;
    return in_.ReadVarint64(&tag) && tag >> 32 == 0 ? static_cast<std::uint32_t>(tag) : 0;
  }

  void number(const Field& field) {
    charge(8);
    if (!Wire::SkipField(&in_, Wire::MakeTag(field.number(), wire_type(field))))
      throw Mismatch{fmt::format("truncated or malformed {}", field.type_name())};
  }

  void value(const Field& field, std::uint32_t tag, int depth) {
    const Wire::WireType found = Wire::GetTagWireType(tag);
    const bool delimited = found == Wire::WIRETYPE_LENGTH_DELIMITED;
    if (found != wire_type(field) && !(delimited && field.is_packable()))
      throw Mismatch{fmt::format("wire type {} does not match the schema's type {}",
                                 static_cast<int>(found), field.type_name())};
    if (found == Wire::WIRETYPE_START_GROUP)
      return message(*field.message_type(), depth + 1,
                     Wire::MakeTag(field.number(), Wire::WIRETYPE_END_GROUP));
    if (!delimited) return number(field);
    int size = 0;
    if (!in_.ReadVarintSizeAsInt(&size)) throw Mismatch{"truncated or malformed length"};
    if (size > in_.BytesUntilLimit())
      throw Mismatch{fmt::format("truncated: {} of {} bytes", in_.BytesUntilLimit(), size)};
    const auto outer = in_.PushLimit(size);
    if (field.message_type() != nullptr) {
      message(*field.message_type(), depth + 1);
    } else if (field.is_packable()) {
      while (in_.BytesUntilLimit() > 0)
        number(field);
    } else {
      const std::string_view text = data_.substr(static_cast<std::size_t>(in_.CurrentPosition()),
                                                 static_cast<std::size_t>(size));
      if (field.type() == Field::TYPE_STRING && !simdjson::validate_utf8(text))
        throw Mismatch{"the string is not valid UTF-8"};
      charge(text.size());
      in_.Skip(size);
    }
    in_.PopLimit(outer);
  }

  std::string_view data_;
  pb::io::CodedInputStream in_;
  std::size_t& memory_;
};

class JsonWriter {
 public:
  JsonWriter(const Host& host, pb::MessageFactory& factory, const pb::DescriptorPool& pool,
             UnknownFields& reported, std::string& out)
      : host_(host),
        factory_(factory),
        pool_(pool),
        reported_(reported),
        out_(out),
        start_(out.size()) {}

  bool needs_all_fields = false;

  std::unique_ptr<pb::Message> parse(const Type& type, std::string_view data, int depth) {
    check_size(data.size());
    WireCheck(data, memory_).message(type, depth);
    std::unique_ptr<pb::Message> parsed(factory_.GetPrototype(&type)->New());
    if (!parsed->ParsePartialFromArray(data.data(), static_cast<int>(data.size())))
      throw Mismatch{"malformed " + type.full_name()};
    if (!parsed->IsInitialized())
      throw Mismatch{"missing required field " + excerpt(parsed->InitializationErrorString())};
    return parsed;
  }

  void message(const pb::Message& from, int depth) {
    const Type& type = *from.GetDescriptor();
    report_unknown(from);
    switch (well_known(type)) {
      case Type::WELLKNOWNTYPE_UNSPECIFIED:
        out_ += '{';
        members(from, depth);
        out_ += '}';
        return;
      case Type::WELLKNOWNTYPE_ANY:
        return any(from, depth);
      case Type::WELLKNOWNTYPE_FIELDMASK:
        return field_mask(from);
      case Type::WELLKNOWNTYPE_TIMESTAMP:
      case Type::WELLKNOWNTYPE_DURATION:
        return time(from);
      case Type::WELLKNOWNTYPE_VALUE:
        return dynamic_value(from, depth);
      default:  // wrappers, Struct and ListValue
        return values(from, *type.field(0), depth);
    }
  }

 private:
  template <class... Args>
  void print(fmt::format_string<Args...> format, Args&&... args) {
    fmt::format_to(std::back_inserter(out_), format, std::forward<Args>(args)...);
  }

  void key(std::string_view name) {
    if (out_.back() != '{') out_ += ',';
    host_.append_json_string(name, out_);
    out_ += ':';
  }

  /// libprotobuf also keeps a proto2 enum value that has no name as an unknown field.
  void report_unknown(const pb::Message& from) {
    constexpr std::size_t kReportsMax = 20;
    const pb::UnknownFieldSet& unknown = from.GetReflection()->GetUnknownFields(from);
    if (unknown.empty() || host_.warn == nullptr) return;
    const Type& type = *from.GetDescriptor();
    if (needs_all_fields)
      throw Mismatch{.cause = fmt::format("{} does not define field {} or its value, so the result "
                                          "would lose it",
                                          type.full_name(), unknown.field(0).number()),
                     .hints = {"add the field to the .proto file"}};
    for (int i = 0; i < unknown.field_count() && reported_.size() <= kReportsMax; ++i) {
      const int number = unknown.field(i).number();
      if (!reported_.insert({&type, number}).second) continue;
      if (reported_.size() > kReportsMax)
        host_.warn("further unknown Protobuf fields are not reported");
      else if (const Field* field = type.FindFieldByNumber(number))
        host_.warn(
            fmt::format("records have values of {} that its enum does not define; they are "
                        "omitted",
                        field->full_name()));
      else
        host_.warn(fmt::format("records have field {}, which {} does not define; it is omitted",
                               number, type.full_name()));
    }
  }

  void members(const pb::Message& from, int depth) {
    std::vector<const Field*> present;
    from.GetReflection()->ListFields(from, &present);
    std::erase_if(present, [](const Field* f) { return !f->has_presence() && !f->is_extension(); });
    const Type& type = *from.GetDescriptor();
    for (int i = 0; i < type.field_count(); ++i)
      if (!type.field(i)->has_presence()) present.push_back(type.field(i));
    std::ranges::sort(present, {}, &Field::number);
    for (const Field* field : present) {
      if (field->is_extension() || host_.declared_names)
        key(printed_name(*field, host_.declared_names));
      else
        key(field->json_name());
      within(field->json_name(), [&] { values(from, *field, depth); });
    }
  }

  void values(const pb::Message& from, const Field& field, int depth) {
    if (!field.is_repeated()) return value(from, field, 0, depth);
    if (field.is_map()) return map(from, field, depth + 1);
    out_ += '[';
    for (int i = 0, size = from.GetReflection()->FieldSize(from, &field); i < size; ++i) {
      if (i > 0) out_ += ',';
      within(i, [&] { value(from, field, i, depth); });
    }
    out_ += ']';
  }

  /// Sorted by the JSON text of the keys. The last entry of a key wins.
  void map(const pb::Message& from, const Field& field, int depth) {
    std::map<std::string, const pb::Message*> entries;
    const std::size_t mark = out_.size();
    for (int i = 0, size = from.GetReflection()->FieldSize(from, &field); i < size; ++i) {
      const pb::Message& entry = from.GetReflection()->GetRepeatedMessage(from, &field, i);
      value(entry, *field.message_type()->map_key(), 0, depth);
      const std::size_t quote = out_.back() == '"' ? 1 : 0;
      entries[out_.substr(mark + quote, out_.size() - mark - 2 * quote)] = &entry;
      out_.resize(mark);
    }
    out_ += '{';
    for (const auto& entry : entries) {
      if (out_.back() != '{') out_ += ',';
      print("\"{}\":", entry.first);
      within(entry.first,
             [&] { value(*entry.second, *field.message_type()->map_value(), 0, depth); });
    }
    out_ += '}';
  }

  void value(const pb::Message& from, const Field& field, int index, int depth) {
    check_expansion(out_.size() - start_);
    const pb::Reflection& reflection = *from.GetReflection();
#define SPOOL_GET(kind)                                                    \
  (field.is_repeated() ? reflection.GetRepeated##kind(from, &field, index) \
                       : reflection.Get##kind(from, &field))
    switch (field.cpp_type()) {
      case Field::CPPTYPE_INT32:
        return print("{}", SPOOL_GET(Int32));
      case Field::CPPTYPE_UINT32:
        return print("{}", SPOOL_GET(UInt32));
      case Field::CPPTYPE_INT64:
        return print("\"{}\"", SPOOL_GET(Int64));
      case Field::CPPTYPE_UINT64:
        return print("\"{}\"", SPOOL_GET(UInt64));
      case Field::CPPTYPE_BOOL:
        return print("{}", SPOOL_GET(Bool));
      case Field::CPPTYPE_FLOAT:
        return append_real(SPOOL_GET(Float), out_);
      case Field::CPPTYPE_DOUBLE:
        return append_real(SPOOL_GET(Double), out_);
      case Field::CPPTYPE_ENUM:
        return enumerator(field, SPOOL_GET(EnumValue));
      case Field::CPPTYPE_MESSAGE:
        return message(SPOOL_GET(Message), depth + 1);
      case Field::CPPTYPE_STRING:
        if (field.type() == Field::TYPE_STRING)
          return host_.append_json_string(SPOOL_GET(String), out_);
        out_ += '"';
        host_.append_base64(SPOOL_GET(String), Padding::kPadded, out_);
        out_ += '"';
    }
#undef SPOOL_GET
  }

  void enumerator(const Field& field, int number) {
    if (is_null_enum(field))
      out_ += "null";
    else if (const auto* known = field.enum_type()->FindValueByNumber(number))
      print("\"{}\"", known->name());
    else
      print("{}", number);
  }

  void dynamic_value(const pb::Message& from, int depth) {
    const pb::Reflection& reflection = *from.GetReflection();
    const Field* kind =
        reflection.GetOneofFieldDescriptor(from, from.GetDescriptor()->oneof_decl(0));
    if (kind == nullptr) return print("null");
    if (kind->type() == Field::TYPE_DOUBLE && !std::isfinite(reflection.GetDouble(from, kind)))
      throw Mismatch{"a Value that is NaN or infinite has no JSON form"};
    value(from, *kind, 0, depth);
  }

  void any(const pb::Message& from, int depth) {
    const std::string url = from.GetReflection()->GetString(from, from.GetDescriptor()->field(0));
    std::string scratch;
    const std::string& data =
        from.GetReflection()->GetStringReference(from, from.GetDescriptor()->field(1), &scratch);
    out_ += '{';
    if (!url.empty() || !data.empty()) {
      const Type& type = any_type(pool_, url);
      const auto packed = parse(type, data, depth + 1);
      key("@type");
      host_.append_json_string(url, out_);
      if (well_known(type) == Type::WELLKNOWNTYPE_UNSPECIFIED) {
        report_unknown(*packed);
        members(*packed, depth + 1);
      } else {
        key("value");
        message(*packed, depth + 1);
      }
    }
    out_ += '}';
  }

  void field_mask(const pb::Message& from) {
    const Field* paths = from.GetDescriptor()->field(0);
    std::string text;
    for (int i = 0; i < from.GetReflection()->FieldSize(from, paths); ++i) {
      if (i > 0) text += ',';
      const std::string path = from.GetReflection()->GetRepeatedString(from, paths, i);
      for (std::size_t at = 0; at < path.size(); ++at) {
        const char c = path[at];
        if (c == '_' && path[at + 1] >= 'a' && path[at + 1] <= 'z')
          text += static_cast<char>(path[++at] - 'a' + 'A');
        else if (c == '_' || (c >= 'A' && c <= 'Z'))
          throw Mismatch{fmt::format("the FieldMask path '{}' has no JSON form", excerpt(path))};
        else
          text += c;
      }
    }
    host_.append_json_string(text, out_);
  }

  void time(const pb::Message& from) {
    const Type& type = *from.GetDescriptor();
    const std::int64_t seconds = from.GetReflection()->GetInt64(from, type.field(0));
    const std::int64_t nanos = from.GetReflection()->GetInt32(from, type.field(1));
    if (!append_time(type.well_known_type() == Type::WELLKNOWNTYPE_DURATION, seconds, nanos, out_))
      throw Mismatch{
          fmt::format("{} out of range: seconds {}, nanos {}", type.name(), seconds, nanos)};
  }

  const Host& host_;
  pb::MessageFactory& factory_;
  const pb::DescriptorPool& pool_;
  UnknownFields& reported_;
  std::string& out_;
  std::size_t start_;
  std::size_t memory_ = 0;
};

}  // namespace

void to_json(const Host& host, pb::MessageFactory& factory, const Type& type, std::string_view data,
             UnknownFields& reported, std::string& out) {
  JsonWriter writer(host, factory, *type.file()->pool(), reported, out);
  writer.needs_all_fields =
      host.needs_all_fields != nullptr && host.needs_all_fields(type.full_name());
  writer.message(*writer.parse(type, data, 1), 1);
}

}  // namespace spool::schema::proto

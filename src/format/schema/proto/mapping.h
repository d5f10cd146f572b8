#pragma once
/// Protobuf's canonical JSON mapping. The converters of libprotobuf 3.21 are not used: they accept
/// malformed input in both directions, and do not support groups and extensions.

#include <cstddef>
#include <cstdint>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/wire_format.h>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "format/schema/proto/module.h"

namespace spool::schema::proto {

namespace pb = google::protobuf;
using Type = pb::Descriptor;
using Field = pb::FieldDescriptor;
using Wire = pb::internal::WireFormatLite;

inline constexpr int kDepthMax = 100;
inline constexpr std::size_t kMessageBytesMax = std::size_t{64} << 20;
inline constexpr std::int64_t kTimestampMin = -62'135'596'800;  // the year 1
inline constexpr std::int64_t kTimestampMax = 253'402'300'799;  // the year 9999
inline constexpr std::int64_t kDurationMax = 315'576'000'000;

/// Thrown by the conversions. It never leaves the module.
struct Mismatch {
  std::string cause;
  std::string path = {};
  Hints hints = {};
};

/// The message types and field numbers that were reported as unknown.
using UnknownFields = std::set<std::pair<const Type*, int>>;

void to_json(const Host& host, pb::MessageFactory& factory, const Type& type, std::string_view data,
             UnknownFields& reported, std::string& out);
void append_real(float number, std::string& out);
void append_real(double number, std::string& out);
/// A Timestamp or a Duration. False if it is out of range.
[[nodiscard]] bool append_time(bool is_duration, std::int64_t seconds, std::int64_t nanos,
                               std::string& out);
std::shared_ptr<const JsonType> json_type(std::shared_ptr<const Type> type, bool declared_names);
std::unique_ptr<Codec> message_codec(const Host& host, std::shared_ptr<const Type> type);
void from_json(const Host& host, const Type& type, JsonElement json, std::string& out);

/// libprotobuf 3.21 refuses proto3 field names that differ only in case and underscores. Such a
/// field is built with this and its number after its name.
inline constexpr std::string_view kRenamed = "__spool";

inline std::string_view declared_name(const Field& field) {
  const std::string_view name = field.name();
  const std::size_t at = name.rfind(kRenamed);
  const bool renamed =
      at != name.npos && name.substr(at + kRenamed.size()) == std::to_string(field.number());
  return renamed ? name.substr(0, at) : name;
}

inline std::string printed_name(const Field& field, bool declared) {
  if (field.is_extension()) return "[" + field.full_name() + "]";
  return declared ? std::string(declared_name(field)) : field.json_name();
}

/// By its JSON name or declared name, or an extension in brackets. Null if there is none.
inline const Field* find_field(const Type& type, std::string_view name, bool declared_first) {
  for (const bool declared : {declared_first, !declared_first})
    for (int i = 0; i < type.field_count(); ++i)
      if (name == (declared ? declared_name(*type.field(i)) : type.field(i)->json_name()))
        return type.field(i);
  if (!name.starts_with('[') || !name.ends_with(']')) return nullptr;
  const Field* const field =
      type.file()->pool()->FindExtensionByName(std::string(name.substr(1, name.size() - 2)));
  return field != nullptr && field->containing_type() == &type ? field : nullptr;
}

/// Input text, shortened for an error message.
inline std::string excerpt(std::string_view text) {
  return text.size() <= 120 ? std::string(text) : std::string(text.substr(0, 120)) + "...";
}

/// Runs `convert`, and prefixes the path of its failure with a name or an index.
template <class Step, class Convert>
void within(const Step& step, Convert convert) {
  try {
    convert();
  } catch (Mismatch& mismatch) {
    if constexpr (std::is_integral_v<Step>)
      mismatch.path.insert(0, fmt::format("[{}]", step));
    else
      mismatch.path.insert(0, "." + excerpt(step));
    throw;
  }
}

inline void check_depth(int depth) {
  if (depth > kDepthMax)
    throw Mismatch{fmt::format("messages are nested deeper than the limit of {}", kDepthMax)};
}

inline void check_size(std::size_t bytes) {
  if (bytes > kMessageBytesMax)
    throw Mismatch{fmt::format("the message exceeds the limit of {} MiB", kMessageBytesMax >> 20)};
}

inline Wire::WireType wire_type(const Field& field) {
  return pb::internal::WireFormat::WireTypeForFieldType(field.type());
}

/// A schema may give a well-known name to a message with other fields. That one is not special.
inline Type::WellKnownType well_known(const Type& type) {
  if (type.well_known_type() != Type::WELLKNOWNTYPE_UNSPECIFIED &&
      pb::DescriptorPool::generated_pool()->FindFileByName(type.file()->name()) != nullptr)
    return type.well_known_type();
  return Type::WELLKNOWNTYPE_UNSPECIFIED;
}

inline bool is_null_enum(const Field& field) {
  return field.enum_type() != nullptr &&
         field.enum_type()->full_name() == "google.protobuf.NullValue";
}

/// The type that the URL of an Any names, or null.
inline const Type* find_any_type(const pb::DescriptorPool& schema, std::string_view url) {
  if (const std::size_t slash = url.rfind('/'); slash != std::string_view::npos)
    for (const auto* pool : {&schema, pb::DescriptorPool::generated_pool()})
      if (const Type* type = pool->FindMessageTypeByName(std::string(url.substr(slash + 1))))
        return type;
  return nullptr;
}

inline const Type& any_type(const pb::DescriptorPool& schema, std::string_view url) {
  if (const Type* type = find_any_type(schema, url)) return *type;
  throw Mismatch{
      fmt::format("the type URL '{}' names no message in the schema or its imports", excerpt(url))};
}

}  // namespace spool::schema::proto

#include "format/schema/confluent.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <simdjson.h>

#include "base/printable.h"
#include "format/json_check.h"
#include "format/schema/avro.h"

namespace spool::schema {
namespace {

constexpr std::int32_t kMessageIndexesMax = 100;

/// Counts, lengths and indexes are non-negative zigzag varints.
void append_payload_count(std::size_t count, std::string& out) {
  for (count *= 2; count >= 0x80; count >>= 7)
    out += static_cast<char>(count | 0x80);
  out += static_cast<char>(count);
}

/// -1 if it is malformed or negative.
std::int32_t take_payload_count(std::string_view& data) {
  std::uint64_t value = 0;
  for (int shift = 0; shift < 35 && !data.empty(); shift += 7) {
    const std::uint64_t byte = static_cast<unsigned char>(data.front());
    data.remove_prefix(1);
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80)
      return value % 2 == 0 && value <= UINT32_MAX ? static_cast<std::int32_t>(value / 2) : -1;
  }
  return -1;
}

/// A message, after the path of indexes that leads to its type in the schema.
class ProtobufPayload final : public Codec {
 public:
  ProtobufPayload(std::shared_ptr<ProtoSchema> schema, std::vector<std::int32_t> written,
                  std::string_view named, Reporter reporter)
      : schema_(std::move(schema)),
        written_(std::move(written)),
        named_(named),
        reporter_(std::move(reporter)) {
    if (written_.size() == 1 && written_[0] == 0) written_.clear();  // the short form
  }

  Result<> decode(std::string_view data, std::string& out) override {
    const auto malformed = [] {
      return fail(Errc::kInvalid, "malformed Protobuf message indexes");
    };
    const std::int32_t count = take_payload_count(data);
    if (count < 0 || count > kMessageIndexesMax) return malformed();
    read_.resize(static_cast<std::size_t>(count));
    for (std::int32_t& index : read_) {
      index = take_payload_count(data);
      if (index < 0) return malformed();
    }
    if (read_.size() == 1 && read_[0] == 0) read_.clear();
    TRY_ASSIGN(Codec* const codec, codec_at(read_));
    return codec->decode(data, out);
  }

  Result<> encode(std::string_view json, std::string& out) override {
    append_payload_count(written_.size(), out);
    for (const std::int32_t index : written_)
      append_payload_count(static_cast<std::size_t>(index), out);
    TRY_ASSIGN(Codec* const codec, codec_at(written_));
    return codec->encode(json, out);
  }

  CellType cell_type(std::string_view field) override {
    const auto codec = codec_at(written_);
    return codec ? (*codec)->cell_type(field) : CellType{};
  }

  std::shared_ptr<Codec> snapshot() const override {
    auto copy = std::make_shared<ProtobufPayload>(nullptr, written_, named_, Reporter());
    for (const auto& [indexes, codec] : codecs_)
      copy->codecs_.emplace(indexes, codec->snapshot());
    return copy;
  }

 private:
  Result<Codec*> codec_at(const std::vector<std::int32_t>& indexes) {
    if (const auto known = codecs_.find(indexes); known != codecs_.end())
      return known->second.get();
    if (!schema_) return fail(Errc::kInvalid, "the message type is not known yet");
    const bool is_named = !named_.empty() && schema_->python_selects(indexes, named_);
    if (!named_.empty() && !is_named && indexes != written_)
      std::exchange(reporter_, {})
          .warning(fmt::format("a record's framing selects another message of the file than "
                               "'{}', and it is decoded as that one",
                               named_),
                   {"the file must have the writer's messages in the writer's order"});
    TRY_ASSIGN(auto codec, is_named ? schema_->codec(named_) : schema_->codec_at(indexes));
    return codecs_.emplace(indexes, std::move(codec)).first->second.get();
  }

  std::shared_ptr<ProtoSchema> schema_;  ///< null in a snapshot
  std::vector<std::int32_t> written_;
  const std::string named_;  ///< by the user
  Reporter reporter_;        ///< for one warning
  std::vector<std::int32_t> read_;
  std::map<std::vector<std::int32_t>, std::shared_ptr<Codec>> codecs_;
};

/// Confluent's serializers omit the length if the whole Avro schema is `bytes`.
class AvroBytesPayload final : public Codec {
 public:
  explicit AvroBytesPayload(std::unique_ptr<Codec> avro) : avro_(std::move(avro)) {}

  static bool applies_to(const std::string& schema) {
    simdjson::dom::parser parser;
    const auto root = parser.parse(schema);
    std::string_view type;
    return (root.is_object() ? root["type"] : root).get(type) == simdjson::SUCCESS &&
           type == "bytes";
  }

  Result<> decode(std::string_view data, std::string& out) override {
    std::string counted;
    append_payload_count(data.size(), counted);
    return avro_->decode(counted.append(data), out);
  }

  Result<> encode(std::string_view json, std::string& out) override {
    buffer_.clear();
    TRY(avro_->encode(json, buffer_));
    std::string_view data = buffer_;
    take_payload_count(data);
    out += data;
    return {};
  }

 private:
  std::unique_ptr<Codec> avro_;
  std::string buffer_;
};

class JsonSchemaPayload final : public Codec {
 public:
  explicit JsonSchemaPayload(const std::string& schema) {
    simdjson::dom::parser parser;
    if (std::string_view type; parser.parse(schema)["type"].get(type) == simdjson::SUCCESS)
      type_ = type;
  }

  Result<> decode(std::string_view data, std::string& out) override {
    if (const auto at = json_error_position(data))
      return fail(Errc::kInvalid, fmt::format("invalid JSON at byte {}", *at + 1));
    const std::size_t start = out.size();
    out.resize(start + data.size() + simdjson::SIMDJSON_PADDING);
    std::size_t size = 0;
    if (!simdjson::validate_utf8(data) ||
        simdjson::minify(data.data(), data.size(), &out[start], size) != simdjson::SUCCESS)
      return fail(Errc::kInvalid, "the JSON is not valid UTF-8");
    out.resize(start + size);
    return {};
  }

  Result<> encode(std::string_view json, std::string& out) override {
    minified_.clear();
    TRY(decode(json, minified_));
    // RecordEncoder adds or removes quotes only after a refusal.
    if ((type_ == "string" && !minified_.starts_with('"')) ||
        (type_ == "object" && minified_.starts_with("\"{")) ||
        (type_ == "array" && minified_.starts_with("\"[")))
      return fail(Errc::kInvalid, fmt::format("expected a JSON {}", type_));
    out += json;
    return {};
  }

 private:
  std::string type_;  ///< of the whole schema, if it has just one
  std::string minified_;
};

}  // namespace

Result<std::unique_ptr<Codec>> open_confluent_payload(std::string_view type, const Source& schema,
                                                      std::span<const Source> references,
                                                      const Reporter& reporter,
                                                      const std::optional<std::string>& message,
                                                      std::string_view expected) {
  if (type == "JSON") return std::make_unique<JsonSchemaPayload>(schema.text);
  if (type == "PROTOBUF") {
    TRY_ASSIGN(auto parsed, parse_proto(schema, references));
    if (message) return open_confluent_payload(std::move(parsed), *message, reporter);
    return std::make_unique<ProtobufPayload>(std::move(parsed), std::vector<std::int32_t>(),
                                             expected, Reporter());
  }
  if (type != "AVRO")
    return fail(Errc::kInvalid, fmt::format("unsupported schema type '{}'", printable(type)));
  auto avro = open_avro(schema, references, reporter);
  if (!avro || !AvroBytesPayload::applies_to(schema.text)) return avro;
  return std::make_unique<AvroBytesPayload>(std::move(*avro));
}

Result<std::unique_ptr<Codec>> open_confluent_payload(std::shared_ptr<ProtoSchema> schema,
                                                      std::string_view message,
                                                      const Reporter& reporter) {
  TRY_ASSIGN(auto indexes, schema->indexes(message));
  return std::make_unique<ProtobufPayload>(std::move(schema), std::move(indexes), message,
                                           reporter);
}

}  // namespace spool::schema

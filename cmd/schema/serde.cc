#include "schema/serde.h"

#include <cstdint>
#include <functional>
#include <map>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/decode_text.h"
#include "io/posix_fs.h"
#include "registry/client.h"
#include "schema/avro.h"
#include "schema/confluent.h"
#include "schema/protobuf.h"

namespace spool::schema {
namespace {

constexpr std::size_t kAvscFileBytesMax = std::size_t{16} << 20;
constexpr std::size_t kCachedSchemaIdsMax = 10'000;

tl::unexpected<Error> serde_failure(Errc code, std::string_view place, const Error& cause) {
  return fail(code, fmt::format("{}: {}", place, cause.message()));
}

/// As opposed to a failure of the registry or a missing library.
bool is_schema_fault(const Error& error) {
  return error.code == Errc::kInvalid || error.code == Errc::kTooLarge ||
         error.code == Errc::kNotFound;
}

struct LocalSchema {
  std::string type;              ///< as a registry names it
  std::vector<ProtoFile> files;  ///< imports first; Avro has one file
  std::shared_ptr<Codec> codec;
};

Result<LocalSchema> open_local_schema(const std::string& argument, bool framed) {
  LocalSchema out;
  if (argument.ends_with(".avsc")) {
    TRY_ASSIGN(const std::string bytes, read_file(posix_fs(), argument, kAvscFileBytesMax));
    TRY_ASSIGN(std::string text, decode_text(bytes, argument));
    const Source source{argument, without_json_comments(std::move(text))};
    out.type = "AVRO";
    out.files.push_back({source, {}});
    TRY_ASSIGN(out.codec,
               framed ? open_confluent_payload(out.type, source, {}) : open_avro(source, {}));
    return out;
  }
  const bool has_message = argument.find(".proto:") != std::string::npos;
  const std::string path = has_message ? argument.substr(0, argument.rfind(':')) : argument;
  if (!path.ends_with(".proto"))
    return fail(Errc::kUsage,
                fmt::format("expected registry, FILE.avsc or FILE.proto:Message, not {}",
                            argument.find("://") == std::string::npos
                                ? "'" + argument + "'"
                                : "a URL, which belongs in --schema-registry"));
  const std::string message = has_message ? argument.substr(path.size() + 1) : "";
  TRY_ASSIGN(const auto proto, open_proto(path));
  out.type = "PROTOBUF";
  out.files = proto->files();
  TRY_ASSIGN(out.codec, framed ? open_confluent_payload(proto, message) : proto->codec(message));
  return out;
}

class UnframedSerde final : public Serde {
 public:
  explicit UnframedSerde(std::shared_ptr<Codec> codec) : codec_(std::move(codec)) {}

  Result<> decode(std::string_view data, std::string& out) override {
    auto done = codec_->decode(data, out);
    if (done) return done;
    if (const auto id = confluent_schema_id(data); id && *id > 0 && *id < 1U << 24)
      done.error().context += fmt::format(
          "; the data starts like registry framing with schema id {}: try --schema-registry URL",
          *id);
    return done;
  }
  Result<> encode(std::string_view /*topic*/, std::string_view json, std::string& out) override {
    return codec_->encode(json, out);
  }
  Result<> prepare(std::string_view /*topic*/) override { return {}; }

 private:
  std::shared_ptr<Codec> codec_;
};

struct RegisteredCodec {
  std::uint32_t id = 0;
  std::string type;
  std::shared_ptr<Codec> codec;
};

/// The registry's schemas as codecs, shared by keys and values.
class RegistryCodecs {
 public:
  explicit RegistryCodecs(registry::Config config) : client_(std::move(config)) {}

  /// Valid until the next call. Also remembers ids that are unknown or unusable.
  Result<const RegisteredCodec*> for_id(std::uint32_t id) {
    auto known = by_id_.find(id);
    if (known == by_id_.end()) {
      const auto schema = client_.by_id(id);
      auto opened = schema ? compile(id, *schema) : fail(schema.error());
      if (!opened && !is_schema_fault(opened.error())) return fail(opened.error());
      if (by_id_.size() == kCachedSchemaIdsMax) by_id_.clear();
      known = by_id_.emplace(id, std::move(opened)).first;
    }
    if (!known->second) return fail(Errc::kInvalid, known->second.error().message());
    return &*known->second;
  }

  Result<RegisteredCodec> for_latest(const std::string& subject) {
    auto schema = client_.latest(subject);
    if (!schema && schema.error().code == Errc::kNotFound)
      schema.error().context += "; to create the subject, give a schema file and --register";
    if (!schema) return fail(schema.error());
    TRY(check_writable(*schema));
    return compile(static_cast<std::uint32_t>(schema->id), *schema);
  }

  /// As in Confluent's serializers, the subject of an imported file is its import path.
  Result<RegisteredCodec> for_file(const std::string& subject, const LocalSchema& local, bool add) {
    std::map<std::string, std::int32_t> versions;
    RegisteredCodec out{0, local.type, local.codec};
    for (const ProtoFile& file : local.files) {
      registry::Schema schema{local.type, file.source.text, {}};
      for (const std::string& name : file.imports)
        schema.references.push_back({name, name, versions[name]});
      const std::string& target = &file == &local.files.back() ? subject : file.source.name;
      auto found = add ? client_.add(target, schema) : client_.look_up(target, schema);
      if (!found && !add && found.error().code == Errc::kNotFound)
        found.error().context += "; use --register to register it";
      if (!found)
        return serde_failure(
            found.error().code,
            fmt::format("cannot {} '{}'", add ? "register" : "look up", file.source.name),
            found.error());
      TRY(check_writable(*found));
      versions[file.source.name] = found->version;
      out.id = static_cast<std::uint32_t>(found->id);
    }
    return out;
  }

 private:
  static Result<> check_writable(const registry::Schema& schema) {
    if (schema.type == "JSON")
      return fail(Errc::kUsage, "JSON Schema is supported only for reading");
    if (schema.encrypted)
      return fail(Errc::kUsage,
                  "the schema requires client-side encryption, which is not supported");
    return {};
  }

  Result<RegisteredCodec> compile(std::uint32_t id, const registry::Schema& schema) {
    std::vector<Source> references;
    if (schema.type != "JSON") {
      TRY_ASSIGN(auto dependencies, client_.dependencies(schema));
      for (auto& [name, text] : dependencies)
        references.push_back({std::move(name), std::move(text)});
    }
    const Source source{"registered schema", schema.text};
    TRY_ASSIGN(auto codec, open_confluent_payload(schema.type, source, references));
    return RegisteredCodec{id, schema.type, std::move(codec)};
  }

  registry::Client client_;
  std::map<std::uint32_t, Result<RegisteredCodec>> by_id_;
};

class FramedSerde final : public Serde {
 public:
  FramedSerde(std::shared_ptr<RegistryCodecs> codecs, std::string part,
              std::optional<LocalSchema> local, bool add)
      : codecs_(std::move(codecs)), part_(std::move(part)), local_(std::move(local)), add_(add) {}

  Result<> decode(std::string_view data, std::string& out) override {
    const auto id = confluent_schema_id(data);
    if (!id)
      return fail(Errc::kInvalid,
                  "no registry framing (magic byte 0 and a 4-byte schema id); to read unframed "
                  "data, give a schema file and --schema-registry ''");
    const auto done = decode_payload(*id, data.substr(kConfluentHeaderBytes), out);
    if (done) return {};
    return serde_failure(done.error().code, fmt::format("schema id {}", *id), done.error());
  }

  Result<> encode(std::string_view topic, std::string_view json, std::string& out) override {
    TRY(prepare(topic));
    const RegisteredCodec& writer = by_topic_.find(topic)->second;
    append_confluent_header(writer.id, out);
    return writer.codec->encode(json, out);
  }

  Result<> prepare(std::string_view topic) override {
    if (by_topic_.contains(topic)) return {};
    const std::string subject = fmt::format("{}-{}", topic, part_);
    auto found = local_ ? codecs_->for_file(subject, *local_, add_) : codecs_->for_latest(subject);
    if (!found)
      return serde_failure(found.error().code == Errc::kInvalid ? Errc::kUsage : found.error().code,
                           fmt::format("subject '{}'", subject), found.error());
    by_topic_.emplace(topic, std::move(*found));
    return {};
  }

 private:
  /// Only the writer's schema can decode a record: the file may be another version.
  Result<> decode_payload(std::uint32_t id, std::string_view payload, std::string& out) {
    TRY_ASSIGN(const RegisteredCodec* const writer, codecs_->for_id(id));
    if (local_ && local_->type != writer->type)
      return fail(Errc::kInvalid,
                  fmt::format("its type is {}, but the schema file is {}; use --{}-schema registry",
                              writer->type, local_->type, part_));
    return writer->codec->decode(payload, out);
  }

  std::shared_ptr<RegistryCodecs> codecs_;
  std::string part_;  ///< "key" or "value"
  std::optional<LocalSchema> local_;
  bool add_;
  std::map<std::string, RegisteredCodec, std::less<>> by_topic_;
};

/// Refuses serializer properties that would select a different schema than spool does.
Result<> check_schema_selection(const SerdeOptions& options, const std::string& part) {
  for (const auto& [name, value] : options.properties)
    if ((name == part + ".subject.name.strategy" && !value.ends_with("TopicNameStrategy")) ||
        (name == "use.schema.id" && value != "-1"))
      return fail(
          Errc::kUsage,
          fmt::format("property {}: not supported; spool uses the subject TOPIC-{}", name, part));
  return {};
}

Result<std::unique_ptr<Serde>> open_serde(const SerdeOptions& options, const std::string& part,
                                          const std::optional<std::string>& argument,
                                          const std::shared_ptr<RegistryCodecs>& codecs) {
  if (!argument) return nullptr;
  std::optional<LocalSchema> local;
  if (*argument != "registry") {
    auto opened = open_local_schema(*argument, codecs != nullptr);
    if (!opened)
      return serde_failure(
          opened.error().code == Errc::kUnsupported ? Errc::kUnsupported : Errc::kUsage,
          fmt::format("--{}-schema", part), opened.error());
    if (!codecs) return std::make_unique<UnframedSerde>(opened->codec);
    local = std::move(*opened);
  }
  if (!codecs)
    return fail(Errc::kUsage, fmt::format("--{}-schema registry needs --schema-registry URL or "
                                          "the property schema.registry.url",
                                          part));
  if (options.writing) TRY(check_schema_selection(options, part));
  return std::make_unique<FramedSerde>(codecs, part, std::move(local), options.register_schemas);
}

}  // namespace

Result<Serdes> open_serdes(const SerdeOptions& options) {
  if (options.register_schemas && options.key_schema.value_or("registry") == "registry" &&
      options.value_schema.value_or("registry") == "registry")
    return fail(Errc::kUsage, "--register needs a schema file in --value-schema or --key-schema");
  Serdes out;
  if (!options.key_schema && !options.value_schema) {
    if (!options.registry_url) return out;
    return fail(Errc::kUsage,
                "--schema-registry needs --value-schema or --key-schema, as in "
                "--value-schema registry");
  }
  TRY_ASSIGN(auto config, registry::read_config(options.registry_url, options.properties));
  config.http.cancelled = [] { return pending_signal() != 0; };
  const auto codecs =
      config.servers.empty() ? nullptr : std::make_shared<RegistryCodecs>(std::move(config));
  if (options.register_schemas && !codecs)
    return fail(Errc::kUsage,
                "--register needs --schema-registry URL or the property schema.registry.url");
  TRY_ASSIGN(out.key, open_serde(options, "key", options.key_schema, codecs));
  TRY_ASSIGN(out.value, open_serde(options, "value", options.value_schema, codecs));
  return out;
}

}  // namespace spool::schema

#include "format/schema/serde.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <strings.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/decode_text.h"
#include "base/printable.h"
#include "format/registry/client.h"
#include "format/schema/avro.h"
#include "format/schema/confluent.h"
#include "format/schema/protobuf.h"
#include "io/posix_fs.h"

namespace spool::schema {
namespace {

constexpr std::size_t kAvscFileBytesMax = std::size_t{16} << 20;
constexpr std::size_t kCachedSchemaIdsMax = 10'000;

Unexpected serde_failure(Errc code, std::string_view place, const Error& cause) {
  return fail(code, fmt::format("{}: {}", place, cause.summary()), cause.hints);
}

struct LocalSchema {
  std::string type;              ///< as a registry names it
  std::vector<ProtoFile> files;  ///< imports first; Avro has one file
  std::shared_ptr<Codec> plain;
  Result<std::shared_ptr<Codec>> framed;  ///< fails for a message of an imported file
};

Result<LocalSchema> open_local_schema(const std::string& argument,
                                      std::optional<std::string>& message,
                                      const Reporter& reporter) {
  LocalSchema out;
  if (argument.ends_with(".avsc")) {
    TRY_ASSIGN(const std::string bytes, read_file(posix_fs(), argument, kAvscFileBytesMax));
    TRY_ASSIGN(std::string text, decode_text(bytes, argument));
    const Source source{argument, without_json_comments(std::move(text))};
    out.type = "AVRO";
    out.files.push_back({source, {}});
    TRY_ASSIGN(out.plain, open_avro(source, {}, reporter));
    out.framed = open_confluent_payload(out.type, source, {}, reporter);
    return out;
  }
  const bool has_message = argument.find(".proto:") != std::string::npos;
  const std::string path = has_message ? argument.substr(0, argument.rfind(':')) : argument;
  if (!path.ends_with(".proto"))
    return fail(Errc::kUsage,
                fmt::format("expected registry[:Message], FILE.avsc or FILE.proto:Message, not {}",
                            argument.find("://") == std::string::npos
                                ? "'" + argument + "'"
                                : "a URL, which belongs in --schema-registry"));
  message = has_message ? argument.substr(path.size() + 1) : "";
  TRY_ASSIGN(const auto proto, open_proto(path));
  out.type = "PROTOBUF";
  out.files = proto->files();
  TRY_ASSIGN(out.plain, proto->codec(*message));
  out.framed = open_confluent_payload(proto, *message, reporter);
  return out;
}

/// What the options and properties say about the schema of the keys or of the values.
struct SchemaChoice {
  std::string part;         ///< "key" or "value"
  std::string option;       ///< for messages
  std::string_view header;  ///< that may hold the schema id
  Reporter reporter;
  std::optional<std::string> subject = {};
  std::optional<std::uint32_t> id = {};
  std::optional<LocalSchema> local = {};
  std::optional<std::string> message = {};  ///< of a Protobuf schema
  std::string ids_entry = {};               ///< the name of an Avro file in SchemaIds
  bool add = false;
  bool latest = false;  ///< use.latest.version
  bool reads_header = true;

  [[nodiscard]] std::string subject_of(std::string_view topic) const {
    return subject ? *subject : fmt::format("{}-{}", topic, part);
  }
  [[nodiscard]] std::optional<std::string_view> header_in(std::span<const HeaderView> all) const {
    return reads_header ? last_header(all, header) : std::nullopt;
  }
};

Result<> decode_frame(Codec& codec, std::string_view type, const ConfluentFrame& frame,
                      std::string& out) {
  if (!frame.header_rest || type != "PROTOBUF") return codec.decode(frame.payload, out);
  if (frame.header_rest->empty())
    return fail(Errc::kInvalid, "the header has no Protobuf message indexes");
  return codec.decode(std::string(*frame.header_rest).append(frame.payload), out);
}

/// Null if the codec is for one thread only.
std::shared_ptr<Codec> for_other_thread(const std::shared_ptr<Codec>& codec,
                                        std::string_view type) {
  return type == "AVRO" ? codec : codec->snapshot();
}

/// Empty unless `data` starts like a framing that spool cannot read.
std::string foreign_framing_note(std::string_view data) {
  const std::string_view name = foreign_framing(data);
  return name.empty() ? "" : fmt::format("; the data starts like {}, which is not supported", name);
}

/// A schema file without a registry.
class FileSerde final : public Serde {
 public:
  FileSerde(SchemaChoice choice, std::shared_ptr<SchemaIds> ids)
      : choice_(std::move(choice)), local_(*choice_.local), ids_(std::move(ids)) {}

  Result<> decode(std::string_view topic, std::span<const HeaderView> headers,
                  std::string_view data, std::string& out) override {
    const auto frame = confluent_frame(choice_.header_in(headers), data);
    if (!frame || !local_.framed ||
        !(frame->header_rest || choice_.id || frame->has_plausible_id())) {
      auto done = local_.plain->decode(data, out);
      if (!done) done.error().context += foreign_framing_note(data);
      return done;
    }
    // Unframed Avro can start like a frame, and a few records decode both ways. They are read like
    // the earlier ones of their topic.
    const bool certain = frame->header_rest || choice_.id || local_.type == "PROTOBUF";
    bool framed = certain || framed_topics_.contains(topic);
    const bool has_new_id = local_.type == "AVRO" && frame->id != id_;
    if (is_snapshot_ && ((!certain && !compared_) || (framed && has_new_id)))
      return fail(Errc::kInvalid, "the framing is not known yet");
    const std::size_t start = out.size();
    const auto read = [&](bool as_framed) {
      out.resize(start);
      return as_framed ? decode_frame(**local_.framed, local_.type, *frame, out)
                       : local_.plain->decode(data, out);
    };
    auto done = read(framed);
    if (is_snapshot_) return done;
    if (done && !certain && !compared_) {
      compared_ = true;
      if (read(!framed))
        choice_.reporter.warning(
            fmt::format("a record of topic '{}' decodes both with and without Confluent's framing, "
                        "and is read without",
                        topic),
            {fmt::format("if it is framed, with schema id {}, use --schema-registry URL",
                         frame->name())});
      done = read(framed);
    } else if (!done && !certain && read(!framed)) {
      compared_ = true;
      framed = !framed;
      if (framed_topics_.erase(std::string(topic)) == 0) framed_topics_.emplace(topic);
      done = {};
    }
    if (has_new_id && (framed || !done)) TRY(check_id(*frame, done.has_value()));
    if (!done)
      done.error().hints.emplace_back(fmt::format(
          "the record seems to have schema id {}, which may differ from the schema file: try "
          "--schema-registry URL",
          frame->name()));
    return done;
  }

  Result<> encode(std::string_view /*topic*/, std::string_view json, std::string& out) override {
    if (!choice_.id) return local_.plain->encode(json, out);
    append_confluent_header(*choice_.id, out);
    return (*local_.framed)->encode(json, out);
  }
  Result<> prepare(std::string_view /*topic*/) override { return {}; }
  CellType cell_type(std::string_view /*topic*/, std::string_view field) override {
    return choice_.id ? (*local_.framed)->cell_type(field) : local_.plain->cell_type(field);
  }
  std::unique_ptr<Serde> snapshot() const override {
    SchemaChoice choice = choice_;
    LocalSchema& local = *choice.local;
    local.plain = for_other_thread(local.plain, local.type);
    if (local.framed) local.framed = for_other_thread(*local.framed, local.type);
    auto copy = std::make_unique<FileSerde>(std::move(choice), nullptr);
    copy->id_ = id_;
    copy->framed_topics_ = framed_topics_;
    copy->compared_ = compared_;
    copy->is_snapshot_ = true;
    return copy;
  }

 private:
  /// Lets the Avro file take the frame's id if it `decodes` the record, unless it has another id.
  Result<> check_id(const ConfluentFrame& frame, bool decodes) {
    const std::string own = ids_->id_of(choice_.ids_entry, frame.name(), decodes);
    if (own == frame.name()) id_ = frame.id;
    if (own == frame.name() || own.empty()) return {};
    return fail(
        Errc::kConflict,
        fmt::format("it has schema id {}, but '{}' decodes the records of schema id {}",
                    frame.name(), local_.files.front().source.name, own),
        {"to read each record with its own schema, add --schema-registry URL",
         fmt::format("or continue from this record with the schema file of id {}", frame.name())});
  }

  const SchemaChoice choice_;
  const LocalSchema& local_;
  const std::shared_ptr<SchemaIds> ids_;  ///< null in a snapshot
  std::string id_;  ///< of an Avro file, as in a frame; empty until check_id() has accepted it
  std::set<std::string, std::less<>> framed_topics_;
  bool compared_ = false;  ///< both readings of a record have been tried
  bool is_snapshot_ = false;
};

struct RegisteredCodec {
  std::uint32_t id = 0;
  std::string type;
  std::shared_ptr<Codec> codec;
};

class RegistrySerde final : public Serde {
 public:
  RegistrySerde(std::shared_ptr<registry::Client> client, SchemaChoice choice)
      : client_(std::move(client)), choice_(std::move(choice)) {}

  Result<> decode(std::string_view topic, std::span<const HeaderView> headers,
                  std::string_view data, std::string& out) override {
    const auto header = choice_.header_in(headers);
    const auto frame = confluent_frame(header, data);
    if (!frame && header)
      return fail(Errc::kInvalid, fmt::format("the header {} holds neither a schema id nor a GUID",
                                              choice_.header));
    if (!frame) {
      const std::string note = foreign_framing_note(data);
      return fail(
          Errc::kInvalid,
          "no registry framing (magic byte 0 and a 4-byte schema id)" +
              (note.empty() ? "; to read unframed data, give a schema file and --schema-registry ''"
                            : note));
    }
    const auto done = decode_payload(topic, *frame, out);
    if (done) return {};
    return serde_failure(done.error().code,
                         fmt::format("schema id {}{}{}", frame->name(), header ? " in header " : "",
                                     header ? choice_.header : ""),
                         done.error());
  }

  Result<> encode(std::string_view topic, std::string_view json, std::string& out) override {
    TRY(prepare(topic));
    const RegisteredCodec& writer = by_topic_.find(topic)->second;
    append_confluent_header(writer.id, out);
    return writer.codec->encode(json, out);
  }

  CellType cell_type(std::string_view topic, std::string_view field) override {
    return by_topic_.find(topic)->second.codec->cell_type(field);
  }

  Result<> prepare(std::string_view topic) override {
    if (by_topic_.contains(topic)) return {};
    const std::string subject = choice_.subject_of(topic);
    const bool by_text = choice_.local && !choice_.id && (choice_.add || !choice_.latest);
    auto found = by_text ? for_file(subject, *choice_.local) : for_version(subject);
    if (!found)
      return serde_failure(found.error().code == Errc::kInvalid ? Errc::kUsage : found.error().code,
                           choice_.id ? fmt::format("schema id {}", *choice_.id)
                                      : fmt::format("subject '{}'", printable(subject)),
                           found.error());
    if (found->type == "JSON") advise_unvalidated(topic, found->id);
    by_topic_.emplace(topic, std::move(*found));
    return {};
  }

  std::unique_ptr<Serde> snapshot() const override {
    std::unique_ptr<RegistrySerde> copy;
    for (const auto& [key, known] : by_id_) {
      const auto codec = known ? for_other_thread(known->codec, known->type) : nullptr;
      if (!codec) continue;
      if (!copy) copy = std::make_unique<RegistrySerde>(nullptr, choice_);
      copy->by_id_.emplace(key, RegisteredCodec{known->id, known->type, codec});
    }
    return copy;
  }

 private:
  /// --schema-id accepts this, so that a repeated command can be silent.
  void advise_unvalidated(std::string_view topic, std::uint32_t id) const {
    Diagnostic note{choice_.id ? Level::kRoutine : Level::kAdvice,
                    fmt::format("{}s for topic '{}' are not validated against its JSON Schema",
                                choice_.part, topic)};
    if (!choice_.id && choice_.option == "--value-schema")
      note.hints.push_back(fmt::format("if they are known to match it, give --schema-id {}", id));
    choice_.reporter.report(note);
  }

  /// Only the writer's schema can decode a record: the file may be another version.
  Result<> decode_payload(std::string_view topic, const ConfluentFrame& frame, std::string& out) {
    TRY_ASSIGN(const RegisteredCodec* const writer, for_frame(topic, frame));
    TRY(check_type(writer->type));
    return decode_frame(*writer->codec, writer->type, frame, out);
  }

  /// Valid until the next call. Remembers an unusable schema, but not a missing one, which the
  /// registry may have a moment later.
  Result<const RegisteredCodec*> for_frame(std::string_view topic, const ConfluentFrame& frame) {
    auto known = by_id_.find(cache_key_.assign(frame.id).append(topic));
    if (known == by_id_.end()) {
      if (!client_) return fail(Errc::kInvalid, "the schema is not known yet");
      const auto id = frame.number();
      const auto schema =
          id ? client_->by_id(*id, choice_.subject_of(topic)) : client_->by_guid(frame.name());
      auto opened = schema ? compile(*schema, std::nullopt) : fail(schema.error());
      if (!opened) {
        const Error& error = opened.error();
        if (error.code == Errc::kNotFound)
          return fail(Errc::kInvalid, error.summary(), error.hints);
        if (error.code != Errc::kInvalid && error.code != Errc::kTooLarge) return fail(error);
      }
      if (by_id_.size() == kCachedSchemaIdsMax) by_id_.clear();
      known = by_id_.emplace(cache_key_, std::move(opened)).first;
    }
    if (!known->second)
      return fail(Errc::kInvalid, known->second.error().summary(), known->second.error().hints);
    return &*known->second;
  }

  /// The schema of --schema-id, or else the latest version.
  Result<RegisteredCodec> for_version(const std::string& subject) {
    auto schema = choice_.id ? client_->by_id(*choice_.id, subject) : client_->latest(subject);
    if (!schema && !choice_.id && schema.error().code == Errc::kNotFound)
      schema.error().hints.emplace_back(
          "to create the subject, give produce an Avro or Protobuf file and --register; register a "
          "JSON Schema through the registry's API");
    if (!schema) return fail(schema.error());
    TRY(check_writable(*schema));
    TRY(check_type(schema->type));
    return compile(*schema, choice_.message);
  }

  /// As in Confluent's serializers, the subject of an imported file is its import path.
  Result<RegisteredCodec> for_file(const std::string& subject, const LocalSchema& local) {
    const bool add = choice_.add;
    std::map<std::string, std::int32_t> versions;
    RegisteredCodec out{0, local.type, *local.framed};
    for (const ProtoFile& file : local.files) {
      registry::Schema schema{local.type, file.source.text, {}};
      for (const std::string& name : file.imports)
        schema.references.push_back({name, name, versions[name]});
      const std::string target =
          &file == &local.files.back() ? subject : registry::context_of(subject) + file.source.name;
      auto found = add ? client_->add(target, schema) : client_->look_up(target, schema);
      if (!found && !add && found.error().code == Errc::kNotFound)
        found.error().hints.emplace_back(fmt::format(
            "register it with produce --register, or use the latest version with {} registry{}",
            choice_.option, choice_.message.value_or("").empty() ? "" : ":" + *choice_.message));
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

  Result<> check_type(const std::string& type) const {
    if (choice_.local && choice_.local->type != type)
      return fail(Errc::kInvalid,
                  fmt::format("its type is {}, but the schema file is {}", printable(type),
                              choice_.local->type),
                  {fmt::format("use {} registry", choice_.option)});
    if (choice_.message && type != "PROTOBUF")
      return fail(Errc::kInvalid,
                  fmt::format("its type is {}, but only Protobuf has messages", printable(type)),
                  {fmt::format("use {} registry", choice_.option)});
    return {};
  }

  static Result<> check_writable(const registry::Schema& schema) {
    if (schema.encrypted)
      return fail(Errc::kUsage,
                  "the schema requires client-side encryption, which is not supported");
    return {};
  }

  Result<RegisteredCodec> compile(const registry::Schema& schema,
                                  const std::optional<std::string>& message) {
    std::vector<Source> references;
    if (schema.type != "JSON") {
      TRY_ASSIGN(auto dependencies, client_->dependencies(schema));
      for (auto& [name, text] : dependencies)
        references.push_back({std::move(name), std::move(text)});
    }
    const Source source{"registered schema", schema.text};
    TRY_ASSIGN(auto codec, open_confluent_payload(schema.type, source, references, choice_.reporter,
                                                  message, choice_.message.value_or("")));
    return RegisteredCodec{static_cast<std::uint32_t>(schema.id), schema.type, std::move(codec)};
  }

  std::shared_ptr<registry::Client> client_;  ///< null in a snapshot
  const SchemaChoice choice_;
  std::map<std::string, RegisteredCodec, std::less<>> by_topic_;  ///< for writing
  /// By id and topic, because an id names different schemas in different contexts.
  std::map<std::string, Result<RegisteredCodec>> by_id_;
  std::string cache_key_;
};

/// A property of Confluent's serializers that spool supports with one value, or with none.
struct SelectionProperty {
  std::string_view name;     ///< may follow "key." or "value."
  std::string_view allowed;  ///< the end of that value
  bool writing;
  bool reading;
  std::string_view advice;
};

constexpr auto kSelectionProperties = std::to_array<SelectionProperty>({
    {"subject.name.strategy", "TopicNameStrategy", true, false,
     "spool uses the subjects TOPIC-key and TOPIC-value, or that of produce --subject"},
    {"reference.subject.name.strategy", "DefaultReferenceSubjectNameStrategy", true, false,
     "the subject of an import is its path"},
    {"context.name.strategy", "NullContextNameStrategy", true, true,
     "end the registry URL with /contexts/.NAME"},
    {"use.schema.id", "-1", true, false, "use produce --schema-id"},
    {"use.schema.guid", "", true, false, "use produce --schema-id"},
    {"use.latest.with.metadata", "", true, true, "spool does not select schemas by metadata"},
    {"schema.id.serializer", "PrefixSchemaIdSerializer", true, false,
     "spool writes the schema id before the payload"},
    {"schema.id.deserializer", "DualSchemaIdDeserializer", false, true,
     "use DualSchemaIdDeserializer or PrefixSchemaIdDeserializer"},
});

/// Applies the properties that select a schema, or refuses them.
Result<> read_selection_properties(const SerdeOptions& options, SchemaChoice& choice) {
  for (const auto& [full_name, value] : options.properties) {
    std::string_view name = full_name;
    if (name.starts_with(choice.part + '.')) name.remove_prefix(choice.part.size() + 1);
    if (name == "use.latest.version") choice.latest = ::strcasecmp(value.c_str(), "true") == 0;
    if (name == "schema.id.deserializer" && value.ends_with("PrefixSchemaIdDeserializer")) {
      choice.reads_header = options.writing;
      continue;
    }
    const bool overridden =
        (choice.subject && name == "subject.name.strategy") ||
        (choice.id && (name.starts_with("use.") || name == "subject.name.strategy"));
    const auto* const known =
        std::ranges::find(kSelectionProperties, name, &SelectionProperty::name);
    if (known == kSelectionProperties.end() || value.empty() || overridden) continue;
    if ((options.writing ? known->writing : known->reading) &&
        (known->allowed.empty() || !value.ends_with(known->allowed)))
      return fail(Errc::kUsage, fmt::format("property {}: not supported", full_name),
                  {std::string(known->advice)});
  }
  return {};
}

bool names_registry(std::string_view argument) {
  return argument == "registry" || argument.starts_with("registry:");
}

Result<std::unique_ptr<Serde>> open_serde(const SerdeOptions& options, SchemaChoice choice,
                                          const std::optional<std::string>& argument,
                                          const std::shared_ptr<registry::Client>& client) {
  if (!argument) return nullptr;
  choice.add = options.register_schemas;
  if (client || !options.registry_url) TRY(read_selection_properties(options, choice));
  if (!names_registry(*argument)) {
    auto opened = open_local_schema(*argument, choice.message, choice.reporter);
    if (opened && !opened->framed && (client || choice.id))
      opened = fail(Error(opened->framed.error()));
    if (!opened)
      return serde_failure(
          opened.error().code == Errc::kUnsupported ? Errc::kUnsupported : Errc::kUsage,
          choice.option, opened.error());
    choice.local = std::move(*opened);
    if (options.writing && choice.part == "value")
      note_encoded_message(choice.local->plain->message_name());
    if (!client || options.files_only) {
      choice.ids_entry = options.ids->open(choice.part, choice.local->files.back().source.text);
      return std::make_unique<FileSerde>(std::move(choice), options.ids);
    }
  } else if (*argument != "registry") {
    if (!options.writing)
      return fail(
          Errc::kUsage, fmt::format("{} registry:Message is for writing", choice.option),
          {fmt::format("each record names its own message, so use {} registry", choice.option)});
    choice.message = argument->substr(argument->find(':') + 1);
  }
  if (!client)
    return fail(Errc::kUsage, fmt::format("{} registry needs --schema-registry URL or "
                                          "the property schema.registry.url",
                                          choice.option));
  return std::make_unique<RegistrySerde>(client, std::move(choice));
}

}  // namespace

bool is_registry_property(std::string_view name) {
  if (registry::is_client_property(name)) return true;
  if (name.starts_with("key.") || name.starts_with("value."))
    name.remove_prefix(name.find('.') + 1);
  return name == "use.latest.version" || name == "normalize.schemas" ||
         std::ranges::count(kSelectionProperties, name, &SelectionProperty::name) > 0;
}

Result<Serdes> open_serdes(const SerdeOptions& options, const Reporter& reporter) {
  if (options.register_schemas && names_registry(options.key_schema.value_or("registry")) &&
      names_registry(options.value_schema.value_or("registry")))
    return fail(Errc::kUsage, "--register needs a schema file in --value-schema or --key-schema");
  Serdes out;
  if (!options.key_schema && !options.value_schema) return out;
  TRY_ASSIGN(auto config, registry::read_config(options.registry_url, options.properties));
  config.http.cancelled = [] { return pending_signal() != 0; };
  const auto client =
      config.servers.empty() ? nullptr : std::make_shared<registry::Client>(std::move(config));
  if ((options.register_schemas || options.subject) && !client)
    return fail(Errc::kUsage,
                fmt::format("--{} needs --schema-registry URL or the property schema.registry.url",
                            options.subject ? "subject" : "register"));
  const SchemaChoice key{"key", "--key-schema", kKeySchemaIdHeader, reporter};
  const SchemaChoice value{"value",  options.value_option, kValueSchemaIdHeader,
                           reporter, options.subject,      options.schema_id};
  TRY_ASSIGN(out.key, open_serde(options, key, options.key_schema, client));
  TRY_ASSIGN(out.value, open_serde(options, value, options.value_schema, client));
  return out;
}

Result<Serdes> open_registry_serdes(SerdeOptions options, const Reporter& reporter) {
  TRY_ASSIGN(const auto config, registry::read_config(options.registry_url, options.properties));
  if (config.servers.empty()) return Serdes();
  options.key_schema = options.value_schema = "registry";
  return open_serdes(options, reporter);
}

}  // namespace spool::schema

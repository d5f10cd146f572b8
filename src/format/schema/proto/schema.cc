/// Parses a schema with its imports and finds its messages.

#include <algorithm>
#include <cctype>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "format/schema/proto/builtin.h"
#include "format/schema/proto/mapping.h"

namespace spool::schema::proto {
namespace {

constexpr int kBracesMax = 31;
constexpr std::size_t kImportDepthMax = 32;
constexpr std::size_t kFilesMax = 1000;
/// libprotobuf recurses along the references between message types.
constexpr std::size_t kTypesMax = 10'000;

/// Parses and builds one file, and keeps its first error.
class FileParser final : pb::io::ErrorCollector, pb::DescriptorPool::ErrorCollector {
 public:
  explicit FileParser(std::string name) : name_(std::move(name)) {}

  Result<> parse(const Host& host, const std::string& text) {
    std::string binary;
    if (const auto* known = pb::DescriptorPool::generated_pool()->FindFileByName(name_)) {
      known->CopyTo(&file_);
    } else if (host.decode_base64(text, Padding::kPadded, binary)) {
      if (!file_.ParseFromString(binary)) AddError(-1, 0, "not a Protobuf schema");
      if (file_.syntax() == "editions") AddError(-1, 0, kNoEditions);
    } else {
      parse_text(text);
    }
    if (!error_.empty()) return fail(Errc::kInvalid, error_);
    file_.set_name(name_);
    drop_options(file_);
    if (file_.syntax() == "proto3")
      for (pb::DescriptorProto& message : *file_.mutable_message_type())
        rename_similar_fields(message);
    return {};
  }

  Result<const pb::FileDescriptor*> build(pb::DescriptorPool& pool) {
    if (const auto* built = pool.BuildFileCollectingErrors(file_, this)) return built;
    return fail(Errc::kInvalid, error_);
  }

  [[nodiscard]] const auto& imports() const { return file_.dependency(); }
  [[nodiscard]] bool uses_map_syntax() const { return uses_map_syntax_; }

  Error import_error(const std::string& name, const std::string& cause) {
    AddError(name_, name, &file_, IMPORT, fmt::format("cannot import '{}': {}", name, cause));
    return {Errc::kInvalid, 0, error_};
  }

 private:
  static constexpr const char* kNoEditions = "editions are not supported; use proto2 or proto3";

  void AddError(int line, int column, const std::string& message) override {
    if (!error_.empty()) return;
    error_ = line < 0 ? fmt::format("{}: {}", name_, message)
                      : fmt::format("{}:{}:{}: {}", name_, line + 1, column + 1, message);
    if (error_.ends_with('.')) error_.pop_back();
  }

  void AddError(const std::string& /*file*/, const std::string& element, const pb::Message* at,
                ErrorLocation part, const std::string& message) override {
    int line = -1;
    int column = 0;
    if (part == IMPORT)
      locations_.FindImport(at, element, &line, &column);
    else if (!locations_.Find(at, part, &line, &column))
      return AddError(-1, 0, element + ": " + message);
    AddError(line, column, message);
  }

  /// Runs before libprotobuf's parser, which recurses without a limit.
  void scan_tokens(const std::string& text) {
    pb::io::ArrayInputStream in(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&in, this);
    for (int depth = 0; error_.empty() && tokens.Next();) {
      const auto& token = tokens.current();
      if (token.text == "edition" && tokens.previous().type == pb::io::Tokenizer::TYPE_START)
        AddError(token.line, token.column, kNoEditions);
      if (token.text == "<" && tokens.previous().text == "map") uses_map_syntax_ = true;
      if (token.text == "}" && depth > 0) --depth;
      if (token.text == "{" && ++depth > kBracesMax)
        AddError(token.line, token.column,
                 fmt::format("nested deeper than the limit of {}", kBracesMax));
    }
  }

  void parse_text(const std::string& text) {
    scan_tokens(text);
    if (!error_.empty()) return;
    pb::io::ArrayInputStream in(text.data(), static_cast<int>(text.size()));
    pb::io::Tokenizer tokens(&in, this);
    pb::compiler::Parser parser;
    parser.RecordErrorsTo(this);
    parser.RecordSourceLocationsTo(&locations_);
    if (!parser.Parse(&tokens, &file_)) AddError(-1, 0, "not a Protobuf schema");
    file_.clear_source_code_info();
  }

  /// Removes the options that do not affect the data. They may be newer than libprotobuf.
  static void drop_options(pb::Message& node) {
    const pb::Reflection& reflection = *node.GetReflection();
    std::vector<const Field*> fields;
    reflection.ListFields(node, &fields);
    for (const Field* field : fields) {
      if (field->message_type() == nullptr) continue;
      if (!field->is_repeated()) {
        drop_options(*reflection.MutableMessage(&node, field));
        continue;
      }
      for (int i = reflection.FieldSize(node, field); i-- > 0;) {
        pb::Message& child = *reflection.MutableRepeatedMessage(&node, field, i);
        const auto* option = dynamic_cast<const pb::UninterpretedOption*>(&child);
        if (option == nullptr) {
          drop_options(child);
        } else if (!affects_data(*option)) {
          reflection.SwapElements(&node, field, i, reflection.FieldSize(node, field) - 1);
          reflection.RemoveLast(&node, field);
        }
      }
    }
  }

  /// See kRenamed. Fields with the same name or JSON name are left for libprotobuf to refuse.
  static void rename_similar_fields(pb::DescriptorProto& message) {
    std::set<std::string> names;
    std::set<std::string> json_names;
    std::set<std::string> folded_names;
    for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
      std::string json;
      std::string folded;
      char previous = 0;
      for (const char c : field.name()) {
        if (c != '_') {
          json += previous == '_' ? static_cast<char>(std::toupper(c & 0xff)) : c;
          folded += static_cast<char>(std::tolower(c & 0xff));
        }
        previous = c;
      }
      if (field.has_json_name()) json = field.json_name();
      const bool new_name = names.insert(field.name()).second;
      const bool new_json = json_names.insert(json).second;
      if (folded_names.insert(folded).second || !new_name || !new_json) continue;
      field.set_json_name(json);
      field.set_name(fmt::format("{}{}{}", field.name(), kRenamed, field.number()));
      // The entry type of a map must be named after its field.
      for (pb::DescriptorProto& entry : *message.mutable_nested_type()) {
        if (!entry.options().map_entry() || !entry.name().ends_with("Entry") ||
            !("." + field.type_name()).ends_with("." + entry.name()))
          continue;
        for (std::string* name : {entry.mutable_name(), field.mutable_type_name()})
          name->insert(name->size() - 5, fmt::format("Spool{}", field.number()));
      }
    }
    for (pb::DescriptorProto& nested : *message.mutable_nested_type())
      rename_similar_fields(nested);
  }

  static bool affects_data(const pb::UninterpretedOption& option) {
    if (option.name_size() != 1 || option.name(0).is_extension()) return false;
    const std::string& name = option.name(0).name_part();
    return name == "packed" || name == "map_entry" || name == "allow_alias" ||
           name == "message_set_wire_format";
  }

  std::string name_;
  pb::FileDescriptorProto file_;
  pb::compiler::SourceLocationTable locations_;
  std::string error_;
  bool uses_map_syntax_ = false;
};

std::string list_names(const std::vector<const Type*>& types) {
  constexpr std::size_t kListedMax = 20;
  std::string out;
  for (std::size_t i = 0; i < std::min(types.size(), kListedMax); ++i)
    out += (i > 0 ? ", " : "") + types[i]->full_name();
  return types.size() > kListedMax ? out + ", ..." : out;
}

std::vector<const Type*> nested_types(const Type& type, bool with_map_entries) {
  std::vector<const Type*> out;
  for (int i = 0; i < type.nested_type_count(); ++i)
    if (with_map_entries || !type.nested_type(i)->options().map_entry())
      out.push_back(type.nested_type(i));
  return out;
}

class ParsedSchema final : public ProtoSchema {
 public:
  explicit ParsedSchema(const Host& host) : host_(host) {}

  /// Loads a file after its imports. `chain` holds the files whose imports led to it.
  Result<> load(const Source& source, const FindImport& find, std::vector<std::string> chain) {
    if ((bytes_ += source.text.size()) > kSchemaBytesMax)
      return too_large(source, kSchemaBytesMax >> 20, "MiB");
    if (++file_count_ > kFilesMax) return too_large(source, kFilesMax, "files");
    if (chain.size() > kImportDepthMax) return too_large(source, kImportDepthMax, "nested imports");
    FileParser parser(source.name);
    TRY(parser.parse(host_, source.text));
    chain.push_back(source.name);
    ProtoFile file{source, {}};
    for (const std::string& name : parser.imports()) {
      if (std::ranges::count(chain, name) > 0)
        return fail(parser.import_error(name, "the imports form a cycle"));
      if (!is_builtin(name)) file.imports.push_back(name);
      if (pool_->FindFileByName(name) != nullptr) continue;
      auto text = find(name);
      if (!text && text.error().code == Errc::kNotFound && is_builtin(name))
        text = builtin_import(name).value_or("");
      if (!text) return fail(parser.import_error(name, text.error().message()));
      TRY(load({name, std::move(*text)}, find, chain));
    }
    TRY_ASSIGN(const pb::FileDescriptor* built, parser.build(*pool_));
    for (int i = 0; i < built->message_type_count(); ++i)
      TRY(add_type(*built->message_type(i)));
    if (types_.size() > kTypesMax) return too_large(source, kTypesMax, "message types");
    const bool is_root = chain.size() == 1;
    if (is_root || !is_builtin(source.name)) files_.push_back(std::move(file));
    if (is_root) {
      root_ = built;
      counts_map_entries_ = !parser.uses_map_syntax();
    }
    return {};
  }

  Result<std::unique_ptr<Codec>> codec(std::string_view message) const override {
    TRY_ASSIGN(const Type* type, named(message));
    return codec_of(type);
  }

  Result<std::unique_ptr<Codec>> codec_at(std::span<const std::int32_t> path) const override {
    for (const bool with_map_entries : {counts_map_entries_, !counts_map_entries_})
      if (const Type* type = at(path, with_map_entries)) return codec_of(type);
    return fail(Errc::kInvalid,
                fmt::format("{} has no message with the indexes [{}]", root_->name(),
                            path.empty() ? "0" : excerpt(fmt::to_string(fmt::join(path, ", ")))));
  }

  Result<std::vector<std::int32_t>> indexes(std::string_view message) const override {
    TRY_ASSIGN(const Type* type, named(message));
    if (type->file() != root_)
      return fail(Errc::kInvalid,
                  fmt::format("{} is defined in {}: with a registry, name that file",
                              type->full_name(), type->file()->name()));
    std::vector<std::int32_t> path;
    for (; type->containing_type() != nullptr; type = type->containing_type()) {
      const auto siblings = nested_types(*type->containing_type(), counts_map_entries_);
      path.push_back(
          static_cast<std::int32_t>(std::ranges::find(siblings, type) - siblings.begin()));
    }
    path.push_back(type->index());
    std::ranges::reverse(path);
    return path;
  }

  bool python_selects(std::span<const std::int32_t> path, std::string_view message) const override {
    const auto type = named(message);
    return type && *type == at(path, /*with_map_entries=*/true);
  }

  const std::vector<ProtoFile>& files() const override { return files_; }

 private:
  static bool is_builtin(const std::string& name) {
    return builtin_import(name) ||
           pb::DescriptorPool::generated_pool()->FindFileByName(name) != nullptr;
  }

  static Result<> too_large(const Source& source, std::size_t limit, std::string_view unit) {
    return fail(Errc::kInvalid,
                fmt::format("{}: the schema exceeds the limit of {} {}", source.name, limit, unit));
  }

  Result<> add_type(const Type& type) {
    const auto refuse = [&](std::string_view cause) {
      return fail(Errc::kInvalid,
                  fmt::format("{}: {}: {}", type.file()->name(), type.full_name(), cause));
    };
    if (type.options().message_set_wire_format()) return refuse("MessageSet is not supported");
    for (int i = 0; i < type.field_count(); ++i)
      if (!simdjson::validate_utf8(type.field(i)->json_name()))
        return refuse("a json_name is not valid UTF-8");
    types_.push_back(&type);
    for (int i = 0; i < type.nested_type_count(); ++i)
      TRY(add_type(*type.nested_type(i)));
    return {};
  }

  std::unique_ptr<Codec> codec_of(const Type* type) const {
    return message_codec(host_, std::shared_ptr<const Type>(pool_, type));
  }

  const Type* at(std::span<const std::int32_t> path, bool with_map_entries) const {
    const std::int32_t first = path.empty() ? 0 : path[0];
    if (first < 0 || first >= root_->message_type_count()) return nullptr;
    const Type* type = root_->message_type(first);
    for (std::size_t i = 1; i < path.size(); ++i) {
      const auto nested = nested_types(*type, with_map_entries);
      if (path[i] < 0 || path[i] >= std::ssize(nested)) return nullptr;
      type = nested[static_cast<std::size_t>(path[i])];
    }
    return type->options().map_entry() ? nullptr : type;
  }

  /// A full name wins, then a name in the root's package, then a suffix, first in the root file.
  Result<const Type*> named(std::string_view name) const {
    if (name.starts_with('.')) name.remove_prefix(1);
    if (name.empty() && root_->message_type_count() == 1)
      name = root_->message_type(0)->full_name();
    const std::string suffix = "." + std::string(name);
    for (const std::string& full : {std::string(name), root_->package() + suffix})
      if (const Type* type = pool_->FindMessageTypeByName(full))
        if (!type->options().map_entry()) return type;
    std::vector<const Type*> own;
    std::vector<const Type*> matches;
    std::vector<const Type*> imported;
    for (const Type* type : types_) {
      if (type->options().map_entry()) continue;
      if (type->file() == root_) own.push_back(type);
      if (type->full_name().ends_with(suffix))
        (type->file() == root_ ? matches : imported).push_back(type);
    }
    if (matches.empty()) matches = imported;
    if (matches.size() == 1) return matches[0];
    const std::string problem =
        !matches.empty() ? fmt::format("'{}' is ambiguous: {}", name, list_names(matches))
        : own.empty()    ? "it defines no messages"
        : name.empty()   ? "choose a message with FILE.proto:MESSAGE: " + list_names(own)
                         : fmt::format("no message '{}'; it has {}", name, list_names(own));
    return fail(Errc::kInvalid, root_->name() + ": " + problem);
  }

  const Host& host_;
  std::shared_ptr<pb::DescriptorPool> pool_ = std::make_shared<pb::DescriptorPool>();
  const pb::FileDescriptor* root_ = nullptr;
  /// Message indexes count the messages that the registered form declares. A descriptor declares an
  /// entry type for each map, while `map<K, V>` in source text does not.
  bool counts_map_entries_ = false;
  std::vector<const Type*> types_;
  std::vector<ProtoFile> files_;
  std::size_t bytes_ = 0;
  std::size_t file_count_ = 0;
};

Result<std::shared_ptr<ProtoSchema>> parse_schema(const Host& host, const Source& root,
                                                  const FindImport& find) {
  [[maybe_unused]] static auto* const silenced = pb::SetLogHandler(nullptr);
  try {
    auto parsed = std::make_shared<ParsedSchema>(host);
    TRY(parsed->load(root, find, {}));
    return std::shared_ptr<ProtoSchema>(std::move(parsed));
  } catch (const pb::FatalException& fatal) {
    return fail(Errc::kInvalid, root.name + ": libprotobuf: " + fatal.message());
  }
}

}  // namespace

const Module spool_protobuf_module{parse_schema, GOOGLE_PROTOBUF_VERSION};

}  // namespace spool::schema::proto

#include "format/schema/protobuf.h"

#include <cerrno>
#include <filesystem>
#include <sys/mman.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/decode_text.h"
#include "base/shared_library.h"
#include "format/json_check.h"
#include "format/json_record.h"
#include "format/schema/proto/module.h"
#include "io/posix_fs.h"
#include "runtime/write_all.h"

// Defined in proto/image.c.
extern "C" const char spool_protobuf_image[];
extern "C" const std::uint32_t spool_protobuf_image_size;

namespace spool::schema {
namespace {

Result<const proto::Module*> load_proto_module() {
  if (spool_protobuf_image_size == 0)
    return fail(Errc::kUnsupported,
                "this spool was built without Protobuf schemas, because libprotobuf 3.21 was not "
                "found; use the release archive, or install that version and build again");
  const int fd = ::memfd_create("spool-protobuf", MFD_CLOEXEC);
  if (fd < 0 || !write_all(fd, {spool_protobuf_image, spool_protobuf_image_size})) {
    const Error error = system_error(errno, "cannot load Protobuf support into memory");
    if (fd >= 0) ::close(fd);
    return fail(error);
  }
  // The descriptor stays open: debuggers and sanitizers read symbols through this path.
  const std::string path = fmt::format("/proc/self/fd/{}", fd);
  if (::access(path.c_str(), R_OK) != 0)
    return fail(Errc::kUnsupported, "Protobuf schemas need /proc to be mounted");
  TRY_ASSIGN(auto library,
             SharedLibrary::open(path, "libprotobuf, which is needed for Protobuf schemas",
                                 "libprotobuf32"));
  proto::Module* module = nullptr;
  library.find("spool_protobuf_module", module);
  TRY(library.found_all());
  return module;
}

Result<const proto::Module*> proto_module() {
  static const auto loaded = load_proto_module();
  return loaded;
}

Result<JsonElement> parse_proto_json(std::string_view text) {
  thread_local JsonDocument document;
  const JsonElement* root = document.parse(text);
  if (root != nullptr)
    if (const auto respelled = respell_negative_zero(text)) root = document.parse(*respelled);
  if (root != nullptr) return *root;
  return fail(Errc::kInvalid,
              fmt::format("invalid JSON at byte {}", json_error_position(text).value_or(0) + 1));
}

constinit proto::Host proto_host{parse_proto_json, append_json_bytes, append_base64,
                                 decode_base64,    set_json_type,     nullptr};
constinit std::vector<std::string> proto_import_dirs;

std::string& encoded_message() {
  static std::string name;
  return name;
}

Result<std::shared_ptr<ProtoSchema>> parse_in_module(const Source& root,
                                                     const proto::FindImport& find) {
  TRY_ASSIGN(const proto::Module* const loaded, proto_module());
  return loaded->parse(proto_host, root, find);
}

Result<std::string> read_proto_file(const std::string& path) {
  TRY_ASSIGN(const std::string bytes, read_file(posix_fs(), path, proto::kSchemaBytesMax));
  return decode_text(bytes, path);
}

Result<std::string> read_proto_import(const std::string& root, const std::string& name) {
  if (name.starts_with('/') || ("/" + name).find("/../") != std::string::npos)
    return fail(Errc::kInvalid, "the path must be relative and must not contain '..'");
  std::error_code ignored;
  for (const std::string& dir : proto_import_dirs)
    if (const auto path = std::filesystem::path(dir) / name;
        std::filesystem::is_regular_file(path, ignored))
      return read_proto_file(path);
  auto dir = std::filesystem::absolute(root, ignored).lexically_normal();
  while (dir.has_relative_path()) {
    dir = dir.parent_path();
    if (std::filesystem::is_regular_file(dir / name, ignored)) return read_proto_file(dir / name);
  }
  if (std::filesystem::is_regular_file(name, ignored)) return read_proto_file(name);
  return fail(Errc::kNotFound,
              "not found in the schema's directory, its ancestors or the current directory; "
              "--proto-path adds a directory");
}

}  // namespace

Result<std::string> protobuf_version() {
  TRY_ASSIGN(const proto::Module* const loaded, proto_module());
  const int n = loaded->version;
  return fmt::format("{}.{}.{}", n / 1'000'000, n / 1000 % 1000, n % 1000);
}

void configure_protobuf(ProtobufOptions options) {
  proto_import_dirs = std::move(options.import_dirs);
  proto_host.declared_names = options.declared_names;
  // The module is loaded at run time, and calls the program only through plain functions.
  static Reporter reporter;
  reporter = std::move(options.reporter);
  proto_host.warn = [](std::string_view text) {
    reporter.warning(std::string(text), {"is the schema outdated, or the message type wrong?"});
  };
  proto_host.needs_all_fields = [](std::string_view name) { return name == encoded_message(); };
}

void note_encoded_message(std::string full_name) {
  encoded_message() = std::move(full_name);
}

Result<std::shared_ptr<ProtoSchema>> open_proto(const std::string& path) {
  TRY_ASSIGN(std::string text, read_proto_file(path));
  return parse_in_module({path, std::move(text)},
                         [&](const std::string& name) { return read_proto_import(path, name); });
}

Result<std::shared_ptr<ProtoSchema>> parse_proto(const Source& root,
                                                 std::span<const Source> references) {
  return parse_in_module(root, [&](const std::string& name) -> Result<std::string> {
    for (const Source& reference : references)
      if (reference.name == name) return reference.text;
    return fail(Errc::kNotFound, "not among the schema's references");
  });
}

}  // namespace spool::schema

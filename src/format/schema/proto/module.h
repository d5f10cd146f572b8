#pragma once
/// The boundary between spool and the module that links libprotobuf. A C++ library cannot be used
/// through dlsym, so this folder is built as a shared object, which format/schema/protobuf.cc
/// embeds and loads. Both sides come from one build and can share C++ types.

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/encoding.h"
#include "format/json_type.h"
#include "format/json_value.h"
#include "format/schema/protobuf.h"

namespace spool::schema::proto {

/// Of a schema with all its imports.
inline constexpr std::size_t kSchemaBytesMax = std::size_t{8} << 20;

/// The functions of spool that the module calls, and the options for printing.
/// The program exports no symbols.
struct Host {
  /// The result is valid until this thread's next call.
  Result<JsonElement> (*parse_json)(std::string_view text);
  void (*append_json_string)(std::string_view text, std::string& out);
  decltype(&spool::append_base64) append_base64;
  decltype(&spool::decode_base64) decode_base64;
  decltype(&spool::set_json_type) set_json_type;
  void (*warn)(std::string_view text);  ///< may be null
  /// Whether an unknown field makes a record of this message undecodable; may be null.
  bool (*needs_all_fields)(std::string_view message) = nullptr;
  bool declared_names = false;
};

/// Returns the text of an import, or Errc::kNotFound saying where it looked.
using FindImport = std::function<Result<std::string>(const std::string& name)>;

struct Module {
  Result<std::shared_ptr<ProtoSchema>> (*parse)(const Host&, const Source& root, const FindImport&);
  int version;  ///< of libprotobuf's headers: 3021012 for 3.21.12
};

extern "C" [[gnu::visibility("default")]] const Module spool_protobuf_module;

}  // namespace spool::schema::proto

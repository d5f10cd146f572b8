#pragma once
/// Protobuf schemas. libprotobuf is loaded when the first one is parsed.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/reporter.h"
#include "base/result.h"
#include "format/schema/codec.h"

namespace spool::schema {

/// One file of a schema. Imports that a registry has built in are not listed.
struct ProtoFile {
  Source source;  ///< named as in import statements
  std::vector<std::string> imports;
};

/// A parsed file with its imports. Its codecs may outlive it.
class ProtoSchema {
 public:
  virtual ~ProtoSchema() = default;

  /// `message` is a full name, an unambiguous suffix of one, or empty if the file has only one
  /// top-level message.
  [[nodiscard]] virtual Result<std::unique_ptr<Codec>> codec(std::string_view message) const = 0;
  /// By Confluent message indexes. An empty list means {0}, the first message.
  [[nodiscard]] virtual Result<std::unique_ptr<Codec>> codec_at(
      std::span<const std::int32_t> indexes) const = 0;
  /// The message indexes of `message`, never empty. Fails for a message of an imported file.
  [[nodiscard]] virtual Result<std::vector<std::int32_t>> indexes(
      std::string_view message) const = 0;
  /// Whether the indexes lead to `message` if map entries are counted, as Python's serializer does.
  [[nodiscard]] virtual bool python_selects(std::span<const std::int32_t> indexes,
                                            std::string_view message) const = 0;
  /// Every file follows those that it imports, so the root is last.
  [[nodiscard]] virtual const std::vector<ProtoFile>& files() const = 0;
};

struct ProtobufOptions {
  std::vector<std::string> import_dirs;  ///< --proto-path
  bool declared_names = false;           ///< --proto-names
  Reporter reporter = {};
};
/// Applies to all schemas of the process. Call it before the first is parsed.
void configure_protobuf(ProtobufOptions options);
/// Names the message that the process encodes values as. A record of that message is
/// undecodable if it has an unknown field. Call it before the first record is decoded.
void note_encoded_message(std::string full_name);

/// Finds imports in the --proto-path directories, the directory of `path`, its ancestors, and the
/// current directory, in this order.
Result<std::shared_ptr<ProtoSchema>> open_proto(const std::string& path);

/// Each text is .proto source or a base64 FileDescriptorProto. `references` are the transitive
/// imports, in any order. Reads no files.
Result<std::shared_ptr<ProtoSchema>> parse_proto(const Source& root,
                                                 std::span<const Source> references);

/// Loads libprotobuf.
Result<std::string> protobuf_version();

}  // namespace spool::schema

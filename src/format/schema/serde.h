#pragma once
/// Converts keys and values to and from JSON, by a schema file or a schema registry.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/reporter.h"
#include "base/result.h"
#include "format/cell_type.h"
#include "format/schema/schema_ids.h"
#include "record/record.h"

namespace spool::schema {

/// Not thread-safe. Both conversions append to `out`, which is unspecified after a failure.
/// Errc::kInvalid means that this record is bad. Any other error is not the record's fault, so the
/// record must not be skipped: kUnreachable for the registry, kCancelled after a signal,
/// kConflict for a second schema id of an Avro file, and so on.
class Serde {
 public:
  virtual ~Serde() = default;

  virtual Result<> decode(std::string_view topic, std::span<const HeaderView> headers,
                          std::string_view data, std::string& out) = 0;
  virtual Result<> encode(std::string_view topic, std::string_view json, std::string& out) = 0;
  /// Finds or registers the schema for `topic` now, which the first encode() would otherwise do.
  virtual Result<> prepare(std::string_view topic) = 0;
  /// As Codec::cell_type(). After prepare().
  [[nodiscard]] virtual CellType cell_type(std::string_view topic, std::string_view field) = 0;
  /// A copy for decode() on another thread. It learns and reports nothing, and fails for a record
  /// that would need that. Null unless it has an Avro or a Protobuf schema.
  [[nodiscard]] virtual std::unique_ptr<Serde> snapshot() const = 0;
};

struct SerdeOptions {
  /// `registry`, `registry:Message`, `FILE.avsc` or `FILE.proto:Message`.
  std::optional<std::string> key_schema = {};
  std::optional<std::string> value_schema = {};
  /// Takes precedence over the property schema.registry.url. Empty: use no registry.
  std::optional<std::string> registry_url = {};
  /// All properties of the config file and -X, before translation for librdkafka.
  std::vector<std::pair<std::string, std::string>> properties = {};
  bool writing = false;
  bool register_schemas = false;
  /// These two apply to values.
  std::optional<std::string> subject = {};
  std::optional<std::uint32_t> schema_id = {};
  std::string value_option = "--value-schema";  ///< for messages
  bool files_only = false;  ///< a schema file is used as it is, without the registry
  std::shared_ptr<SchemaIds> ids = std::make_shared<SchemaIds>();  ///< copies share it
};

/// Each is null if it has no schema. They share a registry client: use both on one thread.
struct Serdes {
  std::unique_ptr<Serde> key;
  std::unique_ptr<Serde> value;
};

/// Whether the property is for a registry or its serializers, and not for a Kafka client.
[[nodiscard]] bool is_registry_property(std::string_view name);

/// Validates the options and reads the schema files. Does not contact the registry.
[[nodiscard]] Result<Serdes> open_serdes(const SerdeOptions& options, const Reporter& reporter);

/// Opens decoders for keys and values in the registry's framing, whatever schemas the options name.
/// Both are null if no registry is configured.
[[nodiscard]] Result<Serdes> open_registry_serdes(SerdeOptions options, const Reporter& reporter);

}  // namespace spool::schema

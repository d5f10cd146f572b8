#pragma once
/// Converts the data of one schema between its binary encoding and JSON.

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "format/cell_type.h"

namespace spool::schema {

/// The text of a schema, and the name under which other schemas and error messages refer to it.
struct Source {
  std::string name;
  std::string text;
};

/// Not thread-safe, except for Avro's decode(). Both calls append to `out`, which is unspecified
/// after a failure. Failures are Errc::kInvalid and name the field and the cause.
class Codec {
 public:
  virtual ~Codec() = default;

  /// Appends compact JSON. `data` must hold exactly one value, without registry framing. Avro
  /// and Protobuf also give `out` its type for queries, with set_json_type().
  virtual Result<> decode(std::string_view data, std::string& out) = 0;
  virtual Result<> encode(std::string_view json, std::string& out) = 0;
  /// The JSON that encode() wants of a table's cell for a field of the outermost record.
  [[nodiscard]] virtual CellType cell_type(std::string_view /*field*/) { return {}; }
  /// The full name of a Protobuf message; otherwise empty.
  [[nodiscard]] virtual std::string message_name() const { return {}; }
  /// Protobuf's copy for decode() on another thread, as Serde::snapshot(); otherwise null. Destroy
  /// it on the thread that has made it.
  [[nodiscard]] virtual std::shared_ptr<Codec> snapshot() const { return nullptr; }
};

}  // namespace spool::schema

#pragma once
/// Records as JSON, a line each: what consume -J writes and produce -J reads.
///
///   {"topic":"t","partition":0,"offset":7,"timestamp":1700000000000,"timestamp_type":"create",
///    "key":null,"value":"text","headers":[["name","value"],["binary",{"base64":"/w=="}]]}
///
/// (on one line, without blanks). Bytes that are valid UTF-8 are a string, others
/// {"base64":"..."}; null is null; every field is always there, in this order. timestamp_type is
/// "create" or "append".

#include <memory>
#include <string>
#include <string_view>

#include "base/reporter.h"
#include "base/result.h"
#include "format/parsed_record.h"
#include "format/record_context.h"
#include "format/schema_parts.h"

namespace spool {

/// Appends one record, without a line end. Any thread. The `embedded` parts must be compact JSON,
/// and are not quoted.
void append_json_record(const RecordContext& context, std::string& out, SchemaParts embedded = {});

/// Appends `bytes` as they stand in a JSON record: a string, or {"base64":"..."}.
void append_json_bytes(std::string_view bytes, std::string& out);

/// Reads objects of the form above, and those that kcat, rpk and kaf print: see "JSON dumps" in
/// spool-produce(1). Not thread-safe; movable; keeps its buffers for the next object.
class JsonRecordParser {
 public:
  /// The `embedded` parts are returned as JSON text, even if they are strings.
  explicit JsonRecordParser(SchemaParts embedded = {});
  ~JsonRecordParser();
  JsonRecordParser(JsonRecordParser&&) noexcept;
  JsonRecordParser& operator=(JsonRecordParser&&) noexcept;

  /// Reads one line, with or without its line end; `out` borrows from this parser until the next
  /// call. Errc::kInvalid: not JSON (with the byte, from 1, where it stops being so), a field of a
  /// wrong type or out of range, a field given twice or under both of its names.
  /// `padded`: kPadding bytes behind the line may be read, and `out` may borrow from it; else a
  /// copy is parsed. What a long line needed is given back with the next one that is much shorter.
  [[nodiscard]] Result<> parse(std::string_view line, ParsedRecord& out, bool padded = false);
  static constexpr std::size_t kPadding = 64;
  static constexpr std::string_view kArrayHint =
      "to store each element of an array as it is, use --input json in place of -J";
  /// Whether a field of that name is stored, or is a tool's own metadata.
  [[nodiscard]] static bool knows_field(std::string_view name);

  /// What may be wrong with the record last parsed, or empty. Each kind is reported only once.
  [[nodiscard]] const std::string& warning() const;
  /// That warning with its remedy.
  [[nodiscard]] Diagnostic diagnostic(std::string_view place) const;
  /// The error for the record last parsed, if it has no value.
  [[nodiscard]] Error missing_value() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace spool

#pragma once
/// Confluent's wire format: a zero byte, a big-endian schema id, and a payload that depends on the
/// type of the schema.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "schema/codec.h"
#include "schema/protobuf.h"

namespace spool::schema {

inline constexpr std::size_t kConfluentHeaderBytes = 5;

/// nullopt if `data` does not start with a header.
[[nodiscard]] std::optional<std::uint32_t> confluent_schema_id(std::string_view data);
void append_confluent_header(std::uint32_t id, std::string& out);

/// The codec of the payload. `type` is AVRO, PROTOBUF (encodes the first message) or JSON (only
/// decodes).
Result<std::unique_ptr<Codec>> open_confluent_payload(std::string_view type, const Source& schema,
                                                      std::span<const Source> references);
/// Encodes `message`, and decodes the message that the payload's indexes select.
Result<std::unique_ptr<Codec>> open_confluent_payload(std::shared_ptr<ProtoSchema> schema,
                                                      std::string_view message);

}  // namespace spool::schema

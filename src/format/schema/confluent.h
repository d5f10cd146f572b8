#pragma once
/// The payloads of Confluent's wire format, whose frame is in format/confluent_frame.h.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/reporter.h"
#include "base/result.h"
#include "format/confluent_frame.h"
#include "format/schema/codec.h"
#include "format/schema/protobuf.h"

namespace spool::schema {

/// The codec of the payload. `type` is AVRO, PROTOBUF (encodes `message`, by default the first) or
/// JSON (does not validate). `expected` is the message that ambiguous indexes are taken to mean.
Result<std::unique_ptr<Codec>> open_confluent_payload(
    std::string_view type, const Source& schema, std::span<const Source> references,
    const Reporter& reporter, const std::optional<std::string>& message = {},
    std::string_view expected = {});
/// Encodes `message`, and decodes the message that the payload's indexes select.
Result<std::unique_ptr<Codec>> open_confluent_payload(std::shared_ptr<ProtoSchema> schema,
                                                      std::string_view message,
                                                      const Reporter& reporter);

}  // namespace spool::schema

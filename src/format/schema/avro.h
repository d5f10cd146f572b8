#pragma once
/// Avro's binary encoding to and from the JSON described in spool-schemas(7).

#include <memory>
#include <span>

#include "base/reporter.h"
#include "base/result.h"
#include "format/schema/codec.h"

namespace spool::schema {

/// For the whole process, before the first record: a long may also be given as a string of digits,
/// which is how a Protobuf int64 is printed.
void accept_quoted_avro_longs();

/// `references` define the named types that `schema` uses, dependencies first.
Result<std::unique_ptr<Codec>> open_avro(const Source& schema, std::span<const Source> references,
                                         const Reporter& reporter);

/// Replaces // and /* */ comments with spaces, so that the rest keeps its byte positions.
[[nodiscard]] std::string without_json_comments(std::string text);

}  // namespace spool::schema

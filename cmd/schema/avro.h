#pragma once
/// Avro's binary encoding to and from the JSON described in spool-schemas(7).

#include <memory>
#include <span>

#include "base/result.h"
#include "schema/codec.h"

namespace spool::schema {

/// `references` define the named types that `schema` uses, dependencies first.
Result<std::unique_ptr<Codec>> open_avro(const Source& schema, std::span<const Source> references);

}  // namespace spool::schema

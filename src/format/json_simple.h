#pragma once
/// The fast path of JsonRecordParser: one pass over a record in the form that consume -J prints.

#include <cstdint>
#include <string_view>

#include "base/buffer.h"
#include "format/parsed_record.h"

namespace spool {

/// A timestamp from here on may be in microseconds or nanoseconds.
inline constexpr std::int64_t kJsonMicrosMin = 1'000'000'000'000'000;
/// The record of a longer line borrows from it, which saves a copy. If that line has an escape or
/// embedded JSON, it is left to the general parser.
inline constexpr std::size_t kSimpleLineMax = std::size_t{256} << 10;

/// Fields may be missing or in any order. Returns false for any other form, and for every record
/// that could cause an error or a warning: the general parser must then read the line.
/// kScanBytes after `line` must be readable. `out` borrows from `strings`.
[[nodiscard]] bool parse_simple_record(std::string_view line, Buffer& strings, ParsedRecord& out);

}  // namespace spool

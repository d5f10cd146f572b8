#pragma once
/// --input json: validates a stream of JSON values and removes the whitespace between tokens.
///
/// If the first value is an array, the elements of all top-level arrays are the records. Unlike
/// JsonSplitter, this reader accepts valid JSON in any layout, and relies on indentation only to
/// find the end of an invalid value.

#include <memory>

#include "format/readers/record_reader.h"

namespace spool {

/// A value may have `bytes_max` bytes when compact, and `input_bytes_max` as it is written.
[[nodiscard]] std::unique_ptr<RecordReader> read_json_values(std::size_t bytes_max,
                                                             std::size_t input_bytes_max,
                                                             InputMark from);

}  // namespace spool

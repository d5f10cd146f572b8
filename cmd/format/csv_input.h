#pragma once
/// --input csv: turns each row into a JSON object whose names come from the header.

#include <memory>

#include "format/record_reader.h"

namespace spool {

inline constexpr std::size_t kCsvInputBytesMax = std::size_t{16} << 20;  ///< of a row
inline constexpr std::size_t kCsvInputColumnsMax = 16384;
inline constexpr std::int64_t kCsvTitleLinesMax = 100;

struct CsvOptions {
  char separator = '\0';  ///< NUL: detect it
  bool titles = true;     ///< whether a title may precede the header
};

/// `dialect` is empty, or what an earlier reader of the same file returned.
[[nodiscard]] std::unique_ptr<RecordReader> read_csv_objects(CsvOptions options, InputMark from,
                                                             std::string_view dialect);

}  // namespace spool

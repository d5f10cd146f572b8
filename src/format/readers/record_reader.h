#pragma once
/// The interface between Framer and its readers for --input and --record-start.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/reporter.h"

namespace spool {

inline constexpr std::string_view kUtf8Bom = "\xef\xbb\xbf";

/// A position between two records. With the dialect it is all that is needed to continue there.
struct InputMark {
  std::int64_t number = 0;  ///< lines or records before it
  /// Not negative. Where CR ends lines, 0 and 1 mean that no record was read yet, and 1 that the
  /// last byte was a CR. Other values depend on the mode.
  std::int64_t context = 0;
};

/// Splits one file into records. The result does not depend on how the file is divided into reads.
class RecordReader {
 public:
  enum class Kind : std::uint8_t {
    kRecord,    ///< `text` is the record
    kBad,       ///< `text` says why a record is invalid; reading can continue
    kUnclosed,  ///< the same, for a file that ends inside a JSON array
    kTooLarge,  ///< a record exceeds the size limit; reading can continue
    kFatal,     ///< `text` says why reading cannot continue
    kSkipped,   ///< not a record, or the remainder of a rejected one
    kNeedMore,
    kEnd,
  };
  struct Piece {
    Kind kind = Kind::kNeedMore;
    std::size_t consumed = 0;
    std::string_view text;  ///< borrowed from the buffer or the reader until the next call
  };

  virtual ~RecordReader() = default;
  /// `buffer` starts at the first byte that no earlier piece consumed.
  [[nodiscard]] virtual Piece next(std::string_view buffer, bool eof) = 0;
  [[nodiscard]] virtual InputMark mark() const = 0;
  [[nodiscard]] virtual std::string dialect() const { return {}; }

  std::int64_t line = 1;            ///< on which the last piece starts
  std::int64_t element = 0;         ///< its position in a top-level array, from 1; else 0
  bool discarding = false;          ///< within a rejected record, where mark() is not valid
  Hints hints;                      ///< for a piece that is kBad or kFatal; the caller clears them
  std::optional<Diagnostic> guess;  ///< that the user should know of; the caller clears it
  bool has_skipped_title = false;   ///< above the header of a table; the caller clears it
  bool is_total = false;            ///< that guess is about a row of totals; the caller clears it
};

}  // namespace spool

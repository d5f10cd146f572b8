#pragma once
/// Finds the objects in a stream of JSON: one per line, pretty-printed, or in top-level arrays.
///
/// The splitter only matches brackets and quotes; the caller parses each piece. After damage it
/// resynchronizes by lines and indentation, so that a truncated object does not swallow the next
/// one, and an object nested in a damaged one is not mistaken for a top-level object.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace spool {

class JsonSplitter {
 public:
  explicit JsonSplitter(std::size_t piece_bytes_max = 0) : bytes_max_(piece_bytes_max) {}

  enum class Kind : std::uint8_t {
    kPiece,     ///< `text` should be one object
    kTooLarge,  ///< `text` starts an oversized piece, whose remainder will be skipped
    kUnclosed,  ///< the input ended inside a top-level array
    kSkipped,   ///< separators, or the remainder of a rejected piece
    kNeedMore,
    kEnd,
  };
  struct Step {
    Kind kind = Kind::kNeedMore;
    std::size_t consumed = 0;
    std::string_view text;
  };
  /// `buffer` starts at the first byte that no earlier step consumed.
  [[nodiscard]] Step next(std::string_view buffer, bool eof);
  /// Reports that the last piece did not parse. True if that piece was only a guess: the caller
  /// must then consume nothing and call next() again.
  [[nodiscard]] bool retry();

  /// The line on which the last piece starts, from 1.
  [[nodiscard]] std::int64_t line() const { return piece_line_; }
  /// The position of the last piece in its array, from 1; 0 outside arrays.
  [[nodiscard]] std::int64_t element() const { return in_array_ ? element_ : 0; }

  /// The state at the first unconsumed byte. `flags` is not negative; it is 0 at the start of a
  /// line outside any value, or 1 if that line follows a CR.
  struct State {
    std::int64_t lines = 0;
    std::int64_t flags = 0;
  };
  /// Not valid while discarding().
  [[nodiscard]] State state() const;
  /// Makes a new splitter continue from `state`.
  void restore(State state);
  [[nodiscard]] bool discarding() const { return scan_.oversized; }

 private:
  static constexpr std::size_t kIndentMax = 1023;  ///< deeper lines count as this deep

  /// Progress within one piece.
  struct Scan {
    std::size_t at = 0;
    std::size_t depth = 0;
    bool active = false;
    bool nests = false;  ///< brackets and quotes matter; otherwise the piece ends with its line
    bool in_string = false;
    bool escaped = false;
    bool closed = false;
    bool unindented = false;  ///< its members start their lines in the column of its brace
    bool oversized = false;
  };

  void track(char c);
  [[nodiscard]] std::optional<Step> skip_separators(std::string_view buffer, bool eof);
  [[nodiscard]] bool find_end(std::string_view buffer);
  [[nodiscard]] bool ends_before(char c);

  std::size_t bytes_max_;
  Scan scan_;
  State scan_start_;
  std::size_t searched_ = 0;  ///< bytes already searched for a line end or a first element
  std::int64_t line_ = 1;
  std::int64_t piece_line_ = 1;
  std::int64_t element_ = 0;
  std::size_t indent_ = 0;
  std::size_t piece_indent_ = 0;
  bool line_start_ = true;    ///< only blanks so far on this line
  bool member_line_ = false;  ///< this line starts with a quote
  bool after_cr_ = false;
  bool after_lf_ = false;  ///< the previous line ended in LF
  bool in_array_ = false;
  bool one_per_line_ = false;  ///< guess that the next line is one object, as the last one was
  bool guessed_ = false;
  bool multiline_ = false;   ///< the last piece is, or belongs to, a pretty-printed object
  bool damaged_ = false;     ///< more lines of that object may follow
  bool recovering_ = false;  ///< skipping the remaining lines of a damaged object
};

}  // namespace spool

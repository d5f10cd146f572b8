#pragma once
/// Converts input to UTF-8 as it is read, through one iconv stream. A byte order mark chooses the
/// encoding, or else --encoding does. The result does not depend on how the input is divided into
/// reads.
///
/// Resume files have checksums of the converted text, so the text of an input must never change.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/result.h"
#include "format/invalid_characters.h"

namespace spool {

class TextDecoder {
  enum class Stage : std::uint8_t { kAwaitingMark, kUnchanged, kConverting };

 public:
  /// What a mark of UTF-16 or UTF-32 does if no encoding is named. With one, any mark chooses the
  /// encoding and is dropped.
  enum class Marks : std::uint8_t {
    kIgnored,  ///< The input may be binary.
    kDropped,
    kConverted,  ///< It becomes the mark of UTF-8, which the readers of JSON and CSV skip.
  };
  struct Options {
    Marks marks = Marks::kIgnored;
    std::string encoding = {};  ///< It is a name that iconv knows, or empty.
  };
  /// All that a decoder knows of the input so far, but for the state of iconv.
  class State {
    friend class TextDecoder;
    Options options;
    Stage stage = Stage::kUnchanged;
    std::string held;  ///< This input is not converted yet.
    bool at_line_start = true;
  };
  /// Fails with Errc::kUsage if iconv cannot convert from `name`.
  [[nodiscard]] static Result<void> check_encoding(const std::string& name);
  /// Returns whether a file that begins with these bytes is converted at all.
  [[nodiscard]] static bool converts(const Options& options, std::string_view start);

  TextDecoder() : TextDecoder(Options()) {}
  explicit TextDecoder(Options options);
  /// Continues where another decoder has returned that state().
  explicit TextDecoder(State state);
  ~TextDecoder();
  TextDecoder(TextDecoder&&) noexcept;
  TextDecoder& operator=(TextDecoder&&) noexcept;

  [[nodiscard]] bool passes_unchanged() const { return state_.stage == Stage::kUnchanged; }
  /// Converts the bytes of `buffer` from `start` on. An incomplete character is held back unless
  /// `eof`. An invalid byte is copied, and a wider code unit becomes NUL. Fails only if the host's
  /// iconv lacks the encoding of a mark.
  [[nodiscard]] Result<void> convert(Buffer& buffer, std::size_t start, bool eof);
  [[nodiscard]] bool holds_back() const { return !state_.held.empty(); }
  /// Returns the invalid characters of `text`, which is the converted text that precedes the last
  /// `following` bytes. The decoder forgets those before `text`.
  [[nodiscard]] InvalidCharacters invalid_in(std::string_view text, std::size_t following = 0);
  /// Returns the number of input bytes read since the start of `tail`, a suffix of the converted
  /// text.
  [[nodiscard]] std::size_t input_bytes(std::string_view tail) const;

  /// Returns nullopt where iconv may have a state of its own, which cannot be copied.
  [[nodiscard]] std::optional<State> state() const;

 private:
  class Iconv;

  void choose_stage(bool eof);

  State state_;
  std::unique_ptr<Iconv> iconv_;
  /// Says which of the last bytes of the converted text stand for an invalid character. It is
  /// empty while there is none.
  std::vector<bool> invalid_;
};

}  // namespace spool

#pragma once
/// Converts input to UTF-8 as it is read: from UTF-16, or from the encoding that --encoding names.
/// The result does not depend on how the input is divided into reads.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "base/json_transcoder.h"
#include "base/result.h"

namespace spool {

class TextDecoder {
  enum class Stage : std::uint8_t { kAwaitingMark, kUnchanged, kUtf16, kIconv };

 public:
  /// When UTF-16 is recognized, if no encoding is named.
  enum class Utf16 : std::uint8_t { kNever, kByMark, kByMarkOrZeros };
  struct Options {
    Utf16 utf16 = Utf16::kNever;
    std::string encoding = {};  ///< as iconv knows it; a byte order mark overrides it
  };
  /// All that a decoder knows of the input so far, but for the state of iconv.
  class State {
    friend class TextDecoder;
    std::string encoding;
    Stage stage = Stage::kUnchanged;
    JsonTranscoder utf16;
    std::string held;       ///< input that is not converted yet
    std::string unchecked;  ///< the end of the input, if that may begin a character of UTF-8
    bool may_be_utf8 = true;
    bool differs_from_utf8 = false;
    bool has_bad_character = false;
    bool at_line_start = true;
  };
  /// Errc::kUsage if iconv cannot convert from it.
  [[nodiscard]] static Result<void> check_encoding(const std::string& name);
  /// Whether a file that begins with these bytes is converted at all.
  [[nodiscard]] static bool converts(const Options& options, std::string_view start);

  TextDecoder() : TextDecoder(Options()) {}
  explicit TextDecoder(Options options);
  /// Continues where another decoder has returned that state().
  explicit TextDecoder(State state);
  ~TextDecoder();
  TextDecoder(TextDecoder&&) noexcept;
  TextDecoder& operator=(TextDecoder&&) noexcept;

  [[nodiscard]] bool passes_unchanged() const {
    return state_.stage == Stage::kUnchanged ||
           (state_.stage == Stage::kUtf16 && state_.utf16.passes_unchanged());
  }
  /// Converts the bytes of `buffer` from `start` on. An incomplete character is held back.
  void convert(Buffer& buffer, std::size_t start, bool eof);
  [[nodiscard]] bool holds_back() const {
    return !state_.held.empty() || state_.utf16.holds_back();
  }
  /// The number of input bytes read since the start of `tail`, a suffix of the converted text.
  [[nodiscard]] std::size_t input_bytes(std::string_view tail) const;

  /// nullopt where iconv may have a state of its own, which cannot be copied.
  [[nodiscard]] std::optional<State> state() const;

  /// Whether all input so far is valid UTF-8, and yet is converted. Later input can disprove that.
  [[nodiscard]] bool looks_like_utf8() const {
    return state_.may_be_utf8 && state_.differs_from_utf8;
  }
  [[nodiscard]] bool has_bad_character() const { return state_.has_bad_character; }
  /// Describes the first of those two that holds, to follow the input's name; or is empty.
  [[nodiscard]] std::string doubt() const;
  /// The text so far was judged earlier.
  void forget_doubts() { state_.differs_from_utf8 = state_.has_bad_character = false; }
  /// The caller has found invalid UTF-8 further on.
  void rule_out_utf8() { state_.may_be_utf8 = false; }

 private:
  class Iconv;

  void choose_stage(bool eof);
  void open_iconv();
  void convert_held(Buffer& out, bool eof);
  void look_for_utf8(std::string_view text, bool eof);

  State state_;
  std::unique_ptr<Iconv> iconv_;
};

}  // namespace spool

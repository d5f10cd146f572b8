#pragma once
/// Converts input to UTF-8 as it is read: from UTF-16, or from the encoding that --encoding names.
/// The result does not depend on how the input is divided into reads.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "base/json_transcoder.h"
#include "base/result.h"

namespace spool {

class TextDecoder {
 public:
  /// When UTF-16 is recognized, if no encoding is named.
  enum class Utf16 : std::uint8_t { kNever, kByMark, kByMarkOrZeros };
  struct Options {
    Utf16 utf16 = Utf16::kNever;
    std::string encoding = {};  ///< as iconv knows it; a byte order mark overrides it
  };
  /// Errc::kUsage if iconv cannot convert from it.
  [[nodiscard]] static Result<void> check_encoding(const std::string& name);
  /// Whether a file that begins with these bytes is converted at all.
  [[nodiscard]] static bool converts(const Options& options, std::string_view start);

  TextDecoder() : TextDecoder(Options()) {}
  explicit TextDecoder(Options options);
  ~TextDecoder();
  TextDecoder(TextDecoder&&) noexcept;
  TextDecoder& operator=(TextDecoder&&) noexcept;

  [[nodiscard]] bool passes_unchanged() const {
    return stage_ == Stage::kUnchanged || (stage_ == Stage::kUtf16 && utf16_.passes_unchanged());
  }
  /// Converts the bytes of `buffer` from `start` on. An incomplete character is held back.
  void convert(Buffer& buffer, std::size_t start, bool eof);
  [[nodiscard]] bool holds_back() const { return !held_.empty() || utf16_.holds_back(); }
  /// The number of input bytes read since the start of `tail`, a suffix of the converted text.
  [[nodiscard]] std::size_t input_bytes(std::string_view tail) const;

  /// Why the text so far may not be what its writer meant, to follow the input's name; or empty.
  [[nodiscard]] std::string doubt() const;

 private:
  enum class Stage : std::uint8_t { kAwaitingMark, kUnchanged, kUtf16, kIconv };
  enum class Problem : std::uint8_t { kNone, kLooksLikeUtf8, kUnconvertible };
  class Iconv;

  void choose_stage(bool eof);
  void convert_held(Buffer& out, bool eof);
  void look_for_utf8(std::string_view text, bool eof);

  std::string encoding_;
  Stage stage_;
  JsonTranscoder utf16_;
  std::unique_ptr<Iconv> iconv_;
  std::string held_;  ///< input that is not converted yet
  std::string line_;  ///< the input's unfinished line, from its first byte that is not ASCII
  Problem problem_ = Problem::kNone;
};

}  // namespace spool

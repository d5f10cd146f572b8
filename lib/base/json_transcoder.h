#pragma once
/// Converts a stream of JSON from UTF-16 to UTF-8 as it is read. Other input is left untouched.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/buffer.h"

namespace spool {

/// Detects UTF-16 by its byte order mark, or by the zero bytes of two leading ASCII characters.
/// Invalid UTF-16 becomes invalid JSON, so that the parser rejects only the affected record.
class JsonTranscoder {
 public:
  /// `marked_only` is for text that need not be JSON: it requires the mark, and drops it.
  explicit JsonTranscoder(bool marked_only = false) : marked_only_(marked_only) {}
  [[nodiscard]] static bool has_mark(std::string_view start) {
    return start.starts_with("\xff\xfe") || start.starts_with("\xfe\xff");
  }
  [[nodiscard]] bool passes_unchanged() const { return form_ == Form::kUtf8; }
  /// Whether the end of the input so far is not in the converted text.
  [[nodiscard]] bool holds_back() const { return !held_.empty(); }
  /// Whether invalid UTF-16 was replaced.
  [[nodiscard]] bool replaced() const { return replaced_; }
  /// Converts the bytes of `buffer` from `start` on. An incomplete character is held back.
  void convert(Buffer& buffer, std::size_t start, bool eof);
  /// The number of input bytes read since the start of `tail`, a suffix of the converted text.
  [[nodiscard]] std::size_t input_bytes(std::string_view tail) const;

 private:
  enum class Form : std::uint8_t { kUnknown, kUtf8, kLittleEndian, kBigEndian };
  [[nodiscard]] std::uint32_t unit(std::size_t at) const;

  bool marked_only_;
  bool replaced_ = false;
  Form form_ = Form::kUnknown;
  std::string held_;
};

}  // namespace spool

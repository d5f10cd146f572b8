#pragma once
/// Converts an input that is read as a stream to UTF-8, and warns once if its encoding is in doubt.

#include <string>

#include "engine/produce/produce_options.h"

namespace spool {

/// Not thread-safe. Borrows `framer` and `options`.
class InputDecoder {
 public:
  InputDecoder(const Framer& framer, const ProduceOptions& options, Reporter reporter)
      : framer_(framer), options_(options), reporter_(std::move(reporter)) {}

  /// `name` is empty for standard input.
  void begin(const std::string& name);
  /// As TextDecoder::convert().
  void convert(Buffer& text, std::size_t from, bool eof);
  /// Whether a warning waits for the end of the input, which may disprove it.
  [[nodiscard]] bool holds_warning() const { return decoder_.looks_like_utf8() && !has_warned_; }
  void warn();
  /// For an input that the command may leave before its end.
  void end();
  [[nodiscard]] TextDecoder& text() { return decoder_; }

 private:
  const Framer& framer_;
  const ProduceOptions& options_;
  const Reporter reporter_;
  TextDecoder decoder_;
  std::string name_;
  bool has_warned_ = false;
};

}  // namespace spool

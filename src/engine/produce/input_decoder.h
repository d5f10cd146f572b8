#pragma once
/// Converts the input of `spool produce` to UTF-8, for OnePassInput and CursorLoader. It warns once
/// for each input whose encoding seems wrong. (FileText does this for --resume and -f.)

#include <string>

#include "engine/produce/produce_options.h"

namespace spool {

/// For each input, call begin() and then convert() after each read. It borrows `framer` and
/// `options`, and is not thread-safe.
class InputDecoder {
 public:
  InputDecoder(const Framer& framer, const ProduceOptions& options, Reporter reporter)
      : framer_(framer), options_(options), reporter_(std::move(reporter)) {}

  /// Begins an input. `name` is empty for standard input and for a command's output.
  void begin(const std::string& name);
  /// Converts the bytes of `text` from `from` on, in place, and gives any warning that is not held.
  void convert(Buffer& text, std::size_t from, bool eof);
  /// Returns whether a warning is held back: the input so far looks like UTF-8 although it is
  /// converted from another encoding, and later input may disprove that.
  [[nodiscard]] bool holds_warning() const { return decoder_.looks_like_utf8() && !has_warned_; }
  /// Gives the decoder's warning, if it has one and this input has had none.
  void warn();
  /// Gives a held warning if the command stops before the end of the input. A regular file is first
  /// read again as a whole, to see whether it really is valid UTF-8.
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

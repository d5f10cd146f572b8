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
  /// Converts the bytes of `text` from `from` on, in place. Warns if the encoding seems wrong,
  /// unless holds_warning() is true and more input may follow.
  void convert(Buffer& text, std::size_t from, bool eof);
  /// Returns whether a warning is held back. The input is being converted from another encoding,
  /// but so far it looks like UTF-8. The warning waits because later input may disprove that.
  [[nodiscard]] bool holds_warning() const { return decoder_.looks_like_utf8() && !has_warned_; }
  /// Warns now if the encoding seems wrong, but at most once for each input.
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

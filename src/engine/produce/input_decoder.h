#pragma once
/// Converts the input of `spool produce` to UTF-8, and warns once for each input whose encoding
/// seems wrong. It serves inputs that are read only once: standard input, a command's output, and
/// files without --resume or --follow.

#include <string>

#include "engine/produce/produce_options.h"

namespace spool {

/// For each input, call begin() or begin_output(), and then convert() after each read. Call end()
/// when reading stops. The decoder borrows `framer` and `options`, and is not thread-safe.
class InputDecoder {
 public:
  InputDecoder(const Framer& framer, const ProduceOptions& options, Reporter reporter)
      : framer_(framer), options_(options), reporter_(std::move(reporter)) {}

  /// Begins the file `name`, or standard input if `name` is empty.
  void begin(const std::string& name);
  /// Begins the output of a command.
  void begin_output();
  /// Converts the bytes of `text` from index `from` on, in place. `eof` says that the input ends
  /// here. Warns if the encoding seems wrong, unless the warning is held back.
  void convert(Buffer& text, std::size_t from, bool eof);
  /// Returns whether a warning is held back. That happens if the input is converted from another
  /// encoding, such as Latin-1, but so far looks like UTF-8. Later bytes may show that it is not
  /// UTF-8, so convert() gives this warning only at `eof`.
  [[nodiscard]] bool holds_warning() const { return decoder_.looks_like_utf8() && !has_warned_; }
  /// Warns now if the encoding seems wrong, but at most once for each input. Call it when a live
  /// input pauses while holds_warning() is true, since `eof` may never come.
  void warn();
  /// Gives a warning that is still held back because reading stopped before `eof`. A regular file
  /// is first read again from its start, to see whether it really is valid UTF-8.
  void end();
  /// Returns the underlying converter of the present input.
  [[nodiscard]] TextDecoder& text() { return decoder_; }

 private:
  const Framer& framer_;
  const ProduceOptions& options_;
  const Reporter reporter_;
  TextDecoder decoder_;
  std::string subject_;  ///< This is what a warning calls the input.
  std::string path_;     ///< The input can be opened again by this path, unless it is empty.
  bool has_warned_ = false;
};

}  // namespace spool

#pragma once
/// Decompresses a gzip or zstd input file of `spool produce` piece by piece, in bounded memory.
/// FileText and Input read the file, and pass its bytes through this class.

#include <memory>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "base/result.h"

namespace spool {

/// Returns the format whose magic number `start` begins with: "gzip", "zstd", "xz", "lz4", "bzip2",
/// "zip" or "Parquet". Returns "" for anything else. Only the first two can be decompressed.
[[nodiscard]] std::string_view archive_format_of(std::string_view start);
/// Returns whether `start` is only a part of such a magic number, so that more bytes must decide.
[[nodiscard]] bool may_begin_archive(std::string_view start);

/// Call drain() repeatedly, append more of the file to input() whenever needs_input(), and call
/// end() when the file has no more. Concatenated gzip members or zstd frames give one text. Zeros
/// after a gzip member are ignored, and a zstd window may have at most 128 MiB. Not thread-safe.
class FileDecompressor {
 public:
  /// Returns null unless `start` begins a gzip or zstd file. `start` is only inspected, so it must
  /// also be appended to input(). `name` is for messages, and is empty for standard input.
  [[nodiscard]] static std::unique_ptr<FileDecompressor> open(std::string_view start,
                                                              const std::string& name);
  virtual ~FileDecompressor() = default;

  /// Returns whether drain() can make no progress until more is appended to input().
  [[nodiscard]] bool needs_input() const { return at_ == input_.size() && !full_; }
  /// Returns the buffer for compressed bytes. Call it only if needs_input().
  [[nodiscard]] Buffer& input();
  /// Appends up to `bytes` of text to `out`, possibly none. Fails with Errc::kInvalid for corrupt
  /// input. Text that was decompressed before the corrupt part is delivered first.
  [[nodiscard]] Result<void> drain(Buffer& out, std::size_t bytes);
  /// Fails with Errc::kInvalid if the input has ended within a gzip member or zstd frame.
  [[nodiscard]] Result<void> end() const;

 protected:
  /// How many bytes one step() has consumed and produced.
  struct Step {
    std::size_t read = 0;
    std::size_t written = 0;
    bool complete = false;  ///< A gzip member or zstd frame ends here.
  };

 private:
  /// Calls the library once. `first` says that the previous step completed a member or frame. An
  /// error's context is the bare reason, to which drain() adds the file's name.
  [[nodiscard]] virtual Result<Step> step(Bytes in, MutableBytes out, bool first) = 0;

  std::string subject_;  ///< This is what messages call the input.
  Buffer input_;
  std::size_t at_ = 0;     ///< This many bytes of `input_` are consumed.
  bool full_ = false;      ///< The last step filled its output, and may have more.
  bool complete_ = false;  ///< The last step ended a member or frame.
};

}  // namespace spool

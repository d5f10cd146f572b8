#pragma once
/// Decompresses a gzip or zstd file piece by piece, in bounded memory.

#include <memory>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "base/result.h"

namespace spool {

/// The name of the compression or archive format that `start` begins with; empty if there is none.
[[nodiscard]] std::string_view packing_of(std::string_view start);

class FileDecompressor {
 public:
  /// Null unless `start` begins a gzip or zstd file. `name` is for messages.
  [[nodiscard]] static std::unique_ptr<FileDecompressor> open(std::string_view start,
                                                              std::string name);
  virtual ~FileDecompressor() = default;

  /// Whether drain() can make no progress until more is appended to input().
  [[nodiscard]] bool hungry() const { return at_ == input_.size() && !full_; }
  /// Requires hungry().
  [[nodiscard]] Buffer& input();
  /// Appends up to `bytes` to `out`, possibly none. Errc::kInvalid for damaged input.
  [[nodiscard]] Result<void> drain(Buffer& out, std::size_t bytes);
  /// At the end of the file: Errc::kInvalid if it is truncated.
  [[nodiscard]] Result<void> end() const;

 protected:
  struct Step {
    std::size_t read = 0;
    std::size_t written = 0;
    bool complete = false;  ///< a gzip member or zstd frame ends here
  };

 private:
  /// The error's context is the library's message.
  [[nodiscard]] virtual Result<Step> step(Bytes in, MutableBytes out, bool first) = 0;

  std::string name_;
  std::string_view format_;
  Buffer input_;
  std::size_t at_ = 0;
  bool full_ = false;  ///< the last step filled its output, and may have more
  bool complete_ = false;
};

}  // namespace spool

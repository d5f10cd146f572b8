#pragma once
/// Remembers a regular file as the first pass of `spool produce` found it, so that the load notices
/// if it is about to store other bytes than those that were checked. The file may grow.
///
/// While the file keeps its size and times, a check costs one fstat(). Otherwise checksums decide.
/// They cover all of a small file. The first pass may skip most of a large one, so they cover only
/// samples of that, and it also counts as changed if it was written without growing.

#include <cstdint>
#include <vector>

#include "engine/sources/files/file_text.h"

namespace spool {

class CheckedFile {
 public:
  /// Reads the file without moving its position. An unreadable file has no checksums.
  explicit CheckedFile(int fd);

  [[nodiscard]] std::uint64_t inode() const { return version_.id.inode; }
  [[nodiscard]] std::int64_t size() const { return version_.size; }
  /// Returns whether the file at `fd` still has the remembered bytes, both among the `fresh_bytes`
  /// before its position and after them. Call it after each read.
  [[nodiscard]] bool is_intact(int fd, std::int64_t fresh_bytes);

 private:
  struct Sample {
    std::int64_t at = 0;
    TextChecksum text;
  };
  [[nodiscard]] bool is_sampled() const;

  FileVersion version_;
  std::vector<Sample> samples_;  ///< They are in the order of the file, and the last ends with it.
  bool has_compared_all_ = false;
};

}  // namespace spool

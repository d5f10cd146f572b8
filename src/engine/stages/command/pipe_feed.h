#pragma once
/// Buffers the text for one run of --pipe without --batch, and writes it to the command's standard
/// input as fast as the command reads. PipeRunner makes one PipeFeed for each run.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/child_processes/process.h"
#include "io/unique_fd.h"

namespace spool {

/// Text that has been written is normally dropped. If the run may be retried, all text is retained
/// instead, so that it can be written again. The class is not thread-safe, and never waits for the
/// command.
class PipeFeed {
 public:
  /// With `retry_dir`, the text is retained for a retry, and must all be added before the first
  /// write_to(). Retained text moves to an unnamed file in that folder, 256 KiB at a time.
  explicit PipeFeed(std::optional<std::string> retry_dir) : retry_dir_(std::move(retry_dir)) {}

  /// Appends text. If `command` is not null, 32 KiB or more of text goes straight to its pipe, as
  /// far as there is room. Fails if the file in `retry_dir` cannot be created or written.
  [[nodiscard]] Result<void> add(std::string_view text, Process* command);
  /// Returns whether more text should be added, which is so while less than 64 KiB is waiting.
  /// There is always room for text that is retained.
  [[nodiscard]] bool has_room() const {
    return retry_dir_ || tail_.size() - tail_sent_ < kWaitingMax / 4;
  }
  /// Writes as much as the command's pipe takes now. Fails only if the file cannot be read.
  [[nodiscard]] Result<void> write_to(Process& command);
  /// Returns how many bytes the command has not been given yet.
  [[nodiscard]] std::int64_t unwritten() const {
    return spilled_ - spill_sent_ + static_cast<std::int64_t>(tail_.size() - tail_sent_);
  }
  /// Makes write_to() start at the beginning again, for a retry. It requires `retry_dir`.
  void rewind();

 private:
  static constexpr std::size_t kWaitingMax = std::size_t{256} << 10;

  const std::optional<std::string> retry_dir_;
  UniqueFd spill_;  ///< This file holds the beginning of the retained text, if that is long.
  std::int64_t spilled_ = 0;     ///< This is the size of the file.
  std::int64_t spill_sent_ = 0;  ///< The command has been given so many bytes of the file.
  Buffer spill_piece_;           ///< It holds a part of the file, from `spill_sent_` on.
  Buffer tail_;                  ///< It holds the text that follows the file.
  std::size_t tail_sent_ = 0;    ///< The command has been given so many bytes of `tail_`.
};

}  // namespace spool

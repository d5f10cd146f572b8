#pragma once
/// The text for one run of --pipe, on its way to the command.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/programs/process.h"
#include "io/unique_fd.h"

namespace spool {

/// Not thread-safe.
class PipeFeed {
 public:
  /// With `keep_in`, the text is kept for another attempt, beyond a limit in a file in that folder.
  /// All of it must then be added before the first write_to().
  explicit PipeFeed(std::optional<std::string> keep_in) : keep_in_(std::move(keep_in)) {}

  /// A large block goes straight to `command`, if there is one, as far as its pipe has room.
  [[nodiscard]] Result<void> add(std::string_view text, Process* command);
  [[nodiscard]] bool has_room() const {
    return keep_in_ || last_.size() - written_ < kWaitingMax / 4;
  }
  /// Does not block.
  [[nodiscard]] Result<void> write_to(Process& command);
  [[nodiscard]] std::int64_t unwritten() const {
    return spilled_ - spill_written_ + static_cast<std::int64_t>(last_.size() - written_);
  }
  /// For kept text: starts at the beginning again.
  void rewind();

 private:
  static constexpr std::size_t kWaitingMax = std::size_t{256} << 10;

  const std::optional<std::string> keep_in_;
  UniqueFd spill_;
  std::int64_t spilled_ = 0;
  std::int64_t spill_written_ = 0;
  Buffer piece_;  ///< of the file, from `spill_written_` on
  Buffer last_;   ///< follows the file
  std::size_t written_ = 0;
};

}  // namespace spool

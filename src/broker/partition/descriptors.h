#pragma once
/// How many files this process may still open. A partition that is written to has three open, and
/// those that were used longest ago can do without, so that there may be more partitions than
/// descriptors.

#include <atomic>
#include <functional>
#include <mutex>

#include "base/result.h"

namespace spool::broker {

/// Thread-safe.
class Descriptors {
 public:
  /// `close` gives some of those that nobody needs now back, or all; it may wait for the disk, and
  /// must not open() here.
  explicit Descriptors(std::function<void(bool all)> close);

  /// Whether there are few left. To be asked for each use that may open a file, or keep one open.
  [[nodiscard]] bool few();
  /// Closes some where there are few left. With nothing held, as what follows.
  void make_room();
  /// Calls `open`, which opens files, when there is room; once more where there was not enough.
  [[nodiscard]] Result<void> open(const std::function<Result<void>()>& open);

  /// Clients' descriptors are below this one, so that they leave some for files.
  [[nodiscard]] int end_of_clients() const { return max_ - kept_ / 2; }

 private:
  [[nodiscard]] bool count();

  const std::function<void(bool all)> close_;
  int max_ = 0;               ///< how many may be open
  int kept_ = 0;              ///< fewer free ones are few
  std::atomic<int> uses_{0};  ///< that may come before they are counted again
  std::atomic<bool> few_{false};
  std::mutex mutex_;  ///< one closes at a time
};

}  // namespace spool::broker

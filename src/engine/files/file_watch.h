#pragma once
/// Tells a follower which files were written to, and when all files must be looked at again. With
/// many files such a look is costly, so it gets a bounded share of the time.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/files/file_finder.h"
#include "io/watch.h"

namespace spool {

/// Times are those of the steady clock.
class FileWatch {
 public:
  FileWatch(const FileFinder& finder, bool follow) : finder_(finder), watcher_(follow) {}

  /// After a look at all files, which began at that time.
  void looked(std::int64_t began_ms);
  [[nodiscard]] std::int64_t look_ms() const { return look_ms_; }
  /// Readable when take_written() has news.
  [[nodiscard]] int fd() const { return watcher_.fd(); }
  /// The next look at all files is no earlier than this,
  [[nodiscard]] std::int64_t rested_ms() const;
  /// and no later than this, because not every file system reports changes.
  [[nodiscard]] std::int64_t due_ms() const;
  /// The real paths of the files that were written to. nullopt if more than that may have happened.
  [[nodiscard]] std::optional<std::set<std::string>> take_written();

 private:
  const FileFinder& finder_;
  Watcher watcher_;
  std::vector<std::string> folders_;  ///< by token
  bool covered_ = false;              ///< all were watched before the last look began
  std::int64_t looked_ms_ = 0;
  std::int64_t last_look_ms_ = 0;
  std::int64_t look_ms_ = 0;  ///< how long a look takes
};

}  // namespace spool

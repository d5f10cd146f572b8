#pragma once
/// Tells `spool produce -f` which input files were written to, and when it must scan for all files
/// again. FileLoader waits on it between its passes. It watches the FileFinder's folders with
/// inotify. A scan of many files is costly, so scans get a bounded share of the time.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/sources/files/file_finder.h"
#include "io/watch.h"

namespace spool {

/// Call on_scan() after each full scan. Then wait until fd() is readable or latest_scan_ms() has
/// come, and ask take_written() what to read. It is for one thread, and its times are on the steady
/// clock.
class FileWatch {
 public:
  /// Borrows `finder`. Without `follow` it watches nothing, and only times the scans.
  FileWatch(const FileFinder& finder, bool follow) : finder_(finder), watcher_(follow) {}

  /// Records the duration of the full scan that began at `began_ms` and has just ended, and watches
  /// the folders that the scan depended on.
  void on_scan(std::int64_t began_ms);
  /// Returns how long a scan takes. That is the shorter of the last two durations, because one may
  /// include a time in which the process was suspended.
  [[nodiscard]] std::int64_t scan_ms() const { return scan_ms_; }
  /// Returns a descriptor that is readable when take_written() has news, or -1 without inotify.
  [[nodiscard]] int fd() const { return watcher_.fd(); }
  /// Returns the earliest time for the next scan, which leaves a rest of four times scan_ms().
  [[nodiscard]] std::int64_t earliest_scan_ms() const;
  /// Returns when a scan is due even without an event, because not every file system reports
  /// changes:
  /// - Normally, 1 to 60 seconds after the last scan, depending on scan_ms().
  /// - If a folder was not watched during the last scan, 200 ms after that scan, but not before
  ///   earliest_scan_ms().
  [[nodiscard]] std::int64_t latest_scan_ms() const;
  /// Returns the real paths of the files that were written to since the last call, except the job's
  /// own state files. Returns nullopt if a full scan is needed: another event has occurred, such as
  /// a rename or a new file, or a scan is due, or there is no inotify.
  [[nodiscard]] std::optional<std::set<std::string>> take_written();

 private:
  const FileFinder& finder_;
  Watcher watcher_;
  std::vector<std::string> folders_;  ///< The index is the folder's token in `watcher_`.
  bool covered_ = false;              ///< All folders were watched before the last scan began.
  std::int64_t scan_ended_ms_ = 0;
  std::int64_t last_scan_ms_ = 0;  ///< The last scan took this long.
  std::int64_t scan_ms_ = 0;
};

}  // namespace spool

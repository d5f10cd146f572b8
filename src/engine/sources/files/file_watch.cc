#include "engine/sources/files/file_watch.h"

#include <algorithm>

#include "base/clock.h"
#include "engine/sources/files/file_names.h"

namespace spool {
namespace {

/// These are the intervals between scans: without inotify, and the least and the most with it.
constexpr std::int64_t kScanPolledMs = 200;
constexpr std::int64_t kScanIdleMs = 1000;
constexpr std::int64_t kScanIdleMaxMs = 60'000;
/// A scan is followed by a rest of this many times its length: while files come and go, and
/// otherwise.
constexpr std::int64_t kBusyScanShare = 4;
constexpr std::int64_t kIdleScanShare = 500;

}  // namespace

void FileWatch::on_scan(std::int64_t began_ms) {
  scan_ended_ms_ = steady_ms();
  // One scan may seem long because the process was stopped meanwhile.
  const std::int64_t took = scan_ended_ms_ - began_ms;
  scan_ms_ = std::min(took, std::exchange(last_scan_ms_, took));
  if (fd() < 0) return;
  const std::size_t before = watcher_.watches();
  bool watched = true;
  folders_.clear();
  for (const std::string& folder : finder_.folders()) {
    watched = watcher_.add(folder, static_cast<int>(folders_.size())) && watched;
    folders_.push_back(folder);
  }
  // What happened before a folder was watched is found by the next scan.
  covered_ = watched && watcher_.watches() == before;
}

std::int64_t FileWatch::earliest_scan_ms() const {
  return scan_ended_ms_ + scan_ms_ * kBusyScanShare;
}

std::int64_t FileWatch::latest_scan_ms() const {
  if (!covered_) return std::max(earliest_scan_ms(), scan_ended_ms_ + kScanPolledMs);
  return scan_ended_ms_ + std::clamp(scan_ms_ * kIdleScanShare, kScanIdleMs, kScanIdleMaxMs);
}

std::optional<std::set<std::string>> FileWatch::take_written() {
  if (fd() < 0) return std::nullopt;
  bool more = false;
  std::set<std::string> out;
  std::map<std::size_t, std::string> real_folders;
  for (const Watcher::Event& event : watcher_.drain_events(more)) {
    const auto token = static_cast<std::size_t>(event.token);
    if (token >= folders_.size()) continue;  // That folder no longer matters.
    std::string& folder = real_folders[token];
    if (folder.empty()) folder = real_name(folders_[token]);
    if (!folder.ends_with('/')) folder += '/';
    if (finder_.is_state(folder + event.name)) continue;
    more = more || !event.written;
    out.insert(folder + event.name);
  }
  if (more || steady_ms() >= latest_scan_ms()) return std::nullopt;
  return out;
}

}  // namespace spool

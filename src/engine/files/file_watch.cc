#include "engine/files/file_watch.h"

#include <algorithm>

#include "base/clock.h"
#include "engine/files/file_names.h"

namespace spool {
namespace {

/// Between looks: without inotify, and at least and at most with it.
constexpr std::int64_t kLookPolledMs = 200;
constexpr std::int64_t kLookIdleMs = 1000;
constexpr std::int64_t kLookIdleMaxMs = 60'000;
/// Looks may take this fraction of the time: while files come and go, and otherwise.
constexpr std::int64_t kBusyLookShare = 4;
constexpr std::int64_t kIdleLookShare = 500;

}  // namespace

void FileWatch::looked(std::int64_t began_ms) {
  looked_ms_ = steady_ms();
  // One look may seem long because the process was stopped meanwhile.
  const std::int64_t took = looked_ms_ - began_ms;
  look_ms_ = std::min(took, std::exchange(last_look_ms_, took));
  if (fd() < 0) return;
  const std::size_t before = watcher_.watches();
  bool watched = true;
  folders_.clear();
  for (const std::string& folder : finder_.folders()) {
    watched = watcher_.add(folder, static_cast<int>(folders_.size())) && watched;
    folders_.push_back(folder);
  }
  // What happened before a folder was watched is found by the next look.
  covered_ = watched && watcher_.watches() == before;
}

std::int64_t FileWatch::rested_ms() const {
  return looked_ms_ + look_ms_ * kBusyLookShare;
}

std::int64_t FileWatch::due_ms() const {
  if (!covered_) return std::max(rested_ms(), looked_ms_ + kLookPolledMs);
  return looked_ms_ + std::clamp(look_ms_ * kIdleLookShare, kLookIdleMs, kLookIdleMaxMs);
}

std::optional<std::set<std::string>> FileWatch::take_written() {
  if (fd() < 0) return std::nullopt;
  bool more = false;
  std::set<std::string> out;
  std::map<std::size_t, std::string> real_folders;
  for (const Watcher::Event& event : watcher_.drain_events(more)) {
    const auto token = static_cast<std::size_t>(event.token);
    if (token >= folders_.size()) continue;  // of a folder that no longer matters
    std::string& folder = real_folders[token];
    if (folder.empty()) folder = real_name(folders_[token]);
    if (!folder.ends_with('/')) folder += '/';
    if (finder_.is_state(folder + event.name)) continue;
    more = more || !event.written;
    out.insert(folder + event.name);
  }
  if (more || steady_ms() >= due_ms()) return std::nullopt;
  return out;
}

}  // namespace spool

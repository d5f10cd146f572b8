#include "io/watch.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <set>
#include <sys/inotify.h>
#include <system_error>
#include <unistd.h>

#include "base/clock.h"

namespace spool {

namespace {

constexpr std::uint32_t kEvents =
    IN_MODIFY | IN_CREATE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_MOVE_SELF | IN_DELETE_SELF;

}  // namespace

Watcher::Watcher(bool enabled) {
  if (!enabled) {
    problem_ = "the file system does not report changes made by other hosts";
    return;
  }
  if (time_is_simulated()) return;
  fd_ = ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
  if (fd_ < 0) problem_ = "inotify: " + std::generic_category().message(errno);
}

Watcher::~Watcher() {
  if (fd_ >= 0) ::close(fd_);
}

bool Watcher::add(const std::string& folder, int token) {
  return add_watch(folder, kEvents | IN_ONLYDIR, token);
}

bool Watcher::add_file(const std::string& path, int token) {
  return add_watch(path, IN_MODIFY | IN_CLOSE_WRITE, token);
}

bool Watcher::add_watch(const std::string& path, std::uint32_t events, int token) {
  if (fd_ < 0) return false;
  const int watch = ::inotify_add_watch(fd_, path.c_str(), events);
  if (watch < 0) {
    if (errno != ENOENT) problem_ = "inotify: " + std::generic_category().message(errno);
    return false;
  }
  tokens_[watch] = token;
  return true;
}

std::vector<int> Watcher::drain(bool& all) {
  std::set<int> out;
  for (const Event& event : drain_events(all))
    out.insert(event.token);
  return {out.begin(), out.end()};
}

std::vector<Watcher::Event> Watcher::drain_events(bool& all) {
  all = false;
  std::vector<Event> out;
  alignas(inotify_event) std::array<char, 16384> raw{};
  for (;;) {
    const ssize_t n = ::read(fd_, raw.data(), raw.size());
    if (n <= 0) break;
    for (std::size_t at = 0; at < static_cast<std::size_t>(n);) {
      inotify_event event{};
      std::memcpy(&event, raw.data() + at, sizeof event);
      const char* const name = event.len > 0 ? raw.data() + at + sizeof event : "";
      at += sizeof event + event.len;
      if ((event.mask & IN_Q_OVERFLOW) != 0) all = true;
      const auto known = tokens_.find(event.wd);
      if (known == tokens_.end()) continue;
      out.push_back({known->second, name, (event.mask & IN_MODIFY) != 0});
      if ((event.mask & IN_IGNORED) != 0) tokens_.erase(known);
    }
  }
  return out;
}

}  // namespace spool

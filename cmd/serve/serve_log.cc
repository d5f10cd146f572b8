#include "serve/serve_log.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstring>
#include <ctime>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/printable.h"
#include "base/time_text.h"
#include "cli/context.h"

namespace spool {

namespace {

constexpr int kLinesPerSecond = 50;
/// What is tried again and again fails as often: it is said once, and again after so long without.
constexpr std::int64_t kQuietMs = 60'000;
constexpr std::size_t kToldMax = 1000;

std::string_view level_name(broker::LogLevel level) {
  switch (level) {
    case broker::LogLevel::kInfo:
      return "info";
    case broker::LogLevel::kWarn:
    case broker::LogLevel::kLoss:
      return "warn";
    case broker::LogLevel::kError:
      return "error";
  }
  return "error";
}

std::string now() {
  using namespace std::chrono;
  const auto ms = duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
  return fmt::format("{}.{:03}Z", utc_time_text("{:%FT%T}", TimestampMs(ms)), ms % 1000);
}

/// In double quotes, with what would end them or the line, and what is not UTF-8, escaped.
std::string logfmt_value(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (c == '\n') {
      out += "\\n";
    } else {
      out += c;
    }
  }
  return printable(out) + '"';
}

/// When it was said last, or would have been again.
std::int64_t& told_ms(std::string_view text, std::int64_t now_ms) {
  static std::map<std::string, std::int64_t, std::less<>> told;
  const auto old = [now_ms](const auto& entry) { return now_ms - entry.second > kQuietMs; };
  if (told.size() >= kToldMax) std::erase_if(told, old);
  if (told.size() >= kToldMax) told.clear();
  return told.try_emplace(std::string(text), now_ms - kQuietMs - 1).first->second;
}

}  // namespace

void log_line(broker::LogLevel level, std::string_view text) {
  static std::mutex mutex;
  static std::int64_t second = 0;  // these three need the mutex, as what was told does
  static int lines = 0;
  static int left_out = 0;
  const auto write = [](broker::LogLevel l, std::string_view t) {
    (void)write_all(STDERR_FILENO, fmt::format("time={} level={} msg={}\n", now(), level_name(l),
                                               logfmt_value(t)));
  };
  const std::lock_guard guard(mutex);
  const std::int64_t now_ms = steady_ms();
  if (const std::int64_t s = now_ms / 1000; s != second) {
    if (left_out > 0)
      write(broker::LogLevel::kWarn, fmt::format("{} log messages were dropped", left_out));
    second = s;
    lines = left_out = 0;
  }
  std::int64_t* const told = level == broker::LogLevel::kInfo ? nullptr : &told_ms(text, now_ms);
  if (told != nullptr && now_ms - *told <= kQuietMs) {
    *told = now_ms;
    return;
  }
  // A client that does the same wrong thing in a loop must not fill the disk.
  if (lines >= kLinesPerSecond && level < broker::LogLevel::kLoss) {
    ++left_out;
    return;
  }
  ++lines;
  if (told != nullptr) *told = now_ms;
  write(level, text);
}

void notify_manager(const std::string& state) {
  const auto path = environment("NOTIFY_SOCKET");
  sockaddr_un address{};
  if (!path || path->size() >= sizeof address.sun_path) return;
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, path->data(), path->size());
  if (path->front() == '@') address.sun_path[0] = '\0';  // of no file system
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return;
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path->size());
  (void)::sendto(fd, state.data(), state.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), size);
  ::close(fd);
}

}  // namespace spool

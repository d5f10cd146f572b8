#include "cli/child.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "cli/context.h"

extern char** environ;

namespace spool {

namespace {

constexpr int kPollMs = 50;
constexpr int kUnknownStatus = 127;

}  // namespace

Result<int> spawn(const std::vector<std::string>& words, int input, int output) {
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawnattr_init(&attributes);
  if (input >= 0) ::posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
  if (output >= 0) ::posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  sigset_t usual;
  sigset_t none;
  sigemptyset(&usual);
  sigaddset(&usual, SIGPIPE);
  sigaddset(&usual, SIGXFSZ);
  sigemptyset(&none);
  ::posix_spawnattr_setsigdefault(&attributes, &usual);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
  std::vector<std::string> copy = words;
  std::vector<char*> argv;
  for (std::string& word : copy)
    argv.push_back(word.data());
  argv.push_back(nullptr);
  pid_t pid = -1;
  const int problem =
      ::posix_spawnp(&pid, argv.front(), &actions, &attributes, argv.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  if (problem != 0) return fail(Error{Errc::kIo, problem, "cannot start '" + words.front() + "'"});
  return static_cast<int>(pid);
}

std::optional<int> end_status(int pid) {
  int status = 0;
  const pid_t got = ::waitpid(pid, &status, WNOHANG);
  if (got == 0 || (got < 0 && errno == EINTR)) return std::nullopt;
  if (got < 0) return kUnknownStatus;
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

Result<void> InputCommand::start(const std::vector<std::string>& words) {
  std::array<int, 2> ends{-1, -1};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return fail(system_error(errno, "cannot make a pipe"));
  const auto pid = spawn(words, -1, ends[1]);
  ::close(ends[1]);
  if (pid) ::dup2(ends[0], STDIN_FILENO);
  ::close(ends[0]);
  if (!pid) return fail(pid.error());
  pid_ = *pid;
  name_ = words.front();
  return {};
}

/// Its status; nothing when `gives_up` comes first.
std::optional<int> InputCommand::wait(const std::function<bool()>& gives_up) {
  // Who still writes learns that nobody reads.
  if (const int nothing = ::open("/dev/null", O_RDONLY | O_CLOEXEC); nothing >= 0) {
    ::dup2(nothing, STDIN_FILENO);
    ::close(nothing);
  }
  pollfd ended{static_cast<int>(::syscall(SYS_pidfd_open, pid_, 0)), POLLIN, 0};
  std::optional<int> status;
  while (!(status = end_status(pid_)) && !gives_up())
    (void)::poll(&ended, 1, kPollMs);
  if (ended.fd >= 0) ::close(ended.fd);
  if (status) pid_ = -1;
  return status;
}

Result<void> InputCommand::succeed(bool enough, std::optional<std::int64_t> timeout_ms) {
  if (pid_ < 0) return {};
  const std::int64_t since = steady_ms();
  const auto ended = wait(
      [&] { return pending_signal() != 0 || (timeout_ms && steady_ms() - since >= *timeout_ms); });
  stop();
  if (!ended && pending_signal() == 0)
    return fail(Errc::kTimeout, fmt::format("'{}' does not end", name_));
  const int status = ended && pending_signal() == 0 ? *ended : 128 + pending_signal();
  if (status == 0 || (enough && status == 128 + SIGPIPE)) return {};
  return fail(Errc::kCancelled, fmt::format("'{}' ended with status {}", name_, status));
}

void InputCommand::stop() {
  if (pid_ < 0) return;
  ::kill(pid_, SIGTERM);
  const std::int64_t since = steady_ms();
  (void)wait([&] { return steady_ms() - since >= kSignalGraceMs; });
  pid_ = -1;
}

}  // namespace spool

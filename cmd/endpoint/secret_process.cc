#include "endpoint/secret_process.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <deque>
#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>
#include <vector>

#include <fmt/format.h>

#include "base/clock.h"
#include "cli/context.h"
#include "runtime/child.h"

namespace spool {
namespace {

constexpr std::size_t kSecretBytesMax = std::size_t{1} << 20;
constexpr int kSecretTickMs = 10;

/// If spool dies, descriptor 3 ends without a line, and the command's process group is killed.
constexpr const char* kGuardedShell =
    R"((read -r _ <&3 || kill -9 0) >/dev/null 2>&1 & exec sh -c "$1" 3<&-)";

/// 0, or an errno.
int spawn_secret_shell(const std::string& command, const net::SecretVariables& variables,
                       int output, int lifeline, pid_t& pid) {
  std::vector<char*> entries;
  for (char** entry = environ; *entry != nullptr; ++entry)
    if (!variables.contains({*entry, std::strcspn(*entry, "=")})) entries.push_back(*entry);
  std::deque<std::string> added;
  for (const auto& [name, value] : variables)
    entries.push_back(added.emplace_back(fmt::format("{}={}", name, value)).data());
  entries.push_back(nullptr);

  const int null = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  if (null < 0) return errno;
  const auto started =
      spawn({"sh", "-c", kGuardedShell, "sh", command}, {.standard = {null, output, -1},
                                                         .new_group = true,
                                                         .environment = entries.data(),
                                                         .extra = lifeline,
                                                         .path = "/bin/sh"});
  ::close(null);
  pid = started.value_or(0);
  return started ? 0 : started.error().sys_errno;
}

/// Does not wait for the pipe to close: a daemon that the command starts may keep it open.
Result<int> collect_output(pid_t pid, int input, std::int64_t timeout_ms,
                           const std::function<bool()>& give_up, std::string& out) {
  const std::int64_t end = steady_ms() + timeout_ms;
  for (pollfd pipe{input, POLLIN, 0};; (void)::poll(&pipe, 1, kSecretTickMs)) {
    int status = 0;
    const pid_t ended = ::waitpid(pid, &status, WNOHANG);
    std::array<char, 4096> piece{};
    ssize_t n = 0;
    while (out.size() <= kSecretBytesMax && (n = ::read(input, piece.data(), piece.size())) > 0)
      out.append(piece.data(), static_cast<std::size_t>(n));
    if (n == 0) pipe.fd = -1;
    if (ended != 0) return status;
    if (out.size() > kSecretBytesMax) return fail(Errc::kUnreachable, "printed more than 1 MiB");
    if (give_up && give_up()) return fail(Errc::kCancelled, "was cancelled");
    if (steady_ms() >= end)
      return fail(Errc::kUnreachable, fmt::format("did not finish within {} ms", timeout_ms));
  }
}

}  // namespace

Result<std::string> run_secret_process(const std::string& command,
                                       const net::SecretVariables& variables,
                                       std::int64_t timeout_ms,
                                       const std::function<bool()>& give_up) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(system_error(errno, "could not be started"));
  std::array<int, 2> lifeline{-1, -1};
  pid_t pid = 0;
  const int problem = ::pipe2(lifeline.data(), O_CLOEXEC) != 0
                          ? errno
                          : spawn_secret_shell(command, variables, ends[1], lifeline[0], pid);
  ::close(ends[1]);
  (void)::fcntl(ends[0], F_SETFL, O_NONBLOCK);
  std::string out;
  const auto status = problem == 0 ? collect_output(pid, ends[0], timeout_ms, give_up, out)
                                   : fail(system_error(problem, "could not be started"));
  (void)write_all(lifeline[1], "\n");
  for (const int fd : {ends[0], lifeline[0], lifeline[1]})
    ::close(fd);
  if (problem == 0 && !status) {
    ::kill(-pid, SIGKILL);
    while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  TRY(status);
  if (WIFSIGNALED(*status))
    return fail(Errc::kUnreachable, fmt::format("was killed by signal {}", WTERMSIG(*status)));
  if (WEXITSTATUS(*status) != 0)
    return fail(Errc::kUnreachable, fmt::format("exited with status {}", WEXITSTATUS(*status)));
  return out;
}

}  // namespace spool

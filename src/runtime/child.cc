#include "runtime/child.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"

namespace spool {

namespace {

constexpr int kUnknownStatus = 127;

rlim_t original_file_limit = RLIM_INFINITY;
std::optional<std::set<int>> inherited_descriptors;

// The headers of Linux 4.18 lack these numbers, which x86-64 and arm64 share.
constexpr long kSysPidfdOpen = 434;
constexpr long kSysCloseRange = 436;

/// False without /proc. Allocates nothing, so the child of a vfork() may call it.
bool for_each_descriptor(const auto& visit) {
  const int dir = ::open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return false;
  alignas(dirent64) std::array<char, 4096> entries{};
  for (long size = 0; (size = ::syscall(SYS_getdents64, dir, entries.data(), entries.size())) > 0;)
    for (long at = 0; at < size;) {
      const auto* const entry = static_cast<dirent64*>(static_cast<void*>(entries.data() + at));
      if (const int fd = std::atoi(entry->d_name); entry->d_name[0] != '.' && fd != dir) visit(fd);
      at += entry->d_reclen;
    }
  ::close(dir);
  return true;
}

/// Replaces the child of a vfork(), whose signals are blocked, or sets `problem` and exits.
/// posix_spawn() cannot set a limit, and lowering ours would fail opens in other threads.
[[noreturn]] void exec_child(char* const* argv, const SpawnOptions& options,
                             volatile int& problem) {
  if (options.new_group) ::setpgid(0, 0);
  for (int fd = 0; const int given : options.standard) {
    if (given >= 0) ::dup2(given, fd);
    ++fd;
  }
  if (options.extra >= 0) ::fcntl(::dup2(options.extra, options.extra_as), F_SETFD, 0);
  const auto close_but_extra = [&](unsigned first, unsigned last) {
    const auto extra = static_cast<unsigned>(options.extra_as);
    if (options.extra < 0 || extra < first || extra > last) return close_descriptors(first, last);
    if (extra > first) close_descriptors(first, extra - 1);
    if (extra < last) close_descriptors(extra + 1, last);
  };
  unsigned from = STDERR_FILENO + 1;
  if (options.detached) {
    ::setsid();
    close_but_extra(from, ~0U);
  } else if (inherited_descriptors) {
    for (const int fd : *inherited_descriptors) {
      const auto kept = static_cast<unsigned>(fd);
      if (kept < from) continue;
      if (kept > from) close_but_extra(from, kept - 1);
      from = kept + 1;
    }
    close_but_extra(from, ~0U);
  }
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = std::min(limit.rlim_cur, original_file_limit);
  ::setrlimit(RLIMIT_NOFILE, &limit);
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction action{};
    if (::sigaction(number, nullptr, &action) == 0 && action.sa_handler != SIG_DFL &&
        (action.sa_handler != SIG_IGN || options.detached || number == SIGPIPE ||
         number == SIGXFSZ))
      ::signal(number, SIG_DFL);
  }
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::execvpe(options.path != nullptr ? options.path : argv[0], argv,
            options.environment != nullptr ? options.environment : environ);
  problem = errno;
  ::_exit(kUnknownStatus);
}

[[gnu::noinline]] pid_t fork_and_exec(char* const* argv, const SpawnOptions& options,
                                      volatile int& problem) {
  const pid_t pid = ::vfork();
  if (pid == 0) exec_child(argv, options, problem);
  if (pid < 0) problem = errno;
  return pid;
}

}  // namespace

std::optional<std::string> environment(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nobody calls setenv
  if (value == nullptr || *value == '\0') return std::nullopt;
  return std::string(value);
}

void raise_file_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= limit.rlim_max) return;
  original_file_limit = std::exchange(limit.rlim_cur, limit.rlim_max);
  (void)::setrlimit(RLIMIT_NOFILE, &limit);  // if it fails, a later open reports the limit
}

int spare_descriptor() {
  int fd = 19;
  while (inherited_descriptors && inherited_descriptors->contains(fd))
    ++fd;
  return fd;
}

std::optional<std::set<int>> open_descriptors() {
  std::set<int> out;
  if (!for_each_descriptor([&](int fd) { out.insert(fd); })) return std::nullopt;
  return out;
}

void close_descriptors(unsigned first, unsigned last) {
  if (::syscall(kSysCloseRange, first, last, 0) == 0) return;
  for_each_descriptor([&](int fd) {  // before Linux 5.9
    if (std::cmp_greater_equal(fd, first) && std::cmp_less_equal(fd, last)) ::close(fd);
  });
}

int open_pid_fd(int pid) {
  return static_cast<int>(::syscall(kSysPidfdOpen, pid, 0));
}

void note_inherited_descriptors() {
  inherited_descriptors = open_descriptors();
}

ProcessWatch::ProcessWatch(int pid) : pid_(pid), fd_(open_pid_fd(pid)) {}

ProcessWatch::~ProcessWatch() {
  if (fd_ >= 0) ::close(fd_);
}

bool ProcessWatch::ended() const {
  pollfd exited{fd_, POLLIN, 0};
  return fd_ >= 0 ? ::poll(&exited, 1, 0) > 0 : ::kill(pid_, 0) != 0 && errno == ESRCH;
}

Result<int> spawn(const std::vector<std::string>& words, const SpawnOptions& options) {
  std::vector<std::string> copy = words;
  std::vector<char*> argv;
  for (std::string& word : copy)
    argv.push_back(word.data());
  argv.push_back(nullptr);
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  volatile int problem = 0;
  const pid_t pid = fork_and_exec(argv.data(), options, problem);
  if (pid > 0 && problem != 0) ::waitpid(pid, nullptr, 0);
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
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
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(system_error(errno, "cannot create a pipe"));
  const auto pid = spawn(words, {{-1, ends[1], -1}});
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
  const ProcessWatch process(pid_);
  pollfd ended{process.fd(), POLLIN, 0};
  std::optional<int> status;
  while (!(status = end_status(pid_)) && !gives_up())
    (void)::poll(&ended, 1, ProcessWatch::kPollMs);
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
    return fail(Errc::kTimeout, fmt::format("'{}' did not exit", name_));
  const int status = ended && pending_signal() == 0 ? *ended : 128 + pending_signal();
  if (status == 0 || (enough && status == 128 + SIGPIPE)) return {};
  return fail(Errc::kCancelled, fmt::format("'{}' exited with status {}", name_, status));
}

void InputCommand::stop() {
  if (pid_ < 0) return;
  ::kill(pid_, SIGTERM);
  const std::int64_t since = steady_ms();
  (void)wait([&] { return steady_ms() - since >= kSignalGraceMs; });
  pid_ = -1;
}

}  // namespace spool

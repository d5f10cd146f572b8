#include "consume/exec.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <utility>

#include "backend/signals.h"
#include "cli/child.h"
#include "cli/context.h"
#include "io/nameless_file.h"

namespace spool {

namespace {

/// Between SIGTERM and SIGKILL for a command that has timed out.
constexpr std::int64_t kExecKillAfterMs = 1000;

void close_fd(int& fd) {
  if (fd >= 0) ::close(fd);
  fd = -1;
}

}  // namespace

ExecPool::~ExecPool() {
  for (Running& r : running_) {
    close_fd(r.input_fd);
    close_fd(r.pid_fd);
    close_fd(r.output_fd);
  }
}

Result<void> ExecPool::start(int lane, std::string_view input) {
  int output = -1;
  if (keep_in_) {
    TRY_ASSIGN(output, open_nameless(*keep_in_));
  }
  std::array<int, 2> ends{-1, -1};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(system_error(errno, "cannot create a pipe"));
  ::fcntl(ends[1], F_SETFL, O_NONBLOCK);  // of our end alone: the command's stays as usual
  const auto pid = spawn({"sh", "-c", command_}, ends[0], output, timeout_ms_.has_value());
  ::close(ends[0]);
  if (!pid) {
    ::close(ends[1]);
    close_fd(output);
    return fail(pid.error());
  }
  Running r;
  r.lane = lane;
  r.started_ms = steady_ms();
  r.pid = *pid;
  r.pid_fd = static_cast<int>(::syscall(SYS_pidfd_open, *pid, 0));
  r.input_fd = ends[1];
  r.output_fd = output;
  r.input = input;
  feed(r);
  running_.push_back(r);
  return {};
}

/// As much as the pipe takes. A command need not read all of its input: its status decides.
void ExecPool::feed(Running& r) {
  while (r.input_fd >= 0 && !r.input.empty()) {
    const ssize_t n = ::write(r.input_fd, r.input.data(), r.input.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) return;
    if (n < 0) break;
    r.input.remove_prefix(static_cast<std::size_t>(n));
  }
  close_fd(r.input_fd);
}

void ExecPool::add_fds(std::vector<pollfd>& fds) const {
  for (const Running& r : running_) {
    if (r.pid_fd >= 0) fds.push_back({r.pid_fd, POLLIN, 0});
    if (r.input_fd >= 0) fds.push_back({r.input_fd, POLLOUT, 0});
  }
}

/// Also sends the signals that are due.
bool ExecPool::has_ended(Running& r) const {
  if (!r.status) r.status = end_status(r.pid);
  if (r.status) close_fd(r.pid_fd);
  const std::int64_t now = steady_ms();
  if (r.timed_out_ms) {
    // The shell's children may outlive it, and must not overlap with the next attempt.
    const bool overdue = now - *r.timed_out_ms >= kExecKillAfterMs;
    const bool group_empty = ::kill(-r.pid, overdue ? SIGKILL : 0) != 0;
    return r.status && (overdue || group_empty);
  }
  if (r.status) return true;
  if (timeout_ms_ && now - r.started_ms >= *timeout_ms_) r.timed_out_ms = now;
  if ((r.timed_out_ms || signal_overdue()) && !std::exchange(r.stopped, true)) {
    ::kill(timeout_ms_ ? -r.pid : r.pid, SIGTERM);
    if (timeout_ms_) ::kill(-r.pid, SIGCONT);  // reading the terminal stops a background group
  }
  return false;
}

std::vector<ExecEnd> ExecPool::step() {
  std::vector<ExecEnd> out;
  for (auto r = running_.begin(); r != running_.end();) {
    feed(*r);
    if (!has_ended(*r)) {
      ++r;
      continue;
    }
    close_fd(r->input_fd);
    const bool timed_out = r->timed_out_ms.has_value();
    out.push_back({r->lane, timed_out, timed_out ? status::kTimeout : *r->status,
                   std::exchange(r->output_fd, -1)});
    r = running_.erase(r);
  }
  return out;
}

}  // namespace spool

#include "consume/exec.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <utility>

#include "backend/signals.h"
#include "cli/child.h"
#include "io/nameless_file.h"

namespace spool {

namespace {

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

bool ExecPool::runs(int lane) const {
  return std::any_of(running_.begin(), running_.end(),
                     [&](const Running& r) { return r.lane == lane; });
}

Result<void> ExecPool::start(int lane, std::string input, Offset first, Offset next) {
  int output = -1;
  if (keep_in_) {
    TRY_ASSIGN(output, open_nameless(*keep_in_));
  }
  std::array<int, 2> ends{-1, -1};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(system_error(errno, "cannot create a pipe"));
  ::fcntl(ends[1], F_SETFL, O_NONBLOCK);  // of our end alone: the command's stays as usual
  const auto pid = spawn({"sh", "-c", command_}, ends[0], output);
  ::close(ends[0]);
  if (!pid) {
    ::close(ends[1]);
    close_fd(output);
    return fail(pid.error());
  }
  Running r;
  r.lane = lane;
  r.first = first;
  r.next = next;
  r.pid = *pid;
  r.pid_fd = static_cast<int>(::syscall(SYS_pidfd_open, *pid, 0));
  r.input_fd = ends[1];
  r.output_fd = output;
  r.input = std::move(input);
  feed(r);
  running_.push_back(std::move(r));
  return {};
}

/// As much as the pipe takes. A command need not read all of its input: its status decides.
void ExecPool::feed(Running& r) {
  while (r.input_fd >= 0 && r.written < r.input.size()) {
    const ssize_t n = ::write(r.input_fd, r.input.data() + r.written, r.input.size() - r.written);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) return;
    if (n < 0) break;
    r.written += static_cast<std::size_t>(n);
  }
  close_fd(r.input_fd);
  std::string().swap(r.input);
}

void ExecPool::add_fds(std::vector<pollfd>& fds) const {
  for (const Running& r : running_) {
    if (r.pid_fd >= 0) fds.push_back({r.pid_fd, POLLIN, 0});
    if (r.input_fd >= 0) fds.push_back({r.input_fd, POLLOUT, 0});
  }
}

std::vector<ExecEnd> ExecPool::step() {
  std::vector<ExecEnd> out;
  for (auto r = running_.begin(); r != running_.end();) {
    feed(*r);
    if (signal_overdue() && !std::exchange(r->stopped, true)) ::kill(r->pid, SIGTERM);
    const auto status = end_status(r->pid);
    if (!status) {
      ++r;
      continue;
    }
    close_fd(r->input_fd);
    close_fd(r->pid_fd);
    out.push_back({r->lane, r->first, r->next, *status, std::exchange(r->output_fd, -1)});
    r = running_.erase(r);
  }
  return out;
}

}  // namespace spool

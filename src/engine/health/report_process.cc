#include "engine/health/report_process.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backend/consumer.h"
#include "base/check.h"
#include "base/signals_blocked.h"

namespace spool {
namespace {

/// An answer begins with one of these bytes. The error's text follows kReportFailed.
constexpr char kReportStored = '+';
constexpr char kReportFailed = '-';

/// Returns one whole message, or an empty text once the other end has closed.
std::string receive_packet(int socket) {
  ssize_t size = -1;
  do {
    size = ::recv(socket, nullptr, 0, MSG_PEEK | MSG_TRUNC);
  } while (size < 0 && errno == EINTR);
  std::string out(static_cast<std::size_t>(std::max<ssize_t>(size, 0)), '\0');
  if (size > 0 && ::recv(socket, out.data(), out.size(), 0) != size) out.clear();
  return out;
}

bool is_readable_within(int fd, std::int64_t ms) {
  for (const std::int64_t end_ms = steady_ms() + ms;;) {
    WaitSet wait;
    wait.add(fd);
    wait.at_most(end_ms - steady_ms());
    wait.wait();
    if (wait.fds.front().revents != 0) return true;
    if (steady_ms() >= end_ms) return false;
  }
}

/// All signals stay blocked: Ctrl-C and a service's SIGTERM reach this process too, and it has yet
/// to report how the job has ended.
[[noreturn]] void serve_reports(int socket, pid_t parent, const ReportProcess::Work& work) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(0);
  ::prctl(PR_SET_NAME, "spool-report");
  // A pipe's other end must see its end of file when the job closes it.
  const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd)
    ::dup2(null, fd);
  for (std::string report; !(report = receive_packet(socket)).empty();) {
    const Result<void> stored = work.store(report);
    const std::string answer =
        stored ? std::string(1, kReportStored) : kReportFailed + stored.error().summary();
    ::send(socket, answer.data(), answer.size(), MSG_NOSIGNAL);
  }
  work.before_exit();
  ::_exit(0);
}

}  // namespace

ReportProcess::ReportProcess(const Work& work) {
  std::array<int, 2> ends{-1, -1};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) == 0) {
    const pid_t parent = ::getpid();
    const SignalsBlocked blocked;
    pid_ = ::fork();
    if (pid_ == 0) {
      ::close(ends[0]);
      serve_reports(ends[1], parent, work);
    }
  }
  if (pid_ < 0) broken_ = system_error(errno, "cannot start a process");
  if (ends[1] >= 0) ::close(ends[1]);
  socket_ = ends[0];
}

ReportProcess::~ReportProcess() {
  // The child is not waited for, since it may be stuck on a disk.
  if (pid_ > 0 && ::waitpid(pid_, nullptr, WNOHANG) == 0) ::kill(pid_, SIGKILL);
  if (socket_ >= 0) ::close(socket_);
}

void ReportProcess::send(const std::string& report) {
  ++unanswered_;
  if (!broken_ && ::send(socket_, report.data(), report.size(), MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
    broken_ = system_error(errno, "cannot reach the process that stores it");
}

std::optional<Result<void>> ReportProcess::await_answer(std::int64_t ms) {
  CHECK(unanswered_ > 0);
  if (!broken_ && !is_readable_within(socket_, ms)) return std::nullopt;
  --unanswered_;
  const std::string answer = broken_ ? "" : receive_packet(socket_);
  if (!broken_ && answer.empty())
    broken_ = Error{Errc::kIo, 0, "the process that stores it has ended"};
  if (broken_) return Result<void>(fail(*broken_));
  if (answer.front() == kReportStored) return Result<void>();
  return Result<void>(fail(Errc::kIo, answer.substr(1)));
}

void ReportProcess::await_exit(std::int64_t ms) {
  if (broken_ || unanswered_ > 0) return;
  ::shutdown(socket_, SHUT_WR);
  // Its end of the socket closes when it exits. Reaping it leaves a container's init no orphan.
  if (is_readable_within(socket_, ms) && ::waitpid(pid_, nullptr, 0) == pid_) pid_ = -1;
}

}  // namespace spool

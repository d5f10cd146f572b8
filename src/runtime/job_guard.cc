#include "runtime/job_guard.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <map>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/text_file.h"
#include "io/posix_fs.h"
#include "io/unique_fd.h"
#include "runtime/child.h"
#include "runtime/status.h"

namespace spool {
namespace {

constexpr int kKillRounds = 20;
constexpr int kKillRoundMs = 50;

/// A message to the guard, with room for one descriptor.
struct GuardMessage {
  explicit GuardMessage(std::string& text) : part{text.data(), text.size()} {
    header.msg_iov = &part;
    header.msg_iovlen = 1;
    header.msg_control = control.data();
    header.msg_controllen = control.size();
  }
  iovec part;
  msghdr header{};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
};

struct GuardedJob {
  JobProcesses processes;
  UniqueFd input;
};

/// Reads spool's messages until the socket closes. Returns the jobs that are still running then.
std::map<std::string, GuardedJob> follow_jobs() {
  std::map<std::string, GuardedJob> jobs;
  for (std::string text(128, '\0');;) {
    GuardMessage message(text);
    const ssize_t n = ::recvmsg(STDIN_FILENO, &message.header, 0);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return jobs;
    std::string_view fields(text.data(), static_cast<std::size_t>(n));
    const std::string id(take_field(fields));
    int pid = 0;
    if (!number(fields, pid)) continue;
    GuardedJob& job = jobs[id];
    if (cmsghdr* const rights = CMSG_FIRSTHDR(&message.header)) {
      int fd = -1;
      std::memcpy(&fd, CMSG_DATA(rights), sizeof fd);
      job.input = UniqueFd(fd);
    }
    if (pid >= 0) job.processes = {id, pid > 0 ? std::set{pid} : std::set<int>(), pid};
    if (pid == JobGuard::kInputClosed) job.input = UniqueFd();
    if (pid == JobGuard::kEnded) jobs.erase(id);
  }
}

/// Returns the parent of each living process of our session, by pid.
std::map<int, int> session_processes() {
  std::map<int, int> parents;
  for (const DirEntry& entry : posix_fs().list("/proc").value_or(std::vector<DirEntry>())) {
    int pid = 0;
    if (!number(entry.name, pid) || pid == ::getpid() || ::getsid(pid) != ::getsid(0)) continue;
    const std::string stat = read_file(posix_fs(), fmt::format("/proc/{}/stat", pid)).value_or("");
    // The name, which may contain anything, is followed by the state and the parent.
    std::string_view fields = std::string_view(stat).substr(stat.rfind(')') + 1);
    (void)take_field(fields);
    int parent = 0;
    if (take_field(fields) != "Z" && number(take_field(fields), parent)) parents[pid] = parent;
  }
  return parents;
}

}  // namespace

bool JobProcesses::signal(int number) {
  const std::map<int, int> parents = session_processes();
  const std::string variable = fmt::format("{}={}", kJobVariable, id) + '\0';
  std::erase_if(pids, [&](int pid) {
    return parents.empty() ? ::kill(pid, 0) != 0 : !parents.contains(pid);
  });
  if (shell > 0) pids.insert(shell);
  for (const auto& [pid, parent] : parents)
    if (read_file(posix_fs(), fmt::format("/proc/{}/environ", pid)).value_or("").find(variable) !=
        std::string::npos)
      pids.insert(pid);
  for (std::size_t known = 0; std::exchange(known, pids.size()) != pids.size();)
    for (const auto& [pid, parent] : parents)
      if (pids.contains(parent)) pids.insert(pid);
  // A process that belongs to another user can be neither ended nor waited for.
  std::erase_if(pids, [&](int pid) { return ::kill(pid, number) != 0; });
  return !pids.empty();
}

void JobProcesses::freeze() {
  for (std::set<int> before; signal(SIGSTOP) && std::exchange(before, pids) != pids;) {
  }
}

JobGuard::~JobGuard() {
  if (fd_ >= 0) ::close(fd_);
  if (pid_ > 0) ::waitpid(pid_, nullptr, 0);
}

Result<void> JobGuard::start() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(system_error(errno, "cannot create a socket pair"));
  // The guard gets its own process group, so that it survives a signal to spool's.
  const auto pid = spawn({"/proc/self/exe", kJobGuardWord}, {{ends[0], ends[0], ends[0]}, true});
  ::close(ends[0]);
  fd_ = ends[1];
  TRY_ASSIGN(pid_, pid);
  return {};
}

void JobGuard::watch(const std::string& id, int pid, int input) const {
  std::string text = fmt::format("{} {}", id, pid);
  GuardMessage message(text);
  cmsghdr* const rights = CMSG_FIRSTHDR(&message.header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(sizeof input);
  std::memcpy(CMSG_DATA(rights), &input, sizeof input);
  if (input < 0) message.header.msg_controllen = 0;
  while (::sendmsg(fd_, &message.header, MSG_NOSIGNAL) < 0 && errno == EINTR) {
  }
}

Result<void> SignalCanary::start() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(system_error(errno, "cannot create a pipe"));
  const auto pid = spawn({"/bin/sh", "-c", "read spool_witness"}, {{ends[0], ends[0], ends[0]}});
  ::close(ends[0]);
  fd_ = ends[1];
  TRY_ASSIGN(pid_, pid);
  return {};
}

bool SignalCanary::was_signalled() {
  if (fd_ >= 0) ::close(std::exchange(fd_, -1));
  if (pid_ <= 0) return signalled_;
  ::kill(pid_, SIGCONT);  // it is stopped with the group, but may not be continued with it
  int status = 0;
  while (::waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  pid_ = -1;
  return signalled_ = WIFSIGNALED(status);
}

void run_job_guard() {
  ::prctl(PR_SET_NAME, "job-guard");
  close_descriptors(STDERR_FILENO + 1);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP})
    std::signal(signal, SIG_IGN);
  raise_file_limit();
  auto jobs = follow_jobs();
  for (const auto& [id, job] : jobs)
    for (const int pid : job.processes.pids)
      ::kill(pid, SIGSTOP);
  // A pipe that still has a reader reveals a process that was only just starting.
  for (int round = 0; round < kKillRounds && !jobs.empty(); ++round) {
    for (auto& [id, job] : jobs)
      job.processes.freeze();
    for (auto& [id, job] : jobs) {
      job.processes.signal(SIGKILL);
      job.processes.shell = 0;
    }
    std::erase_if(jobs, [](const auto& job) {
      pollfd pipe{job.second.input.get(), 0, 0};
      return pipe.fd < 0 || ::poll(&pipe, 1, kKillRoundMs) > 0;
    });
  }
  ::_exit(status::kOk);
}

}  // namespace spool

#include "pipeline/job_guard.h"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <fcntl.h>
#include <map>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/text_file.h"
#include "io/posix_fs.h"
#include "runtime/child.h"
#include "runtime/status.h"

namespace spool {
namespace {

/// The parent of each living process of our session.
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
  const std::string mark = fmt::format("{}={}", kJobVariable, id) + '\0';
  std::erase_if(pids, [&](int pid) {
    return parents.empty() ? ::kill(pid, 0) != 0 : !parents.contains(pid);
  });
  if (shell > 0) pids.insert(shell);
  for (const auto& [pid, parent] : parents)
    if (read_file(posix_fs(), fmt::format("/proc/{}/environ", pid)).value_or("").find(mark) !=
        std::string::npos)
      pids.insert(pid);
  for (std::size_t known = 0; std::exchange(known, pids.size()) != pids.size();)
    for (const auto& [pid, parent] : parents)
      if (pids.contains(parent)) pids.insert(pid);
  // One that belongs to another user can be neither ended nor waited for.
  std::erase_if(pids, [&](int pid) { return ::kill(pid, number) != 0; });
  return !pids.empty();
}

JobGuard::~JobGuard() {
  if (fd_ >= 0) ::close(fd_);
  if (pid_ > 0) ::waitpid(pid_, nullptr, 0);
}

Result<void> JobGuard::start() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(system_error(errno, "cannot create a pipe"));
  // In a group of its own, so that it survives a signal to ours.
  const auto pid = spawn({"/proc/self/exe", kJobGuardWord}, {{ends[0], ends[0], ends[0]}, true});
  ::close(ends[0]);
  fd_ = ends[1];
  TRY_ASSIGN(pid_, pid);
  return {};
}

void JobGuard::watch(const std::string& id, int pid) const {
  const std::string line = fmt::format("{} {}\n", id, pid);
  while (::write(fd_, line.data(), line.size()) < 0 && errno == EINTR) {
  }
}

Result<void> SignalWitness::start() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(system_error(errno, "cannot create a pipe"));
  const auto pid = spawn({"/bin/sh", "-c", "read spool_witness"}, {{ends[0], ends[0], ends[0]}});
  ::close(ends[0]);
  fd_ = ends[1];
  TRY_ASSIGN(pid_, pid);
  return {};
}

bool SignalWitness::was_signalled() {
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
  std::map<std::string, JobProcesses> jobs;
  for (std::array<char, 128> raw{}; std::fgets(raw.data(), raw.size(), stdin) != nullptr;) {
    std::string_view line = raw.data();
    const std::string id(take_field(line));
    int pid = 0;
    if (!number(next_line(line), pid)) continue;
    jobs[id] = {id, pid > 0 ? std::set{pid} : std::set<int>(), pid};
    if (pid < 0) jobs.erase(id);
  }
  // Stopped first, so that none takes another step or starts a process that would be missed.
  for (const auto& [name, job] : jobs)
    for (const int pid : job.pids)
      ::kill(pid, SIGSTOP);
  for (auto& [name, job] : jobs)
    for (std::set<int> before;
         job.signal(SIGSTOP) && std::exchange(before, job.pids) != job.pids;) {
    }
  for (auto& [name, job] : jobs)
    job.signal(SIGKILL);
  ::_exit(status::kOk);
}

}  // namespace spool

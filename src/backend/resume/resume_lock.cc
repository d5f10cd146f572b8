#include "backend/resume/resume_lock.h"

#include <array>
#include <filesystem>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "backend/signals.h"
#include "base/clock.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

constexpr std::int64_t kResumeLockPollMs = 20;
constexpr std::int64_t kResumeLockWarningMs = 10'000;

bool lists_lock(const std::string& fdinfo) {
  const auto file = posix_fs().open(fdinfo, OpenMode::kRead, 0);
  if (!file) return false;
  std::array<char, 1024> text{};
  const std::size_t size = (*file)->read_at(std::as_writable_bytes(std::span(text)), 0).value_or(0);
  return std::string_view(text.data(), size).find("\nlock:") != std::string_view::npos;
}

/// Returns the pid of the lock's holder, or an empty text if that process is not visible. fcntl()
/// does not name the holder of an open file description's lock, but /proc/PID/fdinfo lists it.
std::string pid_that_locks(const std::string& path) {
  using Listing = std::filesystem::directory_iterator;
  std::error_code ignored;
  const auto locked = std::filesystem::canonical(path, ignored);
  if (locked.empty()) return {};
  for (Listing process("/proc", ignored); process != Listing(); process.increment(ignored)) {
    std::string pid = process->path().filename();
    if (pid.ends_with("self") || pid == std::to_string(::getpid())) continue;
    for (Listing fd(process->path() / "fd", ignored); fd != Listing(); fd.increment(ignored)) {
      if (std::filesystem::read_symlink(fd->path(), ignored) != locked) continue;
      if (lists_lock(process->path() / "fdinfo" / fd->path().filename())) return pid;
    }
  }
  return {};
}

Error resume_file_in_use(const std::string& path, std::string_view outcome) {
  const std::string pid = pid_that_locks(path);
  Error out{Errc::kTimeout, 0,
            fmt::format("{} is using the resume file '{}'{}; {}",
                        pid.empty() ? "another process" : "process " + pid, path,
                        pid.empty() ? " or a copy of it" : "", outcome),
            Cause::kOther, kResumeLockSubject};
  if (!pid.empty()) out.hints.push_back("to see that process, run: ps -f -p " + pid);
  return out.with_hint("to skip a run that overlaps the last, start both with 'flock -n LOCKFILE'");
}

}  // namespace

Result<void> await_resume_lock(const ResumeOptions& options, const Reporter& reporter,
                               const std::function<Result<bool>()>& try_lock) {
  bool warned = false;
  for (const std::int64_t since = steady_ms();;) {
    TRY_ASSIGN(const bool locked, try_lock());
    if (locked) return {};
    if (pending_signal() != 0)
      return fail(Errc::kCancelled, "a signal interrupted the wait for a lock");
    const std::int64_t waited = steady_ms() - since;
    if (options.timeout_ms && waited >= *options.timeout_ms)
      return fail(resume_file_in_use(options.path, "--timeout expired"));
    if (waited >= kResumeLockWarningMs && !std::exchange(warned, true))
      reporter.report(Level::kWarning, resume_file_in_use(options.path, "waiting for it to end"));
    WaitSet wait;
    wait.at_most(kResumeLockPollMs);
    wait.wait();
  }
}

}  // namespace spool

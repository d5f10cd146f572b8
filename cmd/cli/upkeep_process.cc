#include "cli/upkeep_process.h"

#include <array>
#include <csignal>
#include <fcntl.h>
#include <map>
#include <mutex>
#include <string>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/shell_words.h"
#include "cli/context.h"
#include "io/posix_fs.h"
#include "log/appender.h"
#include "runtime/child.h"
#include "store/upkeep.h"

namespace spool {

namespace {

constexpr std::int64_t kUpkeepMs = 1000;

struct Asked {
  pid_t pid = -1;  ///< of the process that runs, or was not waited for yet
  std::int64_t started_ms = 0;
  bool kept = false;
  bool killed_before = false;
  std::string due_file;
  std::uint32_t file_mode = 0;
  Reporter reporter;
};

struct Partition {
  std::string root;
  std::string topic;
  std::int32_t partition = 0;

  bool operator<(const Partition& o) const {
    return std::tie(root, topic, partition) < std::tie(o.root, o.topic, o.partition);
  }
};

std::mutex upkeep_mutex;
std::map<Partition, Asked>& asked() {
  static std::map<Partition, Asked> all;
  return all;
}

/// Whether this is the main process of a container or of a systemd unit.
bool children_die_with_us() {
  const char* const unit = std::getenv("SYSTEMD_EXEC_PID");
  return ::getpid() == 1 || (unit != nullptr && unit == std::to_string(::getpid()));
}

/// Each process holds a shared lock on the file, and removes the file when it is done.
bool was_killed(const std::string& due_file) {
  const auto file = log_dir_fs().open(due_file, OpenMode::kRead, 0);
  return file &&
         (*file)->lock_holder(LockKind::kExclusive, 0, 0).value_or(LockHolder()) == std::nullopt;
}

/// If no process can be started, the next segment that ends tries again.
void start(const Partition& p, Asked& a) {
  const auto due = log_dir_fs().open(a.due_file, OpenMode::kCreate, a.file_mode);
  const bool marked = due && (*due)->try_lock(LockKind::kShared, 0, 0).value_or(false);
  const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  const auto pid = null < 0 ? fail(system_error(errno, "cannot open '/dev/null'"))
                            : spawn({"spool", "topics", "compact", "--if-due", "-q", "--dir",
                                     p.root, "-p", std::to_string(p.partition), "--", p.topic},
                                    {.standard = {null, null, null},
                                     .extra = marked ? (*due)->descriptor() : -1,
                                     .path = "/proc/self/exe",
                                     .detached = true});
  if (null >= 0) ::close(null);
  a.pid = pid.value_or(-1);
  a.started_ms = steady_ms();
  if (!pid)
    a.reporter.report(Level::kEvent,
                      system_error(pid.error().sys_errno, "cannot start the compaction or offload")
                          .at(fmt::format("{}-{}", p.topic, p.partition))
                          .with_hint(fmt::format("run: spool topics compact {} -d {}",
                                                 shell_word(p.topic), shell_word(p.root))));
}

/// Needs the mutex. True while its process runs.
bool runs(Asked& a) {
  if (a.pid < 0) return false;
  if (::waitpid(a.pid, nullptr, WNOHANG) == 0) return true;
  a.pid = -1;
  return false;
}

}  // namespace

void compact_in_background(const LogEnv& env, const PartitionPlace& place) {
  const std::lock_guard guard(upkeep_mutex);
  const auto [at, first] = asked().try_emplace({env.root, place.topic, place.partition.value()});
  Asked& a = at->second;
  if (first) {
    report_upkeep_failure(env, place);
    a.due_file = join_path(place.dir, kUpkeepDueFile);
    a.file_mode = env.file_mode;
    a.reporter = env.reporter;
    a.killed_before = was_killed(a.due_file);
    if (a.killed_before)
      env.reporter.event(
          fmt::format("{}: the last background {} did not finish, so this command waits for "
                      "the next one",
                      place.name(), place.config.tier.enabled ? "offload" : "compaction"));
  }
  const std::int64_t now = steady_ms();
  a.kept = runs(a) || (!first && now - a.started_ms < kUpkeepMs);
  if (!a.kept) start(at->first, a);
}

void compact_what_was_kept() {
  const std::lock_guard guard(upkeep_mutex);
  const auto waits = [](const Asked& a) { return a.killed_before || children_die_with_us(); };
  const auto await = [](Asked& a) {
    while (pending_signal() == 0 && runs(a))
      if (::waitpid(a.pid, nullptr, 0) == a.pid) a.pid = -1;
  };
  for (auto& [partition, a] : asked()) {
    if (waits(a)) await(a);
    if (std::exchange(a.kept, false)) start(partition, a);
    if (!waits(a)) continue;
    await(a);
    const std::string dir = parent_path(a.due_file);
    if (const auto why = upkeep_failure(log_dir_fs(), dir))
      a.reporter.warning(fmt::format("{}-{}: compaction or offload failed: {}", partition.topic,
                                     partition.partition, *why));
  }
}

}  // namespace spool

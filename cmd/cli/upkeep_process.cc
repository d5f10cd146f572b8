#include "cli/upkeep_process.h"

#include <array>
#include <csignal>
#include <fcntl.h>
#include <map>
#include <mutex>
#include <spawn.h>
#include <string>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include "cli/context.h"
#include "store/upkeep.h"

namespace spool {

namespace {

constexpr std::int64_t kUpkeepMs = 1000;

struct Asked {
  pid_t pid = -1;  ///< of the process that runs, or was not waited for yet
  std::int64_t started_ms = 0;
  bool kept = false;
};

struct Partition {
  std::string root;
  std::string topic;
  std::int32_t partition = 0;

  bool operator<(const Partition& o) const {
    return std::tie(root, topic, partition) < std::tie(o.root, o.topic, o.partition);
  }
};

std::mutex mutex;
std::map<Partition, Asked>& asked() {
  static std::map<Partition, Asked> all;
  return all;
}

/// -1 where none can be started: the next segment that ends tries again.
pid_t start(const Partition& p) {
  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawnattr_init(&attributes);
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    ::posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
  ::posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  sigset_t usual;
  sigset_t none;
  sigemptyset(&usual);
  for (const int signal : {SIGPIPE, SIGINT, SIGHUP, SIGTERM, SIGQUIT})
    sigaddset(&usual, signal);
  sigemptyset(&none);
  ::posix_spawnattr_setsigdefault(&attributes, &usual);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setflags(&attributes,
                             POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
  std::array<std::string, 11> words{"spool",    "topics", "compact",
                                    "--if-due", "-q",     "--dir",
                                    p.root,     "-p",     std::to_string(p.partition),
                                    "--",       p.topic};
  std::array<char*, words.size() + 1> argv{};
  for (std::size_t i = 0; i < words.size(); ++i)
    argv[i] = words[i].data();
  pid_t pid = -1;
  const int problem =
      ::posix_spawn(&pid, "/proc/self/exe", &actions, &attributes, argv.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  return problem == 0 ? pid : -1;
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
  const std::lock_guard guard(mutex);
  const auto [at, first] = asked().try_emplace({env.root, place.topic, place.partition.value()});
  Asked& a = at->second;
  if (first) report_upkeep_failure(env, place);
  const std::int64_t now = steady_ms();
  a.kept = runs(a) || (!first && now - a.started_ms < kUpkeepMs);
  if (a.kept) return;
  a.pid = start(at->first);
  a.started_ms = now;
}

void compact_what_was_kept() {
  const std::lock_guard guard(mutex);
  for (auto& [partition, a] : asked())
    if (std::exchange(a.kept, false)) (void)start(partition);
}

}  // namespace spool

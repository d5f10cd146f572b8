#include "runtime/process_limits.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <malloc.h>
#include <string>
#include <sys/resource.h>
#include <unistd.h>
#include <vector>

namespace spool {
namespace {

struct Cgroup {
  std::string directory;
  bool is_v2 = false;
};

/// Returns this process's cgroups that may have the controller, and all those above them.
std::vector<Cgroup> cgroups_of(const std::string& controller) {
  std::vector<Cgroup> out;
  std::ifstream groups("/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {  // ID:CONTROLLERS:PATH
    const bool is_v2 = line.starts_with("0::");
    if (!is_v2 && line.find(controller + ',') == std::string::npos &&
        line.find(controller + ':') == std::string::npos)
      continue;
    const std::string root = is_v2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/" + controller;
    for (std::string path = line.substr(std::min(line.find('/'), line.size()));;
         path.resize(path.rfind('/'))) {
      out.push_back({root + path, is_v2});
      if (path.empty()) break;
    }
  }
  return out;
}

}  // namespace

std::size_t quota_cores() {
  std::size_t cores = SIZE_MAX;
  for (const auto& [directory, is_v2] : cgroups_of("cpu")) {
    std::int64_t quota = 0;  // "max" and -1 mean none
    std::int64_t period = 0;
    if (is_v2) {
      std::ifstream(directory + "/cpu.max") >> quota >> period;
    } else {
      std::ifstream(directory + "/cpu.cfs_quota_us") >> quota;
      std::ifstream(directory + "/cpu.cfs_period_us") >> period;
    }
    if (quota > 0 && period > 0)
      cores = std::min(cores, static_cast<std::size_t>((quota + period - 1) / period));
  }
  return cores;
}

std::size_t usable_memory() {
  auto bytes = static_cast<std::size_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  for (const auto& [directory, is_v2] : cgroups_of("memory"))
    if (std::size_t limit = 0;
        std::ifstream(directory + (is_v2 ? "/memory.max" : "/memory.limit_in_bytes")) >> limit)
      bytes = std::min(bytes, limit);
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS})
    if (rlimit limit{}; ::getrlimit(resource, &limit) == 0)
      bytes = std::min<std::size_t>(bytes, limit.rlim_cur);
  return bytes;
}

void limit_malloc_arenas() {
  // glibc reserves 64 MiB for each further arena, so they get a sixteenth of the limit.
  constexpr rlim_t kBytesPerArena = rlim_t{1} << 30;
  constexpr rlim_t kArenasMax = 256;
  rlimit limit{};
  if (::getrlimit(RLIMIT_AS, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return;
  const auto arenas = static_cast<int>(std::min(1 + limit.rlim_cur / kBytesPerArena, kArenasMax));
  // NOLINTNEXTLINE(concurrency-mt-unsafe)
  if (std::getenv("MALLOC_ARENA_MAX") == nullptr) (void)::mallopt(M_ARENA_MAX, arenas);
}

}  // namespace spool

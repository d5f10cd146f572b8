/// Runs schedules of the simulated cluster, one for each seed, and tells which one breaks what.
///
///     spool_sim [FIRST_SEED] [COUNT]    counts what happened; status 1 if something broke
///     spool_sim --trace SEED            what happens in one schedule
///
/// With --quorum first, the schedules are those of quorum.h instead of schedule.h.

#include <chrono>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/text_file.h"
#include "quorum.h"
#include "schedule.h"

namespace {

/// Schedules run in child processes, so that the search survives a crash, and the memory of killed
/// quorum members is freed.
constexpr std::uint64_t kSeedsPerProcess = 100;
constexpr unsigned kHangSeconds = 120;
constexpr int kFailuresMax = 50;

struct SearchProgress {
  std::uint64_t seed = 0;
  spool::sim::Coverage coverage;
};

}  // namespace

int main(int argc, char** argv) {
  using namespace spool::sim;
  std::vector<std::string_view> args(argv + 1, argv + argc);
  const auto run = std::erase(args, "--quorum") > 0 ? run_quorum : run_replicas;
  const bool trace = std::erase(args, "--trace") > 0;
  std::uint64_t first = 1;
  std::uint64_t count = trace ? 1 : 1000;
  if (args.size() > 2 || (!args.empty() && !spool::number(args[0], first)) ||
      (args.size() == 2 && !spool::number(args[1], count))) {
    fmt::print(stderr, "usage: spool_sim [--quorum] [--trace] [FIRST_SEED] [COUNT]\n");
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  void* const shared = ::mmap(nullptr, sizeof(SearchProgress), PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  CHECK(shared != MAP_FAILED);
  auto& [seed, coverage] = *new (shared) SearchProgress{first, {}};

  int broken = 0;
  const auto began = std::chrono::steady_clock::now();
  while (seed < first + count && broken < kFailuresMax) {
    const pid_t child = ::fork();
    if (child == 0) {
      for (const auto end = std::min(first + count, seed + kSeedsPerProcess); seed < end; ++seed) {
        ::alarm(kHangSeconds);
        World world(seed, trace, coverage);
        run(world);
      }
      ::_exit(0);
    }
    int status = 0;
    CHECK(child > 0 && ::waitpid(child, &status, 0) == child);
    if (status == 0) continue;
    if (WIFSIGNALED(status)) fmt::print("seed {}: ended by signal {}\n", seed, WTERMSIG(status));
    ++broken;
    ++seed;
  }
  coverage.print();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  fmt::print("{} schedules from seed {} on: {} broken, {:.1f} s\n", seed - first, first, broken,
             took.count());
  return broken == 0 ? 0 : 1;
}

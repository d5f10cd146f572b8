/// Runs `produce --resume`, `replay --resume` and `consume --to` under seeded faults, and tells
/// which seeds break exactly-once delivery.
///
///     spool_writer_sim [FIRST_SEED] [COUNT]    counts the endings; status 1 if something broke
///     spool_writer_sim --trace SEED            what happens in one schedule
///
/// With --workers, --memories, --totals, --files or --folders first, the header of that name has
/// the schedules.
/// schedule.h describes those of --sources, --targets, --refusals, --transactions, --backups,
/// --stages and --markers.

#include <algorithm>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <random>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "files.h"
#include "folders.h"
#include "memories.h"
#include "schedule.h"
#include "totals.h"
#include "workers.h"
#include "world.h"

namespace {

/// So many seeds apart, a schedule is run twice to check that it repeats.
constexpr std::uint64_t kRepeatEvery = 50;

/// The generators that replace the system's randomness. Each run seeds them anew.
struct Randomness {
  explicit Randomness(std::uint64_t seed) : device(seed), ids(~seed) {}
  std::mt19937_64 device;  ///< for std::random_device
  std::mt19937_64 ids;     ///< for getrandom
};
Randomness& randomness() {
  static Randomness generators(0);
  return generators;
}
constexpr int kFailuresMax = 20;

std::string crash_line;

void on_crash(int signal) {
  for (const std::string_view text : {std::string_view(crash_line), spool::sim::unread_stderr()})
    if (::write(STDOUT_FILENO, text.data(), text.size()) < 0) break;
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

std::uint64_t number(const char* text) {
  std::uint64_t out = 0;
  std::from_chars(text, text + std::strlen(text), out);
  return out;
}

}  // namespace

/// Replaces the C library's, so that no path of the product reaches a real network.
extern "C" int socket(int /*domain*/, int /*type*/, int /*protocol*/) noexcept {
  std::fputs("the command opened a real socket\n", stderr);
  std::abort();
}

/// Results without keys go to random partitions, which must follow the seed too.
// NOLINTNEXTLINE(cert-dcl58-cpp,bugprone-reserved-identifier): replaces the library's
std::random_device::result_type std::random_device::_M_getval() {
  return static_cast<result_type>(randomness().device());
}

/// IDs must follow the seed too, because they decide the order of some files.
// NOLINTNEXTLINE(bugprone-reserved-identifier): the linker chooses the name
extern "C" ssize_t __wrap_getrandom(void* out, std::size_t size, unsigned /*flags*/) {
  std::generate_n(static_cast<char*>(out), size,
                  [] { return static_cast<char>(randomness().ids()); });
  return static_cast<ssize_t>(size);
}

int main(int argc, char** argv) {
  using namespace spool::sim;
  const std::string_view kind = argc > 1 ? argv[1] : "";
  const auto run = kind == "--workers"        ? run_workers
                   : kind == "--memories"     ? run_memories
                   : kind == "--totals"       ? run_totals
                   : kind == "--files"        ? run_files
                   : kind == "--folders"      ? run_folders
                   : kind == "--sources"      ? run_sources
                   : kind == "--targets"      ? run_targets
                   : kind == "--refusals"     ? run_refusals
                   : kind == "--transactions" ? run_transactions
                   : kind == "--backups"      ? run_backups
                   : kind == "--stages"       ? run_stages
                   : kind == "--markers"      ? run_markers
                                              : run_schedule;
  argc -= run != run_schedule ? 1 : 0;
  argv += run != run_schedule ? 1 : 0;
  const bool trace = argc == 3 && std::string_view(argv[1]) == "--trace";
  const std::uint64_t first = trace ? number(argv[2]) : argc > 1 ? number(argv[1]) : 1;
  const std::uint64_t count = trace ? 1 : argc > 2 ? number(argv[2]) : 2000;
  std::string folder = ::access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
  folder += "/spool-sim-XXXXXX";
  CHECK(::mkdtemp(folder.data()) != nullptr);
  ::clearenv();
  ::setenv("HOME", folder.c_str(), 1);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  std::signal(SIGABRT, on_crash);
  std::signal(SIGSEGV, on_crash);

  std::map<std::pair<std::string, std::string>, int> endings;
  std::map<std::string, int> reached;
  int broken = 0;
  std::uint64_t seed = first;
  std::uint64_t digest = 0;
  const auto began = std::chrono::steady_clock::now();
  for (; seed < first + count && broken < kFailuresMax; ++seed) {
    crash_line = fmt::format("seed {}: crashed\n", seed);
    randomness() = Randomness(seed);
    Outcome outcome = run(seed, trace, folder);
    randomness() = Randomness(seed);
    if (!trace && seed % kRepeatEvery == 0 && run(seed, false, folder).digest != outcome.digest)
      outcome.broken = "the schedule does not repeat";
    ++endings[{outcome.job, outcome.ending}];
    for (const auto& [situation, times] : outcome.reached)
      reached[situation] += times;
    digest ^= outcome.digest;
    if (outcome.broken.empty()) continue;
    fmt::print("seed {}: {}\n", seed, outcome.broken);
    ++broken;
  }
  std::filesystem::remove_all(folder);
  for (const auto& [ending, times] : endings)
    fmt::print("{:7} {}: {}\n", times, ending.first, ending.second);
  for (const auto& [situation, times] : reached)
    fmt::print("{:7} {}\n", times, situation);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  fmt::print("{} schedules from seed {} on: {} broken, digest {:016x}, {:.1f} s\n", seed - first,
             first, broken, digest, took.count());
  return broken == 0 ? 0 : 1;
}

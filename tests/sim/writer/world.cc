#include "world.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <fcntl.h>
#include <unistd.h>

#include "base/check.h"

namespace spool::sim {
namespace {

constexpr std::int64_t kStartMs = 1'800'000'000'000;
constexpr std::int64_t kHour = 3600 * kSecond;
constexpr int kStepsMax = 200'000;
/// A dead command's clock jumps an hour at each wait. One that still goes on is unwound.
constexpr int kDeadWaitsMax = 8;
struct Unwind {};

/// While a command runs, stderr is a pipe. What exceeds its capacity is dropped.
struct Stderr {
  Stderr() { CHECK(::pipe2(pipe.data(), O_NONBLOCK) == 0); }
  std::array<int, 2> pipe{};
  int original = ::dup(STDERR_FILENO);
};
const Stderr captured;

}  // namespace

std::string_view unread_stderr() {
  static std::array<char, 65536> text;
  const ssize_t size = ::read(captured.pipe[0], text.data(), text.size());
  return {text.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
}

World::World(std::uint64_t seed, bool trace)
    : disk(seed), random_(seed), trace_(trace), step_ms_(chance(70) ? 1 : 40) {
  simulate_time(this);
  disk.on_change = [this] {
    if (process_ == Process::kAlive && !in_event_) before_disk_change();
  };
}

World::~World() {
  simulate_time(nullptr);
}

TimestampMs World::now() {
  return TimestampMs(steady_ns() / 1'000'000 + kStartMs);
}

std::int64_t World::steady_ns() {
  return (ms_ + (1 + dead_waits_) * kHour) * 1'000'000;
}

int World::wait_for(std::span<pollfd> fds, int timeout_ms) {
  for (pollfd& fd : fds)
    fd.revents = 0;
  if (in_event_) throw Broken{"the simulator waits for a lock that the command holds"};
  const int idle = idle_waits_;
  if (!step()) {
    if (++dead_waits_ > kDeadWaitsMax && std::uncaught_exceptions() == 0) throw Unwind{};
    return 0;
  }
  // A command that only polls oversleeps more and more, so that idle time is cheap.
  idle_waits_ = idle + 1;
  const std::int64_t oversleep = idle < 4 ? 0 : std::int64_t{16} << std::min(idle - 4, 10);
  const bool may_wake = std::ranges::count(fds, kWakeFd, &pollfd::fd) > 0;
  pass(timeout_ms < 0 ? kHour : timeout_ms, may_wake ? wakes : nullptr);
  pass(oversleep, [this] { return idle_waits_ == 0; });
  return 0;
}

void World::after(std::int64_t ms, std::function<void()> event) {
  events_.emplace(ms_ + ms, std::move(event));
}

void World::pass(std::int64_t ms, const std::function<bool()>& done) {
  const std::int64_t end = ms_ + ms;
  while (!dead() && !(done && done())) {
    if (events_.empty() || events_.begin()->first > end) {
      ms_ = end;
      return;
    }
    const auto event = events_.extract(events_.begin());
    ms_ = std::max(ms_, event.key());
    idle_waits_ = 0;
    run_event(event.mapped());
  }
}

void World::run_event(const std::function<void()>& event) {
  in_event_ = true;
  try {
    event();
  } catch (const Broken& broken) {
    if (process_ == Process::kNone) throw;
    broken_ = broken;
    kill();
  }
  in_event_ = false;
}

World::Exit World::run(const Fate& fate, const std::function<int()>& command) {
  process_ = Process::kAlive;
  fate_ = fate;
  steps_ = idle_waits_ = 0;
  Exit out;
  ::dup2(captured.pipe[1], STDERR_FILENO);
  try {
    out.status = command();
  } catch (const Unwind&) {
    CHECK(dead());
  }
  ::dup2(captured.original, STDERR_FILENO);
  read_stderr();
  out.killed = dead();
  out.said = std::exchange(said_, {});
  process_ = Process::kNone;
  dead_waits_ = 0;
  disk.kill();
  if (broken_) throw *broken_;
  if (!out.killed) trace("exit {}", out.status);
  return out;
}

bool World::step() {
  if (dead()) return false;
  ms_ += pick(0, step_ms_);
  idle_waits_ = 0;
  if (++steps_ == fate_.stall_at) {
    inject(Fault::kStall);
    ms_ += pick(55 * kSecond, 90 * kSecond);
  }
  if (fate_.events.contains(steps_)) run_event(fate_.events.at(steps_));
  if (steps_ == kStepsMax) broken_ = Broken{"the command does not end"};
  if (steps_ == fate_.kill_at || broken_) kill();
  return !dead();
}

void World::before_disk_change() {
  if (!step() || fate_.fail_at == 0 || steps_ < fate_.fail_at) return;
  fate_.fail_at = 0;
  inject(Fault::kDiskError, fmt::format("at step {}", steps_));
  ++disk_accidents_;
  disk.fail_change(chance(50) ? EIO : ENOSPC);
}

void World::kill() {
  if (process_ != Process::kAlive) return;
  read_stderr();
  inject(Fault::kKill, fmt::format("at step {}", steps_));
  process_ = Process::kDead;
  disk.die();
}

void World::cut_power() {
  inject(Fault::kPowerCut);
  ++disk_accidents_;
  // A generator of its own, because the sizes of files, which hold random ids, decide its use.
  std::mt19937_64 random(random_());
  disk.lose_power(random);
}

void World::reach(const std::string& situation) {
  ++reached[situation];
  trace("{}", situation);
}

void World::inject(Fault fault, std::string_view detail) {
  injected.insert(fault);
  trace("! {} {}", name_of(fault), detail);
}

void World::print(const std::string& line) {
  read_stderr();
  fmt::print("{:8} {}\n", ms_, line);
  std::fflush(stdout);
}

void World::read_stderr() {
  const std::string_view text = unread_stderr();
  if (process_ != Process::kAlive) return;
  said_ += text;
  if (trace_) fmt::print("{}", text);
}

}  // namespace spool::sim

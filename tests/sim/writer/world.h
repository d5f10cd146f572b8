#pragma once
/// Time, chance, the disk and the life of the command's process: one seed gives one course.
///
/// A step is a call of the command that changes the disk, uses the network or waits. Events run
/// while it uses the network or waits, and between two commands.

#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <string>

#include <fmt/format.h>

#include "base/clock.h"
#include "fault/mem_disk.h"
#include "plan.h"

namespace spool::sim {

inline constexpr std::int64_t kSecond = 1000;

/// The product broke a promise.
struct Broken {
  std::string what;
};

/// For the simulator's own calls, which meet no fault.
template <class T>
T must(Result<T> result) {
  if (!result) throw Broken{"the simulator failed: " + result.error().message()};
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

class World final : public SimulatedTime {
 public:
  World(std::uint64_t seed, bool trace);
  ~World() override;
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  /// From `least` to `most`, both included.
  template <class T>
  T pick(T least, T most) {
    return least + static_cast<T>(random_() % static_cast<std::uint64_t>(most - least + 1));
  }
  bool chance(int percent) { return pick(1, 100) <= percent; }

  TimestampMs now() override;
  std::int64_t steady_ns() override;
  int wait_for(std::span<pollfd> fds, int timeout_ms) override;

  void after(std::int64_t ms, std::function<void()> event);
  /// Runs events for `ms`, or until `done` or the command's death.
  void pass(std::int64_t ms, const std::function<bool()>& done = {});

  /// The steps, counted from the command's start, at which something befalls it; 0 for never.
  struct Fate {
    int kill_at = 0;
    int stall_at = 0;
    int fail_at = 0;  ///< the first change of the disk from then on fails
    std::map<int, std::function<void()>> events = {};  ///< these may find any lock held
  };
  struct Exit {
    int status = 0;
    bool killed = false;  ///< then the status means nothing
    std::string said;     ///< on stderr, while it was alive
  };
  /// Runs a command as a process. Throws what an event threw meanwhile.
  [[nodiscard]] Exit run(const Fate& fate, const std::function<int()>& command);
  /// False if the command is dead.
  [[nodiscard]] bool step();
  /// From now on no call of the command has any effect.
  void kill();
  [[nodiscard]] bool dead() const { return process_ == Process::kDead; }
  [[nodiscard]] bool in_event() const { return in_event_; }
  /// What the running command has written to stderr so far.
  [[nodiscard]] const std::string& said() {
    read_stderr();
    return said_;
  }
  void cut_power();
  /// The power cuts and disk errors so far.
  [[nodiscard]] int disk_accidents() const { return disk_accidents_; }

  void reach(const std::string& situation);
  void inject(Fault fault, std::string_view detail = {});
  template <class... T>
  void trace(fmt::format_string<T...> text, T&&... values) {
    if (trace_) print(fmt::format(text, std::forward<T>(values)...));
  }
  [[nodiscard]] bool tracing() const { return trace_; }
  /// Differs between two courses, with all likelihood.
  [[nodiscard]] std::uint64_t digest() { return random_() ^ static_cast<std::uint64_t>(ms_); }

  /// A wait that includes this descriptor ends as soon as `wakes` returns true.
  static constexpr int kWakeFd = 1'000'000;
  std::function<bool()> wakes;

  test::MemDisk disk;
  Faults injected;
  std::map<std::string, int> reached;
  /// A program has done some work, so the command that waits for it does not oversleep.
  void note_progress() { idle_waits_ = 0; }

 private:
  enum class Process : std::uint8_t { kNone, kAlive, kDead };
  void before_disk_change();
  void run_event(const std::function<void()>& event);
  void print(const std::string& line);
  void read_stderr();

  std::mt19937_64 random_;
  const bool trace_;
  const int step_ms_;  ///< the most that a step takes
  std::int64_t ms_ = 0;
  std::multimap<std::int64_t, std::function<void()>> events_;
  bool in_event_ = false;
  int disk_accidents_ = 0;
  std::optional<Broken> broken_;  ///< by an event, during a command

  Process process_ = Process::kNone;
  Fate fate_;
  int steps_ = 0;
  int idle_waits_ = 0;  ///< since the last other step or event
  int dead_waits_ = 0;
  std::string said_;
};

/// What the running command has written to stderr and nobody has read. Safe in a signal handler.
[[nodiscard]] std::string_view unread_stderr();

}  // namespace spool::sim

#pragma once
/// Programs that a command starts.

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"

namespace spool {

/// $HOME-like look-ups; empty counts as unset.
[[nodiscard]] std::optional<std::string> environment(const char* name);

/// Raises the soft limit on open files, since partitions are files. Children get the original one.
void raise_file_limit();
/// To be called at start-up. Children inherit these descriptors, and none that a library opens.
void note_inherited_descriptors();
/// For SpawnOptions::extra_as: one that children do not inherit, and that scripts do not name.
[[nodiscard]] int spare_descriptor();
/// Nullopt without /proc.
[[nodiscard]] std::optional<std::set<int>> open_descriptors();
void close_descriptors(unsigned first, unsigned last = ~0U);
/// A descriptor that is readable once the process has exited; -1 before Linux 5.3.
[[nodiscard]] int open_pid_fd(int pid);

/// Tells when any process has exited.
class ProcessWatch {
 public:
  explicit ProcessWatch(int pid);
  ~ProcessWatch();
  ProcessWatch(const ProcessWatch&) = delete;
  ProcessWatch& operator=(const ProcessWatch&) = delete;

  [[nodiscard]] bool ended() const;
  /// Readable once it has. Where it is -1, call ended() every kPollMs.
  [[nodiscard]] int fd() const { return fd_; }
  static constexpr int kPollMs = 50;

 private:
  const int pid_;
  const int fd_;
};

struct SpawnOptions {
  std::array<int, 3> standard{-1, -1, -1};  ///< its input, output and error output; -1: ours
  bool new_group = false;                   ///< it leads a new process group
  char* const* environment = nullptr;       ///< null: ours
  int extra = -1;                           ///< becomes its descriptor `extra_as`
  const char* path = nullptr;               ///< of the program, if that is not its first word
  /// It outlives us: in a session of its own, without what we inherited or ignore.
  bool detached = false;
  int extra_as = 3;
};
/// Starts a program, looked for along $PATH, with no descriptor that spool has opened. It gets the
/// signals as a program usually has them, whatever we do with ours. Returns the process id.
[[nodiscard]] Result<int> spawn(const std::vector<std::string>& words, const SpawnOptions& options);

/// How a program that we started has ended, as a shell says it: 128 + n when signal n ended it, 127
/// where nobody knows. Nothing while it runs.
[[nodiscard]] std::optional<int> end_status(int pid);

/// A program whose output is our standard input.
class InputCommand {
 public:
  InputCommand() = default;
  ~InputCommand() { stop(); }
  InputCommand(const InputCommand&) = delete;
  InputCommand& operator=(const InputCommand&) = delete;

  [[nodiscard]] Result<void> start(const std::vector<std::string>& words);
  /// Waits for its end, after its output has ended, or is not wanted any more (`enough`), so that a
  /// SIGPIPE is no failure. Errc::kCancelled where it has failed, or a signal came to us;
  /// Errc::kTimeout where it runs on for so long.
  [[nodiscard]] Result<void> succeed(bool enough, std::optional<std::int64_t> timeout_ms);
  /// Closes our end of the pipe, and ends the program where it runs; one that heeds no SIGTERM is
  /// left after a second.
  void stop();

 private:
  [[nodiscard]] std::optional<int> wait(const std::function<bool()>& gives_up);

  std::string name_;
  int pid_ = -1;
};

}  // namespace spool

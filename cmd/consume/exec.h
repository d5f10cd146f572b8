#pragma once
/// Commands that records are given to: `sh -c CMD` with the records on its standard input, one at a
/// time for each lane, several lanes side by side.

#include <cstdint>
#include <optional>
#include <poll.h>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace spool {

struct ExecEnd {
  int lane = 0;
  Offset first;  ///< what start() was given
  Offset next;
  int status = 0;   ///< as a shell says it: 128 + n when signal n ended the command
  int output = -1;  ///< where it is kept: a file with what the command printed, to be closed
};

/// Not thread-safe.
class ExecPool {
 public:
  /// `keep_in`: a directory for files that have no name, one for what each command prints; without
  /// it that goes where ours goes.
  explicit ExecPool(std::string command, std::optional<std::string> keep_in = {})
      : command_(std::move(command)), keep_in_(std::move(keep_in)) {}
  ~ExecPool();
  ExecPool(const ExecPool&) = delete;
  ExecPool& operator=(const ExecPool&) = delete;

  [[nodiscard]] bool room() const { return running_.size() < kRunningMax; }
  [[nodiscard]] bool runs(int lane) const;
  [[nodiscard]] std::size_t running() const { return running_.size(); }
  /// Starts the command for a lane that has none running. `input` is the records of [first, next).
  [[nodiscard]] Result<void> start(int lane, std::string input, Offset first, Offset next);
  /// Descriptors to wait for, added to `fds`.
  void add_fds(std::vector<pollfd>& fds) const;
  /// Feeds the commands and collects those that ended; never waits. Those that still run a second
  /// after a signal to us get a SIGTERM.
  [[nodiscard]] std::vector<ExecEnd> step();

  static constexpr std::size_t kRunningMax = 16;

 private:
  struct Running {
    int lane = 0;
    Offset first;
    Offset next;
    int pid = -1;
    int pid_fd = -1;
    int input_fd = -1;
    int output_fd = -1;
    std::string input;
    std::size_t written = 0;
    bool stopped = false;  ///< it got its SIGTERM
  };
  static void feed(Running& r);

  const std::string command_;
  const std::optional<std::string> keep_in_;
  std::vector<Running> running_;
};

}  // namespace spool

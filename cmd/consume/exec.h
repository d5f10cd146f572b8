#pragma once
/// Commands that records are given to: `sh -c CMD` with the records on its standard input, one at a
/// time for each lane, several lanes side by side.

#include <cstdint>
#include <optional>
#include <poll.h>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace spool {

struct ExecEnd {
  int lane = 0;
  bool timed_out = false;  ///< the status is then 124
  int status = 0;          ///< as a shell says it: 128 + n when signal n ended the command
  int output = -1;         ///< where it is kept: a file with what the command printed, to be closed
};

/// Not thread-safe.
class ExecPool {
 public:
  /// `keep_in`: a directory for files that have no name, one for what each command prints; without
  /// it that goes where ours goes. With `timeout_ms`, each command leads its own process group.
  ExecPool(std::string command, std::optional<std::string> keep_in,
           std::optional<std::int64_t> timeout_ms)
      : command_(std::move(command)), keep_in_(std::move(keep_in)), timeout_ms_(timeout_ms) {}
  ~ExecPool();
  ExecPool(const ExecPool&) = delete;
  ExecPool& operator=(const ExecPool&) = delete;

  [[nodiscard]] bool room() const { return running_.size() < kRunningMax; }
  [[nodiscard]] std::size_t running() const { return running_.size(); }
  /// Starts the command for a lane that has none running. `input` is borrowed until it ends.
  [[nodiscard]] Result<void> start(int lane, std::string_view input);
  /// Descriptors to wait for, added to `fds`.
  void add_fds(std::vector<pollfd>& fds) const;
  /// Feeds the commands and collects those that ended; never waits. Those that still run a second
  /// after a signal to us get a SIGTERM.
  [[nodiscard]] std::vector<ExecEnd> step();

  static constexpr std::size_t kRunningMax = 16;

 private:
  struct Running {
    int lane = 0;
    int pid = -1;
    int pid_fd = -1;
    int input_fd = -1;
    int output_fd = -1;
    std::string_view input;  ///< not written yet
    std::int64_t started_ms = 0;
    std::optional<std::int64_t> timed_out_ms;
    std::optional<int> status;  ///< of the shell
    bool stopped = false;       ///< it got its SIGTERM
  };
  static void feed(Running& r);
  [[nodiscard]] bool has_ended(Running& r) const;

  const std::string command_;
  const std::optional<std::string> keep_in_;
  const std::optional<std::int64_t> timeout_ms_;
  std::vector<Running> running_;
};

}  // namespace spool

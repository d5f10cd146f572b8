#pragma once
/// One run of `sh -c CMD` for --exec: its pipes, its environment, and the end of all its processes.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backend/consumer.h"
#include "base/buffer.h"
#include "consume/group_options.h"
#include "exec/job_guard.h"

namespace spool {

/// What a command finds in SPOOL_TOPIC and its like. Missing ones are unset.
struct JobVariables {
  std::int64_t attempt = 1;
  const TopicPartition* at = nullptr;
  Offset offset = {};
  TimestampMs timestamp = {};
  std::optional<std::string_view> key = {};
};

/// How a run ended.
struct CommandEnd {
  int status = 0;  ///< as a shell says it: 128 + n for signal n, and 124 after a timeout
  bool timed_out = false;
  std::string errors = {};  ///< the end of its standard error, with --dead-letter

  /// Whether the shell could not find or execute it.
  [[nodiscard]] bool cannot_run() const { return status == 126 || status == 127; }
  /// Whether the signal that ended it may be on its way to spool too.
  [[nodiscard]] bool by_shutdown_signal() const;
};

/// What all runs share. It must outlive them. Not thread-safe.
class CommandRunner {
 public:
  CommandRunner(const GroupOptions& options, std::string scratch_dir);
  ~CommandRunner();
  CommandRunner(const CommandRunner&) = delete;
  CommandRunner& operator=(const CommandRunner&) = delete;

  /// Passes on what daemons of finished runs write to their standard error.
  void relay_daemons();
  void prepare_wait(WaitSet& wait) const;

 private:
  friend class Command;
  const GroupOptions& options_;
  const std::string scratch_dir_;
  std::vector<char*> environment_;  ///< ours, without the variables of a job
  std::optional<JobGuard> guard_;
  std::int64_t started_ = 0;
  std::vector<int> daemon_fds_;
};

/// Errc::kUsage for an empty command or a shell syntax error.
[[nodiscard]] Result<void> check_command(const std::string& command);

/// Never blocks, except that destroying a running command kills it and waits for that.
class Command {
 public:
  enum class Output : std::uint8_t { kOurs, kKept, kPipe };
  explicit Command(CommandRunner& runner) : runner_(runner) {}
  ~Command();
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;

  [[nodiscard]] Result<void> start(Output output, const JobVariables& variables);

  /// Returns how much of `input` the pipe took.
  [[nodiscard]] std::size_t write(std::string_view input);
  void close_input();
  /// The bytes in its input pipe, also after its end.
  [[nodiscard]] std::size_t unread() const;
  /// For a command that moves much data.
  void widen_pipes() const;
  /// Appends the next piece of its output, and returns its size: 0 if there is no more for now.
  [[nodiscard]] Result<std::size_t> read(Buffer& into);
  /// With Output::kKept, makes read() start at the beginning again.
  void rewind() { read_bytes_ = 0; }
  /// An error if the output could not be kept. The command is then stopped.
  [[nodiscard]] const Result<void>& kept_whole() const { return kept_whole_; }

  /// SIGTERM to all its processes now, and SIGKILL after a second.
  void stop(bool timed_out);
  /// Sends the signals that are due. Set once the command has ended.
  [[nodiscard]] const std::optional<CommandEnd>& poll();
  void prepare_wait(WaitSet& wait, bool writes, bool reads) const;

 private:
  [[nodiscard]] Result<std::size_t> read_pipe(Buffer& into, std::size_t most);
  [[nodiscard]] Result<void> keep_output();
  void terminate();
  void relay_errors();

  CommandRunner& runner_;
  JobProcesses processes_;
  int pid_ = -1;
  int pid_fd_ = -1;
  int input_fd_ = -1;
  int unread_fd_ = -1;  ///< the command's end of that pipe
  int output_fd_ = -1;
  int errors_fd_ = -1;
  Output output_ = Output::kOurs;
  int spill_fd_ = -1;  ///< the beginning of a long output
  std::size_t spilled_bytes_ = 0;
  Buffer kept_;  ///< the rest of it
  Result<void> kept_whole_;
  std::size_t read_bytes_ = 0;
  bool terminated_ = false;
  std::optional<std::int64_t> kill_at_ms_;
  std::optional<int> status_;  ///< of the shell
  CommandEnd ending_;
  std::optional<CommandEnd> end_;
};

}  // namespace spool

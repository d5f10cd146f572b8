#pragma once
/// Runs the user's command, as for --exec, --run or --pipe, in a child process. A runner owns one
/// CommandLauncher, which makes a Command for each run. The runner calls the Command's start(), and
/// then write(), read() and poll() until poll() reports the end.
///
/// The command of --run is a list of arguments, which no shell interprets. The other options use
/// bash; see ShellCommand.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backend/signals.h"
#include "base/long_wait.h"
#include "engine/child_processes/process.h"
#include "engine/child_processes/shell_command.h"
#include "engine/options/job_options.h"
#include "io/unique_fd.h"
#include "runtime/engine_context.h"
#include "runtime/job_guard.h"

namespace spool {

/// Holds what all runs of a command share, and must outlive them. It is not thread-safe.
class CommandLauncher {
 public:
  /// Borrows the options and the engine context. The command in `options` is analysed here, and
  /// must not change later. Long output is buffered in `scratch_dir`. If that is not writable,
  /// $TMPDIR or /tmp takes its place.
  CommandLauncher(const JobOptions& options, const EngineContext& engine, std::string scratch_dir);
  ~CommandLauncher();
  CommandLauncher(const CommandLauncher&) = delete;
  CommandLauncher& operator=(const CommandLauncher&) = delete;

  /// Returns a Process that is not started yet. It is a Command, unless a simulator supplies its
  /// own.
  [[nodiscard]] std::unique_ptr<Process> make();
  /// Copies the error output of daemons to spool's standard error. A daemon is a background process
  /// that has outlived its run. This matters only with --dead-letter, where a command's standard
  /// error is a pipe to spool. The runner calls this in each poll.
  void relay_daemons();
  /// Adds the daemons' pipes to `wait`.
  void prepare_wait(WaitSet& wait) const;

 private:
  friend class Command;
  /// Returns whether spool has got a signal that has reached the commands too.
  [[nodiscard]] bool shares_signal();
  /// Returns an empty block for captured output, or nullopt once the runs hold 4 MiB of them.
  [[nodiscard]] std::optional<Buffer> lend_block();

  const JobOptions& options_;
  const EngineContext& engine_;
  const std::string scratch_dir_;
  std::optional<ShellCommand> shell_;  ///< It is unset with --run.
  /// This is spool's environment, without the variables of a job.
  std::vector<char*> environment_;
  /// It kills the commands if spool dies. The first run starts it.
  std::optional<JobGuard> guard_;
  SignalCanary canary_;
  std::int64_t started_ = 0;     ///< It counts the runs, to give each its own SPOOL_JOB.
  std::vector<int> daemon_fds_;  ///< These pipes of standard error have outlived their runs.
  std::vector<Buffer> spare_blocks_;
  std::size_t blocks_made_ = 0;
  /// A run has left a daemon that keeps standard output open. Later runs therefore do not wait for
  /// the output of background processes.
  bool leaves_daemons_ = false;
};

/// Checks the command once, before any record is read, and gives advice on common mistakes such as
/// `{}` or `$1`. It also makes spool ignore SIGPIPE, and applies --grace (the time that running
/// commands get after a signal). Fails with Errc::kUsage for an empty command or a shell syntax
/// error, and with Errc::kIo if bash is missing.
[[nodiscard]] Result<void> prepare_program(const JobOptions& options, const EngineContext& engine);

/// Returns the level at which to report input that the command has left unread: a warning, unless
/// the command begins with head(1), which is meant to stop early.
[[nodiscard]] Level level_of_unread_input(const JobOptions& options);

/// Manages one run of the command. When it is stopped, all its processes are signalled, and the run
/// ends only once they are gone.
///
/// Captured output begins in memory, and continues in a scratch file if it is long. After the shell
/// has succeeded, background processes may still print. --pipe waits until they close the output.
/// --exec waits for 3 seconds, and then warns and drops the rest.
///
/// No method waits for the command, but the destructor kills a running command and waits for it.
class Command final : public Process {
 public:
  explicit Command(CommandLauncher& launcher) : launcher_(launcher) {}
  ~Command() override;
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;

  /// Before start(), makes `input` the command's whole standard input, as a file in memory.
  Result<void> set_input_file(std::string_view input) override;
  /// Before start(), writes the whole input to a pipe instead. Returns how many bytes fit.
  Result<std::size_t> write_ahead(std::string_view input) override;
  /// `output` says whether standard output is spool's own, is captured, or is a pipe for read().
  /// `variables` has the values of the SPOOL_* environment variables.
  Result<void> start(Output output, const JobVariables& variables) override;
  /// Returns how many bytes the input pipe took, which may be none.
  std::size_t write(std::string_view input) override;
  void close_input() override;
  /// Returns how many of the written bytes the command has not read.
  std::size_t unread() const override;
  void widen_pipes() override;
  /// Appends the next piece of output, and returns its size: 0 if there is no more for now.
  Result<std::size_t> read(Buffer& into) override;
  /// After the end, frees all but the output. Returns an estimate of the memory that remains.
  std::size_t shrink() override;
  /// shrink() counts an open scratch file as so much memory, which limits how many stay open.
  static constexpr std::size_t kDescriptorBytes = std::size_t{128} << 10;
  /// Makes read() start again at the beginning of the captured output.
  void rewind() override { read_bytes_ = 0; }
  /// Returns an error if the output could not be captured.
  Result<void> capture_status() const override { return capture_status_; }

  /// Sends SIGTERM; poll() sends SIGKILL a second later. `timed_out` makes the run end as a
  /// timeout.
  void stop(bool timed_out) override;
  /// Returns how the run ended, or nullopt while it has not.
  const std::optional<CommandEnd>& poll() override;
  /// Returns whether a signal for spool has reached the command too, or has made spool stop it.
  bool interrupted() const override { return interrupted_; }
  /// Adds what poll() waits for. `writes` and `reads` say that the caller also waits to write input
  /// or to read output.
  void prepare_wait(WaitSet& wait, bool writes, bool reads) const override;

 private:
  [[nodiscard]] Result<std::size_t> read_pipe(Buffer& into, std::size_t most);
  [[nodiscard]] Result<void> capture_output();
  [[nodiscard]] bool awaits_late_output();
  void terminate();
  void apply_report();
  void relay_errors();

  CommandLauncher& launcher_;
  JobProcesses processes_;
  int pid_ = -1;
  /// It becomes readable when the shell exits, or is -1 if the system lacks that.
  int pid_fd_ = -1;
  int input_fd_ = -1;  ///< This is spool's end of the command's standard input.
  /// This is the command's end, or its input file. It stays open for unread().
  int unread_fd_ = -1;
  int output_fd_ = -1;
  int errors_fd_ = -1;  ///< With --dead-letter, standard error passes through this pipe.
  UniqueFd report_;     ///< The shell's prelude writes each failure to this file.
  /// The input is a file whose access time was zeroed, to detect a read.
  bool shows_access_ = false;
  bool is_wide_ = false;                 ///< widen_pipes() has succeeded.
  mutable std::size_t moved_bytes_ = 0;  ///< So much went through the pipes since the last wait.
  std::optional<LongWait> waiting_;      ///< It is set while --pipe waits for background processes.
  Output output_ = Output::kInherited;
  std::vector<Buffer> blocks_;  ///< They hold the beginning of a long output. Each is full.
  int spill_fd_ = -1;           ///< This scratch file holds what follows the blocks.
  std::size_t spilled_bytes_ = 0;
  /// This is the size of the latest full blocks that have no line end.
  std::size_t line_bytes_ = 0;
  Buffer tail_;  ///< It holds the rest of the output, which is less than a block.
  Result<void> capture_status_;
  std::size_t read_bytes_ = 0;  ///< read() has returned so much of the captured output.
  bool terminated_ = false;     ///< SIGTERM has been sent.
  bool interrupted_ = false;
  std::optional<std::int64_t> kill_at_ms_;  ///< After stop(), SIGKILL is due then.
  std::optional<std::int64_t> exited_ms_;   ///< --exec began to wait for background processes then.
  std::optional<int> status_;      ///< This is the shell's exit status, once it has exited.
  CommandEnd ending_;              ///< It collects the facts for `end_`.
  std::optional<CommandEnd> end_;  ///< It is set once the run has ended.
};

}  // namespace spool

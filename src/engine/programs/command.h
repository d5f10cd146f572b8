#pragma once
/// One run of the command of --exec: its pipes, its environment, and the end of all its processes.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backend/signals.h"
#include "base/long_wait.h"
#include "engine/consume/group_options.h"
#include "engine/programs/process.h"
#include "engine/programs/shell_pipeline.h"
#include "io/unique_fd.h"
#include "runtime/engine_context.h"
#include "runtime/job_guard.h"

namespace spool {

/// What all runs share. It must outlive them. Not thread-safe.
class CommandLauncher {
 public:
  CommandLauncher(const GroupOptions& options, const EngineContext& common,
                  std::string scratch_dir);
  ~CommandLauncher();
  CommandLauncher(const CommandLauncher&) = delete;
  CommandLauncher& operator=(const CommandLauncher&) = delete;

  [[nodiscard]] std::unique_ptr<Process> make();
  /// Passes on what daemons of finished runs write to their standard error.
  void relay_daemons();
  void prepare_wait(WaitSet& wait) const;

 private:
  friend class Command;
  /// Whether the signal that spool got has reached the commands too.
  [[nodiscard]] bool shares_signal();
  /// An empty block for kept output; nullopt while the runs hold all that they may.
  [[nodiscard]] std::optional<Buffer> lend_block();

  const GroupOptions& options_;
  const EngineContext& common_;
  const std::string scratch_dir_;
  const ShellPipeline pipeline_;  ///< unless --run
  const bool uses_bash_;
  std::string reporting_;  ///< the command, if it is rewritten to report the statuses of its stages
  std::vector<char*> environment_;  ///< ours, without the variables of a job
  std::optional<JobGuard> guard_;
  SignalCanary witness_;
  std::int64_t started_ = 0;
  std::vector<int> daemon_fds_;
  std::vector<Buffer> spare_blocks_;
  std::size_t blocks_made_ = 0;
  bool leaves_daemons_ = false;  ///< on a standard output
};

/// Sets up the signals. Errc::kUsage for an empty command or a shell syntax error.
[[nodiscard]] Result<void> prepare_program(const GroupOptions& options,
                                           const EngineContext& common);

/// For input that the command has left unread, which is the very purpose of head(1).
[[nodiscard]] Level level_of_unread_input(const GroupOptions& options);

class Command final : public Process {
 public:
  explicit Command(CommandLauncher& launcher) : launcher_(launcher) {}
  ~Command() override;
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;

  Result<void> give_whole(std::string_view input) override;
  Result<std::size_t> write_ahead(std::string_view input) override;
  Result<void> start(Output output, const JobVariables& variables) override;
  std::size_t write(std::string_view input) override;
  void close_input() override;
  std::size_t unread() const override;
  void widen_pipes() override;
  Result<std::size_t> read(Buffer& into) override;
  std::size_t shed() override;
  /// What shed() counts a descriptor as.
  static constexpr std::size_t kDescriptorBytes = std::size_t{128} << 10;
  void rewind() override { read_bytes_ = 0; }
  Result<void> kept_whole() const override { return kept_whole_; }

  void stop(bool timed_out) override;
  const std::optional<CommandEnd>& poll() override;
  bool interrupted() const override { return interrupted_; }
  void prepare_wait(WaitSet& wait, bool writes, bool reads) const override;

 private:
  [[nodiscard]] Result<std::size_t> read_pipe(Buffer& into, std::size_t most);
  [[nodiscard]] Result<void> keep_output();
  [[nodiscard]] bool awaits_late_output();
  void terminate();
  void judge_stages();
  void explain_stages();
  void relay_errors();

  CommandLauncher& launcher_;
  JobProcesses processes_;
  int pid_ = -1;
  int pid_fd_ = -1;
  int input_fd_ = -1;
  int unread_fd_ = -1;  ///< the command's end of that pipe
  int output_fd_ = -1;
  int errors_fd_ = -1;
  UniqueFd statuses_;  ///< where the shell reports those of a pipeline's stages
  std::optional<std::vector<int>> stage_statuses_;  ///< unless they have decided the status
  bool shows_access_ = false;  ///< its input is a file, whose access time was zeroed
  bool is_wide_ = false;
  mutable std::size_t moved_bytes_ = 0;  ///< through its pipes since the last wait
  std::optional<LongWait> waiting_;
  Output output_ = Output::kOurs;
  std::vector<Buffer> blocks_;  ///< the beginning of a long output; each is full
  int spill_fd_ = -1;           ///< what follows them
  std::size_t spilled_bytes_ = 0;
  std::size_t line_bytes_ = 0;  ///< of the last full blocks, which have no line end
  Buffer kept_;                 ///< the rest of it
  Result<void> kept_whole_;
  std::size_t read_bytes_ = 0;
  bool terminated_ = false;
  bool interrupted_ = false;
  std::optional<std::int64_t> kill_at_ms_;
  std::optional<std::int64_t> exited_ms_;
  std::optional<int> status_;  ///< of the shell
  CommandEnd ending_;
  std::optional<CommandEnd> end_;
};

}  // namespace spool

#include "engine/child_processes/command.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "base/uuid.h"
#include "engine/child_processes/command_text.h"
#include "format/utf8.h"
#include "io/nameless_file.h"
#include "io/pipe_size.h"
#include "runtime/child.h"
#include "runtime/engine_context.h"
#include "runtime/status.h"
#include "runtime/write_all.h"

namespace spool {
namespace {

constexpr std::int64_t kKillAfterMs = 1000;
constexpr std::int64_t kLateOutputMs = 3000;
constexpr int kEndPollMs = 20;
constexpr std::size_t kErrorsKeptBytes = 2048;
constexpr std::size_t kKeyVariableBytesMax = std::size_t{32} << 10;
constexpr std::size_t kCommandReadBytes = std::size_t{256} << 10;
constexpr std::size_t kCaptureBlockBytes = std::size_t{64} << 10;
/// All runs together may hold so much output in blocks. Further output goes to scratch files.
constexpr std::size_t kCaptureBytesMax = std::size_t{4} << 20;
constexpr int kWidePipeBytes = 1 << 20;
/// A slow command would wake spool for every page. Wide pipes let spool rest instead.
constexpr std::size_t kTrickleBytes = std::size_t{32} << 10;
constexpr int kTrickleRestMs = 4;
constexpr std::string_view kCursorAssignment = "SPOOL_CURSOR=";
constexpr std::array<std::string_view, 10> kJobVariables{
    "SPOOL_LAST_OFFSET", "SPOOL_STATE",     "SPOOL_TOPIC",   "SPOOL_PARTITION", "SPOOL_OFFSET",
    "SPOOL_KEY",         "SPOOL_TIMESTAMP", "SPOOL_ATTEMPT", "SPOOL_TRY",       kJobVariable};

void close_fd(int& fd) {
  if (fd >= 0) ::close(std::exchange(fd, -1));
}

/// Opens a pipe whose end in spool does not block. The command's end blocks as usual.
Result<void> open_pipe(int& ours, int& theirs, bool we_write) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(system_error(errno, "cannot create a pipe"));
  ours = ends[we_write ? 1 : 0];
  theirs = ends[we_write ? 0 : 1];
  ::fcntl(ours, F_SETFL, O_NONBLOCK);
  return {};
}

/// Copies what the pipe holds to our standard error and returns it. Closes the pipe at its end.
std::string relay(int& fd) {
  std::array<char, std::size_t{64} << 10> raw;  // NOLINT(*-member-init): read() fills it
  const ssize_t n = fd < 0 ? -1 : ::read(fd, raw.data(), raw.size());
  if (n == 0) close_fd(fd);
  std::string text(raw.data(), static_cast<std::size_t>(std::max<ssize_t>(n, 0)));
  (void)write_all(STDERR_FILENO, text);
  return text;
}

bool fits_in_environment(std::string_view key) {
  const auto binary = [](char c) {
    const bool is_space = c == '\t' || c == '\n' || c == '\r';
    return c >= 0 && c < ' ' && !is_space;
  };
  return key.size() <= kKeyVariableBytesMax && is_utf8(key) && std::ranges::none_of(key, binary);
}

std::vector<std::string> assignments(const JobVariables& job, const std::string& id) {
  std::vector<std::string> out{fmt::format("{}={}", kJobVariable, id),
                               fmt::format("SPOOL_ATTEMPT={}", job.attempt),
                               fmt::format("SPOOL_TRY={}", job.tries())};
  if (!job.state.empty()) out.push_back(fmt::format("SPOOL_STATE={}", job.state));
  if (job.cursor) out.push_back(fmt::format("{}{}", kCursorAssignment, *job.cursor));
  if (job.at == nullptr) return out;
  out.push_back(fmt::format("SPOOL_LAST_OFFSET={}", job.last_offset.value()));
  out.push_back("SPOOL_TOPIC=" + job.at->topic);
  out.push_back(fmt::format("SPOOL_PARTITION={}", job.at->partition.value()));
  out.push_back(fmt::format("SPOOL_OFFSET={}", job.offset.value()));
  out.push_back(fmt::format("SPOOL_TIMESTAMP={}", job.timestamp.value()));
  if (job.key && fits_in_environment(*job.key))
    out.push_back(fmt::format("SPOOL_KEY={}", *job.key));
  return out;
}

std::vector<std::string> command_words(const JobOptions& options,
                                       const std::optional<ShellCommand>& shell) {
  const std::string trap = options.grace_ms ? "trap '' INT; " : "";
  if (shell) return shell->words(trap);
  std::vector<std::string> words = options.run;
  if (!trap.empty()) words.insert(words.begin(), {"sh", "-c", trap + "exec \"$@\"", "sh"});
  return words;
}

constexpr const char* kStdinHint =
    "the command gets the records on its standard input, so a shell command can use \"$(cat)\" "
    "instead";

/// Returns whether the command has a `{}` that is neither part of a script nor meant for another
/// program.
bool has_xargs_placeholder(const JobOptions& options) {
  std::vector<std::string> words = options.run;
  if (words.empty()) {
    char quote = '\0';
    words.emplace_back();
    for (const char c : options.command) {
      if (quote == '\0' && std::string_view(" \t\n|;&").find(c) != std::string_view::npos) {
        words.emplace_back();
        continue;
      }
      if (c == quote || (quote == '\0' && (c == '\'' || c == '"'))) quote = c == quote ? '\0' : c;
      words.back() += c;
    }
  }
  for (const std::string_view word : words) {
    const std::string_view program = word.substr(word.rfind('/') + 1);
    for (const std::string_view user : {"xargs", "parallel", "find", "fd", "jq"})
      if (program == user) return false;
    const auto has = [&](std::string_view part) {
      return word.find(part) != std::string_view::npos;
    };
    const bool is_script =
        word.find_first_of(" \t\n(") != std::string_view::npos || word.starts_with('\'');
    const bool is_expansion_or_json = has("${") || has("\":");
    if (has("{}") && !is_script && !is_expansion_or_json) return true;
  }
  return false;
}

}  // namespace

Result<void> prepare_program(const JobOptions& options, const EngineContext& engine) {
  if (options.grace_ms) set_signal_grace(*options.grace_ms);
  std::signal(SIGPIPE, SIG_IGN);
  if (has_xargs_placeholder(options))
    engine.reporter.advice("spool does not replace {} as xargs does", {kStdinHint});
  if (!options.run.empty() || engine.make_process) return {};
  const std::string& command = options.command;
  if (command.find_first_not_of(" \t\n") == std::string::npos)
    return fail(Errc::kUsage, fmt::format("{} needs a command, but it is empty", options.flag()));
  if (!has_bash())
    return fail(Errc::kIo, fmt::format("{} needs bash, which is not in PATH", options.flag()),
                {"install bash, or use --run sh -c CMD, which sees only the last status of CMD"});
  TRY_ASSIGN(const int pid, spawn({"bash", "--norc", "-O", "extglob", "-n", "-c", command}, {}));
  int status = 0;
  if (::waitpid(pid, &status, 0) == pid && WIFEXITED(status) && WEXITSTATUS(status) != 0)
    return fail(Errc::kUsage,
                fmt::format("{}: the command has a shell syntax error", options.flag()));
  if (const std::string argument = expanded_shell_argument(command); !argument.empty())
    engine.reporter.advice(
        fmt::format("{}: the shell gets no arguments, so {} is empty", options.flag(), argument),
        {kStdinHint,
         fmt::format("if {} is meant for a program such as awk, put it in single quotes",
                     argument)});
  return {};
}

Level level_of_unread_input(const JobOptions& options) {
  const std::string& command = options.run.empty() ? options.command : options.run.front();
  return first_program(command) == "head" ? Level::kRoutine : Level::kWarning;
}

std::unique_ptr<Process> CommandLauncher::make() {
  return engine_.make_process ? engine_.make_process() : std::make_unique<Command>(*this);
}

CommandLauncher::CommandLauncher(const JobOptions& options, const EngineContext& engine,
                                 std::string scratch_dir)
    : options_(options),
      engine_(engine),
      // A consumer may have no right to write to the log directory.
      scratch_dir_(::access(scratch_dir.c_str(), W_OK) == 0
                       ? std::move(scratch_dir)
                       : environment("TMPDIR").value_or("/tmp")) {
  if (options.run.empty()) shell_.emplace(options.command, options.pipes(), spare_descriptor());
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (std::ranges::count(kJobVariables, text.substr(0, text.find('='))) == 0)
      environment_.push_back(*entry);
  }
}

CommandLauncher::~CommandLauncher() {
  relay_daemons();
  for (int& fd : daemon_fds_)
    close_fd(fd);
}

bool CommandLauncher::shares_signal() {
  const int signal = pending_signal();
  // A process group of their own keeps the terminal's signals from them, and --grace its SIGINT.
  const bool shielded =
      (signal != SIGTERM && options_.exec_timeout_ms) || (signal == SIGINT && options_.grace_ms);
  return signal != 0 && !shielded && canary_.was_signalled();
}

std::optional<Buffer> CommandLauncher::lend_block() {
  if (spare_blocks_.empty()) {
    if (blocks_made_ * kCaptureBlockBytes >= kCaptureBytesMax) return std::nullopt;
    spare_blocks_.reserve(++blocks_made_);  // ~Command() must not allocate to return it.
    return Buffer(kCaptureBlockBytes);
  }
  Buffer block = std::move(spare_blocks_.back());
  spare_blocks_.pop_back();
  block.clear();
  return block;
}

void CommandLauncher::relay_daemons() {
  for (int& fd : daemon_fds_)
    (void)relay(fd);
  std::erase(daemon_fds_, -1);
}

void CommandLauncher::prepare_wait(WaitSet& wait) const {
  for (const int fd : daemon_fds_)
    wait.add(fd);
}

Command::~Command() {
  if (pid_ > 0 && !end_) {
    processes_.freeze();
    processes_.signal(SIGKILL);
    if (!status_) ::waitpid(pid_, nullptr, 0);
    launcher_.guard_->forget(processes_.id);
  }
  for (int* fd : {&pid_fd_, &input_fd_, &unread_fd_, &output_fd_, &errors_fd_, &spill_fd_})
    close_fd(*fd);
  for (Buffer& block : blocks_)
    launcher_.spare_blocks_.push_back(std::move(block));
}

Result<void> Command::set_input_file(std::string_view input) {
  unread_fd_ = ::memfd_create("spool-input", MFD_CLOEXEC);
  if (unread_fd_ >= 0 && write_all(unread_fd_, input) && ::lseek(unread_fd_, 0, SEEK_SET) == 0) {
    const std::array<timespec, 2> never_read{{{0, 0}, {0, UTIME_OMIT}}};
    shows_access_ = ::futimens(unread_fd_, never_read.data()) == 0;
    return {};
  }
  return fail(system_error(errno, "cannot buffer the command's input"));
}

/// Writing ahead spares most jobs the wait for the guard's copy of the pipe to close.
Result<std::size_t> Command::write_ahead(std::string_view input) {
  TRY(open_pipe(input_fd_, unread_fd_, true));
  const std::size_t accepted = write(input);
  if (accepted == input.size()) close_fd(input_fd_);
  return accepted;
}

Result<void> Command::start(Output output, const JobVariables& variables) {
  const JobOptions& options = launcher_.options_;
  if (!launcher_.guard_) TRY(launcher_.canary_.start());
  if (!launcher_.guard_)
    if (const auto guarded = launcher_.guard_.emplace().start(); !guarded)
      launcher_.engine_.reporter.advice("commands may outlive a killed spool: " +
                                        guarded.error().message());
  static const std::string this_run = Uuid::random().text();
  processes_.id = fmt::format("{}.{}", this_run, ++launcher_.started_);
  std::vector<std::string> own = assignments(variables, processes_.id);
  std::vector<char*> environment = launcher_.environment_;
  if (variables.cursor)
    std::erase_if(environment, [](std::string_view v) { return v.starts_with(kCursorAssignment); });
  for (std::string& assignment : own)
    environment.push_back(assignment.data());
  environment.push_back(nullptr);

  output_ = output;
  int their_output = -1;
  int their_errors = -1;
  const auto pid = [&]() -> Result<int> {
    if (unread_fd_ < 0 && !variables.cursor) TRY(open_pipe(input_fd_, unread_fd_, true));
    if (output != Output::kInherited) TRY(open_pipe(output_fd_, their_output, false));
    if (options.dead_letter) TRY(open_pipe(errors_fd_, their_errors, false));
    SpawnOptions how{{unread_fd_, their_output, their_errors},
                     options.exec_timeout_ms.has_value(),
                     environment.data()};
    if (launcher_.shell_ && launcher_.shell_->reports()) {
      report_ = UniqueFd(how.extra = ::memfd_create("spool-report", MFD_CLOEXEC));
      if (how.extra < 0) return fail(system_error(errno, "cannot create a file in memory"));
      ::fcntl(how.extra, F_SETFL, O_APPEND);  // Several stages may write at once.
      how.extra_as = spare_descriptor();
    }
    launcher_.guard_->watch(processes_.id, 0, input_fd_);
    return spawn(command_words(options, launcher_.shell_), how);
  }();
  close_fd(their_output);
  close_fd(their_errors);
  TRY_ASSIGN(pid_, pid);
  processes_.shell = pid_;
  launcher_.guard_->watch(processes_.id, pid_);
  pid_fd_ = open_pid_fd(pid_);
  return {};
}

std::size_t Command::write(std::string_view input) {
  const ssize_t n = input.empty() ? 0 : ::write(input_fd_, input.data(), input.size());
  const auto accepted = static_cast<std::size_t>(std::max<ssize_t>(n, 0));
  moved_bytes_ += accepted;
  return accepted;
}

void Command::close_input() {
  if (input_fd_ >= 0) launcher_.guard_->close_input(processes_.id);
  close_fd(input_fd_);
}

std::size_t Command::unread() const {
  // A program that opens /dev/stdin gets a position of its own, so only the access time shows it.
  if (struct stat input{}; shows_access_ && ::lseek(unread_fd_, 0, SEEK_CUR) == 0 &&
                           ::fstat(unread_fd_, &input) == 0 && input.st_atime != 0)
    return 0;
  int bytes = 0;
  ::ioctl(unread_fd_, FIONREAD, &bytes);
  return static_cast<std::size_t>(bytes);
}

void Command::widen_pipes() {
  is_wide_ = true;
  // This is only for speed, so a refusal is no error.
  for (const int fd : {unread_fd_, output_fd_})
    if (fd >= 0 && !widen_pipe(fd, kWidePipeBytes)) is_wide_ = false;
}

Result<std::size_t> Command::read_pipe(Buffer& into, std::size_t most) {
  if (output_fd_ < 0) return 0;
  into.make_room(most);
  const ssize_t n = ::read(output_fd_, into.end(), most);  // It never waits, so no EINTR.
  if (n < 0 && errno == EAGAIN) return 0;
  if (n < 0) return fail(system_error(errno, "cannot read the command's output"));
  if (n == 0) close_fd(output_fd_);
  moved_bytes_ += static_cast<std::size_t>(n);
  into.set_end(into.end() + n);
  return static_cast<std::size_t>(n);
}

/// spool writes the file itself, since a command may hide that the disk is full.
Result<void> Command::capture_output() {
  for (std::size_t total = 0; total < kWidePipeBytes;) {
    TRY_ASSIGN(const std::size_t got, read_pipe(tail_, kCaptureBlockBytes - tail_.size()));
    if (got == 0) break;
    total += got;
    if (tail_.size() < kCaptureBlockBytes) continue;
    if (line_limit) {
      const bool ends =
          line_limit->end && tail_.text().find(*line_limit->end) != std::string_view::npos;
      line_bytes_ = ends ? 0 : line_bytes_ + tail_.size();
      // A block more leaves room for the framing of a record.
      if (line_bytes_ > line_limit->bytes + kCaptureBlockBytes) {
        close_fd(spill_fd_);
        return fail(Errc::kTooLarge, "an output line is too long");
      }
    }
    if (spill_fd_ < 0) {
      if (auto block = launcher_.lend_block()) {
        blocks_.push_back(std::exchange(tail_, std::move(*block)));
        continue;
      }
      TRY_ASSIGN(spill_fd_, open_nameless(launcher_.scratch_dir_));
    }
    if (!write_all(spill_fd_, tail_.text()))
      return fail(system_error(errno, fmt::format("cannot buffer the command's output in '{}'",
                                                  launcher_.scratch_dir_)));
    spilled_bytes_ += tail_.size();
    tail_.clear();
  }
  return {};
}

Result<std::size_t> Command::read(Buffer& into) {
  if (output_ != Output::kCaptured) return read_pipe(into, kCommandReadBytes);
  const std::size_t before = into.size();
  const std::size_t in_blocks = blocks_.size() * kCaptureBlockBytes;
  if (read_bytes_ < in_blocks) {
    const std::size_t end = std::min(in_blocks, read_bytes_ + kCommandReadBytes);
    into.make_room(end - read_bytes_);
    for (std::size_t at = read_bytes_; at < end; at += kCaptureBlockBytes)
      into.append(blocks_[at / kCaptureBlockBytes].bytes());
  } else if (read_bytes_ >= in_blocks + spilled_bytes_) {
    into.append(tail_.bytes().subspan(read_bytes_ - in_blocks - spilled_bytes_));
  } else {
    into.make_room(kCommandReadBytes);
    const ssize_t n = ::pread(spill_fd_, into.end(), kCommandReadBytes,
                              static_cast<off_t>(read_bytes_ - in_blocks));
    if (n <= 0) return fail(system_error(n < 0 ? errno : EIO, "cannot read the command's output"));
    into.set_end(into.end() + n);
  }
  read_bytes_ += into.size() - before;
  return into.size() - before;
}

std::size_t Command::shrink() {
  close_fd(unread_fd_);
  Buffer exact;
  exact.append(tail_.bytes());
  tail_ = std::move(exact);
  return sizeof *this + tail_.capacity() + (end_ ? end_->errors.capacity() : 0) +
         (spill_fd_ >= 0 ? kDescriptorBytes : 0);
}

void Command::terminate() {
  if (std::exchange(terminated_, true)) return;
  processes_.signal(SIGTERM);
  for (const int pid : processes_.pids)
    ::kill(pid, SIGCONT);  // Reading the terminal stops a background process group.
}

void Command::stop(bool timed_out) {
  if (end_ || kill_at_ms_ || (timed_out && exited_ms_)) return;
  ending_.timed_out = timed_out;
  kill_at_ms_ = steady_ms() + kKillAfterMs;
  terminate();
}

void Command::relay_errors() {
  std::string& kept = ending_.errors;
  kept += relay(errors_fd_);
  kept.erase(0, kept.size() - std::min(kept.size(), kErrorsKeptBytes));
}

/// Processes that outlive the command, as with bash's >(...), may still print its results. A daemon
/// never closes the pipe, so the wait ends after a while, and later commands are spared it. --pipe
/// waits for as long as a shell's pipe would.
bool Command::awaits_late_output() {
  if (status_ != 0 || output_fd_ < 0 || terminated_ || launcher_.leaves_daemons_) return false;
  if (launcher_.options_.pipes()) {
    if (!waiting_) waiting_.emplace("the command's background processes to close its output");
    if (!signal_overdue()) return true;
    interrupted_ = true;
    stop(false);
    return false;
  }
  if (!exited_ms_) exited_ms_ = steady_ms();
  if (steady_ms() - *exited_ms_ < kLateOutputMs) return true;
  launcher_.leaves_daemons_ = true;
  launcher_.engine_.reporter.warning(
      "the command has left a process that keeps its standard output open; its output is dropped",
      {"wait for it in the command, or redirect its output"});
  return false;
}

/// Replaces the shell's status by that of a failure in the prelude's report.
void Command::apply_report() {
  if (!launcher_.shell_) return;
  // Any line may be pardoned by a later one, so the whole report counts.
  std::string text;
  if (struct stat report{}; report_.get() >= 0 && ::fstat(report_.get(), &report) == 0)
    text.resize(static_cast<std::size_t>(report.st_size));
  if (text.empty() && *status_ == 0) return;
  (void)!::pread(report_.get(), text.data(), text.size(), 0);  // Unread text counts as a failure.
  std::set<int> preferred = launcher_.options_.retry_on;
  preferred.insert({126, 127});  // A missing program makes its neighbours fail too.
  launcher_.shell_->decide_status(text, *status_, preferred, ending_);
  status_ = ending_.status;
}

const std::optional<CommandEnd>& Command::poll() {
  if (end_) return end_;
  if (!status_) {
    status_ = end_status(pid_);
    if (status_) {
      const bool was_killed = *status_ > status::kSignal;
      apply_report();
      interrupted_ = interrupted_ || (*status_ == 0 && launcher_.shares_signal());
      close_fd(pid_fd_);
      processes_.pids.erase(std::exchange(processes_.shell, 0));
      // What a killed shell leaves behind must not overlap with the next attempt.
      if ((was_killed || *status_ > status::kSignal) && !terminated_) stop(false);
    }
  }
  relay_errors();
  if (output_ == Output::kCaptured && capture_status_) {
    capture_status_ = capture_output();
    if (!capture_status_) stop(false);
    if (awaits_late_output()) return end_;
    if (!capture_status_ || status_) close_fd(output_fd_);
  }
  if (output_ == Output::kPipe && launcher_.options_.pipes() && awaits_late_output()) return end_;
  if (!status_ && signal_overdue()) {
    interrupted_ = true;
    terminate();
  }
  const bool overdue = kill_at_ms_ && steady_ms() >= *kill_at_ms_;
  const bool left = terminated_ && (status_ || overdue) && processes_.signal(overdue ? SIGKILL : 0);
  if (!status_ || left) return end_;
  relay_errors();
  if (errors_fd_ >= 0) launcher_.daemon_fds_.push_back(std::exchange(errors_fd_, -1));
  close_input();
  launcher_.guard_->forget(processes_.id);
  // A part such as >(...) may have failed after the shell has exited.
  if (*status_ == 0) apply_report();
  report_ = UniqueFd();
  if (ending_.timed_out) ending_.hints.clear();
  ending_.status = ending_.timed_out ? status::kTimeout : *status_;
  ending_.interrupted = interrupted_ || ((exited_ms_ || waiting_) && launcher_.shares_signal());
  waiting_.reset();
  return end_ = std::move(ending_);
}

void Command::prepare_wait(WaitSet& wait, bool writes, bool reads) const {
  // After its end the output has to be read to the last byte, which a daemon may not signal.
  if (end_ && reads) wait.at_most(0);
  if (end_) return;
  wait.add(pid_fd_);
  wait.add(errors_fd_);
  const std::size_t moved = std::exchange(moved_bytes_, 0);
  const bool trickles = moved > 0 && moved < kTrickleBytes;
  if (launcher_.options_.pipes() && is_wide_ && !status_ && trickles)
    return wait.at_most(kTrickleRestMs);
  if (reads || output_ == Output::kCaptured) wait.add(output_fd_);
  if (writes) wait.fds.push_back({input_fd_, POLLOUT, 0});
  if (waiting_ && output_fd_ < 0 && !terminated_) wait.at_most(0);
  if (pid_fd_ < 0 || terminated_) wait.at_most(kEndPollMs);
}

}  // namespace spool

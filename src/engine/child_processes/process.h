#pragma once
/// The interface to one run of the user's command, as for --exec, --pipe or --cursor-from. The
/// runners get a Process from CommandLauncher::make(). Command implements it with a real child
/// process, and the simulator in tests/sim has its own.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "backend/consumer.h"
#include "base/buffer.h"

namespace spool {

/// Holds the values of the command's SPOOL_* environment variables. It borrows its strings.
struct JobVariables {
  std::int64_t attempt = 1;  ///< This is SPOOL_ATTEMPT, which counts from 1.
  /// This is the input partition. If it is null, the topic, the partition, the offsets, the
  /// timestamp and the key are all left unset.
  const TopicPartition* at = nullptr;
  Offset offset = {};  ///< Like `timestamp`, it is that of the run's first record.
  TimestampMs timestamp = {};
  /// It is left unset if it is binary, or longer than 32 KiB.
  std::optional<std::string_view> key = {};
  Offset last_offset = {};
  std::string_view state = {};  ///< With --state, this is the path in SPOOL_STATE.
  /// The number of earlier runs that ended with a status of --retry-on. `attempt` leaves them out.
  std::int64_t waits = 0;
  /// This is SPOOL_CURSOR, for --cursor-from. Such a command inherits spool's standard input.
  std::optional<std::string_view> cursor = {};

  /// Returns SPOOL_TRY, which counts all runs.
  [[nodiscard]] std::int64_t tries() const { return attempt + waits; }
};

/// Says how a run ended.
struct CommandEnd {
  int status = 0;  ///< As in a shell, it is 128 + n after signal n, and 124 after a timeout.
  bool timed_out = false;
  bool interrupted = false;  ///< A signal for spool reached the command too, or made spool stop it.
  std::string errors = {};   ///< With --dead-letter, it holds the last 2 KiB of standard error.
  // These describe a shell pipeline such as `a | b`, whose stages are `a` and `b`.
  std::string stage = {};       ///< It names the stage that `status` is from, if that is known.
  Hints hints = {};             ///< They belong to the error about this run.
  bool found_no_match = false;  ///< `status` seems to be the 1 of a final grep or diff.
};

/// The caller may first supply the whole input, with either set_input_file() or write_ahead(). It
/// then calls start(), and repeats write(), read() and poll() until poll() reports the end. No
/// method waits for the command, but destroying a running Process kills it and waits for that. The
/// class is for one thread.
class Process {
 public:
  /// Says where the command's standard output goes. With kInherited, it is spool's own. With
  /// kCaptured, poll() collects all of it, to be read after the end. With kPipe, the caller must
  /// read() it while the command runs.
  enum class Output : std::uint8_t { kInherited, kCaptured, kPipe };
  virtual ~Process() = default;

  struct LineLimit {
    std::size_t bytes = 0;
    std::optional<char> end;  ///< This byte ends a line. Without one, all output is one line.
  };
  /// Limits the lines of captured output. Soon after a longer line, capture_status() fails with
  /// Errc::kTooLarge.
  std::optional<LineLimit> line_limit;

  /// Makes `input` the command's whole standard input, as a file in memory. If spool is killed, the
  /// command still sees all of it, which a pipe cannot promise.
  [[nodiscard]] virtual Result<void> set_input_file(std::string_view input) = 0;
  /// Writes to the command's input pipe before start(), and returns how many bytes the pipe took.
  /// `input` must be the whole input: if all of it fits, the input is closed. Otherwise write() the
  /// rest after start().
  [[nodiscard]] virtual Result<std::size_t> write_ahead(std::string_view /*input*/) { return 0; }
  [[nodiscard]] virtual Result<void> start(Output output, const JobVariables& variables) = 0;
  /// Returns how much of `input` the pipe took, which may be nothing.
  [[nodiscard]] virtual std::size_t write(std::string_view input) = 0;
  virtual void close_input() = 0;
  /// Returns how many of the bytes that were written the command has not read. It works after the
  /// end too, until shrink().
  [[nodiscard]] virtual std::size_t unread() const = 0;
  /// Enlarges the pipes if the system allows that, for a command that moves much data.
  virtual void widen_pipes() {}
  /// Appends the next piece of the output, and returns its size: 0 if there is no more for now.
  [[nodiscard]] virtual Result<std::size_t> read(Buffer& into) = 0;
  /// After the end, frees all but the output. Returns an estimate of the memory that remains.
  [[nodiscard]] virtual std::size_t shrink() { return 0; }
  /// Makes read() start at the beginning again, for Output::kCaptured.
  virtual void rewind() = 0;
  /// Returns an error if the output could not be captured. The command has then been told to stop.
  [[nodiscard]] virtual Result<void> capture_status() const { return {}; }
  /// Sends SIGTERM to all the command's processes now; poll() sends SIGKILL a second later.
  /// `timed_out` makes the run end as a timeout.
  virtual void stop(bool timed_out) = 0;
  /// Checks on the command, and sends the signals that are due. Returns how the run ended, or
  /// nullopt while it has not.
  [[nodiscard]] virtual const std::optional<CommandEnd>& poll() = 0;
  /// Returns whether a signal for spool has interrupted the run so far. It works before the end
  /// too.
  [[nodiscard]] virtual bool interrupted() const { return false; }
  /// Adds what poll() waits for. `writes` and `reads` say that the caller also waits to write input
  /// or to read output.
  virtual void prepare_wait(WaitSet& wait, bool writes, bool reads) const = 0;
};

}  // namespace spool

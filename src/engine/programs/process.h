#pragma once
/// One run of the program of --exec, as the code that feeds it sees it. A simulator has its own.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "backend/consumer.h"
#include "base/buffer.h"

namespace spool {

/// What a command finds in SPOOL_TOPIC and its like. Missing ones are unset.
struct JobVariables {
  std::int64_t attempt = 1;
  const TopicPartition* at = nullptr;
  Offset offset = {};
  TimestampMs timestamp = {};
  std::optional<std::string_view> key = {};
  Offset last_offset = {};
  std::string_view state = {};  ///< a path
  std::int64_t waits = 0;       ///< earlier tries that --retry-on has not counted as attempts
  /// For the command of --cursor-from, which reads spool's own standard input.
  std::optional<std::string_view> cursor = {};

  [[nodiscard]] std::int64_t tries() const { return attempt + waits; }
};

/// How a run ended.
struct CommandEnd {
  int status = 0;  ///< as a shell says it: 128 + n for signal n, and 124 after a timeout
  bool timed_out = false;
  bool interrupted = false;  ///< it got spool's signal too, or spool had to stop it
  std::string errors = {};   ///< the end of its standard error, with --dead-letter
  // Of a shell pipeline.
  std::string stage = {};            ///< names the stage that `status` is from
  Hints hints = {};                  ///< for the error
  std::string ignored_failure = {};  ///< of a stage whose status the shell does not pass on
  bool has_failed_stage = false;     ///< such a stage, even if it is not reported
};

/// Never blocks, except that destroying a running one kills it and waits for that.
class Process {
 public:
  enum class Output : std::uint8_t { kOurs, kKept, kPipe };
  virtual ~Process() = default;

  struct LineLimit {
    std::size_t bytes = 0;
    std::optional<char> end;  ///< without one, all output is one line
  };
  /// Soon after kept output has a longer line, kept_whole() fails with Errc::kTooLarge.
  std::optional<LineLimit> line_limit;

  /// Before start(): makes its input a file, which a kill of spool cannot cut short as it can a
  /// pipe.
  [[nodiscard]] virtual Result<void> give_whole(std::string_view input) = 0;
  /// Before start(): as write(), for all of its input, which is closed if the pipe takes it whole.
  [[nodiscard]] virtual Result<std::size_t> write_ahead(std::string_view /*input*/) { return 0; }
  [[nodiscard]] virtual Result<void> start(Output output, const JobVariables& variables) = 0;
  /// Returns how much of `input` the pipe took.
  [[nodiscard]] virtual std::size_t write(std::string_view input) = 0;
  virtual void close_input() = 0;
  /// The bytes in its input pipe, also after its end.
  [[nodiscard]] virtual std::size_t unread() const = 0;
  /// For a command that moves much data.
  virtual void widen_pipes() {}
  /// Appends the next piece of its output, and returns its size: 0 if there is no more for now.
  [[nodiscard]] virtual Result<std::size_t> read(Buffer& into) = 0;
  /// After its end: lets go of all but its output. Returns what keeping that costs in memory.
  [[nodiscard]] virtual std::size_t shed() { return 0; }
  /// With Output::kKept, makes read() start at the beginning again.
  virtual void rewind() = 0;
  /// An error if the output could not be kept. The command is then stopped.
  [[nodiscard]] virtual Result<void> kept_whole() const { return {}; }
  /// SIGTERM to all its processes now, and SIGKILL after a second.
  virtual void stop(bool timed_out) = 0;
  /// Sends the signals that are due. Set once the command has ended.
  [[nodiscard]] virtual const std::optional<CommandEnd>& poll() = 0;
  /// As CommandEnd::interrupted, but already before its end.
  [[nodiscard]] virtual bool interrupted() const { return false; }
  virtual void prepare_wait(WaitSet& wait, bool writes, bool reads) const = 0;
};

}  // namespace spool

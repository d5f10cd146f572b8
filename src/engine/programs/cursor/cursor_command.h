#pragma once
/// The runs of the command of --cursor-from. Each is one transaction of a producer with a resume
/// file, and the cursor is a note in its checkpoint, so the output need not be deterministic.
///
/// Without --stream, the output waits until the command has succeeded. A slow or failing command
/// therefore opens no transaction.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "base/backoff.h"
#include "engine/programs/command.h"
#include "engine/programs/cursor/cursor.h"
#include "engine/programs/outcome.h"
#include "format/framing.h"

namespace spool {

struct CursorOptions {
  std::string path;
  std::optional<JsonQuery> query;
  std::optional<std::string> new_value;  ///< of --set-cursor, which has no command
  GroupOptions program;
  bool has_cells = false;  ///< as for CursorRun
  bool paged = false;
  bool follow = false;
  std::optional<std::int64_t> linger_ms;
};

/// Outlasts the attempts of a command. A broker's refusal names a record by its number, so the
/// attempt after it must get the same output again.
class CursorCommand {
 public:
  /// Borrows `options` and `common`.
  CursorCommand(const CursorOptions& options, const EngineContext& common, std::string scratch_dir)
      : options_(options),
        common_(common),
        launcher_(options.program, common, std::move(scratch_dir)) {}

  /// What makes and sends the records of one attempt. It shows each to current().
  struct Taker {
    Producer& producer;
    Downstream& downstream;  ///< the producer, or the stage of --jq in front of it
    const FramingOptions& framing;
    std::function<void()> begin_run;
    /// Removes the whole records from the buffer, which is new from byte `old` on.
    std::function<Result<void>(Buffer&, std::size_t old, bool eof)> take;
    /// After each commit, and each run without news. False to end the attempt.
    std::function<bool()> goes_on;
  };
  /// Discards what it has not committed.
  [[nodiscard]] Result<void> load(const Taker& taker);
  [[nodiscard]] CursorRun& current() { return *run_; }
  [[nodiscard]] bool timed_out() const { return timed_out_; }

 private:
  enum class Ending : std::uint8_t { kSucceeded, kFailed, kStopped };

  [[nodiscard]] Result<void> begin(Downstream& downstream);
  [[nodiscard]] Result<void> repeat(const Taker& taker);
  [[nodiscard]] Result<void> start(const Taker& taker);
  [[nodiscard]] Result<std::int64_t> plan_retry(CommandEnd end, Backoff& backoff);
  [[nodiscard]] Result<Ending> store_whole(const Taker& taker);
  [[nodiscard]] Result<Ending> store_stream(const Taker& taker);
  [[nodiscard]] Result<bool> commit(const Taker& taker, bool has_ended);
  [[nodiscard]] bool wait(Downstream& downstream, std::int64_t ms);
  [[nodiscard]] bool stopping() const { return timed_out_ || pending_signal() != 0; }
  void enforce_timeout();
  void end_process();

  const CursorOptions& options_;
  const EngineContext& common_;
  CommandLauncher launcher_;
  std::unique_ptr<Process> process_;
  InputProgress::Notes started_at_;  ///< the notes that it was started for
  std::int64_t active_ms_ = 0;       ///< its start, or with --stream its last output
  Attempts attempts_;                ///< since the last run that succeeded or committed records
  RetryWatch retries_{common_.reporter};
  CursorRun::Warned warned_;
  std::optional<CursorRun> run_;
  std::int64_t committed_ = 0;  ///< of its new records
  Buffer text_;
  std::int64_t news_ms_ = steady_ms();  ///< for --timeout
  bool timed_out_ = false;
};

}  // namespace spool

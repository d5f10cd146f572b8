#pragma once
/// Runs the command of `spool produce --cursor-from`. The cursor is a value from the last record,
/// such as an ID, which the command gets in $SPOOL_CURSOR and continues from. The command runs
/// once, or until the cursor stops moving (--paged), or for ever (-f). CursorLoader calls this
/// class, and parses the output.
///
/// The cursor is saved in the resume file's checkpoint, in one transaction with the records. So the
/// command's output need not be deterministic.
///
/// Without --stream, the output is held until the command has succeeded, and is then stored in one
/// transaction. A slow or failing command therefore keeps no transaction open. With --stream,
/// records are committed as they come.
///
/// With --paged, a page of one value may be only a part of that value's records. The command is
/// then run once more as a probe; see PageProbe.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "base/backoff.h"
#include "engine/child_processes/command.h"
#include "engine/child_processes/outcome.h"
#include "engine/sources/cursor/cursor.h"
#include "format/framing.h"

namespace spool {

struct CursorOptions {
  std::string path;                      ///< The argument of --cursor-from.
  std::optional<JsonQuery> query;        ///< The compiled `path`.
  std::optional<std::string> new_value;  ///< The value of --set-cursor, which runs no command.
  std::optional<JsonQuery> jq;           ///< --jq, which gets the new records.
  JobOptions program;                    ///< The command, with its retries, timeout and --stream.
  bool has_cells = false;                ///< The output is CSV, so numbers come as text.
  bool paged = false;
  bool follow = false;
  /// --linger sets the pause between runs (default 1 s), and with --stream the delay of a commit.
  std::optional<std::int64_t> linger_ms;
};

/// Starts the runs and commits their records. The class is not thread-safe.
///
/// One object serves all attempts of produce, and keeps a finished run's output until it is
/// committed. The next attempt must get the same output, because a record that a broker has refused
/// is remembered only by its position.
class CursorCommand {
 public:
  /// Borrows `options` and the engine context. Held output is stored in `scratch_dir`.
  CursorCommand(const CursorOptions& options, const EngineContext& engine, std::string scratch_dir)
      : options_(options),
        engine_(engine),
        launcher_(options.program, engine, std::move(scratch_dir)) {}

  /// Holds the caller's means of parsing and sending records during one attempt. `parse` must pass
  /// each record to current().admit(), or malformed text to admit_unparsed().
  struct Sink {
    Producer& producer;
    Downstream& downstream;  ///< The producer, or the ProgramDriver of --jq in front of it.
    const FramingOptions& framing;
    std::function<void()> begin_run;  ///< It is called before the output of each run.
    /// Sends the complete records in the buffer, and removes them. The first `old` bytes of the
    /// buffer were there in the previous call. `eof` says that no more output follows.
    std::function<Result<void>(Buffer&, std::size_t old, bool eof)> parse;
    /// This is called before each commit that has new records, and passes the results of --jq to
    /// current().take_results().
    std::function<Result<void>()> collect_results;
    /// This is called after each commit, and after a run without new records. False ends the
    /// attempt.
    std::function<bool()> goes_on;
    /// Admits the records of a finished command to a copy of a run, and returns that. It sends and
    /// reports nothing, and stops reading once `is_enough` is true.
    std::function<Result<CursorRun>(Process&, const CursorRun&,
                                    const std::function<bool(const CursorRun&)>& is_enough)>
        measure;
  };
  /// Runs the command until the job is done, a signal comes, --timeout passes or the Downstream
  /// fails. Discards what is not committed by then.
  ///
  /// A failed run is retried as with --exec. load() fails with:
  /// - Errc::kCancelled once the retries are used up (with --follow it warns and goes on instead);
  /// - Errc::kInvalid if CursorRun rejects the output, as when the cursor goes back;
  /// - Errc::kConflict if the saved cursor is from another PATH.
  [[nodiscard]] Result<void> load(const Sink& sink);
  /// Returns the state of the present run. Call it only from the Sink's callbacks.
  [[nodiscard]] CursorRun& current() { return *run_; }
  /// Returns whether --timeout has passed without a new record.
  [[nodiscard]] bool timed_out() const { return timed_out_; }

 private:
  enum class Ending : std::uint8_t { kSucceeded, kFailed, kStopped };

  [[nodiscard]] Result<void> save_first_checkpoint(Downstream& downstream);
  [[nodiscard]] Result<void> repeat(const Sink& sink);
  [[nodiscard]] CursorRun run_from(SavedCursor saved) const;
  [[nodiscard]] Result<void> start_process(const Sink& sink, Process::Output output,
                                           std::string_view cursor);
  [[nodiscard]] Result<void> start_run(const Sink& sink);
  [[nodiscard]] Result<bool> probe_if_needed(const Sink& sink, const CursorRun& page);
  [[nodiscard]] Result<bool> run_probe(const Sink& sink, PageProbe& probe);
  [[nodiscard]] Result<std::int64_t> plan_retry(CommandEnd end, Backoff& backoff);
  [[nodiscard]] Result<Ending> store_whole(const Sink& sink);
  [[nodiscard]] Result<Ending> store_stream(const Sink& sink);
  [[nodiscard]] Result<bool> commit(const Sink& sink, bool has_ended);
  [[nodiscard]] bool wait(Downstream& downstream, std::int64_t ms);
  [[nodiscard]] bool stopping() const { return timed_out_ || pending_signal() != 0; }
  void enforce_timeout();
  void end_process();

  const CursorOptions& options_;
  const EngineContext& engine_;
  CommandLauncher launcher_;
  std::unique_ptr<Process> process_;
  InputProgress::Notes started_at_;  ///< The saved cursor with which `process_` was started.
  /// For --exec-timeout: when `process_` started, or with --stream last printed.
  std::int64_t active_ms_ = 0;
  Attempts attempts_;  ///< The failures since the last run that succeeded or committed records.
  RetryWatch retries_{engine_.reporter};
  CursorRun::Warned warned_;
  std::optional<CursorRun> run_;
  PageProbe probe_;             ///< This is the last one.
  bool has_cursor_ = false;     ///< The present run was started with a cursor that is not empty.
  std::int64_t committed_ = 0;  ///< The number of the run's new records that are committed.
  Buffer text_;                 ///< The output that is not parsed yet.
  std::int64_t last_new_record_ms_ = steady_ms();  ///< --timeout counts from here.
  bool timed_out_ = false;
  bool has_caught_up_ = false;  ///< From then on, --skip-doubtful accepts no further page.
  bool follows_cut_ = false;    ///< The saved cursor is from a page that --paged has cut.
};

}  // namespace spool

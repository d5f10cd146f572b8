#pragma once
/// Keeps the records of --exec and --pipe uncommitted until the reader of standard output has taken
/// their printed results. It matters only if consume saves its position, and prints to a pipe or a
/// Unix socket.
///
/// Commands write to standard output by themselves, so their bytes cannot be counted. Instead, each
/// run notes the backlog at its end. Its results are taken once the backlog has been seen to fall
/// by that much, or is empty.

#include <cstdint>
#include <deque>
#include <optional>

#include "base/long_wait.h"
#include "engine/stages/core/runner.h"
#include "io/unique_fd.h"

namespace spool {

/// Call poll() regularly, also while commands run, and defer() after each run that has succeeded.
/// The class is for one thread.
class ReaderWatch {
 public:
  explicit ReaderWatch(const RunnerContext& context);

  /// These are `count` records of an input partition, which end before the offset `next`.
  struct Records {
    int id = 0;
    TopicPartition at = {};
    Offset next = {};
    std::int64_t count = 0;
  };
  /// Keeps the records of a run whose output is all written. Returns false if they need not wait.
  bool defer(const Records& records);
  /// Removes and returns the oldest records, if their results are taken.
  [[nodiscard]] std::optional<Records> next_taken();
  /// Forgets all records, and returns their number.
  std::int64_t clear();

  [[nodiscard]] bool empty() const { return deferred_.empty(); }
  [[nodiscard]] bool has(int id) const;
  /// Returns whether further runs should wait, because the reader is behind. Their output would
  /// hide its progress.
  [[nodiscard]] bool is_behind() const;

  enum class Runs : std::uint8_t {
    kRunning,     ///< A command is running.
    kUnfinished,  ///< None is running, but a run is waiting or has failed.
    kSucceeded,   ///< No run is left.
  };
  /// Looks at the backlog. While results are unread, it fails if:
  ///
  /// - the reader has gone;
  /// - spool was told to stop by a signal, and has waited too long; or
  /// - without --follow, no command has run for 5 seconds, and the reader has never read. It may be
  ///   waiting for spool to exit.
  [[nodiscard]] Result<void> poll(Runs runs);
  [[nodiscard]] bool failed() const { return !status_; }
  void prepare_wait(WaitSet& wait) const;

 private:
  struct Deferred {
    Records records;
    std::int64_t taken_at = 0;  ///< The results are taken when `taken_` has reached this.
    std::int64_t since_ms = 0;
  };
  void look(bool may_have_failed);
  [[nodiscard]] bool has_never_read() const;

  const RunnerContext& context_;
  const bool is_active_;
  /// This inotify descriptor becomes readable at the first read from the pipe.
  UniqueFd first_read_;
  std::optional<std::int64_t> backlog_;  ///< This is stdout_backlog() as of the last look.
  /// The backlog has changed since the start, or since it was last empty. Otherwise it has only
  /// bytes that were there before spool.
  bool has_changed_ = false;
  std::int64_t taken_ = 0;  ///< The backlog has been seen to fall by so much in all.
  std::deque<Deferred> deferred_;
  std::int64_t active_ms_ = 0;  ///< A command last ran, or the backlog last fell, at this time.
  std::optional<LongWait> waiting_;
  Result<void> status_;
};

}  // namespace spool

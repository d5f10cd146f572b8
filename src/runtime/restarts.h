#pragma once
/// Lets `produce` and `replay` recover from an error that waiting or a new producer epoch can cure.
/// The command closes everything and resumes from its checkpoint, as it would after a kill. Each
/// such try within one process is an attempt.
///
/// An outage is a series of attempts that fail. It is reported as an event when it begins and when
/// it ends, and as a warning if it lasts for 30 seconds. A full disk gets its warning at once.

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "backend/producer.h"
#include "runtime/engine_context.h"

namespace spool {

/// The command calls run() with a function that makes one attempt. An attempt that meets an error
/// passes it to absorb() or absorb_refusal():
/// - If either returns true, the attempt returns status::kOk, and run() starts the next.
/// - Otherwise the attempt reports the error and returns its exit status, which ends run().
///
/// This object also carries state between the attempts, such as the refused records.
///
/// Any thread may use reporter() and begin_outage(). The rest is for one thread.
class Restarts {
 public:
  /// `follows` stands for --follow (-f). `activity` is a word such as "loading", for the message
  /// "loading again after 5s".
  Restarts(const EngineContext& engine, bool follows, std::string activity)
      : reporter_(engine.reporter),
        strict_(engine.counters->strict()),
        follows_(follows),
        timeout_ms_(engine.timeout_ms),
        activity_(std::move(activity)) {}

  /// Calls `attempt` until it fails, ends without asking for another attempt, or a signal arrives.
  /// Returns the last attempt's exit status. Before a pause that absorb() has asked for, it calls
  /// `waiting`, if set. The pauses grow from 100 ms to 5 seconds.
  [[nodiscard]] int run(const std::function<int()>& attempt,
                        const std::function<void()>& waiting = {});

  /// Asks for another attempt, after a pause, if that can cure the error. Returns true if so, and
  /// the caller must then not report the error. These are the rules:
  ///
  /// - An error that waiting cures, such as an unreachable broker, is retried only with --follow,
  ///   until the outage has lasted for --timeout.
  /// - An error that a new producer epoch cures, such as fencing, is retried up to eight times in a
  ///   row. With --follow, the retries then go on as for the first kind.
  /// - Cause::kRewound, which says that the checkpoint was moved back, is retried without a pause.
  /// - A timeout on the resume file's lock is never retried. Nor is an offset out of range under
  ///   --strict.
  [[nodiscard]] bool absorb(const Error& error);
  /// Asks for another attempt, and returns true, if a broker has refused one of `producer`'s
  /// records. A transaction cannot be committed with that record, so the next attempt must stop
  /// before it or leave it out. The record is added to `refusals` with `error`, if it is known.
  /// Returns false if nothing was refused, or if there is no resume file.
  [[nodiscard]] bool absorb_refusal(Downstream& producer, const Error& error);
  /// The error for each record that a broker has refused. The key is the record's origin: its
  /// source's index in the checkpoint, and its offset there. Each attempt erases the entries that
  /// lie before its checkpoint.
  std::map<std::pair<std::int32_t, Offset>, Error> refusals;
  /// Lets attempts find and leave out a program's refused result that has no single input record.
  ResultRefusal result_refusal;
  /// Asks for another attempt. It adds no pause, but keeps one that absorb() has asked for.
  void again() { next_ = std::max(next_, Next::kAgain); }
  /// Returns whether the current attempt has asked for another.
  [[nodiscard]] bool wanted() const { return next_ != Next::kExit; }
  /// Ends an outage and resets the backoff. Call it when records were stored, or none are waiting.
  void on_working();
  /// Updates `resume`, if set, for the next attempt:
  /// - It gets --timeout as the limit on the wait for the resume file's lock.
  /// - If a broker has refused an unknown record, the attempt is told to find out which.
  /// - After on_working(), --resend-doubtful and --skip-doubtful are cleared. The user meant them
  ///   for the state at the start, not for later failures.
  void prepare(std::optional<ResumeOptions>& resume) const {
    if (resume) resume->timeout_ms = timeout_ms_;
    if (resume) resume->traces_refusal = traces_refusal_;
    if (resume && has_worked_) resume->resend_doubtful = resume->skip_doubtful = false;
  }
  /// Sets the count of written records in `counters` to what this process has really stored, since
  /// a failed attempt may have counted more. Call it in each attempt once the topics are open, and
  /// again when the producer has finished.
  void count_stored(Producer& producer, RecordCounters& counters);
  /// Runs `work` between two calls of count_stored(), and returns its result. Starting a program
  /// needs this, because it may store results that an earlier run has left.
  [[nodiscard]] Result<void> count_stored_by(Producer& producer, RecordCounters& counters,
                                             const std::function<Result<void>()>& work);
  /// Set this if the producer's count includes dead letters. count_stored() then subtracts them.
  bool dead_letters_in_target = false;
  [[nodiscard]] bool follows() const { return follows_; }
  /// Begins an outage and reports `message` as an event, unless an outage is under way.
  void begin_outage(const std::string& message);
  [[nodiscard]] bool in_outage() const { return outage_since_ms_ >= 0; }
  /// Returns a reporter that drops repeated texts, so that each attempt does not print them again.
  /// It must not outlive this object. Level::kDetail and Level::kAnswer always pass. Warnings are
  /// forgotten when an outage ends, and all texts when there are 10,000.
  [[nodiscard]] Reporter reporter();

 private:
  /// What follows the current attempt. If several are asked for, the greatest value wins.
  enum class Next : std::uint8_t { kExit, kAgain, kPauseFirst };

  const Reporter reporter_;
  const bool strict_;
  const bool follows_;
  const std::optional<std::int64_t> timeout_ms_;
  const std::string activity_;
  Next next_ = Next::kExit;
  bool has_worked_ = false;        ///< on_working() has been called.
  bool warned_of_outage_ = false;  ///< The current outage has had its warning.
  bool traces_refusal_ = false;    ///< Later attempts must find out which record a broker refuses.
  std::optional<std::int64_t> stored_at_start_;  ///< The records that earlier commands had stored.
  int failures_ = 0;                             ///< The pauses since on_working(), up to eight.
  std::atomic<std::int64_t> outage_since_ms_{-1};  ///< The steady time of its start, or -1.
  std::mutex mutex_;                               ///< Guards `reported_`.
  std::map<std::string, Level> reported_;          ///< The texts that reporter() has let through.
};

}  // namespace spool

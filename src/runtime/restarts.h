#pragma once
/// The recovery of `produce` and `replay`: after an error that waiting or a new producer epoch can
/// cure, the command closes everything and resumes from its checkpoint, as it would after a kill.
/// An outage is an event when it begins and when it ends, and a warning if it lasts.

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

/// For one thread, but for reporter() and begin_outage().
class Restarts {
 public:
  /// Only a command that `follows` waits for the end of an outage. `activity` is "loading" or the
  /// like.
  Restarts(const EngineContext& common, bool follows, std::string activity)
      : reporter_(common.reporter),
        strict_(common.account->strict()),
        follows_(follows),
        timeout_ms_(common.timeout_ms),
        activity_(std::move(activity)) {}

  /// Calls `attempt` until one returns a failure status, or asks for no other, or a signal comes.
  /// `waiting` is called before each pause.
  [[nodiscard]] int run(const std::function<int()>& attempt,
                        const std::function<void()>& waiting = {});

  // For an attempt.
  /// Whether another attempt will deal with the error, which is then not to be reported.
  [[nodiscard]] bool absorb(const Error& error);
  /// A transaction cannot be committed with a record that a broker has refused, so the next attempt
  /// must stop before that one or leave it out. False if the error has another cause.
  [[nodiscard]] bool absorb_refusal(Downstream& producer, const Error& error);
  /// By source and offset. An attempt erases those that a checkpoint has passed.
  std::map<std::pair<std::int32_t, Offset>, Error> refusals;
  ResultRefusal result_refusal;
  /// Asks for another attempt, without a pause.
  void again() { next_ = std::max(next_, Next::kAgain); }
  [[nodiscard]] bool wanted() const { return next_ != Next::kExit; }
  /// Records were stored, or none are left to store.
  void note_working();
  /// Before an attempt: the user's answers were for the doubts at the start, not for later ones.
  /// Also passes on what the last attempt has learnt.
  void prepare(std::optional<ResumeOptions>& resume) const {
    if (resume) resume->timeout_ms = timeout_ms_;
    if (resume) resume->traces_refusal = traces_refusal_;
    if (resume && worked_) resume->resend_doubtful = resume->skip_doubtful = false;
  }
  /// Sets the account's written records to what the target has from this command. Call it once the
  /// topics are open, and again when the producer has finished.
  void count_stored(Producer& producer, RecordCounters& account);
  /// Counts what `work` stores, as the start of a program does with held results.
  [[nodiscard]] Result<void> counting(Producer& producer, RecordCounters& account,
                                      const std::function<Result<void>()>& work);
  bool dead_letters_in_target = false;  ///< which count_stored() then leaves out
  [[nodiscard]] bool follows() const { return follows_; }
  void begin_outage(const std::string& message);
  [[nodiscard]] bool in_outage() const { return outage_since_ms_ >= 0; }
  /// Reports what an earlier attempt has not reported already. It borrows this object.
  [[nodiscard]] Reporter reporter();

 private:
  /// What follows the present attempt.
  enum class Next : std::uint8_t { kExit, kAgain, kPauseFirst };

  const Reporter reporter_;
  const bool strict_;
  const bool follows_;
  const std::optional<std::int64_t> timeout_ms_;
  const std::string activity_;
  Next next_ = Next::kExit;
  bool worked_ = false;
  bool stalled_ = false;  ///< the present outage has had its warning
  bool traces_refusal_ = false;
  std::optional<std::int64_t> stored_at_start_;  ///< by earlier commands with the resume file
  int failures_ = 0;                             ///< since note_working()
  std::atomic<std::int64_t> outage_since_ms_{-1};
  std::mutex mutex_;  ///< guards `said_`
  std::map<std::string, Level> said_;
};

}  // namespace spool

#pragma once
/// --exec --stream: keeps commands running, and commits what they have answered.
///
/// The window is what was taken since the last commit. Its results and dead letters are in the open
/// transaction, and are committed or dropped together; a dropped window is read again.
/// StreamRunLimit says how many records a run gets, and StreamScheduler when it commits or ends.
///
/// With a backlog on a cluster, a window is sent while the next one fills. That next one is only
/// held until the first is committed, and is dropped if that commit fails in any way.
///
/// Windows take turns instead with --state and --dead-letter, and when librdkafka sends.

#include <map>

#include "engine/programs/command.h"
#include "engine/programs/job_log.h"
#include "engine/programs/poison_pill_detector.h"
#include "engine/programs/result_transaction.h"
#include "engine/programs/runner.h"
#include "engine/programs/stream/stream_answers.h"
#include "engine/programs/stream/stream_forecast.h"
#include "engine/programs/stream/stream_run.h"
#include "engine/programs/stream/stream_run_limit.h"
#include "engine/programs/stream/stream_scheduler.h"

namespace spool {

class StreamRunner final : public Runner {
 public:
  explicit StreamRunner(RunnerContext& context);

  bool take(const InputRecord& record) override;
  void reject(const InputRecord& record, const Failure& why) override;
  std::int64_t lines_wanted(int /*id*/) const override {
    const bool singly =
        options_.tagged || options_.jobs > 1 || options_.dead_letter || options_.joblog;
    return singly || would_fill(kBlockBytesMax) ? 0 : allowed_ - sent_;
  }
  void take_lines(const InputLines& lines) override;
  bool accepts(int id) const override { return sent_ < allowed_ && may_send(id) && has_room(); }
  bool busy(int id) const override {
    return (lanes_.contains(id) && !answers_.blocked()) || results_.has(id);
  }
  void release(int id) override { crashes_.leave(id); }
  bool idle() const override {
    return results_.empty() && lanes_.empty() && phase_ != Phase::kProbing &&
           !((run_ || results_.holds_back()) && context_.input.ended());
  }
  bool working() const override {
    return !results_.empty() || !retries_.empty() || phase_ == Phase::kProbing ||
           (sent_ > 0 && (context_.input.has_records() || run_->closing()));
  }
  bool only_awaits_commit() const override {
    return options_.to && taken_ > 0 && steering_.state() == StreamScheduler::State::kAnswered;
  }
  Result<void> settle() override;
  Result<void> poll() override;
  void prepare_wait(WaitSet& wait) override;
  Result<void> finish(bool clean) override;

 private:
  /// No block of InputLines is larger, unless transactions have no limit.
  static constexpr std::size_t kBlockBytesMax = std::size_t{256} << 10;
  static constexpr std::size_t kLetterBytesMax = std::size_t{4} << 20;

  enum class Phase : std::uint8_t {
    kIdle,       ///< no run, and the window has at most dead letters
    kAdmitting,  ///< the window has a partition that the PoisonPillDetector has yet to mark
    kRunning,
    kProbing,  ///< a command whose lines cannot be counted gets no input, to show whether it greets
  };
  /// A partition's part of the window.
  struct Lane {
    TopicPartition at;
    Offset first;
    Offset next{-1};  ///< after the last record that has succeeded
    std::int64_t taken = 0;
    std::int64_t done = 0;
  };
  struct Letter {
    std::int64_t after = 0;  ///< so many sent records of the window precede it
    bool was_sent = false;
    ResultTransaction::Failed letter;
  };
  /// A record that has failed alone. It holds up its partition until `due_ms`.
  struct Retry {
    Offset offset;
    Attempts attempts = {};
    std::int64_t due_ms = 0;
    std::optional<Failure> condemned = {};  ///< it is set aside when it comes again
  };
  /// A partition's part of a window on which the command has failed.
  struct Suspect {
    int lane = 0;
    std::int64_t records = 0;
  };
  struct First {
    int lane = 0;
    RecordCopy record;
    std::int64_t ms = 0;
  };

  bool may_send(int id) const {
    if (only_lane_) return *only_lane_ == id;
    return (suspects_.empty() || suspects_.front().lane == id) &&
           (retries_.empty() || !retries_.contains(id));
  }
  /// Whether the transaction is full once the records that were sent, and so much more input, are
  /// answered. Tagged answers can wait for the next transaction instead.
  bool would_fill(std::size_t more_bytes) const {
    const std::size_t owed = run_ && !options_.tagged ? run_->owed_bytes() : 0;
    return results_.fills_link(forecast_.result_bytes(owed + more_bytes));
  }
  bool has_room() const {
    return letter_bytes_ < kLetterBytesMax && !would_fill(0) && (!run_ || run_->has_room());
  }
  bool has_input() const;
  bool reads() const { return context_.printed == nullptr || !context_.printed->congested(); }
  /// Of the present run, and of this record if one is given.
  JobVariables variables(const TopicPartition* at = nullptr,
                         const RecordCopy* record = nullptr) const;
  Lane& lane_of(int id) {
    return last_lane_.first == id ? *last_lane_.second
                                  : *(last_lane_ = {id, &lanes_.at(id)}).second;
  }
  void begin_run();
  void drop_run() {
    run_.reset();
    phase_ = Phase::kIdle;
    settled_ = false;
  }
  void add_to_window(int id, const TopicPartition& at, Offset first, std::int64_t count);
  void prepare_send(int id, const TopicPartition& at, Offset first, std::int64_t count);
  Result<LineSpan> take_answers(const StreamRun::Sent& sent, std::string_view text);
  Result<void> take_answer(const StreamRun::Sent& sent, std::string_view answer);
  Result<void> stage_letters();
  Result<void> commit(bool may_overlap = false);
  Result<void> commit_ahead();
  void start_over();
  void begin_search();
  void choose_lane();
  Result<void> admit();
  Result<void> pump();
  StreamScheduler::StreamStatus sight(bool delivered);
  Result<void> steer(bool delivered);
  Result<void> on_end();
  Result<void> on_failure(const CommandEnd& end);
  void begin_probe();
  Result<void> probe();
  Result<void> step();
  void reopen();
  Error miscounted(const std::string& what) const;
  std::string uncommitted() const;

  RunnerContext& context_;
  const GroupOptions& options_;
  CommandLauncher launcher_;
  ResultTransaction results_;
  PoisonPillDetector crashes_;
  JobLog log_;
  StreamAnswers answers_;
  StreamRunLimit trials_;
  StreamScheduler steering_;
  StreamForecast forecast_;
  Phase phase_ = Phase::kIdle;
  std::optional<StreamRun> run_;               ///< unless kIdle
  std::int64_t run_ms_ = 0;                    ///< when it began
  std::optional<std::int64_t> first_line_ms_;  ///< after that
  std::int64_t sent_before_ = 0;               ///< to it, in earlier windows
  std::int64_t allowed_ = 0;                   ///< records to send in this window

  // The window.
  std::map<int, Lane> lanes_;  ///< by assignment
  std::pair<int, Lane*> last_lane_{-1, nullptr};
  std::int64_t taken_ = 0;
  std::int64_t sent_ = 0;
  std::int64_t answered_ = 0;
  std::vector<Letter> letters_;
  std::size_t letter_bytes_ = 0;
  std::optional<First> first_;  ///< that was sent
  /// Its commit waits only for its time, so it stands even if the command is stopped or fails.
  bool settled_ = false;

  std::map<int, Retry> retries_;   ///< by assignment
  std::vector<Suspect> suspects_;  ///< the trials search the first
  std::optional<int> only_lane_;   ///< while a record is retried, or after a crash
  std::int64_t probed_lines_ = 0;  ///< that the command had printed for its input; 0 before a probe
  bool restart_ = false;
  bool told_restarts_ = false;
  bool has_ended_once_ = false;  ///< a command has exited, and not for the check of its count
  bool told_forgetting_ = false;
  bool finishing_ = false;
  Result<void> refusal_;
};

}  // namespace spool

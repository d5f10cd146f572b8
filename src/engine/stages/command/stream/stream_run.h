#pragma once
/// Manages one run of `--stream`: the processes of the user's command (several with --jobs), from
/// their start to their exit. StreamRunner adds records and calls pump(), which writes them to the
/// commands and reads their output.
///
/// An answer is the output line for one record. Answers are matched with records by their order.
/// With --tagged they are matched by a tag, which is a number that precedes both the record and its
/// answer. pump() always emits answers, that is, passes them to its callback, in input order.

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/child_processes/process.h"
#include "engine/stages/core/program_input.h"
#include "engine/stages/core/record_copy.h"
#include "format/byte_scan.h"

namespace spool {

/// This class is for one thread, and never blocks. The life cycle is add() and pump() in turns,
/// close_input(), and pump() until ended(). When one command fails, the others are stopped.
class StreamRun {
 public:
  /// This describes a record that was sent, or the unanswered rest of a block of InputLines.
  struct Sent {
    Sent(const InputRecord& from, bool with_value)
        : record(from.stored, with_value),
          input_bytes(from.text.size() + from.ending.size()),
          assignment_id(from.id),
          partition(from.partition) {}
    explicit Sent(const InputLines& from)
        : record(from.first, from.timestamp),
          count(from.count),
          input_bytes(from.text.size()),
          assignment_id(from.id),
          partition(from.partition) {}
    RecordCopy record;  ///< This is the record, or the first unanswered one of the block.
    std::int64_t count = 1;
    std::size_t input_bytes = 0;  ///< The lines of a block count as equally long.
    /// This is InputRecord::id, which identifies the input partition.
    int assignment_id = 0;
    std::optional<PartitionId> partition;
    std::uint32_t worker = 0;  ///< This is the index of the command that got it.
    bool bypasses = false;     ///< No command got it, and it has an empty answer.
    std::int64_t sent_ms = 0;  ///< This is the approximate time when it was added.
  };
  struct Options {
    std::function<std::unique_ptr<Process>()> make_process;
    std::size_t commands = 1;
    std::string delimiter;
    bool tagged = false;
    bool keeps_values = false;  ///< Sent::record includes the value, for a dead letter.
    JobVariables variables;
    /// A fast path that takes the answers to a block from the front of `text`, and returns how many
    /// it took. If it takes none, the next line goes to the callback of pump().
    std::function<Result<LineSpan>(const Sent&, std::string_view text)> on_lines;
    /// Returns whether further answers must wait for a commit. It is only called with tags.
    std::function<bool()> is_full;
  };
  using OnAnswer = std::function<Result<void>(const Sent&, std::string_view answer)>;

  explicit StreamRun(Options options);

  /// Queues a record. Equal keys go to the same command, and records without a key go to each
  /// command in turn.
  void add(const InputRecord& record);
  /// Queues a block. That requires one command, and neither tags nor kept values.
  void add(const InputLines& lines);
  /// Queues a record that no command gets, so that it keeps its place among the answers.
  void add_bypassing(const InputRecord& record);
  /// Returns whether any command has been started.
  [[nodiscard]] bool has_started() const {
    return std::ranges::any_of(workers_, [](const Worker& w) { return w.command != nullptr; });
  }
  /// Makes pump() start the commands although they have no records, to see whether they print
  /// anything at startup.
  void start_idle() { idle_ = true; }
  /// Sets $SPOOL_STATE, the path of the file of --state. Call it before the first pump().
  void set_state(std::string path) { state_ = std::move(path); }
  [[nodiscard]] bool has_state() const { return !state_.empty(); }
  /// Returns false while a command's unwritten input, or the memory for unanswered records, is at
  /// its limit. After add(), only the command that got the record counts, until the next pump().
  [[nodiscard]] bool has_room() const {
    return !backlogged_ && unanswered_bytes_ <= kUnansweredBytesMax;
  }
  /// Returns the number of Sent entries whose answers were not emitted yet. A block counts as one.
  [[nodiscard]] std::size_t unanswered() const { return sent_.size() - answered_; }
  /// Returns the size of the input of those entries.
  [[nodiscard]] std::size_t owed_bytes() const { return owed_bytes_; }
  /// Returns how many answers all commands have given in this run.
  [[nodiscard]] std::int64_t answers() const { return answers_; }
  /// Returns the first of owed(), which must not be empty.
  [[nodiscard]] const Sent& oldest() const { return sent_[answered_]; }
  /// Returns the entries whose answers were not emitted yet, oldest first.
  [[nodiscard]] std::span<const Sent> owed() const { return std::span(sent_).subspan(answered_); }

  /// Starts the commands that have input, writes to them, and emits their answers to `on_answer`.
  /// If `on_answer` is null, no output is read. With --tagged, an untagged line goes to standard
  /// error. A command's failure is no error here, and shows in failure(). The errors are:
  /// - the callback's error, or a failure to start a command or to read its output;
  /// - Errc::kCancelled for a repeated or unknown tag;
  /// - Errc::kTooLarge for a line over 384 MiB.
  [[nodiscard]] Result<void> pump(const OnAnswer& on_answer);
  /// Returns whether the command that owes the next answer has read all its input. If no answer is
  /// owed, it returns whether all commands have.
  [[nodiscard]] bool has_read_all() const;
  /// Returns whether a command has read more since the last call, and still owes an earlier answer.
  /// That shows that the command buffers its output.
  [[nodiscard]] bool reads_ahead();
  /// Enlarges the pipes and the input queues, for commands that have proved fast.
  void widen_pipes();
  /// Returns whether a command has printed more lines than it got records, and no command has
  /// failed. After a failure, the extra line may be only an error message.
  [[nodiscard]] bool printed_too_much() const { return !failure_ && has_spare_output(); }
  /// Works like printed_too_much(), but also after a failure. Both are always false with tags.
  [[nodiscard]] bool has_spare_output() const;
  /// After start_idle(), returns how many lines the first command has printed, including an
  /// unfinished one.
  [[nodiscard]] std::int64_t lines_begun() const {
    const std::string_view text = workers_.front().output.text();
    return std::ranges::count(text, delimiter_.back()) +
           (text.empty() || text.ends_with(delimiter_) ? 0 : 1);
  }

  /// Makes pump() close each command's input once all of it is written.
  void close_input() { closing_ = true; }
  [[nodiscard]] bool closing() const { return closing_; }
  /// Stops the commands, and discards the further output of those that were still running.
  /// `timed_out` makes their exit count as a timeout.
  void stop(bool timed_out);
  /// Returns the exit of the first command that failed, or nullopt if none has. To exit before the
  /// input is closed counts as a failure.
  [[nodiscard]] const std::optional<CommandEnd>& failure() const { return failure_; }
  /// Returns whether all commands have ended and their answers were emitted.
  [[nodiscard]] bool ended() const { return ended_; }
  /// Adds the events for which pump() should be called. `reads` says that pump() will get a
  /// callback, so that the commands' output is an event too.
  void prepare_wait(WaitSet& wait, bool reads) const;

 private:
  static constexpr std::size_t kUnansweredBytesMax = std::size_t{12} << 20;

  /// This holds one command and its buffers.
  struct Worker {
    std::unique_ptr<Process> command;  ///< It is null until the command has started.
    std::string input;                 ///< It is empty once all of it is written.
    /// This counts the written bytes of `input`. They are erased only when they are half of it, so
    /// that a long record is seldom moved.
    std::size_t written = 0;
    Buffer output;
    std::size_t used = 0;      ///< This counts the parsed bytes of `output`.
    std::size_t searched = 0;  ///< No delimiter begins in this many bytes after those.
    std::int64_t sent = 0;
    std::int64_t answered = 0;
    std::int64_t sent_before = 0;  ///< This is `sent` as of the last reads_ahead().
    bool had_read_all = false;     ///< This is has_read_all() as of that call.
    /// It has so much to do that spool sleeps instead of polling its pipes.
    bool well_fed = false;
    bool input_closed = false;
    bool stopped = false;
    bool ended = false;  ///< It has exited and its output is read, or it was never needed.

    [[nodiscard]] bool has_read_all() const {
      return input.empty() && (!command || command->unread() == 0);
    }
  };
  void on_sent(Sent& sent, std::uint32_t worker);
  void advance(std::int64_t answers);
  [[nodiscard]] Result<void> pump(Worker& worker, bool reads);
  [[nodiscard]] bool is_well_fed(const Worker& worker, std::size_t got) const;
  /// Returns the next whole line of the worker's output, if there is one.
  [[nodiscard]] Result<std::optional<std::string_view>> next_line(Worker& worker);
  [[nodiscard]] Result<void> emit(std::string_view answer, const OnAnswer& on_answer);
  [[nodiscard]] Result<void> parse_tagged(Worker& worker, std::string_view line,
                                          const OnAnswer& on_answer);
  [[nodiscard]] Result<void> parse_all_tagged(const OnAnswer& on_answer);
  [[nodiscard]] bool wants_output(const Worker& worker) const;
  [[nodiscard]] Result<void> parse_answers(const OnAnswer& on_answer);

  const Options options_;
  const std::string& delimiter_ = options_.delimiter;
  std::vector<Worker> workers_;
  std::vector<Sent> sent_;
  /// This counts the entries at the front of `sent_` that are done.
  std::size_t answered_ = 0;
  std::size_t unanswered_bytes_ = 0;  ///< This is the memory of owed() and `early_`.
  std::size_t owed_bytes_ = 0;
  /// This counts the emitted answers. Tags count from 1, so the oldest record has the tag
  /// `emitted_` + 1.
  std::int64_t emitted_ = 0;
  std::int64_t answers_ = 0;
  /// This holds answers that wait for an earlier one, by tag.
  std::map<std::int64_t, std::string> early_;
  /// This caches the clock, which is read once for all records that are added between two pumps.
  std::int64_t now_ms_ = steady_ms();
  bool now_is_old_ = true;
  bool idle_ = false;  ///< It is set by start_idle().
  std::string state_;
  std::uint32_t keyless_records_ = 0;
  std::size_t input_bytes_max_;
  bool backlogged_ = false;     ///< A command's unwritten input has reached `input_bytes_max_`.
  bool holds_answers_ = false;  ///< Answers wait because of Options::is_full.
  bool closing_ = false;
  bool ended_ = false;
  std::optional<CommandEnd> failure_;
};

}  // namespace spool

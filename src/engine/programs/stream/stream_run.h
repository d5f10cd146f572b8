#pragma once
/// The commands of --stream from their start to their end: it sends them records, and matches their
/// answers with those, by their order or by their tags. Answers are passed on in the order of the
/// input.

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/programs/process.h"
#include "engine/programs/program_input.h"
#include "engine/programs/record_copy.h"
#include "format/byte_scan.h"

namespace spool {

/// Never blocks. Not thread-safe.
class StreamRun {
 public:
  /// A record, or what is unanswered of a block of InputLines.
  struct Sent {
    Sent(const InputRecord& from, bool with_value)
        : record(from.stored, with_value),
          input_bytes(from.text.size() + from.ending.size()),
          lane(from.id),
          partition(from.partition) {}
    explicit Sent(const InputLines& from)
        : record(from.first, from.timestamp),
          count(from.count),
          input_bytes(from.text.size()),
          lane(from.id),
          partition(from.partition) {}
    RecordCopy record;  ///< the first one
    std::int64_t count = 1;
    std::size_t input_bytes = 0;  ///< the lines of a block count as equally long
    int lane = 0;
    std::optional<PartitionId> partition;
    std::uint32_t worker = 0;
    std::int64_t sent_ms = 0;  ///< about when
  };
  struct Options {
    std::function<std::unique_ptr<Process>()> make_process;
    std::size_t commands = 1;
    std::string delimiter;
    bool tagged = false;
    bool keeps_values = false;
    JobVariables variables;
    /// Takes answers to a block from the front of the text. If it takes none, OnAnswer gets one.
    std::function<Result<LineSpan>(const Sent&, std::string_view text)> on_lines;
    /// With tags: whether further answers must wait for a commit.
    std::function<bool()> is_full;
  };
  using OnAnswer = std::function<Result<void>(const Sent&, std::string_view answer)>;

  explicit StreamRun(Options options);

  /// The same key goes to the same command.
  void add(const InputRecord& record);
  /// Requires one command, and neither tags nor kept values.
  void add(const InputLines& lines);
  /// Makes pump() start a command that gets no records.
  void start_idle() { idle_ = true; }
  /// For SPOOL_STATE, before the first pump().
  void set_state(std::string path) { state_ = std::move(path); }
  [[nodiscard]] bool has_state() const { return !state_.empty(); }
  [[nodiscard]] bool has_room() const {
    return !backlogged_ && unanswered_bytes_ <= kUnansweredBytesMax;
  }
  /// A block counts as one.
  [[nodiscard]] std::size_t unanswered() const { return sent_.size() - answered_; }
  /// Of the input whose answers were not passed on yet.
  [[nodiscard]] std::size_t owed_bytes() const { return owed_bytes_; }
  /// Of all its commands, since they started.
  [[nodiscard]] std::int64_t answers() const { return answers_; }
  /// The oldest record that has no answer.
  [[nodiscard]] const Sent& oldest() const { return sent_[answered_]; }
  /// It and all later ones.
  [[nodiscard]] std::span<const Sent> owed() const { return std::span(sent_).subspan(answered_); }

  /// Starts the commands that have input, and moves data. Passes the answers to `on_answer`, unless
  /// that is null.
  /// Errc::kCancelled for a wrong tag.
  [[nodiscard]] Result<void> pump(const OnAnswer& on_answer);
  /// Whether the command that owes the next answer has read all that it was sent; else all have.
  [[nodiscard]] bool has_read_all() const;
  /// Whether a command has read more since the last call, and still owes an answer from before.
  [[nodiscard]] bool reads_ahead();
  void widen_pipes();
  /// What a failing command prints last may be its complaint.
  [[nodiscard]] bool printed_too_much() const { return !failure_ && has_spare_output(); }
  [[nodiscard]] bool has_spare_output() const;
  /// After start_idle().
  [[nodiscard]] std::int64_t lines_begun() const {
    const std::string_view text = workers_.front().output.text();
    return std::ranges::count(text, delimiter_.back()) +
           (text.empty() || text.ends_with(delimiter_) ? 0 : 1);
  }

  /// Closes the commands' input once it is written.
  void close_input() { closing_ = true; }
  [[nodiscard]] bool closing() const { return closing_; }
  void stop(bool timed_out);
  /// Set once a command has failed, or has exited before its input ended.
  [[nodiscard]] const std::optional<CommandEnd>& failure() const { return failure_; }
  /// Whether all commands have ended and their answers were passed on.
  [[nodiscard]] bool ended() const { return ended_; }
  void prepare_wait(WaitSet& wait, bool reads) const;

 private:
  static constexpr std::size_t kUnansweredBytesMax = std::size_t{12} << 20;

  struct Worker {
    std::unique_ptr<Process> command;
    std::string input;        ///< empty once all is written
    std::size_t written = 0;  ///< of that; less than half, so that a long record is seldom moved
    Buffer output;
    std::size_t used = 0;      ///< of `output`
    std::size_t searched = 0;  ///< of what follows: no delimiter begins below this
    std::int64_t sent = 0;
    std::int64_t answered = 0;
    std::int64_t sent_before = 0;  ///< at the last reads_ahead()
    bool had_read_all = false;     ///< likewise
    bool well_fed = false;
    bool input_closed = false;
    bool stopped = false;
    bool ended = false;  ///< and all its output is read

    [[nodiscard]] bool has_read_all() const {
      return input.empty() && (!command || command->unread() == 0);
    }
  };
  void note_sent(Sent& sent, std::uint32_t worker);
  void advance(std::int64_t answers);
  [[nodiscard]] Result<void> pump(Worker& worker, bool reads);
  [[nodiscard]] bool is_well_fed(const Worker& worker, std::size_t got) const;
  /// The next whole line of the worker's output, if there is one.
  [[nodiscard]] Result<std::optional<std::string_view>> next_line(Worker& worker);
  [[nodiscard]] Result<void> pass_on(std::string_view answer, const OnAnswer& on_answer);
  [[nodiscard]] Result<void> take_tagged(Worker& worker, std::string_view line,
                                         const OnAnswer& on_answer);
  [[nodiscard]] Result<void> take_all_tagged(const OnAnswer& on_answer);
  [[nodiscard]] bool wants_output(const Worker& worker) const;
  [[nodiscard]] Result<void> take_answers(const OnAnswer& on_answer);

  const Options options_;
  const std::string& delimiter_ = options_.delimiter;
  std::vector<Worker> workers_;
  std::vector<Sent> sent_;
  std::size_t answered_ = 0;  ///< of those
  std::size_t unanswered_bytes_ = 0;
  std::size_t owed_bytes_ = 0;
  /// Tags count the records from 1, so that of the oldest is `passed_` + 1.
  std::int64_t passed_ = 0;
  std::int64_t answers_ = 0;
  std::map<std::int64_t, std::string> early_;  ///< answers that wait for an earlier one, by tag
  std::int64_t now_ms_ = steady_ms();  ///< as of the last pump(), or of the first record after it
  bool now_is_old_ = true;
  bool idle_ = false;
  std::string state_;
  std::uint32_t turn_ = 0;
  std::size_t input_bytes_max_;
  bool backlogged_ = false;
  bool holds_answers_ = false;  ///< because of Options::is_full
  bool closing_ = false;
  bool ended_ = false;
  std::optional<CommandEnd> failure_;
};

}  // namespace spool

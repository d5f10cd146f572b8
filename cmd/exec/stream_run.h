#pragma once
/// The commands of --stream from their start to their end: it sends them records, and matches their
/// answers with those, in the order of the input.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "exec/command.h"
#include "exec/record_copy.h"

namespace spool {

/// Never blocks. Not thread-safe.
class StreamRun {
 public:
  struct Sent {
    Sent(const RecordView& from, int in_lane, PartitionId in_partition, std::uint32_t to_worker)
        : record(from, false), lane(in_lane), partition(in_partition), worker(to_worker) {}
    RecordCopy record;
    int lane = 0;
    PartitionId partition;
    std::uint32_t worker = 0;
  };
  using OnAnswer = std::function<Result<void>(const Sent&, std::string_view answer)>;

  StreamRun(CommandRunner& runner, std::size_t commands, std::string delimiter);

  /// Chooses the command for a record: the same one for the same key. The caller appends the
  /// record's text to the buffer, and then calls add().
  [[nodiscard]] std::string& input_for(const RecordView& record);
  void add(int lane, PartitionId partition, const RecordView& record);
  [[nodiscard]] bool has_room() const {
    return !backlogged_ && unanswered_bytes_ <= kUnansweredBytesMax;
  }
  [[nodiscard]] std::size_t unanswered() const { return sent_.size() - answered_; }
  /// The oldest record that has no answer.
  [[nodiscard]] const Sent& oldest() const { return sent_[answered_]; }

  /// Starts the commands that have input, and moves data. Passes the answers to `on_answer`, unless
  /// that is null.
  [[nodiscard]] Result<void> pump(std::int64_t attempt, const OnAnswer& on_answer);
  /// Whether the command that owes the next answer has read all that it was sent; else all have.
  [[nodiscard]] bool has_read_all() const;
  /// Whether a command has read more since the last call, and still owes an answer from before.
  [[nodiscard]] bool reads_ahead();
  void widen_pipes();
  [[nodiscard]] bool printed_too_much() const;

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
    std::unique_ptr<Command> command;
    std::string input;  ///< not written yet
    Buffer output;
    std::size_t used = 0;      ///< of `output`
    std::size_t searched = 0;  ///< of what follows: no delimiter begins below this
    std::int64_t sent = 0;
    std::int64_t answered = 0;
    std::int64_t sent_before = 0;  ///< at the last reads_ahead()
    bool well_fed = false;
    bool input_closed = false;
    bool ended = false;  ///< and all its output is read

    [[nodiscard]] bool has_read_all() const {
      return input.empty() && (!command || command->unread() == 0);
    }
  };
  [[nodiscard]] Result<void> pump(Worker& worker, std::int64_t attempt, bool reads);
  [[nodiscard]] bool wants_output(const Worker& worker) const;
  [[nodiscard]] Result<void> take_answers(const OnAnswer& on_answer);

  CommandRunner& runner_;
  const std::string delimiter_;
  std::vector<Worker> workers_;
  std::vector<Sent> sent_;
  std::size_t answered_ = 0;  ///< of those
  std::size_t unanswered_bytes_ = 0;
  std::uint32_t chosen_ = 0;
  std::uint32_t turn_ = 0;
  std::size_t input_bytes_max_;
  bool backlogged_ = false;
  bool closing_ = false;
  bool ended_ = false;
  std::optional<CommandEnd> failure_;
};

}  // namespace spool

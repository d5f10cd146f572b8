#pragma once
/// Sends the records of `spool produce` to the user's program (--exec, --pipe or --jq). A
/// ProgramDriver runs the program and stores its results.
///
/// A failure of the program normally ends the command. There is an exception for an input of
/// several logs, where a log is a file with its rotations, such as app.log and app.log.1. The other
/// logs still load, provided that:
/// - -f (--follow) or --on-bad skip is given, and
/// - none of --dead-letter, --transaction and --strict is given.

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/produce/load_sink.h"
#include "engine/produce/result_hooks.h"
#include "engine/sources/cursor/refetched_results.h"
#include "engine/sources/files/file_loader.h"
#include "format/jq/program_facts.h"

namespace spool {

/// Serves one attempt, on one thread, and borrows its arguments. Call start() once, begin_file()
/// for each input, and then admit() and send() for each record. A function that sends returns false
/// or nullopt if the ProgramDriver has stopped, as after a failure, and accepts no more input.
class ProgramLoadSink final : public LoadSink {
 public:
  /// Holds what outlasts the attempts of a command.
  struct RestartState {
    /// The program's error, saved by must_catch_up() for the last attempt to report.
    std::optional<Error> failure;
    /// The error code of a log on which the program has failed while the other logs went on.
    std::optional<Errc> failed_file;
    /// The files for which the user was told that a run of --pipe began in their middle.
    std::set<std::string> warned_mid_file;
  };
  ProgramLoadSink(ProgramDriver& program, Framer& framer, LoadTarget& target,
                  BadRecordHandler& bad_records, RestartState& restart_state, Restarts& restarts,
                  const ProduceOptions& options, const EngineContext& engine)
      : program_(program),
        framer_(framer),
        target_(target),
        bad_records_(bad_records),
        restart_state_(restart_state),
        restarts_(restarts),
        options_(options),
        engine_(engine) {}

  /// Starts the program. Call it after LoadTarget::open(). `files` is the reader of the files of
  /// --resume or --follow, or else null.
  Result<void> start(FileLoader* files) override;
  /// Returns true if the record may be sent. Returns false, and hands the record to the
  /// BadRecordHandler, if an earlier attempt met a broker's refusal for it.
  Result<bool> admit(const ParsedRecord& parsed, ProducerRecord& record,
                     std::string_view text) override;
  /// Queues the record for the program. `parsed` is the record as the parser found it.
  bool send(const ParsedRecord& parsed, ProducerRecord& record, TimestampMs now) override;
  /// Queues a bad record for the topic of --dead-letter. The program does not see it.
  Result<bool> send_dead_letter(const BadRecordHandler::DeadLetter& dead_letter) override;
  /// Queues whole lines from the front of `text`, and returns how many lines and bytes that was.
  /// `now` is the time at which they were read.
  std::optional<LineSpan> send_lines(std::string_view text, TimestampMs now) override;
  /// Drops the results of an atomic file, and uncounts its `records`. `log` is the file's active
  /// path. Returns false if that is too late, because the results did not all wait in memory.
  bool roll_back(std::int64_t records, const std::string& log) override;
  /// Says that the next records come from `file`. `purpose` says why the file is read.
  void begin_file(const InputFile& file, TextSink::Purpose purpose) override;
  /// Returns the length of the longest line that send_lines() accepts. It is never nullopt.
  std::optional<std::size_t> line_bytes_max() const override { return line_bytes_max_; }
  /// Keeps the results of an atomic file in memory, so that roll_back() can drop them.
  void begin_deferring() override { program_.defer_to(target_.numbers->deferred); }
  /// Waits until the results for all records have reached the producer.
  Result<void> drain() override { return program_.drain(); }
  /// Returns the program's error, or nullopt if it has not failed or a signal is pending.
  std::optional<Error> program_failure() override;
  /// Returns whether the program has failed on one log, and another attempt must load the others.
  bool holds_back_log() const override { return holds_back_log_ && program_.program_failed(); }
  /// Returns true, and saves `error`, if the caller must run one last attempt. The checkpoint may
  /// lag the record on which the program has failed. The last attempt advances it to that record,
  /// so that the user can correct the rest of the file, and then reports `error`.
  ///
  /// Returns false in that last attempt, after a signal, for atomic files and with --cursor-from.
  bool must_catch_up(const Error& error) override;

  // PipeLoader uses the following functions. Those that send return the lines and bytes sent.
  /// Sends whole lines from the front of `text`, and stops before one longer than `line_max` bytes.
  [[nodiscard]] std::optional<LineSpan> send_lines(std::string_view text, std::size_t line_max,
                                                   TimestampMs now);
  /// Sends the `lines` lines of `text` as one record, so that --batch cannot divide them.
  [[nodiscard]] std::optional<LineSpan> send_joined(std::string_view text, std::int64_t lines,
                                                    TimestampMs now);
  /// Sends text that has no line end. With `goes_on`, more of the same line follows.
  [[nodiscard]] std::optional<LineSpan> send_unended(std::string_view text, bool goes_on);
  [[nodiscard]] ProgramDriver& program() const { return program_; }
  [[nodiscard]] InputFile& file() const { return *file_; }
  /// CursorLoader tells the runner of --jq through this which results are stored already.
  [[nodiscard]] RefetchedResults& refetched() { return *refetched_; }

 private:
  /// Returns the file and number of the next record. `line` is its line number, for messages.
  [[nodiscard]] InputSource next_source(std::int64_t line);
  /// Gives the driver a record, or with `rejected` a dead letter, which bypasses the program.
  [[nodiscard]] bool add(const ProducerRecord& record, std::optional<PartitionId> partition,
                         const Failure* rejected);
  [[nodiscard]] LineSpan count_lines(LineSpan lines);
  [[nodiscard]] bool on_failed_file(const InputFile& file, const Error& why);

  ProgramDriver& program_;
  Framer& framer_;
  LoadTarget& target_;
  BadRecordHandler& bad_records_;
  RestartState& restart_state_;
  Restarts& restarts_;
  const ProduceOptions& options_;
  const EngineContext& engine_;
  const std::size_t line_bytes_max_ = options_.of_input().framing.record_bytes_max;
  ResultHooks hooks_{program_, target_, restart_state_.warned_mid_file, options_, engine_};
  std::shared_ptr<RefetchedResults> refetched_ = std::make_shared<RefetchedResults>();
  /// The file of the next record.
  std::shared_ptr<InputFile> file_ = std::make_shared<InputFile>();
  /// The file is an archive that spool cannot unpack, such as a zip file. It goes whole to the
  /// --pipe command, which must give at least one result for it.
  bool is_archive_ = false;
  FileLoader* files_ = nullptr;
  /// Scratch space for one record, as is `headers_`.
  std::string text_;
  std::vector<HeaderView> headers_;
  bool holds_back_log_ = false;  ///< The next attempt must leave out the log that has failed.
  /// The --jq filter has `.[]`, and the user is not yet warned that --input json also splits
  /// arrays.
  bool warns_of_split_ = options_.program.jq && iterates_input(*options_.program.jq);
  bool warned_of_partitions_ = false;
};

}  // namespace spool

#pragma once
/// Sends the records of `spool produce` to the user's program (--exec, --pipe or --jq). It gives
/// them all to a ProgramDriver, as one input partition. ResultHooks supplies the rules for the
/// results.
///
/// A log is an input file with its rotations, such as app.log and app.log.1. If the program fails
/// on one of several logs, the other logs still load, provided that:
/// - -f (--follow) or --on-bad skip is given, and
/// - none of --dead-letter, --transaction and --strict is given.

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/files/file_loader.h"
#include "engine/produce/load_sink.h"
#include "engine/produce/result_hooks.h"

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

  Result<void> start(FileLoader* files) override;
  /// Returns false, and handles the record as a bad one, if an earlier attempt met a broker's
  /// refusal for it.
  Result<bool> admit(const ParsedRecord& parsed, ProducerRecord& record,
                     std::string_view text) override;
  bool send(const ParsedRecord& parsed, ProducerRecord& record, TimestampMs now) override;
  Result<bool> send_dead_letter(const BadRecordHandler::DeadLetter& dead_letter) override;
  std::optional<LineSpan> send_lines(std::string_view text, TimestampMs now) override;
  bool roll_back(std::int64_t records, const std::string& log) override;
  void begin_file(const InputFile& file, TextSink::Purpose purpose) override;
  std::optional<std::size_t> line_bytes_max() const override { return line_bytes_max_; }
  /// Keeps the results of an atomic file in memory, so that roll_back() can drop them.
  void begin_deferring() override { program_.defer_to(target_.numbers->deferred); }
  Result<void> drain() override { return program_.drain(); }
  std::optional<Error> program_failure() override;
  /// Returns whether the program has failed on one log, and another attempt must load the others.
  bool holds_back_log() const override { return holds_back_log_ && program_.program_failed(); }
  /// Returns whether the program's failure has left the checkpoint short of the failed record. If
  /// so, it saves `error`, and the caller must run one last attempt. That attempt reads up to the
  /// failed record and puts the checkpoint there, so that the user can correct the rest of the
  /// file. Returns false in that last attempt, after a signal, for atomic files and with
  /// --cursor-from.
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
  bool warns_of_split_ = options_.program.jq && options_.program.jq->iterates_input();
  bool warned_of_partitions_ = false;
};

}  // namespace spool

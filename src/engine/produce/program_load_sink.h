#pragma once
/// The LoadSink of `spool produce` with --exec, --pipe or --jq. It gives all records to a
/// ProgramDriver, as one input partition, and ResultHooks supplies the rules for their results.
///
/// If the program fails on one of several logs (a log is a file with its rotations), the others go
/// on. That needs -f or --on-bad skip, and none of --dead-letter, --transaction and --strict.

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/files/file_loader.h"
#include "engine/produce/load_sink.h"
#include "engine/produce/result_hooks.h"

namespace spool {

/// Serves one attempt, on one thread, and borrows its arguments. LoadSink describes the overrides.
class ProgramLoadSink final : public LoadSink {
 public:
  /// Holds what outlasts the attempts of a command.
  struct RestartState {
    /// The program's error, if must_catch_up() has kept it. One last attempt reads up to the failed
    /// record, so that the checkpoint is exactly there and the user can correct the rest of the
    /// file.
    std::optional<Error> failure;
    /// The kind of error on a log that was left out while the others went on.
    std::optional<Errc> failed_file;
    std::set<std::string> warned_mid_file;  ///< See the constructor of ResultHooks.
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
  Result<bool> admit(const ParsedRecord& parsed, ProducerRecord& record,
                     std::string_view text) override;
  bool send(const ParsedRecord& parsed, ProducerRecord& record, TimestampMs now) override;
  Result<bool> send_dead_letter(const BadRecordHandler::DeadLetter& dead_letter) override;
  std::optional<LineSpan> send_lines(std::string_view text, TimestampMs now) override;
  bool roll_back(std::int64_t records, const std::string& log) override;
  void begin_file(const InputFile& file, TextSink::Purpose purpose) override;
  std::optional<std::size_t> line_bytes_max() const override { return line_bytes_max_; }
  void begin_deferring() override { program_.defer_to(target_.numbers->deferred); }
  Result<void> drain() override { return program_.drain(); }
  std::optional<Error> program_failure() override;
  bool holds_back_log() const override { return holds_back_log_ && program_.program_failed(); }
  bool must_catch_up(const Error& error) override;

  // PipeLoader uses the following functions. Those that send return nullopt as send_lines() does.
  /// Works as the other send_lines(), but for lines of up to `line_max` bytes.
  [[nodiscard]] std::optional<LineSpan> send_lines(std::string_view text, std::size_t line_max,
                                                   TimestampMs now);
  /// Sends `text`, which has that many `lines`, as one record, so that no --batch divides it.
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
  bool is_archive_ = false;  ///< That file is an archive, for which the command must give a result.
  FileLoader* files_ = nullptr;
  std::string text_;  ///< With `headers_`, it is scratch space for one record.
  std::vector<HeaderView> headers_;
  bool holds_back_log_ = false;  ///< The next attempt must leave out the log that has failed.
  /// --jq iterates over its input, and the warning that arrays are already split is still due.
  bool warns_of_split_ = options_.program.jq && options_.program.jq->iterates_input();
  bool warned_of_partitions_ = false;
};

}  // namespace spool

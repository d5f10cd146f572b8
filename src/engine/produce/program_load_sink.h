#pragma once
/// The LoadSink with --exec, --pipe or --jq: it gives the records to a ProgramDriver, as one
/// partition. If the program fails on one of several logs, it lets the others go on.

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/files/file_loader.h"
#include "engine/produce/load_sink.h"
#include "engine/produce/result_hooks.h"

namespace spool {

/// Borrows everything.
class ProgramLoadSink final : public LoadSink {
 public:
  /// What outlasts a restart of the command.
  struct RestartState {
    /// The last attempt reads up to the record that has failed, so that the checkpoint is exactly
    /// there, and the file may be corrected from there on.
    std::optional<Error> failure;
    std::optional<Errc> failed_file;       ///< how the program failed on one, while others went on
    std::set<std::string> started_within;  ///< for ResultHooks
  };
  ProgramLoadSink(ProgramDriver& program, Framer& framer, LoadTarget& target,
                  BadRecordHandler& rejects, RestartState& memory, Restarts& restarts,
                  const ProduceOptions& options, const EngineContext& common)
      : program_(program),
        framer_(framer),
        target_(target),
        rejects_(rejects),
        memory_(memory),
        restarts_(restarts),
        options_(options),
        common_(common) {}

  Result<void> start(FileLoader* files) override;
  Result<bool> admit(const ParsedRecord& parsed, ProducerRecord& record,
                     std::string_view text) override;
  bool send(const ParsedRecord& parsed, ProducerRecord& record, TimestampMs now) override;
  Result<bool> send_letter(const BadRecordHandler::Letter& letter) override;
  std::optional<LineSpan> send_lines(std::string_view text, TimestampMs now) override;
  bool roll_back(std::int64_t records, const std::string& log) override;
  void begin_file(const InputFile& file, TextSink::Purpose purpose) override;
  std::optional<std::size_t> line_bytes_max() const override { return line_bytes_max_; }
  void begin_deferring() override { program_.defer_to(target_.numbers->deferred); }
  Result<void> drain() override { return program_.drain(); }
  std::optional<Error> program_failure() override;
  bool holds_back_log() const override { return holds_back_log_ && program_.program_failed(); }
  bool must_catch_up(const Error& error) override;

  // For --pipe, as send_lines().
  [[nodiscard]] std::optional<LineSpan> send_lines(std::string_view text, std::size_t line_max,
                                                   TimestampMs now);
  /// So many lines as one record of a --batch.
  [[nodiscard]] std::optional<LineSpan> send_joined(std::string_view text, std::int64_t lines,
                                                    TimestampMs now);
  /// As ProgramDriver::add_unended().
  [[nodiscard]] std::optional<LineSpan> send_unended(std::string_view text, bool goes_on);
  [[nodiscard]] ProgramDriver& program() const { return program_; }
  [[nodiscard]] InputFile& file() const { return *file_; }

 private:
  [[nodiscard]] InputSource next_source(std::int64_t line);
  [[nodiscard]] bool add(const ProducerRecord& record, std::optional<PartitionId> partition,
                         const Failure* rejected);
  [[nodiscard]] LineSpan counted(LineSpan lines);
  [[nodiscard]] bool on_failed_file(const InputFile& file, const Error& why);

  ProgramDriver& program_;
  Framer& framer_;
  LoadTarget& target_;
  BadRecordHandler& rejects_;
  RestartState& memory_;
  Restarts& restarts_;
  const ProduceOptions& options_;
  const EngineContext& common_;
  const std::size_t line_bytes_max_ = options_.of_input().framing.record_bytes_max;
  ResultHooks rules_{program_, target_, memory_.started_within, options_, common_};
  std::shared_ptr<InputFile> file_ = std::make_shared<InputFile>();  ///< of the next record
  bool is_archive_ = false;
  FileLoader* files_ = nullptr;
  std::string text_;
  std::vector<HeaderView> headers_;
  bool holds_back_log_ = false;  ///< the next attempt does, because the program has failed on it
  /// Until the warning is given.
  bool splits_input_ = options_.program.jq && options_.program.jq->iterates_input();
  bool told_of_partitions_ = false;
};

}  // namespace spool

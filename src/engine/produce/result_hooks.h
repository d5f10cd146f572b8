#pragma once
/// Configures the runner of `spool produce` with --exec, --pipe or --jq: how the program's output
/// is divided into results, filtered and timestamped. This class builds the RunnerOptions, and
/// implements their callbacks. ProgramLoadSink owns it.
///
/// An `offset` here is no offset in a topic, but the running number that the ProgramDriver gives
/// each input record. A result may come when the loader is already at another file, so each
/// callback finds the result's file by this offset.

#include <optional>
#include <set>
#include <string>

#include "engine/produce/input_filter.h"
#include "engine/produce/load_target.h"
#include "engine/sinks/topic/program_driver.h"

namespace spool {

/// Serves one attempt, on one thread, and borrows its arguments.
class ResultHooks {
 public:
  /// `warned_mid_file` lists the files for which the user was told that a run of --pipe began in
  /// the middle of the file. The set outlasts the attempt, so that each file is named once.
  ResultHooks(ProgramDriver& program, LoadTarget& target, std::set<std::string>& warned_mid_file,
              const ProduceOptions& options, const EngineContext& engine)
      : program_(program),
        target_(target),
        warned_mid_file_(warned_mid_file),
        options_(options),
        engine_(engine) {}

  /// Returns the options, whose callbacks borrow this object. Call it after LoadTarget::open().
  [[nodiscard]] RunnerOptions make_runner_options();
  /// Returns the number by which the resume file knows the file of the input record at `offset`. It
  /// requires --resume.
  [[nodiscard]] std::int32_t file_number_at(Offset offset) const;

 private:
  [[nodiscard]] InputFile& file_at(Offset offset) const {
    return *program_.input()[0].span_of(offset).source.file;
  }
  /// Adds the shaper and the filter.
  void add_shaping(RunnerOptions& runner_options);
  void warn_of_mid_file_start(Offset offset);
  [[nodiscard]] Result<bool> select_result(Offset offset, ProducerRecord& record, bool is_trial);

  ProgramDriver& program_;
  LoadTarget& target_;
  std::set<std::string>& warned_mid_file_;
  const ProduceOptions& options_;
  const EngineContext& engine_;
  /// It is set only for --pipe, whose output is filtered in place of its input.
  std::optional<InputFilter> filter_;
};

}  // namespace spool

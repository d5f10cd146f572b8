#pragma once
/// One attempt of produce. It builds the chain that the options ask for:
///
///     OnePassInput, FileLoader or CursorCommand -> RecordLoader -> Intake -> Downstream
///
/// and reads the input. The command then finishes or commits the Downstream. After an error that
/// absorb() takes, Restarts runs another attempt, which resumes.

#include <memory>
#include <optional>

#include "engine/produce/cursor_loader.h"
#include "engine/produce/one_pass_input.h"
#include "engine/produce/program_load_sink.h"

namespace spool {

/// For one thread.
class LoadAttempt {
 public:
  /// What outlasts the attempts of a command.
  struct RestartState {
    Restarts restarts;
    FileLoader::RestartState files = {};
    ProgramLoadSink::RestartState program = {};
    CountedBadRecords rejects = {};
    std::optional<CursorCommand> cursor = {};
    std::optional<std::int64_t> stored_before = {};  ///< by earlier commands with the resume file
  };
  struct Destination {
    Backend& backend;
    Producer& producer;
    ProgramDriver* program = nullptr;  ///< in front of the producer
  };
  /// Borrows all that it gets by reference.
  LoadAttempt(const Destination& to, Framer framer, schema::Serdes serdes, RestartState& memory,
              const ProduceOptions& options, const EngineContext& common, LoadObserver& observer);

  /// The first step, so that no topic is created for an input that cannot be read.
  [[nodiscard]] Result<void> open_input();
  [[nodiscard]] Result<void> open_target();
  /// Returns at the end of the input, at a signal or --timeout, or if the Downstream has failed.
  [[nodiscard]] Result<void> read(const OptionSignature& settings);
  /// If a delivery has failed or changed: ends this attempt, so that the next one reads again what
  /// was held, and returns true.
  [[nodiscard]] bool start_over();
  /// Whether another attempt will deal with the error, which is then not to be reported.
  [[nodiscard]] bool absorb(const Error& error);
  /// As BadRecordHandler::count_stored().
  void count_stored(bool goes_on) { rejects_.count_stored(goes_on); }
  /// The last step, if another attempt follows.
  void prepare_restart();
  /// Or else: reports likely mistakes in the options.
  void report_mistakes() const;

  [[nodiscard]] const Input& input() const { return input_; }
  [[nodiscard]] const Framer& framer() const { return framer_; }
  [[nodiscard]] const InputWaiter& waiter() const { return waiter_; }
  [[nodiscard]] OnePassInput& stream() { return *stream_; }
  [[nodiscard]] std::int64_t taken() const { return intake_->taken(); }
  /// By this command, up to the checkpoint that this attempt resumes from.
  [[nodiscard]] std::int64_t taken_earlier() const { return taken_earlier_; }
  [[nodiscard]] bool count_reached() const { return loader_->count_reached(); }
  [[nodiscard]] bool timed_out() const {
    return waiter_.timed_out() || (memory_.cursor && memory_.cursor->timed_out());
  }

 private:
  [[nodiscard]] Result<void> read_source(const OptionSignature& settings);

  RestartState& memory_;
  const ProduceOptions& options_;
  const EngineContext& common_;
  const FileOptions input_options_ = options_.of_input();
  Input input_{options_.files, options_.unpacks};
  Framer framer_;
  LoadTarget target_;
  InputWaiter waiter_;
  BadRecordHandler rejects_{framer_,          target_,  memory_.rejects,
                            memory_.restarts, options_, *common_.account};
  std::unique_ptr<LoadSink> intake_;
  std::unique_ptr<RecordLoader> loader_;
  std::optional<OnePassInput> stream_;
  std::unique_ptr<FileLoader> files_;  ///< with --resume or -f, instead of `stream_`
  std::int64_t taken_earlier_ = 0;
};

}  // namespace spool

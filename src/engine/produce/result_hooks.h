#pragma once
/// What the options of produce mean for the results of its program. A result comes long after its
/// input was read, so its file is looked up by the input's offset, and what --after must know of it
/// goes straight into the checkpoint.

#include <optional>
#include <set>
#include <string>

#include "engine/produce/input_filter.h"
#include "engine/produce/load_target.h"
#include "engine/programs/program_driver.h"

namespace spool {

/// For one thread. Borrows everything.
class ResultHooks {
 public:
  /// `started_within` has the files of which the user knows that --pipe began in their middle.
  ResultHooks(ProgramDriver& program, LoadTarget& target, std::set<std::string>& started_within,
              const ProduceOptions& options, const EngineContext& common)
      : program_(program),
        target_(target),
        started_within_(started_within),
        options_(options),
        common_(common) {}

  /// Once the topic is open. The rules borrow this object.
  [[nodiscard]] RunnerOptions make();
  /// The TrackedFile::source of the program's input at that offset. Requires a resume file.
  [[nodiscard]] std::int32_t file_number_at(Offset offset) const;

 private:
  [[nodiscard]] InputFile& file_at(Offset offset) const {
    return *program_.input()[0].span_of(offset).source.file;
  }
  void add_shaping(RunnerOptions& rules);
  void doubt_input(Offset offset, KeepReason why);
  void tell_of_start(Offset offset);
  [[nodiscard]] Result<bool> select_result(Offset offset, ProducerRecord& record, bool is_trial);

  ProgramDriver& program_;
  LoadTarget& target_;
  std::set<std::string>& started_within_;
  const ProduceOptions& options_;
  const EngineContext& common_;
  std::optional<InputFilter> filter_;  ///< with --pipe, whose output is filtered
};

}  // namespace spool

#pragma once
/// Gives the records of a replay to its program (--exec, --pipe or --jq). ReplayLoop calls it, and
/// it calls the ProgramDriver, which runs the program and stores the results in the targets.

#include "engine/replay/replay_dead_letters.h"
#include "engine/stages/core/program_text.h"
#include "engine/stages/guards/delimiter_guard.h"
#include "format/schema/copied_ids.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. Call start() once the targets and the
/// dead letters are open, and before the first record.
class ProgramSink final : public ReplaySink {
 public:
  /// `copied_ids` finds a schema ID that means something else in the target's schema registry.
  /// It is null unless the two sides have different registries.
  ProgramSink(ProgramDriver& program, ReplaySources& sources, ReplayDeadLetters& dead_letters,
              schema::CopiedIds* copied_ids, const Printer& printer, const ReplayOptions& options,
              const EngineContext& engine)
      : program_(program),
        sources_(sources),
        dead_letters_(dead_letters),
        copied_ids_(copied_ids),
        options_(options),
        engine_(engine),
        text_(printer, options.read) {}

  /// Starts the driver, and tells it the target of each source and whether results keep their
  /// partition number. Starting may store results that an interrupted run has left.
  [[nodiscard]] Result<void> start(Backend& target);
  /// Gives the driver `decoded`, the source's current record after schema decoding. A record that a
  /// broker refused in an earlier attempt becomes a dead letter instead. Returns true or an error,
  /// such as the program's failure.
  Result<bool> accept(ReplaySource& source, const RecordView& decoded) override;
  /// Gives the bad record to the driver, which makes it a dead letter in input order.
  Result<void> reject(ReplaySource& source, const BadRecord& bad) override {
    return feed(source, source.record(), &bad);
  }

 private:
  [[nodiscard]] Result<void> feed(ReplaySource& source, const RecordView& decoded,
                                  const BadRecord* bad);

  ProgramDriver& program_;
  ReplaySources& sources_;
  ReplayDeadLetters& dead_letters_;
  schema::CopiedIds* const copied_ids_;
  const ReplayOptions& options_;
  const EngineContext& engine_;
  ProgramText text_;
  DelimiterGuard guard_;
  OriginHeaders origin_headers_;
};

}  // namespace spool

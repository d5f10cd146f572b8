#pragma once
/// Gives the records of a replay to its program, and says where the results go.

#include "engine/programs/program_text.h"
#include "engine/replay/replay_dead_letters.h"
#include "format/schema/copied_ids.h"

namespace spool {

/// For one thread. Borrows everything.
class ProgramSink final : public ReplaySink {
 public:
  /// `copied_ids` is null unless the target has another schema registry.
  ProgramSink(ProgramDriver& program, ReplaySources& sources, ReplayDeadLetters& letters,
              schema::CopiedIds* copied_ids, const Printer& printer, const ReplayOptions& options,
              const EngineContext& common)
      : program_(program),
        sources_(sources),
        letters_(letters),
        copied_ids_(copied_ids),
        options_(options),
        common_(common),
        text_(printer, options.read) {}

  /// As ProgramDriver::start().
  [[nodiscard]] Result<void> start();
  Result<bool> take(ReplaySource& source, const RecordView& shown) override;
  Result<void> reject(ReplaySource& source, const BadRecord& bad) override {
    return feed(source, source.record(), &bad);
  }

 private:
  [[nodiscard]] Result<void> feed(ReplaySource& source, const RecordView& shown,
                                  const BadRecord* bad);

  ProgramDriver& program_;
  ReplaySources& sources_;
  ReplayDeadLetters& letters_;
  schema::CopiedIds* const copied_ids_;
  const ReplayOptions& options_;
  const EngineContext& common_;
  ProgramText text_;
  OriginHeaders origin_headers_;
};

}  // namespace spool

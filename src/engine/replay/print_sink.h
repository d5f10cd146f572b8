#pragma once
/// Prints the records of a replay without a target.

#include <string>

#include "engine/consume/printer.h"
#include "engine/consume/record_filter.h"
#include "engine/replay/replay_sink.h"
#include "runtime/output.h"

namespace spool {

/// For one thread. Borrows everything.
class PrintSink final : public ReplaySink, public ReplayFlusher {
 public:
  PrintSink(ReplaySources& sources, const ReplayOptions& options, const RecordFilter& filter,
            const Printer& printer, RecordCounters& account);

  Result<bool> take(ReplaySource& source, const RecordView& shown) override;
  Result<void> reject(ReplaySource& /*source*/, const BadRecord& bad) override {
    return fail(bad.why);
  }
  Result<bool> flush() override;
  Result<bool> poll(bool caught_up) override;
  void prepare_wait(WaitSet& wait, bool caught_up) override;
  /// Writes the rest. Returns Output::problem() if not all was written.
  [[nodiscard]] std::optional<int> finish();

 private:
  ReplaySources& sources_;
  const ReplayOptions& options_;
  const RecordFilter& filter_;
  const Printer& printer_;
  RecordCounters& account_;
  Output output_;
  std::string piece_;            ///< of the output
  bool has_waited_ = false;      ///< since the last poll()
  std::int64_t flushed_ms_ = 0;  ///< by poll()
};

}  // namespace spool

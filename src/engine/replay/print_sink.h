#pragma once
/// Prints the records of a replay to standard output, when there is no target. The command gives it
/// to ReplayLoop as both the ReplaySink and the ReplayFlusher.

#include <string>

#include "engine/output_formats/printer.h"
#include "engine/replay/replay_sink.h"
#include "engine/sources/topics/record_filter.h"
#include "runtime/output.h"

namespace spool {

/// This class is for one thread, and borrows its arguments. Output is buffered unless --unbuffered
/// is given, so call finish() after the loop.
///
/// accept(), flush() and poll() return false if writing has failed, which ends the replay. The
/// parameter `caught_up` (no record is ready) makes no difference to printing.
class PrintSink final : public ReplaySink, public ReplayFlusher {
 public:
  PrintSink(ReplaySources& sources, const ReplayOptions& options, const RecordFilter& filter,
            const Printer& printer, RecordCounters& counters);

  /// Prints `decoded`, which is the source's current record after schema decoding.
  Result<bool> accept(ReplaySource& source, const RecordView& decoded) override;
  /// Fails with the record's error, because a printing replay has no dead letters.
  Result<void> reject(ReplaySource& /*source*/, const BadRecord& bad) override {
    return fail(bad.why);
  }
  /// Writes what is buffered.
  Result<bool> flush() override;
  /// Updates the progress meter. It also ends the process with SIGPIPE if the reader, such as
  /// head(1), has closed standard output. That is checked after each wait. With an end time, poll()
  /// also checks and flushes every 2 ms, because the search for out-of-order records may print
  /// nothing for a long time.
  Result<bool> poll(bool caught_up) override;
  /// Makes `wait` end if the reader closes standard output.
  void prepare_wait(WaitSet& wait, bool caught_up) override;
  /// Writes what is still buffered. Returns nullopt on success. After a failed write, it corrects
  /// the count of written records and returns the errno.
  [[nodiscard]] std::optional<int> finish();

 private:
  ReplaySources& sources_;
  const ReplayOptions& options_;
  const RecordFilter& filter_;
  const Printer& printer_;
  RecordCounters& counters_;
  Output output_;
  std::string piece_;            ///< This holds the text that flush() is writing.
  bool has_waited_ = false;      ///< The loop has waited since the last poll().
  std::int64_t flushed_ms_ = 0;  ///< This is when poll() last flushed.
};

}  // namespace spool

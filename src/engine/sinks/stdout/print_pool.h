#pragma once
/// Lets `spool consume` print a large backlog on all cores. Each thread fetches a BatchRun, which
/// is a few consecutive batches of one partition. It decompresses, decodes, filters and formats the
/// records. The formatted text reaches the Sink in the order of fetching.
///
/// The output is the same as if "the loop", the main read loop of consume, had read record by
/// record. Two cases need special handling:
/// - A thread does not format a record that is very large, or needs a warning or shared state. The
///   command's own decoder and printer handle that record once all earlier ones are printed.
/// - At a damaged or oversized batch, the pool moves the readers back and returns, so that the loop
///   reads that batch itself.
///
/// For a sink that takes a RecordRun, as totals do, a thread fills one instead of formatting text.
/// A record that does not fit into a run is treated like a damaged batch.

#include <functional>
#include <memory>
#include <vector>

#include "engine/sources/topics/read_turn.h"
#include "engine/sources/topics/record_decoder.h"
#include "engine/sources/topics/sink.h"

namespace spool {

/// The loop calls begin_round() before each round, and pays_off() after each batch that it reads
/// itself. If pays_off() returns true, the loop calls run(). Threads exist only during run().
class PrintPool {
 public:
  using Turn = ReadTurn<ConsumedPartition>;
  /// run() fetches for at most this long, so that the loop can show progress, and handle rebalances
  /// and new topics.
  static constexpr std::int64_t kSliceMs = 100;

  /// Borrows the first three arguments. The sink must support deliver_text() or take_run(). The
  /// threads call `before_output`, unless it is empty, before each write, one at a time.
  PrintPool(SinkContext& context, Sink& sink, RecordDecoder& decoder,
            std::function<void()> before_output);
  ~PrintPool();

  /// Estimates the backlog, which is how much is left to read, for pays_off(). With --count, or
  /// with an output such as --pretty that threads cannot format, the threads can only filter. If
  /// there is no filter either, the pool stays unused.
  void begin_round();
  /// Returns whether the backlog, at about 4 MiB or more, is worth a call of run(). The loop has
  /// just read a batch of `p`. `record_bytes` is the size of that batch's last value, as a sample.
  /// The result is false in two more cases:
  /// - For the next 16 MiB after a damaged or oversized batch.
  /// - While `p` must be read record by record, because a timestamp may end its range.
  [[nodiscard]] bool pays_off(const ConsumedPartition& p, std::int64_t record_bytes);
  /// Prints records, starting at `turn` and advancing it. Stops after kSliceMs, at the limit of
  /// --count, at a batch that the loop must read itself, or on a signal or an error. Then moves
  /// each reader back to its first unprinted record. After an error, `turn` is at the partition
  /// that caused it. Prints nothing if the schemas cannot be copied for other threads.
  [[nodiscard]] Result<void> run(Turn& turn);

 private:
  class Worker;

  [[nodiscard]] bool fetch_run(BatchRun& run);

  SinkContext& context_;
  Sink& sink_;
  RecordDecoder& decoder_;
  const std::function<void()> before_output_;
  /// The threads may format records. This is false with --pretty, --unbuffered, or a format that
  /// prints record numbers or the log's bounds. The threads then only filter, and the command's own
  /// printer formats every match.
  const bool formats_;
  std::vector<std::unique_ptr<Worker>> workers_;
  std::int64_t backlog_ = 0;        ///< About this many offsets are left to read.
  std::int64_t pause_bytes_ = 0;    ///< After a bad batch, the loop reads this much by itself.
  std::int64_t round_ends_ms_ = 0;  ///< run() begins no further round after this time.
  std::int64_t run_ends_ms_ = 0;

  // Only the thread that is fetching uses these.
  Turn turn_;
  Offset run_start_;              ///< The last fetched run begins at this offset.
  std::int64_t records_max_ = 0;  ///< -c would count this many if all fetched records matched.
  Result<void> read_;
  // Only the thread that is printing uses these.
  std::optional<Turn> stopped_at_;  ///< Printing has stopped early in this turn.
  Result<void> printed_;
};

}  // namespace spool

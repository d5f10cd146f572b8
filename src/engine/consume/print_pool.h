#pragma once
/// Decompresses, decodes, filters and formats runs of batches on all cores (relay.h).
///
/// The result is that of reading record by record. Partitions get the same turns. A record that
/// needs a warning or shared state is deferred: the command's own decoder and printer get it when
/// all before it is printed. At a bad batch the readers go back, and the caller meets it.

#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "engine/consume/record_decoder.h"
#include "engine/consume/sink.h"

namespace spool {

/// The partition that is being read, and how much more it may deliver before the next one.
struct ReadTurn {
  std::list<ConsumedPartition>::iterator at;
  std::int64_t bytes = 0;  ///< of a whole turn
  std::int64_t left = bytes;

  /// Releases what the partition need not keep, and goes to the next one.
  void pass(std::size_t partitions);
};

class PrintPool {
 public:
  /// The longest time between two looks at progress, rebalances and new topics.
  static constexpr std::int64_t kSliceMs = 100;

  /// `before_output` is called by any thread, one at a time.
  PrintPool(SinkContext& context, Sink& sink, RecordDecoder& decoder,
            std::function<void()> before_output);
  ~PrintPool();

  /// Estimates how much there is to read.
  void begin_round();
  /// After the caller has read a batch of the partition: whether to call run().
  [[nodiscard]] bool pays_off(const ConsumedPartition& p, std::int64_t record_bytes);
  /// Prints from `turn` on and advances it, until the caller has to read a batch or the time is up.
  /// After an error, `turn` is at the partition that caused it.
  [[nodiscard]] Result<void> run(ReadTurn& turn);

 private:
  class Hand;

  [[nodiscard]] bool take(BatchRun& run);

  SinkContext& context_;
  Sink& sink_;
  RecordDecoder& decoder_;
  const std::function<void()> before_output_;
  const bool formats_;  ///< if not, every match is deferred
  std::vector<std::unique_ptr<Hand>> hands_;
  std::int64_t backlog_ = 0;      ///< in offsets
  std::int64_t pause_bytes_ = 0;  ///< for the caller to read after a bad batch
  std::int64_t round_ends_ms_ = 0;
  std::int64_t run_ends_ms_ = 0;

  // For the thread that takes.
  ReadTurn turn_;
  Offset taken_from_;
  TimestampMs newest_before_;     ///< of the partition's records below that
  std::int64_t records_max_ = 0;  ///< for -c: those printed, if all that were taken match
  Result<void> read_;
  // For the thread that gives.
  std::optional<ReadTurn> stopped_at_;
  Result<void> printed_;
};

}  // namespace spool

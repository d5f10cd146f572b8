#pragma once
/// The batches of one partition of a cluster, byte by byte as its leader stores them.

#include <cstdint>
#include <optional>
#include <set>

#include "client/cluster/fetch_group.h"
#include "client/cluster/raw_topic.h"
#include "record/batch.h"

namespace spool::remote {

/// By default only what is stable: nothing from an open transaction on. All that exist for one
/// session share their requests, so create them before reading any. For the session's thread.
class RawBatches {
 public:
  static constexpr std::int32_t kBytes = FetchGroup::kRequestBytesMax;

  /// Reads from the batch that holds `from`, or the first one after it. Nothing is asked for from
  /// `until` on; unless it is read in turns, the log must be stable up to there. `bytes`: at most
  /// about so many at a time.
  RawBatches(RawTopic topic, PartitionId partition, Offset from, Offset until,
             std::int32_t bytes = kBytes, bool read_committed = true,
             Reading reading = Reading::kInOrder);
  ~RawBatches() { group_.remove(stream_); }
  RawBatches(const RawBatches&) = delete;
  RawBatches& operator=(const RawBatches&) = delete;

  /// The next batch, whole and with the right checksum, valid until the next call; nullopt at the
  /// end, and in turns also while none has arrived. Errc::kOutOfRange when the offset has gone,
  /// Errc::kCorrupt for what is no batch.
  [[nodiscard]] Result<std::optional<BatchView>> next();
  /// The same without markers and what belongs to aborted transactions.
  [[nodiscard]] Result<std::optional<BatchView>> next_committed();
  /// After the last batch that was returned or skipped.
  [[nodiscard]] Offset position() const { return position_; }
  [[nodiscard]] const FetchGroup::Stream& stream() const { return stream_; }
  /// In turns: whether next() has something to do.
  [[nodiscard]] bool has_news() const;
  /// Offsets without records may be compacted, or in a slow remote store. Where the topic's configs
  /// cannot be read to tell, next() then fails instead of passing over them.
  void distrust_gaps() { trusts_gaps_ = false; }
  /// Whether the last error was the broker's failure to read its remote store.
  [[nodiscard]] bool store_failed() const { return store_failed_; }

 private:
  [[nodiscard]] Result<void> fetch();
  [[nodiscard]] Result<void> explain_empty_replies();
  [[nodiscard]] std::optional<bool> tiered();

  RawTopic topic_;
  FetchGroup& group_;
  FetchGroup::Stream stream_;
  Offset position_;
  FetchGroup::Chunk chunk_;          ///< its records and aborted transactions, as far as ahead
  std::set<std::int64_t> aborting_;  ///< producers in an aborted transaction
  int explained_replies_ = 0;
  std::optional<bool> tiered_;
  bool trusts_gaps_ = true;
  bool store_failed_ = false;
};

}  // namespace spool::remote

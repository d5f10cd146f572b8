#pragma once
/// The batches of one partition of a cluster, byte by byte as its leader stores them.
///
/// The position moves only past batches that were received. A response without records proves
/// nothing: a busy broker sends one, and so does one that waits for its remote store.

#include <algorithm>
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

  // Options, to be set before the first read of any partition of the session.
  /// next() waits for a second at most, and FetchGroup::poll() fetches meanwhile.
  void yield() { stream_.yields = true; }
  /// Fails instead of converting messages in the formats v0 and v1.
  void refuse_legacy_messages() { stream_.upgrades = false; }
  /// Fails once a new leader has truncated what was fetched. `epochs` must outlive this, and may
  /// come from an earlier read of the partition.
  void check_epochs(ReadEpochs& epochs) {
    epochs.seek(position_);
    stream_.epochs = &epochs;
  }

  /// The next batch, whole and with the right checksum, valid until the next call; nullopt once it
  /// has ended(), and if it yields also while none has arrived. Errc::kOutOfRange when the offset
  /// has gone or the log was truncated, Errc::kCorrupt for what is no batch.
  [[nodiscard]] Result<std::optional<BatchView>> next();
  /// The same without markers and what belongs to aborted transactions.
  [[nodiscard]] Result<std::optional<BatchView>> next_committed();
  /// After the last batch that was returned or skipped.
  [[nodiscard]] Offset position() const { return position_; }
  [[nodiscard]] const FetchGroup::Stream& stream() const { return stream_; }
  /// Of the connection that has brought the batch that was just returned.
  [[nodiscard]] std::int64_t connection_id() const { return chunk_.connection_id; }
  /// If it yields: whether next() has something to do.
  [[nodiscard]] bool has_news() const;
  /// The topic is compacted, and its leader keeps returning nothing from position() up to this
  /// offset. That is enough to stop waiting, but not to commit. Negative if there is no such tail.
  [[nodiscard]] Offset empty_tail_end() const { return empty_tail_end_; }
  [[nodiscard]] bool ended() const { return std::max(position_, empty_tail_end_) >= stream_.until; }
  /// Whether the last error was the broker's failure to read its remote store.
  [[nodiscard]] bool store_failed() const { return last_error_ == LastError::kStoreFailed; }
  /// Whether the last error was that the offset is outside the leader's log.
  [[nodiscard]] bool out_of_range() const { return last_error_ == LastError::kOutOfRange; }

 private:
  enum class LastError : std::uint8_t { kOther, kStoreFailed, kOutOfRange };
  struct Policy {
    bool compacted = false;
    bool tiered = false;
  };

  [[nodiscard]] Result<void> fetch();
  [[nodiscard]] Result<void> take_error();
  [[nodiscard]] Result<void> explain_empty_replies();
  [[nodiscard]] std::optional<Policy> policy();

  RawTopic topic_;
  FetchGroup& group_;
  FetchGroup::Stream stream_;
  Offset position_;
  FetchGroup::Chunk chunk_;          ///< its records and aborted transactions, as far as ahead
  std::set<std::int64_t> aborting_;  ///< producers in an aborted transaction
  int explained_replies_ = 0;
  bool told_empty_ = false;
  Offset empty_tail_end_{-1};
  std::optional<Policy> policy_;
  std::int64_t policy_retry_ms_ = 0;
  LastError last_error_ = LastError::kOther;
};

}  // namespace spool::remote

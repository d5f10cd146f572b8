#pragma once
/// Copies batches as they are: the same bytes at the same offsets.

#include <cstdint>
#include <functional>
#include <optional>

#include "backend/directory/replay_writer.h"
#include "consume/lane.h"
#include "log/cursor.h"

namespace spool {

/// A partition whose batches are copied, and how much of it.
class BatchSource {
 public:
  virtual ~BatchSource() = default;

  PartitionId partition;
  Offset log_start, log_end;
  Offset start;  ///< copied is from the batch that this offset lies in ..
  Offset limit;  ///< .. to the last one that begins below this
  /// The target is known to be an earlier copy, and compaction may have changed since what was
  /// copied.
  bool rewritten = false;

  /// next() goes on with the batch that holds the offset, or the first one behind it.
  virtual void seek(Offset from) = 0;
  /// Valid until the next call; nullopt at the end.
  [[nodiscard]] virtual Result<std::optional<BatchView>> next() = 0;
};

/// The batches of a lane. Damage is passed over where that was asked for.
class LaneBatches final : public BatchSource {
 public:
  LaneBatches(LaneContext& context, Lane& lane);
  void seek(Offset from) override;
  [[nodiscard]] Result<std::optional<BatchView>> next() override;

 private:
  LaneContext& context_;
  Lane& lane_;
  std::optional<Cursor> cursor_;
};

/// A copy gets the partitions that its source got: `partitions` at least, where the topic is ours.
[[nodiscard]] Result<TopicInfo> grow_copy(Store& target, TopicInfo topic, std::int32_t partitions);

/// Not thread-safe; borrows everything.
class VerbatimCopy {
 public:
  /// `go_on` is asked between batches: false ends the copy.
  VerbatimCopy(Store& target, ReplayWriter& writer, std::function<Result<bool>()> go_on)
      : store_(target), writer_(writer), go_on_(std::move(go_on)) {}

  /// Copies the batches of a source to the same partition of the writer's topic `number`. That must
  /// be empty or end where a batch of the source ends, with the very batch that ends there:
  /// Errc::kConflict. Where there is nothing to copy, an empty one begins where the source's window
  /// ends. False when `go_on` ended it.
  [[nodiscard]] Result<bool> copy(BatchSource& source, std::size_t number);
  /// Where the target ends, behind the last batch of the source that copy() was called for.
  [[nodiscard]] Offset end() const { return end_; }
  [[nodiscard]] std::int64_t records() const { return records_; }

 private:
  [[nodiscard]] Result<void> open(PartitionId partition, std::size_t number);
  [[nodiscard]] Result<void> check_continues(BatchSource& source, const PartitionPlace& place,
                                             const PartitionView& target);
  [[nodiscard]] Result<bool> copy_batches(BatchSource& source, Offset from);
  [[nodiscard]] Result<void> append(const BatchSource& source, const BatchView& batch);

  Store& store_;
  ReplayWriter& writer_;
  std::function<Result<bool>()> go_on_;
  std::shared_ptr<client::PartitionWriter> appender_;
  bool empty_ = false;  ///< the target
  Offset end_;
  std::int64_t records_ = 0;
};

}  // namespace spool

#pragma once
/// Copies batches as they are: the same bytes at the same offsets.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "backend/directory/folder_identity.h"
#include "backend/directory/replay_writer.h"
#include "backend/partition_reader.h"
#include "engine/backup/history.h"
#include "log/cursor.h"

namespace spool {

/// Not thread-safe; borrows everything.
class VerbatimCopy {
 public:
  /// `go_on` is asked between batches: false ends the copy.
  VerbatimCopy(Consumer& consumer, Store& target, ReplayWriter& writer,
               std::function<Result<bool>()> go_on)
      : consumer_(consumer), store_(target), writer_(writer), go_on_(std::move(go_on)) {}

  /// That the target is a copy of this source. An earlier round may have given it.
  enum class Proof : std::uint8_t { kNeeded, kGiven };

  /// Copies the batches of a source to the same partition of the writer's topic `to`. That must
  /// be empty or end where a batch of the source ends, with the very batch that ends there:
  /// Errc::kConflict. Where there is nothing to copy, an empty one begins where the source's window
  /// ends. Compaction may have changed that batch since. False when `go_on` ended it.
  /// A copy that ends below the start of its source continues there, if it has the same topic ID.
  [[nodiscard]] Result<bool> copy(PartitionReader& source, const TopicInfo& topic,
                                  const TopicInfo& to, Proof proof);
  /// Where the target ends, behind the last batch of the source that copy() was called for.
  [[nodiscard]] Offset end() const { return end_; }
  /// How far that source is known to have no further batch. Below its limit after an empty tail.
  [[nodiscard]] Offset reached() const { return reached_; }
  /// The error for such a gap. A consumer that follows gets a warning instead.
  [[nodiscard]] const std::optional<Error>& gap() const { return gap_; }
  /// Whether the range that was copied has offsets without a record or marker.
  [[nodiscard]] bool thinned() const { return unseen_ > 0; }
  [[nodiscard]] std::int64_t records() const { return records_; }

 private:
  [[nodiscard]] Result<void> open(PartitionId partition, const TopicInfo& to);
  [[nodiscard]] Result<bool> copy_opened(PartitionReader& source, const TopicInfo& topic,
                                         const TopicInfo& to, Proof proof);
  [[nodiscard]] bool target_was_replaced();
  [[nodiscard]] Result<void> check_continues(PartitionReader& source, const TopicInfo& topic,
                                             const PartitionView& target, Proof proof);
  [[nodiscard]] Result<void> cross_gap(PartitionReader& source);
  void tell_of_earlier(const PartitionReader& source, const TopicInfo& to,
                       Offset target_start) const;
  [[nodiscard]] Result<backup::Kinship> compare_from(PartitionReader& source, Offset from);
  [[nodiscard]] Result<bool> copy_batches(PartitionReader& source, Offset from);
  [[nodiscard]] Result<void> append(const PartitionReader& source, const BatchView& batch);

  Consumer& consumer_;
  Store& store_;
  ReplayWriter& writer_;
  std::function<Result<bool>()> go_on_;
  std::shared_ptr<client::PartitionWriter> appender_;
  std::map<std::string, FolderIdentity> folders_;  ///< of the targets, by path
  bool empty_ = false;                             ///< the target
  Offset end_;
  Offset reached_;
  std::optional<Error> gap_;
  std::int64_t unseen_ = 0;  ///< offsets of the range, less the records and markers copied
  std::int64_t records_ = 0;
};

}  // namespace spool

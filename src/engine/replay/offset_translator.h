#pragma once
/// Finds the target offset that corresponds to a group's offset in the source, for `replay
/// --groups`. GroupOffsetSync calls it. The result may make the group read records again, but never
/// makes it skip one.
///
/// OffsetRanges gives the range that contains the offset. If offsets map one to one there, the
/// result is a sum. Otherwise the translator reads the source to count the copied records before
/// the offset, and reads the target to pass as many. Compaction can only make the count in the
/// source too low. A target that may have lost records is not counted, and gives a lower bound.

#include <functional>
#include <map>
#include <optional>

#include "backend/partition_reader.h"
#include "engine/replay/offset_ranges.h"

namespace spool {

/// This describes the durable copy of one partition, which has the same number in the target.
struct CopiedPartition {
  const TopicInfo* source = nullptr;
  const TopicInfo* target = nullptr;
  PartitionId partition;
  Offset done;                           ///< Everything below this source offset is copied.
  const OffsetRanges* ranges = nullptr;  ///< It is null if the copy has the source's offsets.
  bool fresh = false;                    ///< This run began the copy.
};

/// This class is for one thread. It borrows the consumers, which nothing else may use meanwhile.
class OffsetTranslator {
 public:
  /// Returns whether the replay's filters select the reader's current record.
  using Selects = std::function<Result<bool>(const PartitionReader&)>;
  /// `filter` is the ReplayOptions::filter of `selects`. Ranges with another one cannot be counted.
  OffsetTranslator(Consumer& source, Consumer& target, Selects selects, std::uint32_t filter)
      : source_(source), target_(target), selects_(std::move(selects)), filter_(filter) {}

  struct Translation {
    enum class Kind : std::uint8_t {
      kExact,
      kFirstUnread,    ///< It is no exact counterpart, but the group repeats nothing.
      kEarlier,        ///< It is only a lower bound, so records may be read again.
      kBeforeForeign,  ///< It is held back so that another writer's records are not skipped.
    };
    Offset offset;
    Kind kind = Kind::kExact;
  };
  /// Translates the source's `offset`; `copy.ranges` must be set. The result is never beyond the
  /// copy of the first record at or after `offset`. Nor is it beyond another writer's record at or
  /// after `read`, which is the group's position in the target. `known` is an earlier exact result,
  /// which shortens the count. Waits up to 5 seconds for a cluster to show the last transaction.
  /// Returns Errc::kCancelled if a signal interrupts a count.
  [[nodiscard]] Result<Translation> translate(const CopiedPartition& copy, Offset offset,
                                              Offset read, std::optional<OffsetPair> known);

 private:
  using Range = OffsetRanges::Range;
  struct Logs {
    const CopiedPartition& copy;
    PartitionReader source;
    PartitionReader target;
  };

  [[nodiscard]] Result<std::int64_t> count_selected(Logs& logs, Offset from, Offset to);
  [[nodiscard]] Result<bool> has_foreign(Logs& logs, Range range);
  [[nodiscard]] Result<Translation> translate_within(Logs& logs, const Range& range, Offset offset,
                                                     std::optional<OffsetPair> known);

  Consumer& source_;
  Consumer& target_;
  const Selects selects_;
  const std::uint32_t filter_;
  /// This caches the results of has_foreign(), by partition and the range's offsets in the target.
  std::map<std::tuple<TopicPartition, Offset, Offset>, bool> foreign_;
};

}  // namespace spool

#pragma once
/// Finds the place in a copy that corresponds to an offset of its source, from the recorded ranges.
/// Within a range that has gaps, records are counted from its beginning. Compaction can only make
/// such a count too low in the source, and it is not used where it could mislead in the target, so
/// a group may read records again but never skips one.

#include <functional>
#include <map>
#include <optional>

#include "backend/partition_reader.h"
#include "engine/replay/offset_ranges.h"

namespace spool {

/// The durable copy of one partition, in the partition of the same number.
struct CopiedPartition {
  const TopicInfo* source = nullptr;
  const TopicInfo* target = nullptr;
  PartitionId partition;
  Offset done;                           ///< everything below it in the source is copied
  const OffsetRanges* ranges = nullptr;  ///< null if the copy has the offsets of the source
  bool fresh = false;                    ///< this run began it
};

/// For one thread. Borrows the consumers, which nobody else reads from meanwhile.
class OffsetTranslator {
 public:
  /// Whether the filters let the reader's record be copied.
  using Selects = std::function<Result<bool>(const PartitionReader&)>;
  /// `filter` identifies them, as in OffsetRanges.
  OffsetTranslator(Consumer& source, Consumer& target, Selects selects, std::uint32_t filter)
      : source_(source), target_(target), selects_(std::move(selects)), filter_(filter) {}

  struct Place {
    enum class Kind : std::uint8_t {
      kExact,
      kFirstUnread,    ///< as good for the group, but no counterpart of the source offset
      kEarlier,        ///< only a bound, so records may be read again
      kBeforeForeign,  ///< the same, because another writer's records may follow
    };
    Offset offset;
    Kind kind = Kind::kExact;
  };
  /// Never beyond the first copied record at or after `offset`, nor beyond another writer's record
  /// at or after `read`, up to which the group has read the target. `known` is an exact result.
  [[nodiscard]] Result<Place> translate(const CopiedPartition& copy, Offset offset, Offset read,
                                        std::optional<OffsetPair> known);

 private:
  using Range = OffsetRanges::Range;
  struct Logs {
    const CopiedPartition& copy;
    PartitionReader source;
    PartitionReader target;
  };

  [[nodiscard]] Result<std::int64_t> count_selected(Logs& logs, Offset from, Offset to);
  [[nodiscard]] Result<bool> has_foreign(Logs& logs, Range range);
  [[nodiscard]] Result<Place> place_in(Logs& logs, const Range& range, Offset offset,
                                       std::optional<OffsetPair> known);

  Consumer& source_;
  Consumer& target_;
  const Selects selects_;
  const std::uint32_t filter_;
  /// What has_foreign() found, by partition and the range's offsets in the target.
  std::map<std::tuple<TopicPartition, Offset, Offset>, bool> foreign_;
};

}  // namespace spool

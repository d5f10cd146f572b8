#pragma once
/// Finds the target offset that corresponds to a group's offset in the source, for `replay
/// --groups`. GroupOffsetSync calls it. The result may make the group read records again, but never
/// makes it skip one.
///
/// OffsetRanges gives the range that contains the offset. If offsets map one to one there, the
/// result is at the same distance from the range's start. Otherwise the translator reads both logs:
/// if it counts 7 copied records before the offset in the source's range, the result follows the
/// 7th record of the target's range.
///
/// Compaction of the source can only make that count too low, which is safe. If the target may have
/// lost records, they are not counted, and the result is a lower bound.

#include <functional>
#include <map>
#include <optional>

#include "backend/partition_reader.h"
#include "engine/replay/offset_ranges.h"

namespace spool {

/// This describes how far one source partition is durably copied. The target partition has the same
/// partition number.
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
  /// `filter` is the checksum of the options that `selects` applies (ReplayOptions::filter). The
  /// records of a range that was copied with another filter cannot be counted again.
  OffsetTranslator(Consumer& source, Consumer& target, Selects selects, std::uint32_t filter)
      : source_(source), target_(target), selects_(std::move(selects)), filter_(filter) {}

  struct Translation {
    enum class Kind : std::uint8_t {
      kExact,          ///< `offset` is the exact counterpart.
      kFirstUnread,    ///< `offset` is not exact, but the group repeats nothing.
      kEarlier,        ///< `offset` is only a lower bound, so records may be read again.
      kBeforeForeign,  ///< `offset` is held back so that another writer's records are not skipped.
    };
    Offset offset;
    Kind kind = Kind::kExact;
  };
  /// Translates a group's source `offset` in the partition `copy`, whose `ranges` must be set.
  /// - `read` is the group's current offset in the target, or 0. Records below it count as read.
  ///   Above it, the result skips only the copies of source records below `offset`, and never a
  ///   record of another writer.
  /// - `known` is an earlier exact result, if there is one. Counting continues from it to save
  ///   time.
  ///
  /// Waits up to 5 seconds for the replay's last transaction to become visible in a target cluster.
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

#pragma once
/// Finds the place in a copy that corresponds to an offset of its source.
///
/// No map of offsets is kept, because it would grow with every gap and transaction. The first
/// record at or after the offset is looked for in the copy by its contents, starting at its
/// timestamp. If identical records precede it in the source, as many matches are passed over.

#include <functional>
#include <optional>

#include "backend/partition_reader.h"

namespace spool {

/// A source offset and the target offset at which the same records follow.
struct OffsetPair {
  Offset source;
  Offset target;
};

/// The durable copy of one partition, in the partition of the same number.
struct CopiedRange {
  const TopicInfo* source = nullptr;
  const TopicInfo* target = nullptr;
  PartitionId partition;
  OffsetPair begin;
  OffsetPair end;
  bool fresh = false;  ///< this run began it
};

/// For one thread. Borrows the consumers, which nobody else reads from meanwhile.
class OffsetTranslator {
 public:
  /// Whether the filters let the reader's record be copied.
  using Selects = std::function<Result<bool>(const PartitionReader&)>;
  OffsetTranslator(Consumer& source, Consumer& target, Selects selects, bool timestamps_kept)
      : source_(source),
        target_(target),
        selects_(std::move(selects)),
        timestamps_kept_(timestamps_kept) {}

  struct Place {
    Offset offset;
    bool found = true;  ///< false: only a bound, and earlier records may be read again
  };
  /// Never beyond the first copied record at or after `offset`. `known` is an earlier result.
  [[nodiscard]] Result<Place> translate(const CopiedRange& range, Offset offset,
                                        std::optional<OffsetPair> known);

 private:
  Consumer& source_;
  Consumer& target_;
  const Selects selects_;
  const bool timestamps_kept_;
};

}  // namespace spool

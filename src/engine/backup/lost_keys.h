#pragma once
/// Tells keys that a compacted partition has lost from those that compaction has removed.
///
/// Compaction removes the last record of a key only if that is a tombstone, and then leaves no
/// earlier one. A key that has vanished since the backup therefore needs a tombstone that came and
/// went meanwhile, and each of those leaves an unused offset beyond the backup's end.

#include <functional>
#include <optional>

#include "log/place.h"

namespace spool::backup {

struct KeyComparison {
  /// What may account for vanished keys.
  enum class Tombstones : std::uint8_t {
    kNone,  ///< the source was damaged, which is the likelier cause
    kAtUnusedOffsets,
    kAny,  ///< the backup aborted a transaction, which may have had any number of them
  };
  const LogEnv& older_env;
  const PartitionPlace& older;
  const LogEnv& newer_env;
  const PartitionPlace& newer;
  Offset log_start;  ///< of `newer`
  Offset from;       ///< the two are equal below this
  Offset older_end;
  Offset newer_end;
  Tombstones tombstones = Tombstones::kAtUnusedOffsets;
  /// Gets the offset in `older` of each key that has gone without a visible tombstone.
  std::function<void(Offset)> on_vanished = [](Offset) {};
};

/// The offset in `older` of a key's last record whose absence compaction cannot explain.
[[nodiscard]] Result<std::optional<Offset>> find_lost_key(const KeyComparison& logs);

}  // namespace spool::backup

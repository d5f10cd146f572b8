#pragma once
/// Rewrites a damaged or missing segment of a replica from its own intact batches and those of
/// other replicas. The damaged file stays in place until its replacement is on disk.

#include <functional>
#include <optional>
#include <string>

#include "log/place.h"

namespace spool {

/// Returns intact batches, starting with the first one that ends after the offset.
using BatchSource = std::function<Result<std::string>(Offset)>;

struct Refetch {
  Offset base;  ///< of the segment, or the offset at which a lost start of the log belongs
  Offset end;   ///< base offset of the next segment
  BatchSource source;
  /// Runs the step that replaces files, with readers and appends locked out; fails instead if the
  /// log was truncated or trimmed meanwhile.
  std::function<Result<void>(const std::function<Result<void>()>& step)> exclusively;
};

/// A range that exceeds segment.bytes becomes several segments. The caller holds the `compact`
/// lock, and reloads the producer state afterwards.
[[nodiscard]] Result<void> refetch_segment(const LogEnv& env, const PartitionPlace& place,
                                           const Refetch& refetch);

/// `TOPIC-P/spool.lost` says in a sentence that no replica has an intact copy of some records. Only
/// with that file may `topics repair` drop damaged records on a cluster node.
inline constexpr const char* kLostFile = "spool.lost";

}  // namespace spool

#pragma once
/// Whether a source still has the history that an earlier copy of it has.

#include <optional>

#include "log/place.h"
#include "record/batch.h"

namespace spool::backup {

enum class Kinship : std::uint8_t {
  kSame,       ///< the same bytes, but for the leader epoch
  kCompacted,  ///< they share records, and compaction explains the rest
  kGone,       ///< they share no record, which compaction can explain too
  kDifferent,
};

/// `original` is the source's first batch that ends after the base offset of `copied`.
[[nodiscard]] Result<Kinship> compare_batches(const BatchView& copied, const BatchView& original);

/// The first offset in [from, to) whose records `newer` lacks or has replaced. What compaction can
/// have removed counts only if `newer` is dense.
[[nodiscard]] Result<std::optional<Offset>> first_lost_offset(const LogEnv& older_env,
                                                              const PartitionPlace& older,
                                                              const LogEnv& newer_env,
                                                              const PartitionPlace& newer,
                                                              Offset from, Offset to);

/// Whether `newer` has a later record for every key that has a value in [from, to) of `older`.
/// False if that cannot be told.
[[nodiscard]] bool is_superseded(const LogEnv& older_env, const PartitionPlace& older,
                                 const LogEnv& newer_env, const PartitionPlace& newer, Offset from,
                                 Offset to);

}  // namespace spool::backup

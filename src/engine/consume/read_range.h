#pragma once
/// Turns the options of consume and replay into what they read: the options of the Consumer, the
/// partitions of each topic, and the range of offsets in each partition. Subscription, TopicFinder
/// and replay call these functions before they open a PartitionReader.

#include <optional>
#include <string>
#include <vector>

#include "backend/partition_reader.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/printer.h"
#include "runtime/engine_context.h"

namespace spool {

/// Returns the options with which to open the Consumer. `damages` counts the damage that
/// --skip-damaged skips, and must outlive the consumer. --strict turns --skip-damaged off.
///
/// A group's consumer gets a static assignment, and so takes no partitions from the members, if -p
/// is given, or if it neither commits nor follows.
[[nodiscard]] ConsumerOptions consumer_options(const ConsumeOptions& options,
                                               const EngineContext& engine, const Printer& printer,
                                               std::int64_t& damages);

/// Returns the partitions that -p names, or else all of the topic's. Fails with Errc::kNotFound if
/// -p or `-o P=...` names a partition that the topic lacks. A topic that only --include selects may
/// lack them, so its result may be empty.
[[nodiscard]] Result<std::vector<PartitionId>> choose_partitions(const TopicInfo& topic,
                                                                 const ConsumeOptions& options);

/// Returns whether the partition's start is counted from the log end, as with -o end and -o -N.
[[nodiscard]] bool starts_from_end(const ConsumeOptions& options, PartitionId partition);

struct RangeQuery {
  Consumer::OffsetsQuery offsets = {};  ///< This is passed to Consumer::load_offsets().
  bool from_log_start = false;          ///< The start that the options give is ignored.
  /// If this is set, `-o end` means the first record at or after this time, when the command began.
  /// A partition that had no leader then does not skip the records that have arrived since.
  std::optional<TimestampMs> began = {};
  bool keeps_deleted = false;  ///< A start may stay below the log start, and no loss is reported.
};
/// Loads the offsets of the readers' logs, looks up any times, and sets each reader's `start`,
/// `until` and `end`. A partition without a leader is left unchanged.
///
/// A start below the log start is moved there, and reported as a loss. An offset beyond the log end
/// is reported too. Without -f it is moved to the last stable offset, where every range then ends.
/// With -f, an end time that no record has reached is left for the reader to check.
[[nodiscard]] Result<void> resolve_ranges(Consumer& consumer, const ConsumeOptions& options,
                                          const std::vector<PartitionReader*>& readers,
                                          RangeQuery query);

}  // namespace spool

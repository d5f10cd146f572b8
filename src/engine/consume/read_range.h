#pragma once
/// Turns the options of consume and replay into a consumer's options and ranges of offsets.

#include <optional>
#include <string>
#include <vector>

#include "backend/partition_reader.h"
#include "engine/consume/consume_options.h"
#include "engine/consume/printer.h"
#include "runtime/engine_context.h"

namespace spool {

/// `damages` counts what --skip-damaged skips, and must outlive the consumer.
[[nodiscard]] ConsumerOptions consumer_options(const ConsumeOptions& options,
                                               const EngineContext& common, const Printer& printer,
                                               std::int64_t& damages);

/// The partitions of a topic that the options select. Errc::kNotFound for one that it lacks,
/// unless only --include selects the topic.
[[nodiscard]] Result<std::vector<PartitionId>> choose_partitions(const TopicInfo& topic,
                                                                 const ConsumeOptions& options);

/// Whether the options count the start back from the end of the log.
[[nodiscard]] bool starts_from_end(const ConsumeOptions& options, PartitionId partition);

struct RangeQuery {
  Consumer::OffsetsQuery offsets = {};
  bool from_log_start = false;  ///< ignores the start that the options give
  /// For partitions that were unavailable when the command began: `-o end` means this time.
  std::optional<TimestampMs> began = {};
  bool keeps_deleted = false;  ///< a start may stay below the log's, and is not reported as a loss
};
/// Loads the readers' offsets and sets the range of those that are available.
[[nodiscard]] Result<void> resolve_ranges(Consumer& consumer, const ConsumeOptions& options,
                                          const std::vector<PartitionReader*>& readers,
                                          RangeQuery query);

}  // namespace spool

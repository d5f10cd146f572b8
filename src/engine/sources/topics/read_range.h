#pragma once
/// Turns the options of consume and replay into what they read: the options of the Consumer, the
/// partitions of each topic, and the range of offsets in each partition. Subscription, TopicFinder
/// and replay call these functions before they open a PartitionReader.

#include <optional>
#include <string>
#include <vector>

#include "backend/partition_reader.h"
#include "engine/options/consume_options.h"
#include "engine/output_formats/printer.h"
#include "runtime/engine_context.h"

namespace spool {

/// Returns the options with which to open the Consumer. `printer` tells whether batch headers must
/// be fetched. The consumer increments `damages` each time that --skip-damaged skips a corrupt part
/// of a log, so `damages` must outlive it. --strict turns --skip-damaged off.
///
/// In two cases a group's consumer gets a static assignment, which takes no partitions away from
/// the group's members: if the user names partitions with -p, or if the run is only a preview that
/// neither commits nor follows.
[[nodiscard]] ConsumerOptions consumer_options(const ConsumeOptions& options,
                                               const EngineContext& engine, const Printer& printer,
                                               std::int64_t& damages);

/// Returns the partitions to read: those that the user lists with -p, or else all of the topic's.
/// Fails with Errc::kNotFound if the topic lacks a partition of -p, or one that has its own range,
/// as partition 3 does in `-o 3=100`. For a topic that only the pattern of --include selects,
/// missing partitions are left out instead, so the result may be empty.
[[nodiscard]] Result<std::vector<PartitionId>> choose_partitions(const TopicInfo& topic,
                                                                 const ConsumeOptions& options);

/// Adjusts how resolve_ranges() works. The defaults follow the options as given.
struct RangeQuery {
  Consumer::OffsetsQuery offsets = {};  ///< This is passed to Consumer::load_offsets().
  bool from_log_start = false;          ///< The start that the options give is ignored.
  /// The time at which the command began. If it is set, `-o end` means the first record at or after
  /// this time. So a partition that starts late, for lack of a leader, skips no new records.
  std::optional<TimestampMs> began = {};
  bool keeps_deleted = false;  ///< A start may stay below the log start, and no loss is reported.
  /// The starts will be committed, so a start beyond the log end is moved back even with --follow.
  /// The start of a closed range, such as `-o 100:200`, is clamped to the log and reports no loss.
  bool is_committed = false;
  /// resolve_ranges() fails with Errc::kOutOfRange if a start offset is beyond the log end of every
  /// partition that it applies to.
  bool needs_start_in_log = false;
};
/// Turns the options' positions, such as `-o -100`, into offsets, and sets three fields of each
/// reader: `start`; `until`, the end that the user has asked for; and `end`, which without --follow
/// is the last stable offset. A partition without a leader is left unchanged.
///
/// Bounds outside the log are handled as follows:
/// - A start below the log start is moved up to it, and the deleted records are reported as lost.
/// - A start offset beyond the log end is reported. Without --follow, it is moved back to `end`.
/// - With --follow, an end time that no record has reached is checked by the reader as it reads.
[[nodiscard]] Result<void> resolve_ranges(Consumer& consumer, const ConsumeOptions& options,
                                          const std::vector<PartitionReader*>& readers,
                                          RangeQuery query);

/// Returns the offset to save for a reader that stops after the records that it has returned. That
/// is beyond the transaction markers and aborted records that follow them, whose deletion a later
/// run would take for a loss. It may read the next record, so the reader must not be used again.
[[nodiscard]] Offset next_record_offset(PartitionReader& reader, const ConsumeOptions& options);

}  // namespace spool

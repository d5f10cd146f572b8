#pragma once
/// What the options of consume mean, checked against each other before anything is read.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "engine/options/filter_options.h"
#include "engine/options/job_options.h"
#include "engine/options/offset_spec.h"
#include "format/schema/schema_ids.h"
#include "format/schema_parts.h"

namespace spool {

struct ConsumeOptions : FilterOptions {
  std::vector<std::string> topics;
  std::optional<std::string> include;  ///< a valid pattern for further topics
  bool follow = false;
  bool retry = false;
  std::optional<std::int32_t> pid;
  std::optional<std::int64_t> tail;      ///< -n N
  std::optional<std::int64_t> from_nth;  ///< -n +N
  std::optional<std::int64_t> last;
  bool by_time = false;
  std::optional<std::int64_t> count;
  std::optional<Bound> from;
  std::optional<Bound> until;
  std::vector<OffsetSpec> for_partition;  ///< each for another partition
  std::optional<std::vector<PartitionId>> partitions;
  /// The run continues where an earlier one has stopped, as with -g or --resume, or is a dry run of
  /// such a job. Then `from` only says where the first run starts.
  bool keeps_position = false;
  bool from_beginning = false;   ///< --from-beginning is given, which is also the default
  bool has_time_option = false;  ///< --from, --until or --during gives a time, as opposed to -o
  /// The two times of a run that keeps its position. It passes over other records for good, so the
  /// period is saved with the position.
  std::optional<TimeRange> period;
  bool filters_unread = false;  ///< --peek has --during, which does not move the start back
  std::optional<TimestampMs> follow_until;  ///< -f ends once the clock has passed this
  std::optional<std::string> format;
  bool json = false;
  bool embed_json = false;
  bool pretty = false;
  bool on_terminal = false;  ///< --pretty then has local times, and decodes escapes
  bool color = false;        ///< of standard output
  std::optional<std::string> csv;
  bool csv_header = true;
  bool formula_guard = true;
  std::string delimiter = "\n";
  std::optional<std::string> key_delimiter;
  std::string null_marker;
  bool read_committed = true;
  bool control = false;
  bool unbuffered = false;
  bool fail_empty = false;
  bool skip_damaged = false;
  SchemaParts schemas;
  /// Those of the decoders, which each commit saves.
  std::shared_ptr<schema::SchemaIds> schema_ids = std::make_shared<schema::SchemaIds>();
  bool skip_undecodable = false;
  bool raw = false;
  JobOptions group;

  /// Whether each result of the command has its input's key, because the command cannot set one.
  [[nodiscard]] bool inherits_keys() const {
    return group.keeps_metadata() && !json && !key_delimiter;
  }
  /// Whether -o or --from gives a start for any partition.
  [[nodiscard]] bool has_start() const {
    return from ||
           std::ranges::any_of(for_partition, [](const auto& s) { return s.from.has_value(); });
  }
  /// Whether a pass over each topic decides where it starts.
  [[nodiscard]] bool scans_first() const {
    return tail || from_nth || last || by_time || last_per_key;
  }
};

/// The start and the end that the options give for this partition.
[[nodiscard]] OffsetSpec bounds_of(const ConsumeOptions& options, PartitionId partition);
/// Whether -o or --from says where to begin in this partition.
[[nodiscard]] bool start_is_given(const ConsumeOptions& options, PartitionId partition);
/// Whether -o or --until says where to end in it.
[[nodiscard]] bool end_is_given(const ConsumeOptions& options, PartitionId partition);
/// Whether it has a start and an end that are each an offset, or a fixed time of -o.
[[nodiscard]] bool has_closed_range(const ConsumeOptions& options, PartitionId partition);
/// Whether -p or `-o P=` names this selected partition.
[[nodiscard]] bool names_partition(const ConsumeOptions& options, PartitionId partition);
/// The hint for a topic that was probably meant as the value of --retry; else empty.
[[nodiscard]] std::string retries_hint(const ConsumeOptions& options, const std::string& topic);

}  // namespace spool

#pragma once
/// The row `job` of a state topic, which says what the other rows mean: the options that have made
/// them, and the records that they include. spool-formats(5) describes its text.

#include <map>
#include <string>
#include <string_view>

#include "engine/options/consume_options.h"
#include "engine/sources/topics/record_filter.h"

namespace spool {

struct SavedJob {
  static constexpr std::string_view kKey = "job";

  /// These are by name, without the empty ones. A program is given by its tokens.
  std::map<std::string, std::string, std::less<>> settings;
  std::int64_t forgotten_before = INT64_MIN;
  /// The state includes the records below these offsets, and no others.
  PartitionOffsets included = {};
  /// Some totals may have yet to be stored. A row that does not say so counts as if they had.
  bool has_pending = true;
  bool has_estimated = false;  ///< As in Aggregator.

  /// Describes the command, with the local zone of this moment.
  [[nodiscard]] static SavedJob of_command(const ConsumeOptions& options,
                                           const RecordFilter& filter);
  /// Returns nullopt if the text is not that of a job in this format.
  [[nodiscard]] static std::optional<SavedJob> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
  [[nodiscard]] std::string_view setting(std::string_view name) const;
};

/// What it means that a command differs from the job that has saved the state. Each text continues
/// the words "the state".
struct JobChanges {
  std::optional<std::string> refusal = {};
  std::string way_on = {};  ///< This hint avoids the refusal without a rebuild, if it is not empty.
  std::optional<std::string> edit = {};  ///< This is refused until a reset accepts it.
  std::optional<std::string> warning = {};
  bool reshapes_totals = false;  ///< All kept totals must be stored again.
};
[[nodiscard]] JobChanges compare_jobs(const SavedJob& saved, const SavedJob& command);

}  // namespace spool

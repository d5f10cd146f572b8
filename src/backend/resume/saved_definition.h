#pragma once
/// Converts between what a job is and the facts of its resume file. Only this codec knows what it
/// means if the file of an older release lacks a fact.

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "backend/job_definition.h"
#include "backend/resume/resume_file.h"

namespace spool {

/// Decodes all fields but the schema ids, which SchemaIds::update_saved() reads and writes.
[[nodiscard]] JobDefinition saved_definition(const std::set<SavedFact>& facts);
/// Gives the file each of the selection, the program and the period that `job` has.
void save_definition(ResumeFile& file, const JobDefinition& job);

/// Says how a job places the records with a key in one target.
struct KeyPlacement {
  bool uses_crc32 = false;
  bool folds_keys =
      false;  ///< A named partition that the topic lacks wraps around, despite the key.
};
/// Returns nullopt unless earlier runs may have stored records in the target.
[[nodiscard]] std::optional<KeyPlacement> saved_placement(ResumeFile& file,
                                                          const std::string& target);
void save_placement(ResumeFile& file, const std::string& target, KeyPlacement placement);

/// Says which rules for numbering and placing records make a difference to a run of produce.
struct LoadRules {
  bool has_program = false;
  bool has_timestamp_from = false;
  bool reads_csv = false;
  bool overrides_partitions = false;  ///< --key-from may move a record out of its named partition.
  /// Returns whether the target has records beyond the checkpoint, and the run skips bad ones.
  std::function<bool()> may_skip_within_tail;
};
/// Saves that the job follows today's rules. Fails with Errc::kConflict if they could repeat the
/// job's records or move its keys, unless --resend-doubtful accepts that.
[[nodiscard]] Result<void> pin_load_rules(ResumeFile& file, const LoadRules& run);
/// Does the same for the `rule` by which replay hashes keys, but no option accepts a conflict.
[[nodiscard]] Result<void> pin_key_hash(ResumeFile& file, const PartitionRule& rule);

}  // namespace spool

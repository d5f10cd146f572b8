#pragma once
/// The copies of checkpoints that a directory has, in its files and in kJobsTopic, and which of
/// them are out of date. It does no I/O.

#include <optional>
#include <set>
#include <vector>

#include "backend/resume/checkpoint.h"
#include "store/job_records.h"

namespace spool {

struct CheckpointCopy {
  enum class Place : std::uint8_t { kOffer, kMirror, kRecord };
  Place place = Place::kMirror;
  std::int64_t job = 0;
  JobFile file = {};
  // Where a record was saved.
  std::int32_t node = -1;
  Uuid directory = {};
  // From the checkpoint, if it can be parsed.
  std::optional<std::int64_t> moved_from = {};  ///< the job's ID before it moved to a cluster
  std::int64_t stored = 0;                      ///< records
  std::set<SavedFact> facts = {};
  bool has_cursor = false;
  // For a job without a resume file, if this copy has the same file name.
  JobOverlap likeness = JobOverlap::kOtherInput;
  bool has_same_program = false;
  bool was_file_deleted = false;  ///< as seen from this machine

  [[nodiscard]] static CheckpointCopy of_file(const JobFileName& name, JobFile file);
  [[nodiscard]] static CheckpointCopy of_record(std::int64_t job, ReplicatedJob record);
  /// Without `file`.
  [[nodiscard]] static CheckpointCopy of_state(const ResumeState& state);

  /// Whether it comes from a backup, and no job has saved it since.
  [[nodiscard]] bool is_restored() const { return file.taken.has_value(); }
  /// Whether this is a record that a later run of the same job has saved.
  [[nodiscard]] bool continues(const CheckpointCopy& earlier) const;
};

/// Those that no other copy has replaced, in their order. `node_directory` is the directory's ID,
/// or nullopt if it is standalone.
[[nodiscard]] std::vector<const CheckpointCopy*> latest_copies(
    const std::vector<CheckpointCopy>& copies, const std::optional<Uuid>& node_directory);

}  // namespace spool

#pragma once
/// Describes the copies of resume files that a log directory keeps, and decides which of them are
/// out of date. They let a job with --resume continue after a restore or the loss of its machine.
/// This code does no I/O. choose_checkpoint() and the backup use it.

#include <optional>
#include <set>
#include <vector>

#include "backend/resume/checkpoint.h"
#include "store/job_records.h"

namespace spool {

/// A copy of one job's resume file.
struct CheckpointCopy {
  enum class Place : std::uint8_t {
    kOffer,   ///< A file that a restore has put in the directory, for the job's next start.
    kMirror,  ///< A file in the directory that the running job keeps up to date.
    kRecord,  ///< A record in the topic __spool_jobs, saved by a job on a cluster's node.
    kNote     ///< A file in the user's state folder, for a job with -b. No job continues from it.
  };
  Place place = Place::kMirror;
  std::int64_t job = 0;  ///< The job's ID.
  JobFile file = {};     ///< The resume file's path, targets and text.
  // The next two identify the node that saved a kRecord.
  std::int32_t node = -1;
  Uuid directory = {};  ///< The ID of that node's log directory.
  // The next four come from the checkpoint, and keep their defaults if it cannot be parsed.
  std::optional<std::int64_t> moved_from = {};  ///< The job's ID before it moved to a cluster.
  std::int64_t stored = 0;  ///< The records stored, including an unconfirmed transaction's.
  std::set<SavedFact> facts = {};
  bool has_cursor = false;  ///< The job has --cursor-from.
  /// Whether it shares input and options with a starting job whose resume file is missing.
  JobOverlap overlap = JobOverlap::kOtherInput;

  /// Makes a kOffer or a kMirror, as `name` says, and parses its checkpoint.
  [[nodiscard]] static CheckpointCopy of_file(const JobFileName& name, JobFile file);
  /// Makes a kRecord for the job with the ID `job`, and parses its checkpoint.
  [[nodiscard]] static CheckpointCopy of_record(std::int64_t job, ReplicatedJob record);
  /// Sets only `job` and the fields that come from the checkpoint.
  [[nodiscard]] static CheckpointCopy of_state(const ResumeState& state);

  /// Returns whether the copy comes from a backup, and no job has saved it since.
  [[nodiscard]] bool is_restored() const { return file.taken.has_value(); }
  /// Returns whether this copy is a later state of the same job as `earlier`. Only a kRecord that
  /// is not restored can be one. It is later in any of these cases:
  /// - It was saved after the job of `earlier` moved to a cluster.
  /// - It counts more stored records than `earlier`.
  /// - `earlier` comes from a backup.
  [[nodiscard]] bool continues(const CheckpointCopy& earlier) const;
};

/// Returns pointers to the copies that are not out of date, in their given order. `node_directory`
/// is the ID of this node's directory, or nullopt if it is standalone. These are out of date:
///
/// - A copy that another continues(). But an offer in a standalone directory always stays, because
///   the restore is newer than any kRecord there.
/// - A kRecord, if a mirror or an offer has the same job ID.
/// - A kRecord of this node, if a mirror or an offer has the same resume path and target. In a
///   standalone directory, this applies to the kRecords of any node.
[[nodiscard]] std::vector<const CheckpointCopy*> latest_copies(
    const std::vector<CheckpointCopy>& copies, const std::optional<Uuid>& node_directory);

}  // namespace spool

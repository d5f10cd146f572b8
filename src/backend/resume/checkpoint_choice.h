#pragma once
/// Decides where a `produce --resume` or `replay --resume` continues if its resume file is missing.
/// The target may have copies of checkpoints (see checkpoint_copies.h). JobFinder collects them,
/// this code chooses without any I/O, and choice_actions.h carries out the choice.
///
/// Invariant: a job never starts from the beginning in silence if its directory or cluster has a
/// checkpoint for it that was restored from a backup, or was last saved by another directory. Nor
/// does it if a duplicate job has stored its input. A duplicate job has the same target, options
/// and name of its resume file, but keeps that file in another folder.

#include <set>
#include <string>
#include <vector>

#include "backend/resume/checkpoint_copies.h"
#include "store/brokers_file.h"

namespace spool {

/// The facts that the choice depends on.
struct CheckpointSearch {
  std::string resume_path;                  ///< The absolute path of the job's resume file.
  std::vector<CheckpointCopy> copies = {};  ///< The copies with the job's target, under any path.
  /// The nodes of the directory's cluster. It is unset for a standalone directory.
  std::optional<BrokersFile> cluster = {};
  bool has_quorum = true;  ///< This node is in touch with a quorum, so `cluster` is current.
  std::set<std::int32_t> silent = {};  ///< The nodes that count as running, but do not answer.

  /// Returns the ID of this node's directory, or nullopt for a standalone directory.
  [[nodiscard]] std::optional<Uuid> own_directory() const;
  /// Returns whether the copy is a file in this directory, or a record that this node has saved.
  [[nodiscard]] bool is_own(const CheckpointCopy& copy) const;
  /// Returns whether the node that saved a record is down, replaced or removed. For a standalone
  /// directory, the nodes of its former cluster all count as lost.
  [[nodiscard]] bool is_lost(const CheckpointCopy& record) const;
};

struct CheckpointChoice {
  /// Only kUseOffer and kTakeOver continue a job. The actions named kStart... start from the
  /// beginning, with a warning except for kStart. The others refuse to start.
  enum class Action : std::uint8_t {
    kUseOffer,  ///< This directory has the job's checkpoint from a restored backup.
    /// The job has never run, or this directory ran it last and it stored none of this input.
    kStart,
    kTakeOver,     ///< One lost node has saved the job's checkpoint.
    kStartBeside,  ///< A running node has a separate job with the same path.
    kStartAgain,   ///< The job's resume file was deleted, and it had stored the same input.
    /// A duplicate job exists, but has another program or a cursor, has lost its resume file, or is
    /// on another running node.
    kStartBesideDuplicateJob,
    kNoQuorum,  ///< Another node has saved the job, and this one cannot tell if it still runs.
    kOfferElsewhere,  ///< A running node has the job's checkpoint from a restored backup.
    kSeveralLost,     ///< Several lost nodes had a job with this path.
    kTakenOver,       ///< A running node has taken the job over from this one.
    kSilentNode,      ///< The node that has the job does not answer, but is not yet known as down.
    kDuplicateJob,    ///< A duplicate job can be continued instead.
  };
  Action action = Action::kStart;
  /// The copies that the action is about. They point into the CheckpointSearch.
  std::vector<const CheckpointCopy*> copies = {};
  /// The restored checkpoints under other paths. A job that starts from the beginning warns of
  /// them.
  std::vector<const CheckpointCopy*> unused = {};
};

/// Considers only the latest_copies(). Among those with the job's own path, an offer comes first,
/// then this directory's own copies, and then those of other nodes. Duplicate jobs matter only if
/// no copy has the job's path.
[[nodiscard]] CheckpointChoice choose_checkpoint(const CheckpointSearch& search);

}  // namespace spool

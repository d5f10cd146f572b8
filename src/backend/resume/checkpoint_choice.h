#pragma once
/// Decides where a `produce --resume` or `replay --resume` continues if its resume file is missing.
/// The target may have copies of that file: as files in its log directory, or as records that the
/// nodes of a cluster have saved in a topic. The caller collects the copies, this code chooses
/// without any I/O, and choice_actions.h carries out the choice.
///
/// Invariant: a job never starts from the beginning without a warning if
/// - the target has a checkpoint for the job that was restored from a backup,
/// - the job's checkpoint was last saved by another log directory, or
/// - a duplicate job (the same job with its resume file in another folder) has stored its input.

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
  /// Each comment gives the situation that leads to the action. The two that continue a job from a
  /// copy are kUseOffer and kTakeOver. The actions named kStart... start from the beginning, and
  /// all but kStart warn. The others refuse to start.
  enum class Action : std::uint8_t {
    kUseOffer,  ///< This directory has the job's checkpoint from a restored backup.
    /// The job is new. Or it last ran in this directory, but stored none of the present input.
    kStart,
    kTakeOver,     ///< One lost node has saved the job's checkpoint.
    kStartBeside,  ///< A running node has a separate job with the same path.
    kStartAgain,   ///< The job's resume file was deleted, and it had stored the same input.
    /// A duplicate job exists, but cannot be continued: it has another program, uses --cursor-from,
    /// has lost its resume file, or is on another running node.
    kStartBesideDuplicateJob,
    /// Another node has saved the job, and without a quorum that node's state is unknown.
    kNoQuorum,
    kOfferElsewhere,  ///< A running node has the job's checkpoint from a restored backup.
    kSeveralLost,     ///< Several lost nodes had a job with this path.
    kTakenOver,       ///< A running node has taken the job over from this one.
    kSilentNode,      ///< The node that has the job does not answer, but is not yet known as down.
    kDuplicateJob,    ///< A duplicate job can be continued instead.
  };
  Action action = Action::kStart;
  /// The copies that the action is about. They point into the CheckpointSearch.
  std::vector<const CheckpointCopy*> copies = {};
  /// Restored checkpoints with other resume paths, to warn of if the job starts from the beginning.
  std::vector<const CheckpointCopy*> unused = {};
};

/// Chooses the action, ignoring copies that newer ones have replaced. Among the copies with the
/// job's own path, an offer comes first, then this directory's own copies, and then those of other
/// nodes. Duplicate jobs matter only if no copy has the job's path.
[[nodiscard]] CheckpointChoice choose_checkpoint(const CheckpointSearch& search);

}  // namespace spool

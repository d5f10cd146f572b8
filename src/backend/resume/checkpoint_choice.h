#pragma once
/// Decides where a `produce --resume` or `replay --resume` continues if its resume file is missing.
/// The target may have copies of that file: mirrors and offers in its log directory, or records
/// that the nodes of a cluster have saved in the topic __spool_jobs. With -b, the user has notes.
/// The caller collects the copies, choose_checkpoint() chooses without any I/O, and act_on_choice()
/// carries out the choice.
///
/// Invariant: unless --resend-doubtful is given, a job does not start from the beginning if its own
/// checkpoint, or that of a duplicate job (the same job with another resume path),
/// covers some of its input. A checkpoint that a running node has saved is another job's.

#include <set>
#include <string>
#include <vector>

#include "backend/resume/checkpoint_copies.h"
#include "backend/resume/resume_file.h"
#include "store/brokers_file.h"

namespace spool {

/// The facts that the choice depends on.
struct CheckpointSearch {
  std::string resume_path;                  ///< The absolute path of the job's resume file.
  std::vector<CheckpointCopy> copies = {};  ///< The copies of all jobs with the same target.
  /// The nodes of the directory's cluster. It is unset for a standalone directory.
  std::optional<BrokersFile> cluster = {};
  bool has_quorum = true;  ///< This node is in touch with a quorum, so `cluster` is current.
  std::set<std::int32_t> silent = {};  ///< The nodes that count as running, but do not answer.

  /// Returns the ID of this node's directory, or nullopt for a standalone directory.
  [[nodiscard]] std::optional<Uuid> own_directory() const;
  /// Returns whether the copy is a mirror, an offer, a note, or a record that this node has saved.
  [[nodiscard]] bool is_own(const CheckpointCopy& copy) const;
  /// Returns whether the node that saved `record`, a copy in __spool_jobs, is "lost": down,
  /// replaced or removed. For a standalone directory, all nodes of its former cluster are lost.
  [[nodiscard]] bool is_lost(const CheckpointCopy& record) const;
};

struct CheckpointChoice {
  /// What the job does. Each comment below gives the situation that leads to the action.
  /// - kUseOffer and kTakeOver continue the job from a copy.
  /// - kStart starts from the beginning, and kStartBeside does so with a warning.
  /// - The rest refuse to start, unless --resend-doubtful is given.
  enum class Action : std::uint8_t {
    kUseOffer,     ///< This directory has the job's checkpoint from a restored backup.
    kStart,        ///< No copy concerns the job, or those with its path cover none of its input.
    kTakeOver,     ///< Exactly one lost node has saved the job's checkpoint.
    kStartBeside,  ///< A job on another running node has stored the same input.
    /// The job's resume file was deleted, and this directory's copy covers some of the input.
    /// --skip-doubtful continues from that copy, unless it is a note.
    kOwnCheckpoint,
    /// Another node has saved the job, and without a quorum it is unknown whether that node runs.
    kNoQuorum,
    kOfferElsewhere,  ///< A running node has the job's checkpoint from a restored backup.
    kSeveralLost,     ///< Several lost nodes had a job with this path.
    kTakenOver,       ///< A running node has taken the job over from this one.
    kSilentNode,      ///< The node that has the job does not answer, but is not yet known as down.
    kDuplicateJob,    ///< A duplicate job exists, which the user should continue instead.
  };
  Action action = Action::kStart;
  /// The copies that the action is about. They point into the CheckpointSearch.
  std::vector<const CheckpointCopy*> copies = {};
  /// Checkpoints from a backup that have other resume paths. A job that starts from the beginning
  /// warns of them, because one may be its own.
  std::vector<const CheckpointCopy*> unused = {};
};

/// Returns the CheckpointCopy::overlap of `copy`, whose checkpoint is `state`, with the starting
/// job. A resume file of another name is a duplicate only if its program is the same too. It
/// never is for a cursor, whose command may read other data through its environment.
[[nodiscard]] JobOverlap overlap_with_job(const CheckpointCopy& copy, const ResumeState& state,
                                          const ResumeOptions& options);

/// Chooses the action, ignoring copies that newer ones have replaced. Among the copies with the
/// job's own path, an offer comes first, then this directory's own copies, and then those of other
/// nodes. Duplicate jobs matter only if the job would otherwise start.
[[nodiscard]] CheckpointChoice choose_checkpoint(const CheckpointSearch& search);

}  // namespace spool

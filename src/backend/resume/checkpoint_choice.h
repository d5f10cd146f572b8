#pragma once
/// Decides where a job without a resume file continues. It does no I/O.
///
/// The invariant: a job does not start from nothing in silence while its directory or cluster has
/// a checkpoint for it that was restored, or last saved by another directory, nor while a twin has
/// stored its input. A twin is a checkpoint under another path with the job's file name, target and
/// options.

#include <set>
#include <string>
#include <vector>

#include "backend/resume/checkpoint_copies.h"
#include "store/brokers_file.h"

namespace spool {

struct CheckpointSearch {
  std::string resume_path;                  ///< absolute
  std::vector<CheckpointCopy> copies = {};  ///< those with the job's target, under any path
  /// nullopt for a standalone directory, whose former peers count as lost.
  std::optional<BrokersFile> cluster = {};
  bool has_quorum = true;              ///< so that `cluster` is current
  std::set<std::int32_t> silent = {};  ///< nodes that do not answer

  /// nullopt for a standalone directory.
  [[nodiscard]] std::optional<Uuid> own_directory() const;
  [[nodiscard]] bool is_own(const CheckpointCopy& copy) const;
  /// Whether the node of a record is down, replaced or removed.
  [[nodiscard]] bool is_lost(const CheckpointCopy& record) const;
};

struct CheckpointChoice {
  enum class Action : std::uint8_t {
    kUseOffer,
    kStart,  ///< from the beginning: nobody has run the job, or this directory ran it last
    kTakeOver,
    kStartBeside,  ///< a job of the same name on a running node
    kStartAgain,   ///< its resume file was deleted, and it had stored the same input
    kStartBesideTwin,
    // The others are refusals.
    kNoQuorum,
    kOfferElsewhere,
    kSeveralLost,
    kTakenOver,  ///< from this node, by a running one
    kSilentNode,
    kTwin,
  };
  Action action = Action::kStart;
  /// Those that the action is about. They point into the search.
  std::vector<const CheckpointCopy*> copies = {};
  /// Restored checkpoints under other paths. A job that starts from the beginning warns of them.
  std::vector<const CheckpointCopy*> unused = {};
};

[[nodiscard]] CheckpointChoice choose_checkpoint(const CheckpointSearch& search);

}  // namespace spool

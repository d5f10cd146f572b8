#pragma once
/// Says where consume keeps its position, where it starts without one, and when it commits.

#include <optional>
#include <string>
#include <utility>

#include "backend/group_start.h"
#include "engine/options/commit_rule.h"

namespace spool {

struct PositionOptions {
  std::optional<std::string> name;
  /// The group of --peek. `name` is then unset, so nothing can join it or commit.
  std::optional<std::string> peeked;
  std::optional<std::string> instance_id;  ///< the property group.instance.id
  std::optional<std::string> offsets_file;
  bool stored = false;  ///< -o stored
  ResetPolicy reset = ResetPolicy::kEarliest;
  std::optional<TimestampMs> reset_time;  ///< with kLatest: stands for the end of the log
  CommitRule commit = CommitRule::kWritten;
  bool takes_over = false;    ///< --commit written is given, so GroupGuard does not apply
  bool commits_each = false;  ///< a partition's command waits for the commit of the one before
  std::optional<std::string> offsets_from;
  std::optional<std::int64_t> commit_linger_ms;  ///< for the CommitPolicy
  std::optional<int> ack_fd;

  /// Makes the run read from the group's offsets without joining it, as for --peek and --dry-run.
  void only_peek() {
    if (name) peeked = std::exchange(name, std::nullopt);
  }
  /// Whether offsets are kept anywhere.
  [[nodiscard]] bool commits() const { return name || offsets_file; }
  /// `commit`, where offsets are kept.
  [[nodiscard]] CommitRule rule() const { return commits() ? commit : CommitRule::kNever; }
  /// Whether what was printed is committed, sooner or later.
  [[nodiscard]] bool commits_printed() const {
    return commits() && (commit == CommitRule::kWritten || commit == CommitRule::kEnd);
  }
};

}  // namespace spool

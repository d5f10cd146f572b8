#pragma once
/// What `groups list -l` prints: which group feeds which topic, as a tree or as rows. `groups
/// status` draws the same tree.

#include <optional>
#include <string>
#include <vector>

#include "backend/backend.h"
#include "backend/commit_note.h"
#include "cli/table.h"
#include "groups/dead_letter_counts.h"
#include "groups/group_view.h"

namespace spool {

/// A reader of one topic.
struct StageRow {
  std::string name = {};   ///< of the group, or of a named job
  std::string topic = {};  ///< empty if the group has none yet
  CommitNote note = {};
  KnownCount members = {};
  KnownCount lag = {};
  KnownCount dead_letters = {};
  // These are for `groups status`.
  std::string_view state = {};
  bool lacks_result = false;  ///< The job has never had a result.
  KnownCount unread_dead_letters = {};
};

/// Without the counts of dead letters.
[[nodiscard]] Result<std::vector<StageRow>> stage_rows(Backend& backend, Admin& admin,
                                                       LogEnds& ends,
                                                       const std::vector<GroupView>& groups,
                                                       const std::vector<TopicChoice>& choices);
void add_dead_letter_counts(Backend& backend, LogEnds& ends, std::vector<StageRow>& rows);
/// Fits the terminal, if there is one.
[[nodiscard]] std::string stage_tree(const std::vector<StageRow>& rows);

/// Fetches no records from a cluster, so its counts there are of offsets.
[[nodiscard]] Result<std::string> pipeline_page(Backend& backend, Admin& admin,
                                                const std::vector<GroupView>& groups,
                                                const std::vector<TopicChoice>& choices,
                                                TableFormat format);

}  // namespace spool

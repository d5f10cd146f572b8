#pragma once
/// Decides whether a group's offsets belong to consumers of spool or to another application.
/// `consume -g` warns before it moves another application's offsets.
///
/// An offset is spool's if its metadata has a commit note or kOwnMark. An offset without metadata
/// is spool's if the last move in the local history set it and recorded that owner, as a reset does
/// when it creates a group.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backend/admin.h"
#include "group/move_history.h"

namespace spool {

class OffsetOwnership {
 public:
  /// Only the moves before `until_move` count. The history is read when it is first needed, and
  /// counts as empty if it is missing or unreadable.
  explicit OffsetOwnership(std::optional<MoveHistory> history, std::int64_t until_move = INT64_MAX)
      : history_(std::move(history)), until_move_(until_move) {}
  [[nodiscard]] static OffsetOwnership of_group(Admin& admin, const std::string& group,
                                                std::int64_t until_move = INT64_MAX);

  /// A partition without an offset is not foreign.
  [[nodiscard]] bool is_foreign(const TopicPartition& at, const OffsetBefore& entry);
  /// OffsetOwner::kForeign if any of the offsets is foreign.
  [[nodiscard]] OffsetOwner owner_of(const OffsetsBefore& offsets);

 private:
  void read_history();

  std::optional<MoveHistory> history_;  ///< Unset once it has been read.
  std::int64_t until_move_;
  OffsetsAfter left_by_spool_;
};

[[nodiscard]] inline bool is_spool_client(std::string_view client_id) {
  return client_id.starts_with("spool");
}
/// Returns the first of the members' client IDs that is not spool's.
[[nodiscard]] std::optional<std::string> first_foreign_client(const std::vector<std::string>& ids);

/// The offsets with their metadata, as an undo would restore them, but without topic IDs.
[[nodiscard]] OffsetsBefore restorable_offsets(
    const std::map<TopicPartition, OffsetValue>& offsets);

}  // namespace spool

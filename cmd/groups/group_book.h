#pragma once
/// The groups of a directory and their offsets, for `groups` and `reset-offsets`: read from its
/// files, and changed there, or through the server that has the directory.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"
#include "client/group_calls.h"
#include "group/offset_store.h"
#include "groups/group_view.h"
#include "store/store.h"

namespace spool {

/// Not thread-safe.
class GroupBook final : public GroupSource {
 public:
  explicit GroupBook(Store& store) : store_(store), offsets_(store) {}

  [[nodiscard]] Store& store() { return store_; }
  /// For reading; a server writes to the same files before it answers.
  [[nodiscard]] OffsetStore& offsets() { return offsets_; }

  [[nodiscard]] Result<std::map<std::string, GroupView>> view_all() override;
  [[nodiscard]] Result<std::optional<GroupView>> view(const std::string& name) override;
  [[nodiscard]] std::unique_ptr<LogEnds> ends() override {
    return std::make_unique<LogEnds>(store_);
  }

  [[nodiscard]] Result<bool> served();
  /// Whether all is still as it was when the change was planned; see OffsetStore::commit().
  using Still = std::function<Result<void>()>;
  /// Durable on return. Errc::kConflict when the group has members at the server.
  [[nodiscard]] Result<void> change(const std::string& name,
                                    const std::vector<OffsetChange>& changes,
                                    const Still& still = {});
  /// As change(), against members that live. Here they can commit nothing more: the generation goes
  /// up. At a server they are taken out of the group, and come back for the new offsets.
  [[nodiscard]] Result<void> force(const std::string& name,
                                   const std::vector<OffsetChange>& changes, const Still& still);
  [[nodiscard]] Result<void> remove(const std::string& name);

 private:
  /// What a server says of one group, or of all; nothing where there is none, or where we may not
  /// ask it.
  [[nodiscard]] Result<std::vector<client::ToldGroup>> told(const std::string* name);
  /// Runs `call` with the server; false where there is none.
  [[nodiscard]] Result<bool> ask(const std::function<Result<void>(client::Connection&)>& call);
  /// Runs `there`, which says false where there is no server, or `here`.
  [[nodiscard]] Result<void> by_owner(const std::function<Result<bool>()>& there,
                                      const std::function<Result<void>()>& here);
  [[nodiscard]] Result<bool> change_there(const std::string& name,
                                          const std::vector<OffsetChange>& changes);
  [[nodiscard]] Result<bool> force_there(const std::string& name,
                                         const std::vector<OffsetChange>& changes);

  Store& store_;
  OffsetStore offsets_;
  std::unique_ptr<client::Connection> server_;
  bool denied_ = false;  ///< and the user knows
};

/// Errc::kDeleted once one of them is deleted: its offsets must not come behind their removal, for
/// another topic may be made under its name.
[[nodiscard]] GroupBook::Still topics_stay(Store& store, const std::vector<TopicInfo>& topics);

/// Runs `change` while nobody here can join the group. Errc::kConflict, naming them, when members
/// live (of these topics, where some are given); with `force` they may.
[[nodiscard]] Result<void> without_members(GroupBook& book, const std::string& name,
                                           const std::vector<TopicChoice>& topics, bool force,
                                           const std::function<Result<void>()>& change);

}  // namespace spool

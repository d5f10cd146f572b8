#include "backend/deleted_groups.h"

#include <algorithm>
#include <chrono>
#include <set>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/text_file.h"
#include "group/kept_name.h"
#include "group/move_history.h"
#include "log/deletion/remove_segments.h"

namespace spool {
namespace {

constexpr std::chrono::milliseconds kDeletedGroupAge = std::chrono::days{30};

bool is_long_ago(TimestampMs time) {
  return SystemClock().now() - time > kDeletedGroupAge.count();
}

/// The groups that have an undo point in `dir` from long ago.
std::set<std::string> groups_with_old_points(Fs& fs, const std::string& dir,
                                             const std::set<std::string>& names) {
  std::set<std::string> out;
  for (const std::string& name : names) {
    if (!name.starts_with("spool.undo.")) continue;
    const std::string path = join_path(dir, name);
    if (const auto stat = fs.stat(path); !stat || !is_long_ago(stat->modified)) continue;
    const std::string text = read_file(fs, path).value_or("");
    std::string_view body = version_1_body(text, "undo", path).value_or("");
    if (std::string group; take_field(body) == "group" && decode_hex(next_line(body), group))
      out.insert(group);
  }
  return out;
}

/// `names` are the files beside the undo point.
Result<void> forget_if_deleted(Admin& admin, const std::string& group,
                               const std::set<std::string>& names) {
  // A listing omits the groups that ACLs hide, and the group may have been created since.
  TRY_ASSIGN(const auto lock, admin.lock_idle_group(group));
  TRY_ASSIGN(const GroupRecord record, admin.offsets_or_none(group));
  if (has_begun(record)) return {};
  TRY_ASSIGN(const UndoFile point, admin.undo_file(group));
  const MoveHistory history(point);
  TRY_ASSIGN(const MoveHistory::Contents contents, history.read());
  if (contents.moves.empty()) return {};
  const Move& last = contents.moves.back();
  if (last.command != kDeleteGroupCommand || !is_long_ago(last.time)) return {};

  std::vector<std::string> paths;
  for (const auto& [at, entry] : last.before) {
    const std::string stem = kept_file_stem(group, at);
    for (auto name = names.lower_bound(stem); name != names.end() && name->starts_with(stem);
         ++name)
      paths.push_back(join_path(parent_path(point.path), *name));
  }
  for (const std::string& path : {point.path + ".new", history.path(), point.path})
    paths.insert(paths.end(), {path + ".tmp", path});
  // A later move may be missing from the history, or be in a damaged line.
  const auto is_recent = [&](const std::string& path) {
    const auto stat = point.fs.stat(path);
    return stat && !is_long_ago(stat->modified);
  };
  if (std::ranges::any_of(paths, is_recent)) return {};
  for (const std::string& path : paths)
    TRY(unlink_if_there(point.fs, path));
  return {};
}

}  // namespace

Result<void> forget_deleted_groups(Admin& admin, const std::string& neighbour) {
  TRY_ASSIGN(const UndoFile file, admin.undo_file(neighbour));
  const std::string dir = parent_path(file.path);
  TRY_ASSIGN(const auto entries, file.fs.list(dir));
  std::set<std::string> names;
  for (const DirEntry& entry : entries)
    names.insert(entry.name);
  std::set<std::string> groups = groups_with_old_points(file.fs, dir, names);
  if (groups.empty()) return {};
  TRY_ASSIGN(const auto existing, admin.list_groups(/*quick=*/false));
  for (const std::string& group : existing)
    groups.erase(group);
  for (const std::string& group : groups) {
    auto done = forget_if_deleted(admin, group, names);
    // Other errors concern only this group.
    if (!done && (done.error().code == Errc::kUnreachable || done.error().code == Errc::kTimeout ||
                  done.error().code == Errc::kCancelled))
      return done;
  }
  return {};
}

}  // namespace spool

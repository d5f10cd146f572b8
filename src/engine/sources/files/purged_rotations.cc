#include "engine/sources/files/purged_rotations.h"

#include <algorithm>
#include <map>

#include "engine/sources/files/file_names.h"
#include "engine/sources/files/rotation_rules.h"

namespace spool {
namespace {

using Rotations = std::vector<const FoundFile*>;  ///< The oldest comes first.

bool generation_survives(const TrackedFile& f, const TrackedVerdict& verdict) {
  if (f.open && verdict.loss != TrackedVerdict::Loss::kOverwritten) return true;
  if (verdict.at == nullptr) return verdict.kind != TrackedVerdict::Kind::kLost;
  // An empty log keeps its inode through any number of rotations by copytruncate.
  return f.version.size > 0 || verdict.at->path != f.active_path ||
         verdict.at->version.has_same_text(f.version);
}

/// No text identifies the copy of a log of which nothing is stored. It is taken to be the first new
/// rotation if that is the only one, or if a rotation from before is still there.
bool is_copy_of_unread(const TrackedFile& log, const Rotations& added,
                       const FileSnapshot& snapshot) {
  const FoundFile* const now = snapshot.at(log.active_path);
  const bool truncated = now != nullptr && now->version.id == log.version.id;
  if (!truncated && uncompressed_name(added.front()->path) == added.front()->path) return false;
  return added.size() == 1 || std::ranges::any_of(snapshot.found, [&](const auto& entry) {
           return !is_older(log.version, entry.second.version) &&
                  is_rotation_name(entry.first, log.active_path);
         });
}

}  // namespace

std::vector<RotationGap> find_rotation_gaps(const std::vector<TrackedFile>& files,
                                            const ActivePathIndex& active_paths,
                                            const FileSnapshot& snapshot,
                                            const Identities& identities, bool finished) {
  std::map<std::string_view, Rotations> logs;
  for (const FoundVerdict& verdict : identities.found) {
    if (verdict.kind != FoundVerdict::Kind::kNew || verdict.tracked) continue;
    const std::string* log = snapshot.log_of(verdict.file->path);
    if (log == nullptr && verdict.relative != nullptr) log = &verdict.relative->active_path;
    if (log != nullptr && uncompressed_name(verdict.file->path) != uncompressed_name(*log))
      logs[*log].push_back(verdict.file);
  }
  for (std::size_t i = 0; i < files.size() && !logs.empty(); ++i) {
    if (!generation_survives(files[i], identities.tracked[i])) continue;
    logs.erase(files[i].active_path);
    if (const std::string* const log = snapshot.log_of(files[i].path)) logs.erase(*log);
  }
  std::vector<RotationGap> out;
  for (auto& [active_path, added] : logs) {
    const TrackedFile* last = nullptr;
    bool had_text = false;
    // Numbered uploads keep their extension last; logrotate appends to the name and makes a new
    // log.
    const bool like_logrotate = added.front()->path.starts_with(active_path) &&
                                snapshot.at(std::string(active_path)) != nullptr;
    bool is_log = !finished || !added.front()->named() || like_logrotate;
    for (const std::size_t i : active_paths.with(active_path)) {
      if (files[i].gone()) continue;
      last = &files[i];
      had_text = had_text || last->begun();
      is_log = is_log || last->rotated() || last->version.size == 0;
    }
    if (last == nullptr || !is_log) continue;
    // A wider pattern also finds rotations from before the job.
    std::erase_if(added,
                  [&](const FoundFile* f) { return is_older_copy(f->version, last->version); });
    if (!added.empty() && (had_text || !is_copy_of_unread(*last, added, snapshot)))
      out.push_back({last, added.front()});
  }
  return out;
}

}  // namespace spool

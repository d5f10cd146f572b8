/// The part of IdentityDecision for logs that Log4j and Logback archive. Their patterns allow any
/// name and folder, so an archive shows only by the log's stem and by its text.

#include <algorithm>

#include "engine/sources/files/file_names.h"
#include "engine/sources/files/identity_decision.h"

namespace spool {
namespace {

/// Returns whether the log has got its final name. If it vanishes from there, it has been purged.
bool is_archived(const std::string& path, const TrackedFile& log) {
  return uncompressed_name(path) != path ||
         (path != log.active_path && is_rotation_anywhere(path, log.active_path));
}

/// Returns whether the file was first seen under a rotation's name. The next rotation takes over
/// such a name, and is no sign that this one was archived.
bool began_as_rotation(const TrackedFile& file, const FileSnapshot& snapshot) {
  return !rotation_bases(file.active_path).empty() ||
         snapshot.log_of(file.active_path) != nullptr ||
         std::ranges::any_of(possible_active_paths(file.active_path),
                             [&](const std::string& log) { return snapshot.at(log) != nullptr; });
}

}  // namespace

Result<void> IdentityDecision::continue_archived_logs() {
  if (rules_.finished) return {};
  std::vector<const TrackedFile*> logs;
  for (const LostFile& lost : lost_) {
    const TrackedFile& f = *lost.file;
    const bool vanished =
        verdict_of(f).kind == Kind::kLost && verdict_of(f).loss == Loss::kVanished;
    const bool has_successor = f.in_scope() && snapshot_.at(f.active_path) != nullptr;
    if (vanished && has_successor && !is_archived(f.path, f) && !began_as_rotation(f, snapshot_))
      logs.push_back(&f);
  }
  std::ranges::stable_sort(logs, std::greater(), [](const TrackedFile* f) {
    return std::pair(!f->gone(), f->stored.bytes);
  });
  for (const TrackedFile* f : logs)
    for (const FoundFile*& found : unknown_) {
      if (found == nullptr || !found->named() || is_backup(*found) ||
          !has_stem_of(found->path, f->active_path))
        continue;
      // The earlier rules know more about the usual names of rotations.
      if (f->path == f->active_path && is_rotation_anywhere(found->path, f->active_path)) continue;
      TRY_ASSIGN(const bool continues, holds_text(*found, *f, false, inspector_));
      if (!continues) continue;
      continue_in(*f, *std::exchange(found, nullptr), Reason::kRotation);
      break;
    }
  std::erase(unknown_, nullptr);
  return {};
}

Result<void> IdentityDecision::leave_archiving() {
  for (const TrackedFile& f : files_) {
    const FoundFile* const at = verdict_of(f).at;
    if (rules_.finished || unknown_.empty() || at == nullptr) continue;
    const bool has_temporary_name =
        has_stem_of(at->path, f.active_path) && !is_archived(at->path, f);
    if (!has_temporary_name || !f.begun()) continue;
    for (const FoundFile*& found : unknown_) {
      if (!found->named() || uncompressed_name(found->path) == found->path ||
          !has_stem_of(found->path, f.active_path) || is_older_copy(found->version, at->version))
        continue;
      TRY_ASSIGN(const auto copy, inspector_.as_copy(*found, *at, 0));
      if (copy && (copy->has_all_text || !copy->compressor_done))
        skip(*std::exchange(found, nullptr), Why::kNone, at->path);
    }
    std::erase(unknown_, nullptr);
  }
  return {};
}

}  // namespace spool

/// The part of IdentityDecision for logs that Log4j and Logback archive. Their patterns allow any
/// name and folder, so an archive shows only by the log's stem and by its text.

#include <algorithm>

#include "engine/files/file_names.h"
#include "engine/files/identity_decision.h"

namespace spool {
namespace {

/// Whether it has got its final name. When it vanishes from there, it has been purged.
bool is_archived(const std::string& path, const TrackedFile& log) {
  return unpacked_name(path) != path || (path != log.home && is_rotation_anywhere(path, log.home));
}

/// The next rotation takes over such a name, and is no sign that this one was archived.
bool began_as_rotation(const TrackedFile& file, const FileSnapshot& snapshot) {
  return !rotation_bases(file.home).empty() || snapshot.log_of(file.home) != nullptr ||
         std::ranges::any_of(rotation_homes(file.home),
                             [&](const std::string& log) { return snapshot.at(log) != nullptr; });
}

}  // namespace

/// Continues each vanished log that has a successor in the oldest named file with its stem and
/// text.
Result<void> IdentityDecision::continue_archived_logs() {
  if (rules_.finished) return {};
  std::vector<const TrackedFile*> logs;
  for (const LostFile& lost : lost_)
    if (const TrackedFile& f = *lost.file;
        verdict_of(f).kind == Kind::kLost && verdict_of(f).loss == Loss::kVanished && f.wanted() &&
        snapshot_.at(f.home) != nullptr && !is_archived(f.path, f) &&
        !began_as_rotation(f, snapshot_))
      logs.push_back(&f);
  std::ranges::stable_sort(logs, std::greater(), [](const TrackedFile* f) {
    return std::pair(!f->gone(), f->stored.bytes);
  });
  for (const TrackedFile* f : logs)
    for (const FoundFile*& found : unknown_) {
      if (found == nullptr || !found->named() || is_backup(*found) ||
          !has_stem_of(found->path, f->home))
        continue;
      // The earlier rules know more about the usual names of rotations.
      if (f->path == f->home && is_rotation_anywhere(found->path, f->home)) continue;
      TRY_ASSIGN(const bool continues, holds_text(*found, *f, false, evidence_));
      if (!continues) continue;
      continue_in(*f, *std::exchange(found, nullptr), Reason::kRotation);
      break;
    }
  std::erase(unknown_, nullptr);
  return {};
}

/// Passes over the archives that are still being made from a log under a temporary name.
Result<void> IdentityDecision::leave_archiving() {
  for (const TrackedFile& f : files_) {
    const FoundFile* const at = verdict_of(f).at;
    if (rules_.finished || unknown_.empty() || at == nullptr || !has_stem_of(at->path, f.home) ||
        !f.begun() || is_archived(at->path, f))
      continue;
    for (const FoundFile*& found : unknown_) {
      if (!found->named() || unpacked_name(found->path) == found->path ||
          !has_stem_of(found->path, f.home) || is_older_copy(found->version, at->version))
        continue;
      TRY_ASSIGN(const auto copy, evidence_.as_copy(*found, *at, 0));
      if (copy && (copy->whole || !copy->sealed))
        pass_over(*std::exchange(found, nullptr), Why::kNone, at->path);
    }
    std::erase(unknown_, nullptr);
  }
  return {};
}

}  // namespace spool

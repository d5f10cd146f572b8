#include "engine/sources/files/unmatched_rotations.h"

#include <filesystem>

#include "engine/sources/files/file_names.h"
#include "engine/sources/files/rotation_rules.h"

namespace spool {

bool has_text_after(const FoundFile& found, TextChecksum stored, FileInspector& inspector) {
  const auto compared = inspector.compare(found, stored);
  return compared && compared->kind == FileInspector::Comparison::Kind::kLonger;
}

void UnmatchedRotations::list_folders_in(const std::string& parent) {
  using Entry = std::filesystem::directory_entry;
  if (!parents_.insert(parent).second) return;
  const auto each_entry = [&](const std::filesystem::path& folder, const auto& visit) {
    std::error_code error;
    for (std::filesystem::directory_iterator at(folder, error);
         !error && at != end(at) && entries_left_-- > 0; at.increment(error))
      visit(*at);
  };
  std::error_code ignored;
  each_entry(parent, [&](const Entry& folder) {
    if (folder.is_symlink(ignored) || !folder.is_directory(ignored)) return;
    each_entry(folder.path(), [&](const Entry& file) {
      const std::string path = file.path().string();
      if (snapshot_.at(path) != nullptr) return;
      for (const std::string& active_path : possible_active_paths(uncompressed_name(path)))
        by_log_name_.emplace(base_name(active_path), path);
    });
  });
}

std::optional<UnmatchedRotations::Rotation> UnmatchedRotations::find(const TrackedFile& file) {
  const std::string folder = folder_name(file.active_path);
  list_folders_in(folder);
  list_folders_in(folder_name(folder.substr(0, folder.size() - 1)));
  const TextChecksum& known = file.begun() ? file.head : file.lead;
  std::optional<Rotation> out;
  bool confirmed = false;
  for (auto [at, end] = by_log_name_.equal_range(base_name(file.active_path)); at != end; ++at) {
    const std::string& path = at->second;
    const auto version = version_of(path);
    const bool may_have_its_text =
        version && version->size > 0 && !is_older_copy(*version, file.version);
    // A rotation belongs to another log if its own folder has a file with the log's name.
    if (!may_have_its_text || finder_.excludes(path) || version_of(beside(file.active_path, path)))
      continue;
    const FoundFile found{path, *version};
    const bool begins_alike = known.begins(inspector_.start(found, known.bytes).value_or(""));
    confirmed = confirmed || begins_alike;
    const bool grown = uncompressed_name(path) == path && version->size > file.version.size;
    const bool is_newer = is_older(file.version, *version);
    NewText new_text = NewText::kNone;
    if (grown || !file.all_stored() || is_newer) new_text = NewText::kPossible;
    // A copy is newer than its original, so only its text shows whether it has more.
    const bool has_more = begins_alike && known.bytes > 0
                              ? has_text_after(found, file.stored, inspector_)
                              : is_newer && has_text_after(found, {}, inspector_);
    if (has_more) new_text = NewText::kCertain;
    if (!out || out->new_text < new_text || out->new_text == NewText::kNone)
      out = Rotation{path, new_text};
  }
  return confirmed ? out : std::nullopt;
}

}  // namespace spool

#include "store/log_dir.h"

#include <algorithm>
#include <array>

#include "log/appender.h"
#include "log/epochs.h"
#include "store/store.h"

namespace spool {

namespace {

/// What both a broker and we write before there is a topic, or with the first one.
constexpr std::array<std::string_view, 5> kMarks{"spool.topics", "spool.locks", "meta.properties",
                                                 ".kafka_cleanshutdown",
                                                 "recovery-point-offset-checkpoint"};
/// Folders that are looked into for a log directory below the one that was named.
constexpr std::size_t kFoldersMax = 1000;

/// Files of a segment are named after its first offset, in twenty digits.
bool looks_like_segment(std::string_view name) {
  constexpr std::size_t kDigits = 20;
  return name.size() > kDigits && name[kDigits] == '.' &&
         name.find_first_not_of("0123456789") == kDigits;
}

bool holds_partition(const std::vector<DirEntry>& entries) {
  return std::any_of(entries.begin(), entries.end(), [](const DirEntry& e) {
    return !e.is_dir && (e.name == kMetadataFile || looks_like_segment(e.name));
  });
}

/// What a file system or a desktop puts into a directory by itself.
bool is_furniture(const DirEntry& e) {
  return e.name.starts_with('.') || e.name == "lost+found";
}

/// Whether it has marks, or partitions without them: a copy of some folders of a broker.
bool is_log_dir(Fs& fs, const std::string& dir, const std::vector<DirEntry>& entries) {
  return has_log_marks(entries) || std::any_of(entries.begin(), entries.end(), [&](const auto& e) {
           return e.is_dir && is_partition_folder(e.name) &&
                  is_partition_dir(fs, join_path(dir, e.name)).value_or(false);
         });
}

std::string trimmed(std::string path) {
  while (path.size() > 1 && path.ends_with('/'))
    path.pop_back();
  return path;
}

}  // namespace

bool has_log_marks(const std::vector<DirEntry>& entries) {
  return std::any_of(entries.begin(), entries.end(), [](const DirEntry& e) {
    return !e.is_dir && std::find(kMarks.begin(), kMarks.end(), e.name) != kMarks.end();
  });
}

bool is_log_file(std::string_view name) {
  return looks_like_segment(name) || name == kMetadataFile || name == kEpochFile ||
         name.starts_with("spool.");
}

Result<bool> is_partition_dir(Fs& fs, const std::string& dir) {
  // One look for most of them: a directory may have thousands.
  if (const auto metadata = fs.stat(join_path(dir, kMetadataFile)); metadata && !metadata->is_dir)
    return true;
  const auto entries = fs.list(dir);
  if (!entries && entries.error().code == Errc::kNotFound) return false;
  if (!entries) return fail(entries.error());
  return holds_partition(*entries);
}

Result<void> check_log_dir(Fs& fs, const std::string& root) {
  TRY_ASSIGN(auto entries, fs.list(root));
  if (std::all_of(entries.begin(), entries.end(), is_furniture) || is_log_dir(fs, root, entries))
    return {};
  const std::string dir = trimmed(root);
  const std::string what = "'" + dir + "' is not a log directory";
  if (holds_partition(entries))
    return fail(Errc::kNotFound, what + " but a partition directory",
                {"use '" + parent_path(dir) + "'"});
  std::sort(entries.begin(), entries.end(),
            [](const DirEntry& a, const DirEntry& b) { return a.name < b.name; });
  if (entries.size() > kFoldersMax) entries.resize(kFoldersMax);
  for (const DirEntry& e : entries) {
    if (!e.is_dir) continue;
    const std::string below = dir == "/" ? dir + e.name : join_path(dir, e.name);
    // One that may not be read is none that the user could have meant.
    const auto inside = fs.list(below);
    if (inside && is_log_dir(fs, below, *inside))
      return fail(Errc::kNotFound, what + "; '" + below + "' is one");
  }
  return fail(Errc::kNotFound, what + ": it contains files that neither spool nor Kafka wrote");
}

}  // namespace spool

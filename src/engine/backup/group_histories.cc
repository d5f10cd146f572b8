#include "engine/backup/group_histories.h"

#include "base/crc32c.h"
#include "engine/backup/staged_files.h"
#include "io/atomic_file.h"

namespace spool::backup {

bool is_group_history(std::string_view name) {
  return name.starts_with("spool.history.") && !name.ends_with(".tmp");
}

Result<void> stage_group_histories(const LogEnv& source, const LogEnv& backup,
                                   const LogEnv& staging, const Manifest& previous,
                                   Manifest& next) {
  TRY_ASSIGN(const auto entries, source.fs.list(source.root));
  for (const auto& [name, is_dir, is_link] : entries) {
    if (!is_group_history(name)) continue;
    TRY(source.go_on());
    const auto text = read_file(source.fs, join_path(source.root, name));
    if (!text && text.error().code == Errc::kNotFound) continue;
    TRY(text);
    const std::uint32_t crc = crc32c(as_bytes(*text));
    next.files[name] = crc;
    const auto copy = backup.fs.stat(join_path(backup.root, name));
    const bool is_saved = previous.files.contains(name) && previous.files.at(name) == crc && copy &&
                          copy->size == std::ssize(*text);
    if (!is_saved)
      TRY(write_new_file(staging.fs, join_path(staging.root, name), *text, staging.file_mode));
  }
  return {};
}

Result<void> restore_group_histories(const LogEnv& backup, const Manifest& manifest,
                                     const LogEnv& target) {
  for (const auto& [name, crc] : manifest.files) {
    const std::string path = join_path(target.root, name);
    if (!is_group_history(name) || target.fs.stat(path)) continue;
    if (const auto text = read_file(backup.fs, join_path(backup.root, name))) {
      TRY(replace_file(target.fs, path, *text, target.file_mode, Durability::kNamed));
    } else {
      target.reporter.warning("the history of a group is not restored: " + text.error().summary());
    }
  }
  return {};
}

}  // namespace spool::backup

#include "engine/backup/restored_directory.h"

#include <algorithm>
#include <cerrno>
#include <set>
#include <sys/stat.h>

#include <fmt/format.h>

#include "base/shell_words.h"
#include "base/text_file.h"
#include "engine/backup/group_histories.h"
#include "engine/backup/owners.h"
#include "io/atomic_file.h"
#include "log/checkpoint.h"
#include "security/protection.h"
#include "security/state_file.h"

namespace spool::backup {
namespace {

/// A directory that the user has prepared keeps its owner, unless that is root or the backup's.
bool takes_backups_owners(const std::string& backup, const std::string& dir) {
  struct stat ours{};
  struct stat theirs{};
  return ::stat(dir.c_str(), &ours) != 0 || ours.st_uid == 0 ||
         (::stat(backup.c_str(), &theirs) == 0 && theirs.st_uid == ours.st_uid);
}

/// A directory that the user has prepared stays closed to its group or to others. So does
/// the copy of a private source, which shows in the backup's files even if its directory is open.
void copy_mode(const LogEnv& backup, const std::string& dir, bool prepared) {
  std::uint32_t mode = backup.dir_mode | 0700U;
  struct stat st{};
  if (::stat(dir.c_str(), &st) != 0) return;  // opening reports that
  const auto manifest = backup.fs.stat(join_path(backup.root, kManifestFile));
  for (const std::uint32_t bits : {0070U, 0007U})
    if ((prepared && (st.st_mode & bits) == 0) || (manifest && (manifest->mode & bits) == 0))
      mode &= ~bits;
  if ((st.st_mode & 07777U) == mode || ::chmod(dir.c_str(), mode) == 0) return;
  const int problem = errno;
  backup.reporter.report(
      Level::kWarning,
      system_error(problem, fmt::format("cannot give '{}' the backup's mode {:o}", dir, mode)));
}

}  // namespace

Result<bool> is_new_directory(Store& target) {
  TRY_ASSIGN(const auto topics, target.list_topics());
  return topics.empty() && !target.env().fs.stat(join_path(target.root(), kCatalogueFile));
}

Result<std::unique_ptr<Store>> set_up_directory(const Store::Options& options,
                                                const OpenedBackup& backup,
                                                const std::string& dir) {
  const bool prepared = options.fs.stat(dir).has_value();
  const std::string& from = backup.store->root();
  const bool takes_owners = takes_backups_owners(from, dir);
  TRY(Store::open_for_writing(options, dir, /*make=*/true));
  if (takes_owners && !copy_owner(from, dir))
    options.reporter.warning(fmt::format("cannot give '{}' the owner of '{}'", dir, from));
  copy_mode(backup.store->env(), dir, prepared);
  // Opened again, because a store takes the mode of its files from the directory.
  TRY_ASSIGN(auto target, Store::open_for_writing(options, dir, /*make=*/false));
  const LogEnv& env = target->env();
  TRY_ASSIGN(const auto operation, env.locks.begin());
  TRY_ASSIGN(const auto lock, env.locks.lock_byte("security"));
  const SmallFiles& files = backup.snapshot.files;
  const auto copy = [&](const std::string& name, std::uint32_t mode) -> Result<void> {
    const std::string path = join_path(dir, name);
    if (!files.contains(name) || env.fs.stat(path)) return {};
    return replace_file(env.fs, path, files.at(name), mode, Durability::kNamed);
  };
  TRY(copy(security::kSecurityFile, 0600));
  for (const auto& [name, text] : files)
    if (name != kCatalogueFile && std::ranges::count(kCheckpoints, std::string_view(name)) == 0)
      TRY(copy(name, env.file_mode));
  TRY(restore_group_histories(backup.store->env(), backup.manifest, env));
  if (takes_owners) TRY(copy_entry_owners(env.fs, from, dir));
  return target;
}

Result<void> restore_protection(const OpenedBackup& backup, const LogEnv& target) {
  const auto saved = backup.snapshot.files.find(security::kProtectionFile);
  const std::string path = join_path(target.root, security::kProtectionFile);
  if (saved == backup.snapshot.files.end() || target.fs.stat(path)) return {};
  TRY_ASSIGN(const auto operation, target.locks.begin());
  TRY_ASSIGN(const auto lock, target.locks.lock_byte("security"));
  return replace_file(target.fs, path, saved->second, target.file_mode, Durability::kNamed);
}

std::string restore_security_hint(const std::string& backup, const std::string& dir) {
  return fmt::format("to restore them while no broker runs, run: cp -p {} {}",
                     shell_word(join_path(backup, security::kSecurityFile)), shell_word(dir));
}

std::optional<Diagnostic> missing_security(const OpenedBackup& backup, Store& target) {
  if (!backup.manifest.files.contains(security::kSecurityFile)) return std::nullopt;
  const std::string& from = backup.store->root();
  const bool has_file =
      target.env().fs.stat(join_path(target.root(), security::kSecurityFile)).has_value();
  const auto saved = security::read_state(backup.store->env());
  const auto present =
      has_file ? security::read_state(target.env()) : Result<security::State>(security::State());
  if (!saved || !present)
    return Diagnostic{Level::kWarning, "cannot compare the users and ACLs with the backup's: " +
                                           (saved ? present : saved).error().summary()};
  const security::Records records = security::to_records(*present);
  std::set<std::string> users;
  std::size_t acls = 0;
  for (const auto& [key, value] : security::to_records(*saved)) {
    if (records.contains(key)) continue;
    std::string_view fields = key;
    const std::string_view kind = take_field(fields);
    if (kind == "scram") users.emplace(take_field(fields));
    if (kind == "acl") ++acls;
  }
  if (users.empty() && acls == 0) return std::nullopt;
  Diagnostic out{Level::kWarning,
                 fmt::format("'{}' lacks {} of the users and {} of the ACLs in '{}'", target.root(),
                             users.size(), acls, from)};
  if (!has_file) out.hints.push_back(restore_security_hint(from, target.root()));
  if (has_file && !users.empty())
    out.hints.push_back("to see its users, run: " + spool_command_in(from, "serve users list"));
  if (has_file && acls > 0)
    out.hints.push_back("to see its ACLs, run: " + spool_command_in(from, "serve acls list"));
  return out;
}

}  // namespace spool::backup

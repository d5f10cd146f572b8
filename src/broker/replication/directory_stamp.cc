#include "broker/replication/directory_stamp.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <fmt/format.h>

#include "io/atomic_file.h"

namespace spool::broker {

namespace {

/// Inode numbers are reused, hence the birth time, where the file system keeps one.
std::string stamp_of(const std::string& path) {
  struct statx st{};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &st) != 0) return {};
  if ((st.stx_mask & STATX_BTIME) == 0) st.stx_btime = {};
  return fmt::format("{} {}.{:09}\n", st.stx_ino, st.stx_btime.tv_sec, st.stx_btime.tv_nsec);
}

}  // namespace

bool is_copy_of_directory(const LogEnv& env) {
  const std::string path = join_path(env.root, kStampFile);
  const std::string text = read_file(env.fs, path, 4096).value_or("");
  const auto body = version_1_body(text, "stamp", path);
  return body && *body != stamp_of(path);
}

Result<void> stamp_directory(const LogEnv& env) {
  const std::string path = join_path(env.root, kStampFile);
  const std::string next = path + ".tmp";
  TRY_ASSIGN(const auto file, env.fs.open(next, OpenMode::kReplace, env.file_mode));
  TRY(file->write_at(as_bytes(with_checksum("spool stamp 1\n" + stamp_of(next))), 0));
  return env.fs.rename(next, path);
}

}  // namespace spool::broker

#include "log/deletion/reserve.h"

#include <string>

#include "log/deletion/remove_segments.h"

namespace spool {

namespace {

constexpr const char* kReserveFile = "spool.reserve";
constexpr std::int64_t kReserveBlock = 4096;
/// For the checkpoints and offset tombstones that a deletion also writes.
constexpr std::int64_t kReserveExtraBlocks = 3;

Result<void> grow_reserve(const LogEnv& env) {
  TRY_ASSIGN(const FileStat list, env.fs.stat(join_path(env.root, "spool.topics")));
  const std::int64_t wanted = (list.size / kReserveBlock + 1 + kReserveExtraBlocks) * kReserveBlock;
  TRY_ASSIGN(const auto file,
             env.fs.open(join_path(env.root, kReserveFile), OpenMode::kCreate, env.file_mode));
  TRY_ASSIGN(const FileStat held, file->stat());
  if (held.size >= wanted) return {};
  // Zeros could become a hole when the directory is copied.
  const std::string filler(static_cast<std::size_t>(wanted - held.size), ' ');
  return file->write_at(as_bytes(filler), held.size);
}

}  // namespace

void fill_reserve(const LogEnv& env) {
  (void)grow_reserve(env);  // the caller's change is already durable; the next one tries again
}

Result<void> release_reserve(const LogEnv& env) {
  return unlink_if_there(env.fs, join_path(env.root, kReserveFile));
}

Result<void> using_reserve(const LogEnv& env, const std::function<Result<void>()>& write) {
  auto written = write();
  if (written || written.error().code != Errc::kNoSpace) return written;
  TRY(release_reserve(env));
  return write();
}

}  // namespace spool

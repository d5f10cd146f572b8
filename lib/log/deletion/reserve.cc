#include "log/deletion/reserve.h"

#include <algorithm>
#include <string>

#include "io/disk_space.h"
#include "log/deletion/remove_segments.h"

namespace spool {

namespace {

constexpr const char* kReserveFile = "spool.reserve";
constexpr std::int64_t kReserveBlock = 4096;
/// For the checkpoints and offset tombstones that a deletion also writes.
constexpr std::int64_t kReserveExtraBlocks = 3;
/// XFS creates no file with less than about 200 KiB free. btrfs frees an extent only as a whole, so
/// the batches that a trim keeps may have to be copied first.
constexpr std::int64_t kLargeReserveBytes = std::int64_t{4} << 20;
constexpr std::int64_t kDiskToReserveRatio = 32;

enum class ReserveGrowth : std::uint8_t { kAsFarAsPossible, kTopUp };

/// Preallocated, because writing this much would be slow, and btrfs could compress it.
Result<void> grow_large_reserve(File& file, std::int64_t wanted, ReserveGrowth growth) {
  TRY_ASSIGN(const DiskSpace space, disk_space(file));
  wanted += std::min(kLargeReserveBytes, space.total / kDiskToReserveRatio);
  if (space.allocated >= wanted) return {};
  if (space.available >= 2 * wanted) return preallocate(file, 0, wanted);
  if (growth == ReserveGrowth::kTopUp) return {};
  // In steps, because a request that does not fit may allocate nothing.
  constexpr std::int64_t kStep = 8 * kReserveBlock;
  for (std::int64_t at = 0; at < wanted; at += kStep)
    TRY(preallocate(file, at, kStep));
  return {};
}

Result<void> grow_reserve(const LogEnv& env, ReserveGrowth growth) {
  TRY_ASSIGN(const FsKind kind, env.fs.kind(env.root));
  const bool large = kind.name == "xfs" || kind.name == "btrfs";
  if (!large && growth == ReserveGrowth::kTopUp) return {};
  TRY_ASSIGN(const FileStat list, env.fs.stat(join_path(env.root, "spool.topics")));
  const std::int64_t wanted = (list.size / kReserveBlock + 1 + kReserveExtraBlocks) * kReserveBlock;
  TRY_ASSIGN(const auto file,
             env.fs.open(join_path(env.root, kReserveFile), OpenMode::kCreate, env.file_mode));
  if (large) return grow_large_reserve(*file, wanted, growth);
  TRY_ASSIGN(const FileStat held, file->stat());
  if (held.size >= wanted) return {};
  // Zeros could become a hole when the directory is copied.
  const std::string filler(static_cast<std::size_t>(wanted - held.size), ' ');
  return file->write_at(as_bytes(filler), held.size);
}

}  // namespace

void fill_reserve(const LogEnv& env) {
  // The caller's change is already durable; the next one tries again.
  (void)grow_reserve(env, ReserveGrowth::kAsFarAsPossible);
}

void top_up_reserve(const LogEnv& env) {
  (void)grow_reserve(env, ReserveGrowth::kTopUp);  // the next writer tries again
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

bool ReserveGuard::release_for(const Error& error) {
  if (released_ || error.code != Errc::kNoSpace) return false;
  released_ = release_reserve(env_).has_value();
  return released_;
}

}  // namespace spool

#pragma once
/// `spool.quorum-snapshot`: the state after some entry of the log. Replaced as a whole: a crash
/// leaves the old one or the new one.
///
/// Big-endian: u32 crc32c of the rest, u32 version 1, u64 index and u64 term of the last entry in
/// it, u64 index of the entry that made the members, u32 bytes of the members, u32 0, u64 bytes of
/// the state; then the members, as the consensus library writes them, and the state.

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "io/atomic_file.h"
#include "io/fs.h"

namespace spool::quorum {

struct Snapshot {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  std::uint64_t members_index = 0;
  std::string members;
  std::string state;
};

/// Nothing when there is none; Errc::kCorrupt when it is damaged.
[[nodiscard]] Result<std::optional<Snapshot>> read_snapshot(Fs& fs, const std::string& dir);
/// On disk when it returns; with kSynced the caller syncs the directory.
[[nodiscard]] Result<void> write_snapshot(Fs& fs, const std::string& dir, const Snapshot& snapshot,
                                          Durability durability = Durability::kNamed);

}  // namespace spool::quorum

#include "replication/quorum/snapshot_file.h"

#include <limits>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "io/atomic_file.h"

namespace spool::quorum {

namespace {

constexpr std::uint32_t kSnapshotVersion = 1;
constexpr std::uint32_t kSnapshotMode = 0600;
constexpr std::size_t kHeadBytes = 48;
constexpr const char* kSnapshotName = "spool.quorum-snapshot";

}  // namespace

Result<std::optional<Snapshot>> read_snapshot(Fs& fs, const std::string& dir) {
  const std::string path = join_path(dir, kSnapshotName);
  auto content = read_file(fs, path, std::numeric_limits<std::uint32_t>::max());
  if (!content && content.error().code == Errc::kNotFound) return std::optional<Snapshot>();
  if (!content) return fail(std::move(content).error());
  const Bytes bytes = as_bytes(*content);
  const auto damaged = [&path] {
    return fail(
        Errc::kCorrupt, "'" + path + "' is damaged",
        {"remove all spool.quorum* files there and restart this node to rejoin the cluster"});
  };
  if (bytes.size() < kHeadBytes || load_be<std::uint32_t>(bytes.data()) != crc32c(bytes.subspan(4)))
    return damaged();
  if (load_be<std::uint32_t>(bytes.data() + 4) != kSnapshotVersion)
    return fail(Errc::kUnsupported, "'" + path + "' was written by a newer version");
  const std::size_t members = load_be<std::uint32_t>(bytes.data() + 32);
  const auto state = load_be<std::uint64_t>(bytes.data() + 40);
  if (members > bytes.size() - kHeadBytes || state != bytes.size() - kHeadBytes - members)
    return damaged();
  Snapshot out;
  out.index = load_be<std::uint64_t>(bytes.data() + 8);
  out.term = load_be<std::uint64_t>(bytes.data() + 16);
  out.members_index = load_be<std::uint64_t>(bytes.data() + 24);
  out.members = content->substr(kHeadBytes, members);
  out.state = content->substr(kHeadBytes + members);
  return std::optional<Snapshot>(std::move(out));
}

Result<void> write_snapshot(Fs& fs, const std::string& dir, const Snapshot& snapshot,
                            Durability durability) {
  std::string content(kHeadBytes, '\0');
  content.reserve(kHeadBytes + snapshot.members.size() + snapshot.state.size());
  content += snapshot.members;
  content += snapshot.state;
  auto* head = reinterpret_cast<std::byte*>(content.data());
  store_be(head + 4, kSnapshotVersion);
  store_be(head + 8, snapshot.index);
  store_be(head + 16, snapshot.term);
  store_be(head + 24, snapshot.members_index);
  store_be(head + 32, static_cast<std::uint32_t>(snapshot.members.size()));
  store_be(head + 40, static_cast<std::uint64_t>(snapshot.state.size()));
  store_be(head, crc32c(as_bytes(content).subspan(4)));
  return replace_file(fs, join_path(dir, kSnapshotName), content, kSnapshotMode, durability);
}

}  // namespace spool::quorum

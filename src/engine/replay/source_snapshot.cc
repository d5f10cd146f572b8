#include "engine/replay/source_snapshot.h"

#include <algorithm>

#include "backend/directory/txn_log.h"
#include "io/write_pause.h"
#include "log/cluster_member.h"

namespace spool {
namespace {

constexpr std::int64_t kExactSnapshotMs = 1000;
constexpr int kSnapshotRetryMs = 5;

/// Returns the offset of each transactional ID's newest record; nullopt while markers are written.
Result<std::optional<std::vector<Offset>>> transaction_positions(client::TxnLog& log) {
  TRY_ASSIGN(const auto all, log.all());
  std::vector<Offset> out;
  for (const auto& [id, known] : all) {
    if (known.record.prepared()) return std::nullopt;
    out.push_back(known.at);
  }
  return std::optional(std::move(out));
}

}  // namespace

Result<GroupOffsets> read_group_offsets(Admin& admin, const std::vector<std::string>& groups) {
  GroupOffsets out;
  for (const std::string& name : groups) {
    TRY_ASSIGN(out[name], admin.fetch_offsets(name));
  }
  return out;
}

std::vector<std::string> moved_groups(const GroupOffsets& before, const GroupOffsets& after) {
  std::vector<std::string> out;
  for (const auto& group : before) {
    const auto moved = [&](const auto& now) {
      return committed_offset(group.second, now.first) !=
             committed_offset(after.at(group.first), now.first);
    };
    if (const auto& now = after.at(group.first); now && std::ranges::any_of(now->offsets, moved))
      out.push_back(group.first);
  }
  return out;
}

Result<SourceSnapshot> read_source_snapshot(Admin& admin, const std::vector<std::string>& groups,
                                            Consumer& consumer,
                                            const std::vector<Fetcher*>& fetchers,
                                            Store* directory) {
  SourceSnapshot snapshot;
  const auto read = [&]() -> Result<void> {
    TRY_ASSIGN(snapshot.groups, read_group_offsets(admin, groups));
    TRY(consumer.load_offsets(fetchers, {}));
    for (const Fetcher* fetcher : fetchers)
      snapshot.ends[fetcher->at] = fetcher->high_watermark;
    return {};
  };
  TRY(read());
  // A node of a cluster may lack the transaction log.
  if (directory == nullptr || is_cluster_node(directory->env()) ||
      has_metadata_log(directory->env().fs, directory->root()))
    return snapshot;
  client::TxnLog log(*directory);
  for (const std::int64_t until = steady_ms() + kExactSnapshotMs; steady_ms() < until;
       (void)wait_for({}, kSnapshotRetryMs)) {
    TRY_ASSIGN(const auto before, transaction_positions(log));
    if (!before) continue;
    const WritePause pause(directory->env().fs, directory->root());
    TRY(read());
    TRY_ASSIGN(const GroupOffsets later, read_group_offsets(admin, groups));
    TRY_ASSIGN(const auto after, transaction_positions(log));
    snapshot.exact = before == after && moved_groups(snapshot.groups, later).empty();
    if (snapshot.exact) break;
  }
  return snapshot;
}

}  // namespace spool

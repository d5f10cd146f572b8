#include "engine/replay/source_snapshot.h"

#include <algorithm>

#include "backend/directory/txn_log.h"
#include "io/write_pause.h"
#include "log/cluster_member.h"

namespace spool {
namespace {

constexpr std::int64_t kExactMomentMs = 1000;
constexpr int kMomentRetryMs = 5;

/// Where each transactional ID has its newest record; nullopt while markers are being written.
Result<std::optional<std::vector<Offset>>> settled_transactions(client::TxnLog& log) {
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

Result<SourceSnapshot> read_moment(Admin& admin, const std::vector<std::string>& groups,
                                   Consumer& consumer, const std::vector<Fetcher*>& fetchers,
                                   Store* directory) {
  SourceSnapshot moment;
  const auto read = [&]() -> Result<void> {
    TRY_ASSIGN(moment.groups, read_group_offsets(admin, groups));
    TRY(consumer.load_offsets(fetchers, {}));
    for (const Fetcher* fetcher : fetchers)
      moment.ends[fetcher->at] = fetcher->high_watermark;
    return {};
  };
  TRY(read());
  // A node of a cluster may lack the transaction log.
  if (directory == nullptr || is_cluster_node(directory->env()) ||
      has_metadata_log(directory->env().fs, directory->root()))
    return moment;
  client::TxnLog log(*directory);
  for (const std::int64_t until = steady_ms() + kExactMomentMs; steady_ms() < until;
       (void)wait_for({}, kMomentRetryMs)) {
    TRY_ASSIGN(const auto before, settled_transactions(log));
    if (!before) continue;
    const WritePause pause(directory->env().fs, directory->root());
    TRY(read());
    TRY_ASSIGN(const GroupOffsets later, read_group_offsets(admin, groups));
    TRY_ASSIGN(const auto after, settled_transactions(log));
    moment.exact = before == after && moved_groups(moment.groups, later).empty();
    if (moment.exact) break;
  }
  return moment;
}

}  // namespace spool

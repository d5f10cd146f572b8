#include "engine/backup/node_snapshot.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/directory/local_server.h"
#include "backend/directory/node_view.h"
#include "backend/signals.h"
#include "base/clock.h"
#include "io/write_pause.h"

namespace spool::backup {
namespace {

constexpr int kNodeAttempts = 5;
constexpr int kNodeRetryMs = 500;
constexpr std::int64_t kWatermarksMs = 10'000;
constexpr int kWatermarksPollMs = 20;

Error refusal_of_node(const LogEnv& env, std::string_view why) {
  return Error{Errc::kConflict, 0,
               fmt::format("cannot back up the cluster node '{}': {}", env.root, why)}
      .with_hint("back up a running node that is in sync for every partition")
      .with_hint("or use 'spool replay --verbatim --groups'; see spool-backup(7)");
}

Result<Snapshot> try_node_snapshot(Store& source) {
  TRY_ASSIGN(const SyncedReplicas before, ask_replicas(source.env()));
  TRY_ASSIGN(Snapshot snapshot, take_snapshot(source));
  for (const std::int64_t deadline = steady_ms() + kWatermarksMs;;) {
    TRY_ASSIGN(SyncedReplicas now, ask_replicas(source.env()));
    if (now.epochs != before.epochs)
      return fail(Errc::kConflict, "its topics, leaders or in-sync replicas keep changing");
    const auto ahead = std::ranges::find_if(snapshot.partitions, [&](const auto& partition) {
      return partition.second.end.value() > now.watermarks[partition.first];
    });
    if (ahead == snapshot.partitions.end()) return snapshot;
    if (steady_ms() > deadline)
      return fail(Errc::kConflict,
                  fmt::format("the last records of {} are not replicated", ahead->first));
    (void)wait_for({}, kWatermarksPollMs);
    TRY(source.env().go_on());
  }
}

}  // namespace

Result<void> check_node_runs(const LogEnv& env) {
  TRY_ASSIGN(const bool runs, client::is_served(env.fs, env.root));
  if (runs) return {};
  return fail(refusal_of_node(env, "it is stopped, and may have only some records"));
}

Result<Snapshot> take_node_snapshot(Store& source) {
  auto snapshot = try_node_snapshot(source);
  for (int attempt = 1; !snapshot; ++attempt) {
    const Errc code = snapshot.error().code;
    if (code != Errc::kConflict && code != Errc::kUnreachable) return snapshot;
    if (attempt == kNodeAttempts)
      return fail(refusal_of_node(source.env(), snapshot.error().summary()));
    (void)wait_for({}, kNodeRetryMs);
    TRY(source.env().go_on());
    snapshot = try_node_snapshot(source);
  }
  // A backup restores to a standalone directory, which has no use for these.
  std::erase_if(snapshot->omitted, [](const auto& file) {
    return std::ranges::any_of(
        std::array{"spool.node", "spool.stamp", "spool.watermarks", "spool.quorum"},
        [&](const char* name) { return file.first.starts_with(name); });
  });
  return snapshot;
}

}  // namespace spool::backup

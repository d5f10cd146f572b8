#include "backend/directory/restore_watch.h"

#include <sys/stat.h>

#include <fmt/format.h>

#include "backend/directory/directory_batches.h"
#include "base/clock.h"
#include "log/cluster_member.h"
#include "log/lookup.h"

namespace spool {
namespace {

constexpr std::int64_t kRestorePollMs = 1000;

Error restored_under_run(const TopicPartition& at) {
  return {Errc::kProducerLost, 0,
          fmt::format("{}-{} was restored or truncated", at.topic, at.partition.value())};
}

}  // namespace

RestoreWatch::Stamp RestoreWatch::stamp_of(const std::string& folder) {
  struct stat st{};
  if (::stat(folder.c_str(), &st) != 0) return {};
  return {static_cast<std::int64_t>(st.st_ino), st.st_ctim.tv_sec, st.st_ctim.tv_nsec};
}

void RestoreWatch::add(const TopicInfo& topic) {
  // A replica's files show only what is replicated, and a restored one catches up with the others.
  if (is_cluster_node(store_.env())) return;
  topics_.insert_or_assign(topic.name, topic);
  for (const PartitionId partition : topic.partitions) {
    Watched& watched = watched_[{topic.name, partition}];
    watched.folder = store_.place(topic, partition).dir;
    watched.checked = watched.polled = stamp_of(watched.folder);
  }
}

Result<void> RestoreWatch::check(const TopicPartition& at) {
  const auto watched = watched_.find(at);
  if (watched == watched_.end() || !tail_.has_witness(at)) return {};
  const Stamp stamp = stamp_of(watched->second.folder);
  if (stamp == watched->second.checked) return {};
  const TopicInfo& topic = topics_.at(at.topic);
  const PartitionPlace place = store_.place(topic, at.partition);
  // The next append reports a deleted or unreadable topic, unless it is restored by then.
  const auto view = view_partition(store_.env(), place);
  if (!view || (place.confirm && !place.confirm())) return {};
  DirectoryBatches log(store_);
  // From the local start, because a producer must not depend on a tiered store.
  const auto how =
      evidence_of_loss(log, topic, at.partition,
                       {view->local_start, view->log_end, place.dense_now()}, tail_.end_of(at));
  if (how && !how->empty()) return fail(restored_under_run(at));
  if (how) watched->second.checked = stamp;
  return {};
}

Result<void> RestoreWatch::check_appended(const TopicPartition& at, Offset base) {
  const TargetProgress::End& end = tail_.end_of(at);
  if (!end.last || base == end.offset) return {};
  return base < end.offset ? fail(restored_under_run(at)) : check(at);
}

Result<void> RestoreWatch::check_all() {
  for (const auto& [at, watched] : watched_)
    TRY(check(at));
  return {};
}

Result<void> RestoreWatch::poll() {
  const std::int64_t now = steady_ms();
  if (now < next_poll_ms_) return {};
  next_poll_ms_ = now + kRestorePollMs;
  for (auto& [at, watched] : watched_) {
    const Stamp stamp = stamp_of(watched.folder);
    if (std::exchange(watched.polled, stamp) == stamp && stamp != watched.checked) TRY(check(at));
  }
  return {};
}

}  // namespace spool

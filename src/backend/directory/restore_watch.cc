#include "backend/directory/restore_watch.h"

#include <sys/stat.h>

#include <fmt/format.h>

#include "backend/directory/directory_batches.h"
#include "backend/directory/local_server.h"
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

RestoreWatch::Stamp RestoreWatch::stamp_of(const std::string& path) {
  struct stat st{};
  if (::stat(path.c_str(), &st) != 0) return {};
  return {static_cast<std::int64_t>(st.st_ino), st.st_ctim.tv_sec, st.st_ctim.tv_nsec};
}

void RestoreWatch::add(const TopicInfo& topic) {
  on_node_ = is_cluster_node(store_.env());
  topics_.insert_or_assign(topic.name, topic);
  for (const PartitionId partition : topic.partitions) {
    Watched& watched = watched_[{topic.name, partition}];
    watched.path = on_node_ ? join_path(store_.root(), client::kLocalSocket)
                            : store_.place(topic, partition).dir;
    watched.checked = watched.polled = stamp_of(watched.path);
  }
}

bool RestoreWatch::has_unseen_restore(const std::string& topic) {
  const Stamp directory = stamp_of(store_.root());
  if (restores_read_[topic] == directory) return false;
  if (!UnseenRestores(file_, read_restores(store_.env(), topic)).empty()) return true;
  restores_read_[topic] = directory;
  return false;
}

Result<void> RestoreWatch::check(const TopicPartition& at) {
  const auto watched = watched_.find(at);
  if (watched == watched_.end() || !tail_.has_witness(at)) return {};
  const Stamp stamp = stamp_of(watched->second.path);
  if (stamp == watched->second.checked || (on_node_ && stamp == Stamp())) return {};
  const TopicInfo& topic = topics_.at(at.topic);
  const PartitionPlace place = store_.place(topic, at.partition);
  // The next append reports a deleted or unreadable topic, unless it is restored by then.
  const auto view = view_partition(store_.env(), place);
  if (!view || (place.confirm && !place.confirm())) return {};
  if (has_unseen_restore(at.topic)) return fail(restored_under_run(at));
  // A replica's files show only what is replicated. If the log is short, the next append tells.
  if (on_node_ && view->log_end < tail_.end_of(at).offset) return {};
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
  // An append waits for a node that is stopped.
  if (!end.last || (base == end.offset && !on_node_)) return {};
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
    const Stamp stamp = stamp_of(watched.path);
    if (std::exchange(watched.polled, stamp) == stamp && stamp != watched.checked) TRY(check(at));
  }
  return {};
}

}  // namespace spool

#include "backend/directory/restore_watch.h"

#include <sys/stat.h>

#include <fmt/format.h>

#include "backend/directory/directory_batches.h"
#include "backend/directory/local_server.h"
#include "base/clock.h"
#include "log/cluster_member.h"
#include "log/folder_stamp.h"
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

Receipt RestoreWatch::add(const TopicInfo& topic) {
  on_node_ = is_cluster_node(store_.env());
  topics_.insert_or_assign(topic.name, topic);
  for (const PartitionId partition : topic.partitions) {
    Watched& watched = watched_[{topic.name, partition}];
    watched.path = on_node_ ? join_path(store_.root(), client::kLocalSocket)
                            : store_.place(topic, partition).dir;
    watched.checked = watched.polled = stamp_of(watched.path);
  }
  return receipts_.open(topic.name, file_.target());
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
  if (has_unseen_restore(at.topic) || receipts_.recheck(at.topic) != Receipt::kCurrent)
    return fail(restored_under_run(at));
  // A replica's files show only what is replicated. If the log is short, the next append tells.
  if (on_node_ && view->log_end < tail_.end_of(at).offset) return {};
  const std::int64_t folder = folder_stamp(store_.env(), place.dir);
  DirectoryBatches log(store_);
  // From the local start, because a producer must not depend on a tiered store.
  const auto loss =
      evidence_of_loss(log, topic, at.partition,
                       {view->local_start, view->log_end, place.dense_now()}, tail_.end_of(at));
  if (!loss) return {};
  if (!loss->how.empty()) return fail(restored_under_run(at));
  if (loss->uncompared && is_unchecked_folder(file_, at, folder))
    warn_of_unchecked_record(file_, at);
  note_folder(file_, at, folder);
  watched->second.checked = stamp;
  return {};
}

Result<void> RestoreWatch::check_appended(const TopicPartition& at, Offset base) {
  const TargetProgress::End& end = tail_.end_of(at);
  if (!end.last) {
    const std::string dir = store_.place(topics_.at(at.topic), at.partition).dir;
    note_folder(file_, at, folder_stamp(store_.env(), dir));
    return {};
  }
  // An append waits for a node that is stopped.
  if (base == end.offset && !on_node_) return {};
  return base < end.offset ? fail(restored_under_run(at)) : check(at);
}

Result<void> RestoreWatch::check_all() {
  for (const auto& [at, watched] : watched_)
    TRY(check(at));
  // A snapshot that is rolled back may leave a folder's stamp as it was.
  for (const auto& [name, topic] : topics_)
    if (receipts_.recheck(name) == Receipt::kEarlier)
      return fail(Errc::kProducerLost, fmt::format("topic '{}' was restored", name));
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

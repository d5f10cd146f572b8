#include "backend/kafka/cluster_book.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/long_wait.h"

namespace spool {

namespace {

constexpr std::uint32_t kFileMode = 0644;

}  // namespace

/// The lock is on the file itself, which each save replaces.
Result<void> ClusterBook::lock() {
  const LongWait waiting(fmt::format("another process that uses '{}'", path_));
  for (;;) {
    TRY_ASSIGN(auto file, fs_.open(path_, OpenMode::kCreate, kFileMode));
    TRY(file->lock(LockKind::kExclusive, 0, 0));
    TRY_ASSIGN(const FileStat locked, file->stat());
    const auto named = fs_.stat(path_);
    if (!named || !named->same_file(locked)) continue;
    file_ = std::move(file);
    return {};
  }
}

Result<std::unique_ptr<ClusterBook>> ClusterBook::open(Fs& fs, const std::string& path,
                                                       ResumeKind kind,
                                                       TransactionalTarget& target) {
  std::unique_ptr<ClusterBook> book(new ClusterBook(fs, path, target));
  TRY(book->lock());
  TRY_ASSIGN(auto progress, load_progress(fs, path, kind));
  book->progress_.kind = kind;
  book->loaded_ = progress.has_value();
  if (progress) book->progress_ = std::move(*progress);
  if (book->loaded_ && book->transactional_id().empty())
    return fail(
        Errc::kConflict,
        fmt::format("'{}' belongs to a {} into a directory, not a cluster: use another file", path,
                    book->progress_.job()));
  if (!book->loaded_)
    book->progress_.transactional_id =
        (kind == ResumeKind::kReplay ? "spool-replay-" : "spool-") + Uuid::random().text();
  return book;
}

void ClusterBook::settle(bool committed) {
  const auto open = std::exchange(progress_.open, std::nullopt);
  if (!open || !committed) return;
  for (const ReplayProgress::End& n : open->next)
    if (auto* const source = progress_.source(n.topic, n.partition)) source->next = n.offset;
  for (const ReplayProgress::End& e : open->ends) {
    auto* const known = progress_.end(e.topic, e.partition);
    (known != nullptr ? *known : progress_.ends.emplace_back()) = e;
  }
  progress_.count = open->count;
  progress_.notes = open->notes;
}

Result<void> ClusterBook::save() {
  TRY(save_progress(fs_, path_, progress_));
  TRY_ASSIGN(auto file, fs_.open(path_, OpenMode::kReadWrite, kFileMode));
  TRY_ASSIGN(const bool ours, file->try_lock(LockKind::kExclusive, 0, 0));
  if (!ours)
    return fail(Errc::kConflict, fmt::format("another {} uses '{}'", progress_.job(), path_));
  file_ = std::move(file);
  return {};
}

std::optional<Offset> ClusterBook::known(const std::string& topic, PartitionId partition) {
  const auto* const source = progress_.source(topic, partition);
  if (source == nullptr) return std::nullopt;
  return source->next;
}

Result<std::size_t> ClusterBook::add_source(const TopicInfo& topic, PartitionId partition,
                                            Offset start) {
  if (auto* const source = progress_.source(topic.name, partition)) {
    if (!is_noted(source->id, topic.id)) {
      if (!progress_.accepts_new_topics) return other_topic(path_, topic.name);
      *source = {topic.name, topic.id, partition, 0, start};
    }
    return static_cast<std::size_t>(source - progress_.sources.data());
  }
  progress_.sources.push_back({topic.name, topic.id, partition, 0, start});  // no producer id
  return progress_.sources.size() - 1;
}

Result<PartitionRule> ClusterBook::add_target(std::size_t number, const PartitionRule& wanted) {
  count_before_ = progress_.count;
  return agree_on_rule(progress_, loaded_, path_, target_.topic(number), wanted);
}

Result<void> ClusterBook::note(const Positions& next, bool ended) {
  const std::int64_t count = count_before_ + target_.added();
  TRY_ASSIGN(auto ends, target_.open_ends());
  if (ended)
    for (auto& target : progress_.targets)
      target.partitions = 0;
  if (!ends.empty()) {
    auto& open = progress_.open.emplace(ReplayProgress::Open{});
    // The last of its partition, which compaction keeps longest.
    open.record = {ends.front().topic, ends.front().partition, ends.front().offset - 1};
    if (progress_.kind == ResumeKind::kReplay) open.ends = std::move(ends);
    open.count = count;
    open.notes = notes_;
    for (const auto& [source, offset] : next)
      if (offset != progress_.sources[source].next)
        open.next.push_back(
            {progress_.sources[source].topic, progress_.sources[source].partition, offset});
  } else {
    progress_.notes = notes_;
    for (const auto& [source, offset] : next)
      progress_.sources[source].next = std::max(progress_.sources[source].next, offset);
  }
  return save();
}

std::function<Result<void>()> ClusterBook::saving(const Positions& next, bool ended) {
  return [this, next, ended] { return note(next, ended); };
}

}  // namespace spool

#include "backend/directory/appender_cache.h"

#include <algorithm>
#include <sys/resource.h>

#include <fmt/format.h>

#include "backend/directory/server_options.h"

namespace spool {

namespace {

/// A partition has a log, two indexes and spool.synced open.
constexpr std::size_t kFilesEach = 4;
/// For everything else: inputs, locks, files that are open for a moment.
constexpr std::size_t kOtherFiles = 64;
constexpr std::size_t kOpenMax = 1024;

std::size_t by_file_limit(bool reads_too) {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return 1;
  const rlim_t ours = reads_too ? files.rlim_cur / 2 : files.rlim_cur;
  if (ours <= kOtherFiles + kFilesEach) return 1;
  return std::min<std::size_t>((ours - kOtherFiles) / kFilesEach, kOpenMax);
}

}  // namespace

AppenderCache::AppenderCache(Store& store, bool reads_too)
    : store_(store), open_max_(by_file_limit(reads_too)), server_(store.root(), server_options()) {}

/// Needs mutex_. Only this cache hands pointers out: one that nobody has cannot get a user now.
std::vector<AppenderCache::Writer> AppenderCache::take_idle() {
  // Closing syncs, which is cheaper for several partitions at once.
  const std::size_t wanted = std::min(open_max_ / 8 + 1, kStepMax);
  std::vector<Writer> idle;
  for (auto entry = entries_.begin(); entry != entries_.end() && idle.size() < wanted;) {
    if (entry->appender.use_count() > 1) {
      ++entry;
      continue;
    }
    idle.push_back(std::move(entry->appender));
    by_name_.erase(entry->name);
    entry = entries_.erase(entry);
  }
  return idle;
}

Result<std::shared_ptr<client::PartitionWriter>> AppenderCache::get(const TopicInfo& topic,
                                                                    PartitionId partition) {
  std::string name = fmt::format("{}-{}", topic.name, partition.value());
  std::vector<Writer> idle;
  std::shared_ptr<client::PartitionWriter> made;
  {
    const std::lock_guard guard(mutex_);
    if (const auto found = by_name_.find(name); found != by_name_.end()) {
      entries_.splice(entries_.end(), entries_, found->second);
      return found->second->appender;
    }
    if (entries_.size() >= open_max_) idle = take_idle();
    if (entries_.size() >= open_max_) return std::shared_ptr<client::PartitionWriter>();
    made = std::make_shared<client::PartitionWriter>(store_.env(), store_.place(topic, partition),
                                                     server_);
    entries_.push_back({name, made});
    by_name_.emplace(std::move(name), std::prev(entries_.end()));
  }
  TRY(close(idle));
  return made;
}

DirLocks::Operation AppenderCache::operation() {
  auto begun = store_.env().locks.begin();
  return begun ? std::move(*begun) : DirLocks::Operation();  // appending says what is wrong
}

std::vector<Result<void>> AppenderCache::create_missing(std::span<const Writer> writers) {
  const auto begun = store_.env().locks.begin();
  if (!begun) return std::vector<Result<void>>(writers.size());  // left to the append
  return pool_.run(writers.size(), [&](std::size_t i) {
    // An existing log may need recovery, which takes too much memory to run concurrently.
    if (store_.env().fs.stat(writers[i]->place().dir)) return Result<void>();
    return writers[i]->open_alone();
  });
}

std::vector<Result<void>> AppenderCache::sync(std::span<const Writer> writers) {
  return pool_.run(writers.size(), [&](std::size_t i) { return writers[i]->sync(); });
}

Result<void> AppenderCache::close(std::span<const Writer> writers) {
  Result<void> result;
  while (!writers.empty()) {
    const std::size_t step = std::min(writers.size(), kStepMax);
    for (const auto& closed : pool_.run(step, [&](std::size_t i) { return writers[i]->close(); }))
      if (!closed && result) result = closed;
    writers = writers.subspan(step);
  }
  return result;
}

Result<void> AppenderCache::close_all() {
  std::vector<Writer> writers;
  {
    const std::lock_guard guard(mutex_);
    for (Entry& e : entries_)
      writers.push_back(std::move(e.appender));
    entries_.clear();
    by_name_.clear();
  }
  return close(writers);
}

}  // namespace spool

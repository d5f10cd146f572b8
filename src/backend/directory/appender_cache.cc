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
std::shared_ptr<client::PartitionWriter> AppenderCache::take_idle() {
  const auto idle = std::find_if(entries_.begin(), entries_.end(),
                                 [](const Entry& e) { return e.appender.use_count() == 1; });
  if (idle == entries_.end()) return nullptr;
  auto appender = std::move(idle->appender);
  by_name_.erase(idle->name);
  entries_.erase(idle);
  return appender;
}

Result<std::shared_ptr<client::PartitionWriter>> AppenderCache::get(const TopicInfo& topic,
                                                                    PartitionId partition) {
  std::string name = fmt::format("{}-{}", topic.name, partition.value());
  std::shared_ptr<client::PartitionWriter> idle;
  std::shared_ptr<client::PartitionWriter> made;
  {
    const std::lock_guard guard(mutex_);
    if (const auto found = by_name_.find(name); found != by_name_.end()) {
      entries_.splice(entries_.end(), entries_, found->second);
      return found->second->appender;
    }
    if (entries_.size() >= open_max_) idle = take_idle();
    if (!idle && entries_.size() >= open_max_) return std::shared_ptr<client::PartitionWriter>();
    made = std::make_shared<client::PartitionWriter>(store_.env(), store_.place(topic, partition),
                                                     server_);
    entries_.push_back({name, made});
    by_name_.emplace(std::move(name), std::prev(entries_.end()));
  }
  if (idle) TRY(idle->close());
  return made;
}

DirLocks::Operation AppenderCache::operation() {
  auto begun = store_.env().locks.begin();
  return begun ? std::move(*begun) : DirLocks::Operation();  // appending says what is wrong
}

Result<void> AppenderCache::close_all() {
  std::list<Entry> entries;
  {
    const std::lock_guard guard(mutex_);
    entries.swap(entries_);
    by_name_.clear();
  }
  Result<void> result;
  for (const Entry& e : entries)
    if (auto closed = e.appender->close(); !closed && result) result = closed;
  return result;
}

}  // namespace spool

#include "backend/directory/appender_cache.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <mutex>
#include <pthread.h>
#include <sys/resource.h>

#include <fmt/format.h>

#include "backend/directory/server_options.h"
#include "base/clock.h"
#include "base/signals_blocked.h"

namespace spool {

namespace {

/// A partition has a log, two indexes and spool.synced open.
constexpr std::size_t kFilesEach = 4;
/// For everything else: inputs, locks, files that are open for a moment.
constexpr std::size_t kOtherFiles = 64;
constexpr std::size_t kOpenMax = 1024;

/// Of one cache. A parked partition takes about two kilobytes.
constexpr std::size_t kParkedMax = 4096;

/// A partition is parked after one to two such intervals without use.
constexpr std::chrono::seconds kIdleWriterInterval{1};

std::atomic<bool> half_of_the_files{false};

std::size_t by_file_limit() {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return 1;
  const rlim_t ours = half_of_the_files ? files.rlim_cur / 2 : files.rlim_cur;
  if (ours <= kOtherFiles + kFilesEach) return 1;
  return std::min<std::size_t>((ours - kOtherFiles) / kFilesEach, kOpenMax);
}

}  // namespace

struct AppenderCache::Budget {
  std::mutex mutex;
  std::list<Entry*> open;  ///< the one used last is at the end
};

/// Never destroyed, because threads may append during exit. A child of fork() starts afresh.
AppenderCache::Budget& AppenderCache::budget() {
  static Budget* const all = [] {
    ::pthread_atfork(nullptr, nullptr, [] { std::construct_at(&budget()); });
    return new Budget;
  }();
  return *all;
}

void AppenderCache::use_half_of_the_files() {
  half_of_the_files = true;
}

AppenderCache::AppenderCache(Store& store)
    : store_(store), server_(store.root(), server_options()) {}

AppenderCache::~AppenderCache() {
  Budget& all = budget();
  {
    const std::lock_guard guard(all.mutex);
    stop_ = true;
    for (const auto& [name, entry] : entries_)
      if (entry.open) all.open.erase(*entry.open);
  }
  wake_parker_.notify_one();
  if (parker_.joinable()) parker_.join();
}

/// Needs Budget::mutex, under which a pointer that nobody has cannot get a user.
void AppenderCache::park_unless_held(Budget& all, Entry& entry) {
  if (!entry.open || entry.writer.use_count() > 1) return;
  entry.writer->park();
  all.open.erase(*std::exchange(entry.open, std::nullopt));
}

/// After a partition was opened. Needs Budget::mutex.
void AppenderCache::watch_idle() {
  if (!std::exchange(any_open_, true)) wake_parker_.notify_one();
  if (parker_.joinable() || time_is_simulated()) return;
  try {
    const SignalsBlocked blocked;
    parker_ = std::thread([this] { park_idle(); });
  } catch (const std::exception&) {  // appending does not depend on it
    return;
  }
}

/// The loop of `parker_`.
void AppenderCache::park_idle() {
  Budget& all = budget();
  std::unique_lock guard(all.mutex);
  for (;;) {
    wake_parker_.wait(guard, [&] { return stop_ || any_open_; });
    if (wake_parker_.wait_for(guard, kIdleWriterInterval, [&] { return stop_; })) return;
    any_open_ = false;
    for (auto& [name, entry] : entries_) {
      if (!std::exchange(entry.used, false)) park_unless_held(all, entry);
      any_open_ = any_open_ || entry.open.has_value();
    }
  }
}

/// Needs Budget::mutex.
bool AppenderCache::make_room(Budget& all) {
  const std::size_t limit = by_file_limit();
  for (auto at = all.open.begin(); at != all.open.end() && all.open.size() >= limit;)
    park_unless_held(all, **at++);
  // A cache may always have one, so that it never waits for the others.
  return all.open.size() < limit ||
         std::ranges::none_of(entries_, [](const auto& e) { return e.second.open.has_value(); });
}

/// Removes writers from the cache, parked.
std::vector<AppenderCache::Writer> AppenderCache::take(bool parked_only) {
  Budget& all = budget();
  std::vector<Writer> out;
  const std::lock_guard guard(all.mutex);
  if (parked_only && entries_.size() < kOpenMax + kParkedMax) return out;
  out.reserve(entries_.size());
  std::erase_if(entries_, [&](const auto& named) {
    const Entry& entry = named.second;
    if (entry.open && parked_only) return false;
    if (entry.open) all.open.erase(*entry.open);
    entry.writer->park();
    out.push_back(entry.writer);
    return true;
  });
  return out;
}

Result<AppenderCache::Writer> AppenderCache::get(const TopicInfo& topic, PartitionId partition) {
  TRY(close(take(true)));
  const std::string name = fmt::format("{}-{}", topic.name, partition.value());
  Budget& all = budget();
  const std::lock_guard guard(all.mutex);
  auto found = entries_.find(name);
  if (found != entries_.end() && found->second.open) {
    all.open.splice(all.open.end(), all.open, *found->second.open);
    found->second.used = true;
    return found->second.writer;
  }
  if (!make_room(all)) return Writer();
  if (found == entries_.end()) {
    auto made = std::make_shared<client::PartitionWriter>(store_.env(),
                                                          store_.place(topic, partition), server_);
    found = entries_.emplace(name, Entry{std::move(made), {}}).first;
  }
  found->second.open = all.open.insert(all.open.end(), &found->second);
  found->second.used = true;
  watch_idle();
  return found->second.writer;
}

DirLocks::Operation AppenderCache::operation() {
  auto begun = store_.env().locks.begin();
  return begun ? std::move(*begun) : DirLocks::Operation();  // appending says what is wrong
}

std::vector<Result<void>> AppenderCache::create_missing(std::span<const Writer> writers) {
  const auto begun = store_.env().locks.begin();
  if (!begun) return std::vector<Result<void>>(writers.size());  // left to the append
  Fs& fs = store_.env().fs;
  std::vector<bool> is_missing;
  std::vector<Appender*> made;
  for (const Writer& writer : writers) {
    is_missing.push_back(!fs.stat(writer->place().dir));
    if (is_missing.back() && writer->appender().make_folder()) made.push_back(&writer->appender());
  }
  if (const auto synced = made.empty() ? Result<void>() : fs.sync_dir(store_.root()); !synced)
    return std::vector<Result<void>>(writers.size(), synced);
  for (Appender* const appender : made)
    appender->on_root_synced();
  // An existing log may need recovery, which takes too much memory to run concurrently.
  return pool_.run(writers.size(), [&](std::size_t i) {
    return is_missing[i] ? writers[i]->open_alone() : Result<void>();
  });
}

std::vector<Result<void>> AppenderCache::sync(std::span<const Writer> writers) {
  return pool_.run(writers.size(), [&](std::size_t i) { return writers[i]->sync(); });
}

Result<void> AppenderCache::close(std::span<const Writer> writers) {
  Result<void> result;
  while (!writers.empty()) {
    // Closing reopens the files for a moment.
    const std::size_t step = std::min({writers.size(), kStepMax, by_file_limit() / 8 + 1});
    const auto close_one = [&](std::size_t i) {
      const auto closed = writers[i]->close();
      writers[i]->park();
      return closed;
    };
    for (const auto& closed : pool_.run(step, close_one))
      if (!closed && result) result = closed;
    writers = writers.subspan(step);
  }
  return result;
}

Result<void> AppenderCache::close_all() {
  return close(take(false));
}

}  // namespace spool

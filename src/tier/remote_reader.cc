#include "tier/remote_reader.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <deque>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <sys/mman.h>
#include <unistd.h>

#include "base/buffer.h"
#include "net/workers.h"
#include "store/tier_file.h"
#include "tier/identity.h"
#include "tier/layout.h"

namespace spool::tier {

namespace {

constexpr std::int64_t kBlockBytes = std::int64_t{64} << 10;
constexpr std::int64_t kCacheBytes = std::int64_t{5} << 20;
/// Read-ahead starts after this many bytes in a row, and covers at most as many as were read.
constexpr std::int64_t kSequentialBytes = std::int64_t{2} << 20;
constexpr std::int64_t kAheadBytesTotal = std::int64_t{28} << 20;
constexpr std::int64_t kAheadRequests = 4;
/// Readers step back by up to this much, to start at a batch boundary.
constexpr std::size_t kTailBytes = std::size_t{256} << 10;
/// After a failure of the whole store, reads fail at once for this long instead of each using up
/// its retries.
constexpr std::int64_t kFailFastMs = 1000;
constexpr std::int64_t kStoreProbeMs = 2000;

struct Extent {
  std::int64_t at = 0;
  Buffer bytes;

  [[nodiscard]] std::int64_t end() const { return at + std::ssize(bytes); }
  [[nodiscard]] bool holds(std::int64_t position) const {
    return position >= at && position < end();
  }
};
using ExtentPtr = std::shared_ptr<Extent>;

/// Frees a buffer and returns its pages to the system. malloc would keep them in the arena of
/// each thread that has ever read ahead.
void release(Buffer& buffer) {
  const auto page = static_cast<std::size_t>(::getpagesize());
  void* start = buffer.mutable_bytes().data();
  std::size_t size = buffer.size();
  if (std::align(page, page, start, size) != nullptr)
    ::madvise(start, size - size % page, MADV_DONTNEED);
  buffer = Buffer();
}

/// One store, and the recently read parts of its objects, which never change.
class CachedStore {
 public:
  explicit CachedStore(std::unique_ptr<ObjectStore> store) : store_(std::move(store)) {}

  [[nodiscard]] ObjectStore& store() { return *store_; }

  Result<void> fill(const std::string& key, Extent& extent, const ObjectStore::Cancelled& stop) {
    {
      const std::lock_guard guard(mutex_);
      if (steady_ms() < fail_until_ms_) return fail(failure_);
    }
    const std::int64_t start_ms = steady_ms();
    auto read = store_->read(key, extent.at, extent.bytes.mutable_bytes(), stop);
    if (read || read.error().code != Errc::kUnreachable) return read;
    if (steady_ms() - start_ms < kFailFastMs || !is_down(stop)) return read;
    const std::lock_guard guard(mutex_);
    failure_ = read.error();
    fail_until_ms_ = steady_ms() + kFailFastMs;
    return read;
  }

  /// An extent that holds `at`. If none is cached, reads up to `end` or to the next cached one.
  Result<ExtentPtr> get(const std::string& key, std::int64_t at, std::int64_t end,
                        const ObjectStore::Cancelled& stop) {
    const auto extent = std::make_shared<Extent>();
    extent->at = at - at % kBlockBytes;
    std::unique_lock guard(mutex_);
    for (auto entry = cache_.begin(); entry != cache_.end(); ++entry) {
      if (entry->first != key) continue;
      if (entry->second->at > at) end = std::min(end, entry->second->at);
      if (!entry->second->holds(at)) continue;
      cache_.splice(cache_.begin(), cache_, entry);
      return entry->second;
    }
    guard.unlock();
    extent->bytes.resize(static_cast<std::size_t>(end - extent->at));
    TRY(fill(key, *extent, stop));
    guard.lock();
    cache_.emplace_front(key, extent);
    for (cached_ += end - extent->at; cached_ > kCacheBytes; cache_.pop_back())
      cached_ -= std::ssize(cache_.back().second->bytes);
    return extent;
  }

 private:
  /// A server can fail for single objects, so ask for another one.
  bool is_down(const ObjectStore::Cancelled& stop) {
    const std::int64_t deadline_ms = steady_ms() + kStoreProbeMs;
    std::array<std::byte, 1> byte{};
    return !store_->read(kStoreMarker, 0, byte, [&] {
      return stop() || steady_ms() > deadline_ms;
    }) && !stop();
  }

  const std::unique_ptr<ObjectStore> store_;
  std::mutex mutex_;                                    ///< guards all below
  std::list<std::pair<std::string, ExtentPtr>> cache_;  ///< most recently used first
  std::int64_t cached_ = 0;
  Error failure_;
  std::int64_t fail_until_ms_ = 0;
};

/// What the read-ahead of all readers shares.
struct AheadPool {
  net::Workers workers{kAheadRequests};
  std::atomic<std::int64_t> bytes = 0;
  std::atomic<std::int64_t> readers = 0;
};

class RangeReader final : public SegmentSource::Reader {
 public:
  RangeReader(const LogEnv& env, CachedStore& store, AheadPool& pool, std::string url,
              std::string key, std::int64_t size, std::int64_t streamed)
      : env_(env),
        store_(store),
        pool_(pool),
        url_(std::move(url)),
        key_(std::move(key)),
        size_(size),
        stop_([this, &env] { return abandoned_ || (env.stop && env.stop()); }),
        in_a_row_(streamed) {}
  ~RangeReader() override { drop_ahead(); }

  std::string url() const override { return url_ + '/' + key_; }

  Result<void> read(MutableBytes out, std::int64_t at) override {
    const std::lock_guard guard(mutex_);
    if (at < reached_ - kSequentialBytes || at > reached_ + kBlockBytes) {
      in_a_row_ = 0;
      reached_ = at;
      drop_ahead();
    }
    const std::int64_t end = at + std::ssize(out);
    for (std::int64_t position = at; position < end;) {
      if (!current_ || !current_->holds(position)) {
        const auto loaded = load(position, end);
        if (!loaded && loaded.error().code == Errc::kNotFound)
          TRY(check_store_of(env_, store_.store(), key_));
        TRY(loaded);
      }
      const std::int64_t count = std::min(end, current_->end()) - position;
      std::memcpy(out.data() + (position - at), current_->bytes.data() + (position - current_->at),
                  static_cast<std::size_t>(count));
      position += count;
    }
    in_a_row_ += std::max<std::int64_t>(end - reached_, 0);
    reached_ = std::max(reached_, end);
    return {};
  }

 private:
  struct Ahead {
    ExtentPtr extent;
    std::shared_future<Result<void>> done;
  };

  /// Sets current_ to an extent that holds `position`.
  Result<void> load(std::int64_t position, std::int64_t end) {
    current_ = tail_;
    if (tail_->holds(position)) return {};
    while (!ahead_.empty() && ahead_.front().extent->end() <= position) {
      const Extent& passed = *ahead_.front().extent;
      tail_->bytes.clear();
      if (ahead_.front().done.get())
        tail_->bytes.append(passed.bytes.bytes().last(std::min(passed.bytes.size(), kTailBytes)));
      tail_->at = passed.end() - std::ssize(tail_->bytes);
      retire_front();
    }
    if (in_a_row_ >= kSequentialBytes && position >= reached_) start_ahead(position);
    if (!ahead_.empty() && ahead_.front().extent->holds(position)) {
      Result<void> read = ahead_.front().done.get();
      if (read) current_ = ahead_.front().extent;
      if (!read) drop_ahead();
      return read;
    }
    end = std::min({end + (kBlockBytes - end % kBlockBytes) % kBlockBytes, size_,
                    position + kSequentialBytes});
    TRY_ASSIGN(current_, store_.get(key_, position, end, stop_));
    return {};
  }

  void start_ahead(std::int64_t position) {
    if (!std::exchange(counted_, true)) ++pool_.readers;
    const std::int64_t share = std::min(in_a_row_, kAheadBytesTotal / pool_.readers);
    // Many readers get one large request each instead of several small ones.
    const std::int64_t requests = std::clamp<std::int64_t>(share >> 20, 1, kAheadRequests);
    for (std::int64_t at = ahead_.empty() ? position : ahead_.back().extent->end();
         at < size_ && std::ssize(ahead_) < requests; at = ahead_.back().extent->end()) {
      const std::int64_t bytes = std::min(share / requests, size_ - at);
      if (pool_.bytes + bytes > kAheadBytesTotal || (bytes < kBlockBytes && at + bytes < size_))
        break;
      pool_.bytes += bytes;
      if (std::ssize(spare_) != bytes) release(spare_);
      const auto extent = std::make_shared<Extent>(Extent{at, std::exchange(spare_, Buffer())});
      extent->bytes.reserve(static_cast<std::size_t>(bytes));
      extent->bytes.resize(static_cast<std::size_t>(bytes));
      const auto task = std::make_shared<std::packaged_task<Result<void>()>>(
          [this, &into = *extent] { return store_.fill(key_, into, stop_); });
      ahead_.push_back({extent, task->get_future().share()});
      pool_.workers.run([task] { (*task)(); });
    }
    release(spare_);
  }

  void retire_front() {
    pool_.bytes -= std::ssize(ahead_.front().extent->bytes);
    release(spare_);
    spare_ = std::move(ahead_.front().extent->bytes);
    ahead_.pop_front();
  }

  void drop_ahead() {
    if (std::exchange(counted_, false)) --pool_.readers;
    abandoned_ = true;
    for (; !ahead_.empty(); retire_front())
      ahead_.front().done.wait();
    abandoned_ = false;
    release(spare_);
  }

  const LogEnv& env_;
  CachedStore& store_;
  AheadPool& pool_;
  const std::string url_;
  const std::string key_;
  const std::int64_t size_;
  const ObjectStore::Cancelled stop_;
  std::atomic<bool> abandoned_ = false;
  std::mutex mutex_;  ///< guards all below
  ExtentPtr current_;
  const ExtentPtr tail_ = std::make_shared<Extent>();  ///< the end of the last retired extent
  std::deque<Ahead> ahead_;                            ///< adjacent, ascending
  Buffer spare_;
  bool counted_ = false;  ///< in pool_.readers
  std::int64_t in_a_row_;
  std::int64_t reached_ = 0;
};

class StoreSource final : public SegmentSource {
 public:
  Result<std::unique_ptr<Reader>> open(const LogEnv& env, const std::string& key, std::int64_t size,
                                       std::int64_t streamed) override {
    TRY_ASSIGN(const TierFile file, require_tier_file(env));
    const std::lock_guard guard(mutex_);
    auto at = stores_.find(file.url);
    if (at == stores_.end()) {
      TRY_ASSIGN(auto store, open_object_store(file.url));
      at = stores_.try_emplace(file.url, std::move(store)).first;
    }
    if (!pool_) pool_.emplace();
    return std::make_unique<RangeReader>(env, at->second, *pool_, file.url, key, size, streamed);
  }

 private:
  std::mutex mutex_;
  std::map<std::string, CachedStore> stores_;  ///< by URL
  std::optional<AheadPool> pool_;
};

}  // namespace

SegmentSource& segment_source() {
  // Never destroyed: a program may exit while it reads, or in a forked child without the threads.
  static auto* const source = new StoreSource;
  return *source;
}

}  // namespace spool::tier

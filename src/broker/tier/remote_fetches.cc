#include "broker/tier/remote_fetches.h"

#include <algorithm>

#include "base/clock.h"
#include "log/cursor.h"
#include "log/segment_source.h"

namespace spool::broker {

namespace {

constexpr std::size_t kRemoteThreads = 8;
constexpr std::size_t kRemoteChunkBytes = std::size_t{768} << 10;
/// Read-ahead uses only half of these, so that all partitions of a large fetch get their turn.
constexpr std::size_t kRemoteChunksMax = 32;
constexpr std::int64_t kEvictAfterMs = 2000;
constexpr std::int64_t kDropAfterMs = 30'000;
constexpr std::int64_t kRemoteErrorLogMs = 10'000;

}  // namespace

struct RemoteFetches::Stream {
  Stream(const LogEnv& env, PartitionPlace where, Offset from)
      : place(std::move(where)), cursor(env, place, from) {}

  const PartitionPlace place;
  Cursor cursor;
  bool held = false;   ///< the cursor's batch belongs to the next chunk
  std::string folder;  ///< of the segment that `aborted` is from
  std::shared_ptr<const std::vector<AbortedEntry>> aborted;
};

/// A chunk has batches of one segment.
Result<void> RemoteFetches::load(Chunk& chunk) const {
  if (!chunk.stream)
    chunk.stream = std::make_shared<Stream>(env_, chunk.partition->place(), chunk.first);
  Stream& stream = *chunk.stream;
  Cursor& cursor = stream.cursor;
  chunk.end = chunk.first;
  while (chunk.bytes.size() < kRemoteChunkBytes) {
    if (!stream.held) {
      TRY_ASSIGN(const Cursor::Step step, cursor.next());
      if (cursor.take_gone() > 0) return fail(Errc::kIo, "the log was trimmed during a fetch");
      if (step == Cursor::Step::kEnd) {
        if (chunk.bytes.empty()) chunk.end = cursor.next_offset();
        break;
      }
    }
    const BatchView& batch = cursor.batch();
    const RemoteSegment* const segment = cursor.remote_segment();
    if (segment == nullptr && chunk.bytes.empty()) chunk.end = batch.header.base_offset;
    stream.held = segment == nullptr || (segment->folder != stream.folder && !chunk.bytes.empty());
    if (stream.held) break;
    if (segment->folder != stream.folder) {
      TRY_ASSIGN(auto aborted, read_remote_aborted(env_, stream.place, *segment));
      stream.aborted = std::make_shared<const std::vector<AbortedEntry>>(std::move(aborted));
      stream.folder = segment->folder;
    }
    chunk.aborted = stream.aborted;
    chunk.bytes.append(batch.bytes);
    chunk.end = batch.header.next_offset();
  }
  return {};
}

/// Needs the mutex.
void RemoteFetches::start(Chunk chunk) {
  if (!workers_) workers_.emplace(kRemoteThreads);
  chunks_.push_back(std::make_shared<Chunk>(std::move(chunk)));
  workers_->run([this, loading = chunks_.back()] {
    if (const auto done = load(*loading); !done) {
      loading->stream.reset();
      // The records before the failure are good, and the next chunk will meet it again.
      if (loading->bytes.empty()) loading->error = done.error();
    }
    std::unique_lock guard(mutex_);
    loading->loaded = true;
    loading->used_ms = steady_ms();
    if (loading->error && loading->error->code != Errc::kCancelled && steady_ms() >= next_log_ms_) {
      next_log_ms_ = steady_ms() + kRemoteErrorLogMs;
      env_.reporter.warning("cannot fetch offloaded records: " + loading->error->message());
    }
    ++loads_;
    waiting_.wake_all(std::move(guard));
  });
}

/// Needs the mutex. Closing a stream may wait for its requests, so a worker does it.
void RemoteFetches::drop(const std::shared_ptr<Chunk>& chunk) {
  if (chunk->stream) workers_->run([stream = std::move(chunk->stream)] {});
  chunks_.remove(chunk);
}

/// Needs the mutex.
void RemoteFetches::drop_older(std::int64_t idle_ms) {
  for (const auto& chunk : std::list(chunks_))
    if (chunk->loaded && steady_ms() - chunk->used_ms > idle_ms) drop(chunk);
}

Result<std::optional<RemoteFetches::Records>> RemoteFetches::read(
    const std::shared_ptr<Partition>& partition, Offset offset, std::int64_t bytes_max,
    bool whole_first) {
  const std::lock_guard guard(mutex_);
  const auto find = [&](Offset wanted) {
    return std::ranges::find_if(chunks_, [&](const auto& c) {
      return c->partition == partition &&
             (c->first == wanted || (c->loaded && c->first < wanted && wanted < c->end));
    });
  };
  // The store may be back since a fetch failed whose client has left.
  chunks_.remove_if([](const auto& c) {
    return c->loaded && c->error && steady_ms() - c->used_ms > kEvictAfterMs;
  });
  const auto at = find(offset);
  if (at == chunks_.end()) {
    if (chunks_.size() >= kRemoteChunksMax) drop_older(kEvictAfterMs);
    if (chunks_.size() < kRemoteChunksMax) start({partition, offset, nullptr});
  }
  if (at == chunks_.end() || !(*at)->loaded) return std::optional<Records>();
  const std::shared_ptr<Chunk> chunk = *at;
  if (chunk->bytes.empty()) {
    drop(chunk);
    if (chunk->error) return fail(*chunk->error);
    return std::optional(Records{{}, {}, {}, std::max(offset, chunk->end)});
  }
  Bytes rest = chunk->bytes.bytes();
  const auto header = [&rest](std::size_t position) {
    return BatchHeader::decode(rest.data() + position);
  };
  while (header(0).next_offset() <= offset)
    rest = rest.subspan(static_cast<std::size_t>(header(0).size()));
  std::size_t size = 0;
  Offset end = offset;
  while (size < rest.size() &&
         (static_cast<std::int64_t>(size) + header(size).size() <= bytes_max ||
          (size == 0 && whole_first))) {
    end = header(size).next_offset();
    size += static_cast<std::size_t>(header(size).size());
  }
  Records out{chunk, rest.first(size), {}, std::nullopt};
  for (const AbortedEntry& e : *chunk->aborted)
    if (e.last >= offset && e.first < end) out.aborted.push_back(e);
  chunk->used_ms = steady_ms();
  if (chunk->stream && chunks_.size() <= kRemoteChunksMax / 2 && find(chunk->end) == chunks_.end())
    start({partition, chunk->end, std::move(chunk->stream)});
  if (end == chunk->end) drop(chunk);
  return std::optional(std::move(out));
}

std::uint64_t RemoteFetches::loads() {
  const std::lock_guard guard(mutex_);
  return loads_;
}

void RemoteFetches::when_loaded(std::uint64_t seen,
                                const std::shared_ptr<std::function<void()>>& tell) {
  {
    const std::lock_guard guard(mutex_);
    if (loads_ == seen) return waiting_.add(tell);
  }
  (*tell)();
}

void RemoteFetches::run(std::function<void()> job) {
  const std::lock_guard guard(mutex_);
  if (!workers_) workers_.emplace(kRemoteThreads);
  workers_->run(std::move(job));
}

void RemoteFetches::drop_idle() {
  const std::lock_guard guard(mutex_);
  drop_older(kDropAfterMs);
}

/// No fetch may arrive any more.
void RemoteFetches::stop() {
  std::unique_lock guard(mutex_);
  if (!workers_) return;
  guard.unlock();
  workers_->stop();
  guard.lock();
  chunks_.clear();
}

}  // namespace spool::broker

#include "backend/time_merge.h"

#include <algorithm>
#include <sys/resource.h>
#include <utility>

namespace spool {
namespace {

constexpr std::size_t kMergeOpenMax = 512;
constexpr std::size_t kMergeBytesMax = std::size_t{12} << 20;

std::size_t merge_open_max(std::size_t readers) {
  rlimit files{};
  std::size_t most = std::min(kMergeOpenMax, readers);
  // A reader may have two files open: the second one looks ahead for transaction markers.
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0)
    most = std::min<std::size_t>(most, files.rlim_cur / 3);
  return std::max<std::size_t>(most, 1);
}

}  // namespace

TimeMerge::TimeMerge(std::vector<PartitionReader*> readers)
    : unopened_(std::move(readers)), open_max_(merge_open_max(unopened_.size())) {}

/// Records what the reader holds now, and closes the least recently used ones over the limits.
void TimeMerge::account(PartitionReader& reader) {
  const std::size_t bytes = reader.is_open() ? reader.fetcher->reclaimable_bytes() : 0;
  const auto known = std::find_if(open_.rbegin(), open_.rend(),
                                  [&](const Open& open) { return open.reader == &reader; });
  if (known != open_.rend()) {
    open_.splice(open_.end(), open_, std::next(known).base());
  } else if (bytes == 0) {
    return;
  } else {
    open_.push_back({&reader, 0});
  }
  open_bytes_ += bytes - std::exchange(open_.back().bytes, bytes);
  if (bytes == 0) open_.pop_back();
  while (open_.size() > 1 && (open_.size() > open_max_ || open_bytes_ > kMergeBytesMax)) {
    open_bytes_ -= open_.front().bytes;
    open_.front().reader->close();
    open_.pop_front();
  }
}

Result<void> TimeMerge::advance(PartitionReader& reader) {
  TRY_ASSIGN(const bool got, reader.next());
  enqueue(reader, got);
  return {};
}

void TimeMerge::enqueue(PartitionReader& reader, bool has_record) {
  if (has_record) {
    heads_.push({reader.time(), &reader});
  } else {
    reader.close();
  }
  account(reader);
}

Result<PartitionReader*> TimeMerge::next() {
  if (PartitionReader* const reader = std::exchange(current_, nullptr)) {
    const bool same_batch = !reader->between_batches();
    TRY_ASSIGN(const bool got, reader->next());
    if (got && same_batch && (heads_.empty() || heads_.top() > Head{reader->time(), reader}))
      return current_ = reader;
    enqueue(*reader, got);
  }
  for (PartitionReader* reader : unopened_)
    reader->expect(Access::kMerged);
  for (PartitionReader* reader : std::exchange(unopened_, {})) {
    TRY(reader->open(reader->start, Access::kMerged, open_max_));
    TRY(advance(*reader));
  }
  while (!heads_.empty()) {
    const Head head = heads_.top();
    heads_.pop();
    if (head.reader->is_open()) return current_ = head.reader;
    // It queues again, because the record may have been deleted while the reader was closed.
    TRY(head.reader->open(head.record.offset, Access::kMerged, open_max_));
    TRY(advance(*head.reader));
  }
  return nullptr;
}

}  // namespace spool

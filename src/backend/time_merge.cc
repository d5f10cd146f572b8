#include "backend/time_merge.h"

#include <algorithm>
#include <sys/resource.h>
#include <utility>

namespace spool {
namespace {

constexpr std::size_t kMergeOpenMax = 4096;

/// The memory for open readers, or that for detached ones. It grows up to 1,000 readers, which
/// would otherwise read each batch many times.
std::size_t merge_bytes(std::size_t readers) {
  return std::clamp(readers * (std::size_t{48} << 10), std::size_t{12} << 20,
                    std::size_t{48} << 20);
}

std::size_t merge_open_max(std::size_t readers) {
  rlimit files{};
  std::size_t most = std::min(kMergeOpenMax, readers);
  // A reader may have two files open: the second one looks ahead for transaction markers.
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0)
    most = std::min<std::size_t>(most, files.rlim_cur / 3);
  return std::max<std::size_t>(most, 1);
}

}  // namespace

TimeMerge::TimeMerge(std::vector<PartitionReader*> readers, Matches matches, Ties ties)
    : unopened_(std::move(readers)),
      matches_(std::move(matches)),
      ties_(ties),
      open_max_(merge_open_max(unopened_.size())),
      open_bytes_max_(merge_bytes(unopened_.size())),
      detached_bytes_(open_bytes_max_ / std::max<std::size_t>(unopened_.size(), 1)) {}

/// Records what the reader holds now, and detaches the others that exceed the limits.
void TimeMerge::account(PartitionReader& reader) {
  const auto forget = [this](const PartitionReader* known) {
    const auto place = places_.extract(known);
    if (!place) return;
    open_bytes_ -= place.mapped()->bytes;
    open_.erase(place.mapped());
  };
  forget(&reader);
  const std::size_t bytes = reader.is_open() ? reader.fetcher->reclaimable_bytes() : 0;
  if (bytes == 0) return;
  open_bytes_ += bytes;
  while (!open_.empty() && (open_.size() >= open_max_ || open_bytes_ > open_bytes_max_)) {
    open_.front().reader->detach(detached_bytes_, open_max_);
    forget(open_.front().reader);
  }
  places_[&reader] = open_.insert(open_.end(), {&reader, bytes});
}

Result<bool> TimeMerge::advance(PartitionReader& reader) {
  const bool new_batch = reader.between_batches();
  TRY_ASSIGN(const bool got, reader.next());
  if (!got) reader.close();
  if (!got || new_batch) account(reader);
  return got;
}

/// Moves the first reader to its next record, and down the heap: half the work of a pop and a push.
Result<void> TimeMerge::advance_first() {
  PartitionReader& reader = *heads_.front().reader;
  TRY_ASSIGN(const bool got, advance(reader));
  const Head head = got ? head_of(reader) : heads_.back();
  if (!got) heads_.pop_back();
  std::size_t at = 0;
  for (std::size_t child = 1; child < heads_.size(); child = 2 * at + 1) {
    if (child + 1 < heads_.size()) child += heads_[child] > heads_[child + 1] ? 1U : 0U;
    if (heads_[child] > head) break;
    heads_[std::exchange(at, child)] = heads_[child];
  }
  if (!heads_.empty()) heads_[at] = head;
  return {};
}

Result<PartitionReader*> TimeMerge::next() {
  if (!heads_.empty()) TRY(advance_first());
  for (PartitionReader* reader : unopened_)
    reader->expect(Access::kMerged);
  for (PartitionReader* reader : std::exchange(unopened_, {})) {
    TRY(reader->open(reader->start, Access::kMerged, open_max_));
    TRY_ASSIGN(const bool got, advance(*reader));
    if (!got) continue;
    heads_.push_back(head_of(*reader));
    std::ranges::push_heap(heads_, std::greater<>());
  }
  while (!heads_.empty()) {
    const Head& head = heads_.front();
    if (head.reader->is_open()) return head.reader;
    // It queues again, because the record may have been deleted while the reader was closed.
    TRY(head.reader->open(head.record.offset, Access::kMerged, open_max_));
    TRY(advance_first());
  }
  return nullptr;
}

}  // namespace spool

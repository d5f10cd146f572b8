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

/// Other partitions take their turns before the record is used. A processor foresees the reads of
/// only a few of them.
void prefetch_value_and_next(const RecordView& record) {
  if (!record.value) return;
  const auto value = reinterpret_cast<std::uintptr_t>(record.value->data());
  for (const std::size_t ahead : {std::size_t{64}, record.value->size(), record.value->size() + 64})
    __builtin_prefetch(reinterpret_cast<const void*>(value + ahead));
}

}  // namespace

TimeMerge::TimeMerge(const std::vector<PartitionReader*>& readers, Order order, Access access)
    : unread_(readers.begin(), readers.end()),
      access_(access),
      order_(std::move(order)),
      open_max_(merge_open_max(readers.size())),
      open_bytes_max_(merge_bytes(readers.size())),
      detached_bytes_(open_bytes_max_ / std::max<std::size_t>(readers.size(), 1)) {}

void TimeMerge::forget(const PartitionReader* reader) {
  const auto place = places_.extract(reader);
  if (!place) return;
  open_bytes_ -= place.mapped()->bytes;
  open_.erase(place.mapped());
}

/// Records what the reader holds now, and detaches the others that exceed the limits.
void TimeMerge::account(PartitionReader& reader) {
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
  last_read_ = &reader;
  TRY_ASSIGN(const bool got, reader.next());
  if (got) {
    if (new_batch) account(reader);
    prefetch_value_and_next(reader.record());
    return true;
  }
  forget(&reader);
  if (access_ == Access::kBacklog && !reader.finished) {
    awaited_ = &reader;
    state_ = State::kCollecting;
  } else {
    reader.close();
  }
  return false;
}

Result<void> TimeMerge::open(PartitionReader& reader, Offset from) {
  last_read_ = &reader;
  return reader.open(from, access_, open_max_);
}

/// Moves the first reader to its next record, and down the heap: half the work of a pop and a push.
Result<void> TimeMerge::advance_first() {
  PartitionReader& reader = *heads_.front().reader;
  TRY_ASSIGN(const bool got, advance(reader));
  if (state_ == State::kReturned) state_ = State::kReady;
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

/// Lets the partitions of a cluster share their first requests.
Result<void> TimeMerge::announce() {
  state_ = State::kCollecting;
  for (PartitionReader* reader : unread_) {
    if (access_ != Access::kBacklog) {
      reader->expect(access_);
    } else if (reader->fetcher->on_cluster()) {
      // It may be closed before its first record, which only ends the fetches of an open reader.
      TRY(open(*reader, start_of(*reader)));
    }
  }
  return {};
}

/// Reads a record of each reader that lacks one, unless it has to wait for one of them.
Result<void> TimeMerge::collect_heads() {
  while (awaited_ != nullptr || !unread_.empty()) {
    PartitionReader* reader = std::exchange(awaited_, nullptr);
    if (reader == nullptr) {
      reader = unread_.front();
      unread_.pop_front();
      if (access_ != Access::kBacklog || !reader->is_open()) TRY(open(*reader, start_of(*reader)));
    }
    TRY_ASSIGN(const bool got, advance(*reader));
    if (got) heads_.push_back(head_of(*reader));
    if (awaited_ != nullptr) return {};
  }
  std::ranges::make_heap(heads_, std::greater<>());
  state_ = State::kReady;
  return {};
}

Result<PartitionReader*> TimeMerge::next() {
  if (state_ == State::kReturned) {
    TRY(advance_first());
  } else {
    if (state_ == State::kNew) TRY(announce());
    if (state_ == State::kCollecting) TRY(collect_heads());
  }
  while (awaited_ == nullptr && !heads_.empty()) {
    const Head& head = heads_.front();
    state_ = head.reader->is_open() ? State::kReturned : State::kReady;
    if (state_ == State::kReturned) return head.reader;
    // It queues again, because the record may have been deleted while the reader was closed.
    TRY(open(*head.reader, head.record.offset));
    TRY(advance_first());
  }
  return nullptr;
}

void TimeMerge::remove(PartitionReader& reader) {
  forget(&reader);
  std::erase(unread_, &reader);
  if (awaited_ == &reader) awaited_ = nullptr;
  reader.close();
  const auto head = std::ranges::find(heads_, &reader, &Head::reader);
  if (head == heads_.end()) return;
  if (head == heads_.begin() && state_ == State::kReturned) {
    state_ = State::kReady;
  } else {
    reader.rewind(head->record.offset);
  }
  heads_.erase(head);
}

}  // namespace spool

#include "backend/time_merge.h"

#include <algorithm>
#include <sys/resource.h>
#include <utility>

#include "backend/signals.h"
#include "log/nth_newest.h"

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

/// Lowers a reader's start to its first record that is not older than `oldest`.
class StartFinder final : public RecordTimes {
 public:
  StartFinder(PartitionReader& reader, RecordTime oldest) : reader_(reader), oldest_(oldest) {}
  void offer(const RecordTime& r) override {
    if (r >= oldest_) reader_.start = std::min(reader_.start, r.offset);
  }
  [[nodiscard]] bool wants(TimestampMs time) const override { return time >= oldest_.timestamp; }

 private:
  PartitionReader& reader_;
  const RecordTime oldest_;
};

}  // namespace

TimeMerge::TimeMerge(std::vector<PartitionReader*> readers, std::optional<RecordTime> oldest)
    : unopened_(std::move(readers)), oldest_(oldest), open_max_(merge_open_max(unopened_.size())) {}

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
  for (;;) {
    TRY_ASSIGN(const bool got, reader.next());
    if (!got) {
      reader.close();
      break;
    }
    if (!oldest_ || reader.time() >= *oldest_) {
      heads_.push({reader.time(), &reader});
      break;
    }
    if (pending_signal() != 0) return fail(Errc::kCancelled, "cancelled");
  }
  account(reader);
  return {};
}

Result<PartitionReader*> TimeMerge::next() {
  for (PartitionReader* reader : unopened_)
    reader->expect(Access::kMerged);
  for (PartitionReader* reader : std::exchange(unopened_, {})) {
    TRY(reader->open(reader->start, Access::kMerged, open_max_));
    TRY(advance(*reader));
  }
  if (current_ != nullptr) TRY(advance(*std::exchange(current_, nullptr)));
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

Result<std::optional<RecordTime>> start_at_newest(const std::vector<PartitionReader*>& readers,
                                                  std::int64_t count) {
  std::optional<RecordTime> oldest;
  std::int64_t offsets = 0;
  for (PartitionReader* reader : readers) {
    reader->start = reader->fetcher->last_stable;
    offsets += reader->start - reader->fetcher->log_start;
  }
  if (count == 0) return oldest;
  const auto expect = [&] {
    for (PartitionReader* reader : readers)
      reader->fetcher->expect_scan(count);
  };
  const auto scan = [&](RecordTimes& times) -> Result<void> {
    expect();
    for (PartitionReader* reader : readers)
      TRY(reader->fetcher->scan_newest(count, times));
    return {};
  };
  for (bool again = offsets > count; std::exchange(again, false);) {
    TRY_ASSIGN(oldest, nth_newest(scan, count));
    if (!oldest) break;
    for (PartitionReader* reader : readers) {
      TRY_ASSIGN(const bool wider, reader->fetcher->widen_scan(*oldest));
      again = again || wider;
    }
  }
  if (oldest) expect();
  for (PartitionReader* reader : readers) {
    if (oldest) {
      StartFinder finder(*reader, *oldest);
      TRY(reader->fetcher->scan_newest(count, finder));
    } else {
      reader->start = reader->fetcher->log_start;
    }
  }
  return oldest;
}

}  // namespace spool

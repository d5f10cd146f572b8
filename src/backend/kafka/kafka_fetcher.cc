#include "backend/kafka/kafka_fetcher.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/signals.h"

namespace spool {
namespace {

constexpr std::size_t kFetchedBatchMax = std::size_t{1} << 30;
/// A new leader may not know for this long how far its log reaches.
constexpr std::int64_t kShortLogMs = 30'000;
/// How far -n searches back in a partition for records that are out of timestamp order.
constexpr std::int64_t kWidenMax = 100'000;
constexpr std::size_t kScanPeers = 16;
/// The first step back takes at most so many more offsets than records, for transaction markers.
constexpr std::int64_t kScanSlackMax = 1000;
constexpr std::size_t kScannedTimesMax = 512;

}  // namespace

KafkaReads::KafkaReads(KafkaBackend& given_backend, const ConsumerOptions& given_options)
    : backend(given_backend),
      options(given_options),
      watch(backend.options(), backend.capabilities().native()) {}

void KafkaReads::forget(const std::string& topic) {
  watch.remove(topic);
  backend.forget_topic(topic);
}

/// The first offset of a record that is newer than the given one.
Result<Offset> KafkaReads::first_newer(KafkaFetcher& fetcher, const RecordTime& than) {
  if (!first_newer_.contains(fetcher.at)) {
    // Among records of the same time, those of the higher partition count as newer.
    const std::int64_t time = std::clamp<std::int64_t>(than.timestamp.value(), 0, INT64_MAX - 1);
    std::map<std::int64_t, std::vector<TopicPartition>> by_time;
    for (const KafkaFetcher* f : scanned_)
      if (f->at.topic == fetcher.at.topic)
        by_time[time + (f->at.partition > than.partition ? 0 : 1)].push_back(f->at);
    for (const auto& [when, partitions] : by_time) {
      TRY_ASSIGN(auto found, backend.list_offsets(partitions, when, options.read_committed));
      first_newer_.merge(found);
    }
  }
  return first_newer_.extract(fetcher.at).mapped();
}

void KafkaFetcher::park() {
  if (records_ && !records_->ok()) return;
  records_.reset();
  if (scratch_.capacity() > shared_.spare_scratch_.capacity())
    std::swap(scratch_, shared_.spare_scratch_);
  scratch_.shrink(0);
}

void KafkaFetcher::close() {
  until_ = kNoLimit;
  records_.reset();
  short_since_ms_.reset();
  scratch_.shrink(0);
}

void KafkaFetcher::set_range(Offset from, Offset until) {
  position_ = from;
  until_ = until;
  fetched_ = std::min(from, high_watermark);  // a broker rejects an offset beyond its log
}

void KafkaFetcher::note_empty_tail(Offset end) {
  empty_tail_start_ = fetched_;
  if (std::exchange(empty_tail_end_, end) == end) return;
  // Not the consumer's notice, which a reader of state turns off.
  if (const auto& tell = shared_.backend.options().tell)
    tell(fmt::format(
        "{}: the broker returns no records for offsets {} to {}; the topic is compacted, "
        "so they are taken to be removed",
        name(), fetched_.value(), end.value() - 1));
}

bool KafkaFetcher::in_empty_tail(Offset end) const {
  return fetched_ >= empty_tail_start_ && fetched_ < empty_tail_end_ &&
         std::min({end, until_, last_stable}) <= empty_tail_end_;
}

Error KafkaFetcher::interrupted() const {
  if (pending_signal() != 0) return {Errc::kCancelled, 0, "cancelled"};
  return {Errc::kTimeout, 0,
          fmt::format("{}: the cluster returned no records for {} ms", name(),
                      shared_.options.timeout_ms.value_or(0))};
}

Result<void> KafkaFetcher::check_short_log() {
  if (!short_since_ms_) short_since_ms_ = steady_ms();
  if (steady_ms() - *short_since_ms_ < kShortLogMs) return {};
  return fail(Errc::kOutOfRange,
              fmt::format("{}: offset {} disappeared while reading", name(), fetched_.value()));
}

Result<void> KafkaFetcher::skip_deleted(Offset end) {
  if (shared_.watch.deleted(0).contains(at.topic)) return fail(topic_deleted(at.topic));
  TRY_ASSIGN(const auto starts, shared_.backend.list_offsets({at}, remote::kAtStart, false));
  if (starts.at(at) <= fetched_) {
    wait_for({}, kFetchTickMs);
    return pending_signal() != 0 ? fail(interrupted()) : check_short_log();
  }
  TRY(shared_.options.overtaken(name(), fetched_, std::min(starts.at(at), end)));
  fetched_ = starts.at(at);
  return {};
}

Result<Fetcher::Batch> KafkaFetcher::next(Offset end) {
  while (!records_ || records_->ok()) {
    TRY_ASSIGN(const auto batch, next_batch(end));
    if (!batch) {
      const bool pending = position_ < std::min(end, last_stable) && !in_empty_tail(end);
      return Batch{pending ? Status::kPending : Status::kEnd};
    }
    short_since_ms_.reset();
    if (batch->header.next_offset() > empty_tail_start_) empty_tail_start_ = kNoLimit;
    header_ = batch->header;
    if (scratch_.capacity() == 0) std::swap(scratch_, shared_.spare_scratch_);
    auto opened = open_records(*batch, shared_.decompressor_, kFetchedBatchMax, scratch_);
    if (!opened)
      return fail(opened.error().code,
                  fmt::format("{}: cannot read the batch at offset {}: {}", name(),
                              header_.base_offset.value(), opened.error().message()));
    records_ = std::move(*opened);
    const Offset from = std::exchange(position_, std::max(position_, header_.next_offset()));
    while (const RecordView* const record = records_->next())
      if (record->offset >= from) return Batch{Status::kRecords, &header_, record, &*records_};
  }
  position_ = header_.base_offset;
  return fail(Errc::kCorrupt,
              fmt::format("{}: the batch of offsets {} to {} is malformed", name(),
                          header_.base_offset.value(), header_.last_offset().value()));
}

/// Offers the records of [from, to) and returns their number.
Result<std::int64_t> KafkaFetcher::scan(Offset from, Offset to, RecordTimes& times) {
  std::int64_t count = 0;
  if (from >= to) return count;
  expect(from, to, Access::kScan);
  TRY(seek(from, Access::kScan, kScanPeers));
  while (position_ < to) {
    TRY_ASSIGN(const Batch batch, next(to));
    if (batch.status == Status::kEnd) break;
    for (const RecordView* r = batch.first; r != nullptr && r->offset < to;
         r = batch.rest->next()) {
      const RecordTime time{r->timestamp, at.partition, r->offset};
      if (times.wants(r->timestamp)) times.offer(time);
      if (scanned_times_ && scanned_times_->size() >= kScannedTimesMax) scanned_times_.reset();
      if (scanned_times_) scanned_times_->push_back(time);
      ++count;
    }
  }
  close();
  return count;
}

Offset KafkaFetcher::first_scan_start(std::int64_t count) const {
  count = std::min(count, last_stable - log_start);
  return std::max(log_start, last_stable - (count + std::min(count, kScanSlackMax)));
}

void KafkaFetcher::expect_scan(std::int64_t count) {
  const Offset from = scan_start_.value_or(first_scan_start(count));
  if (!scanned_times_ && from < last_stable) expect(from, last_stable, Access::kScan);
}

/// A broker's time index cannot be searched backwards, so this scans the last `count` records.
Result<void> KafkaFetcher::scan_newest(std::int64_t count, RecordTimes& times) {
  if (scanned_times_) {
    for (const RecordTime& time : *scanned_times_)
      if (times.wants(time.timestamp)) times.offer(time);
    return {};
  }
  scanned_times_.emplace();
  if (scan_start_) {
    TRY(scan(*scan_start_, last_stable, times));
    return {};
  }
  scan_start_ = last_stable;
  // Offsets may have gaps, so it may take several steps back.
  for (std::int64_t step = last_stable - first_scan_start(count);
       count > 0 && *scan_start_ > log_start; step *= 2) {
    const Offset to = *scan_start_;
    scan_start_ = to - std::min(step, to - log_start);
    TRY_ASSIGN(const std::int64_t found, scan(*scan_start_, to, times));
    count -= found;
  }
  if (*scan_start_ > log_start) shared_.scanned_.insert(this);
  return {};
}

Result<bool> KafkaFetcher::widen_scan(const RecordTime& oldest) {
  if (!shared_.scanned_.contains(this)) return false;
  TRY_ASSIGN(const Offset first, shared_.first_newer(*this, oldest));
  shared_.scanned_.erase(this);
  if (first >= *scan_start_) return false;
  scan_start_ = std::max(first, *scan_start_ - kWidenMax);
  scanned_times_.reset();
  return true;
}

}  // namespace spool

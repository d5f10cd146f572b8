#include "backend/kafka/kafka_fetcher.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/signals.h"
#include "client/cluster/open_transactions.h"

namespace spool {
namespace {

constexpr std::size_t kFetchedBatchMax = std::size_t{1} << 30;
/// A new leader may not know for this long how far its log reaches.
constexpr std::int64_t kShortLogMs = 30'000;
constexpr std::int64_t kShortLogWarningMs = 5000;
/// A run waits so long for a response, because an empty one ends the threads that take runs.
constexpr std::int64_t kRunWaitMs = 20;
constexpr std::size_t kScanPeers = 16;
constexpr std::int64_t kRereadOffsetsMax = 10'000;
constexpr const char* kLostRecordsHint =
    "after a restore, check what was made from the lost records, and restart this command";

}  // namespace

KafkaReads::KafkaReads(KafkaBackend& given_backend, const ConsumerOptions& given_options)
    : backend(given_backend),
      options(given_options),
      watch(backend.options(), backend.capabilities().native()) {}

void KafkaReads::forget(const std::string& topic) {
  watch.remove(topic);
  backend.forget_topic(topic);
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
  held_.reset();
  records_.reset();
  short_since_ms_.reset();
  scratch_.shrink(0);
}

void KafkaFetcher::set_range(Offset from, Offset until) {
  // A replay has just compared the record before its start.
  if (last_read_ && (from <= last_read_->offset || from - position_ > kRereadOffsetsMax))
    last_read_.reset();
  position_ = delivered_to_ = from;
  until_ = until;
  rereading_ = false;
  fetched_ = std::min(from, high_watermark);  // a broker rejects an offset beyond its log
}

void KafkaFetcher::note_empty_tail(Offset end) {
  empty_tail_start_ = fetched_;
  if (std::exchange(empty_tail_end_, end) == end) return;
  // Not the consumer's reporter, which a reader of state turns off.
  shared_.backend.options().reporter.event(
      fmt::format("{}: the broker returns no records for offsets {} to {}; assuming that "
                  "compaction removed them",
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

bool KafkaFetcher::short_log_warning_due() const {
  return rereading_ && short_since_ms_ && warned_at_ != position_ &&
         steady_ms() - *short_since_ms_ >= kShortLogWarningMs;
}

void KafkaFetcher::warn_of_short_log() {
  if (!short_log_warning_due()) return;
  warned_at_ = position_;
  shared_.options.reporter.warning(
      fmt::format("{}: position {} is beyond the end of the log, which may have been restored or "
                  "truncated",
                  name(), position_.value()),
      {kLostRecordsHint});
}

Result<void> KafkaFetcher::check_short_log() {
  if (!short_since_ms_) short_since_ms_ = steady_ms();
  warn_of_short_log();
  if (steady_ms() - *short_since_ms_ < kShortLogMs) return {};
  return fail(Errc::kOutOfRange,
              fmt::format("{}: offset {} disappeared while reading", name(), fetched_.value()),
              {kLostRecordsHint});
}

Result<void> KafkaFetcher::skip_deleted(Offset end) {
  if (shared_.watch.deleted(0).contains(at.topic)) return fail(topic_deleted(at.topic));
  TRY_ASSIGN(const auto starts, shared_.backend.list_offsets({at}, remote::kAtStart, false));
  if (last_read_ && last_read_->offset < starts.at(at)) {
    last_read_.reset();
    if (std::exchange(rereading_, false)) {
      fetched_ = position_;
      return {};
    }
  }
  if (starts.at(at) <= fetched_) {
    if (last_read_) fetched_ = last_read_->offset;
    rereading_ = last_read_.has_value();
    wait_for({}, kFetchTickMs);
    return pending_signal() != 0 ? fail(interrupted()) : check_short_log();
  }
  TRY(shared_.options.overtaken(name(), fetched_, std::min(starts.at(at), end)));
  fetched_ = starts.at(at);
  return {};
}

void KafkaFetcher::note_read(const RecordView& record) {
  if (rereading_ || (!shared_.options.follow && !shared_.options.resumable)) return;
  last_read_ = Witness{record.offset, source_checksum(record)};
  last_read_batch_ = header_;
}

bool KafkaFetcher::begin_reread() {
  // Once for each position, or connections that last for one response would allow no progress.
  if (!last_read_ || rereading_ || std::exchange(reread_at_, position_) == position_) return false;
  fetched_ = last_read_->offset;
  rereading_ = true;
  shared_.backend.fetcher_reconnected = true;
  return true;
}

/// After Errc::kOutOfRange a replay starts over, so that is only for what its checks will find too.
Error KafkaFetcher::lost_record(Errc code, Offset offset) const {
  return Error{code, 0,
               fmt::format("{} has lost records: it was restored or truncated, and offset {} no "
                           "longer has the record that was read",
                           name(), offset.value())}
      .with_hint(kLostRecordsHint);
}

Result<void> KafkaFetcher::check_compacted(Offset offset, const BatchHeader& read,
                                           const BatchHeader& found) {
  if (!shared_.backend.may_compact(at.topic)) return fail(lost_record(Errc::kOutOfRange, offset));
  if (found.base_offset <= offset) {
    if (found.count > 0 && found.max_timestamp > read.max_timestamp)
      return fail(lost_record(Errc::kConflict, offset));
    if (found.next_offset() == read.next_offset()) return {};
  }
  shared_.options.reporter.warning(
      fmt::format("{}: the record that was read at offset {} is gone after a reconnect", name(),
                  offset.value()),
      {"compaction may have removed it, but if the topic was restored, records were skipped"});
  return {};
}

Result<void> KafkaFetcher::check_reread(const BatchView& batch) {
  if (!last_read_) return {};
  const BatchHeader& h = batch.header;
  if (const Offset offset = last_read_->offset; rereading_ && h.next_offset() > offset) {
    rereading_ = false;
    std::optional<std::uint64_t> now;
    TRY(with_record(batch, offset, [&](const RecordView& r) { now = source_checksum(r); }));
    if (!now) TRY(check_compacted(offset, last_read_batch_, h));
    if (now && *now != last_read_->value) return fail(lost_record(Errc::kOutOfRange, offset));
  }
  // Records have taken the offsets of markers or of an aborted transaction.
  const Offset unseen = std::max(h.base_offset, delivered_to_);
  if (h.count > 0 && unseen < std::min(h.next_offset(), position_))
    return fail(Errc::kConflict,
                fmt::format("{} has lost records: it was restored or truncated, and those that "
                            "it now has from offset {} on were not read",
                            name(), unseen.value()),
                {kLostRecordsHint});
  return {};
}

Result<Fetcher::Batch> KafkaFetcher::next(Offset end) {
  while (!records_ || records_->ok()) {
    TRY_ASSIGN(const auto batch, held_ ? *std::exchange(held_, std::nullopt) : next_batch(end));
    if (!batch) {
      // The log may end just before the record to compare, so that fetches succeed.
      warn_of_short_log();
      const bool pending = position_ < std::min(end, last_stable) && !in_empty_tail(end);
      return Batch{pending ? Status::kPending : Status::kEnd};
    }
    short_since_ms_.reset();
    TRY(check_reread(*batch));
    if (batch->header.next_offset() > empty_tail_start_) empty_tail_start_ = kNoLimit;
    header_ = batch->header;
    delivered_to_ = std::max(delivered_to_, header_.next_offset());
    if (scratch_.capacity() == 0) std::swap(scratch_, shared_.spare_scratch_);
    auto opened = open_records(*batch, shared_.decompressor_, kFetchedBatchMax, scratch_);
    if (!opened)
      return fail(opened.error().code,
                  fmt::format("{}: cannot read the batch at offset {}: {}", name(),
                              header_.base_offset.value(), opened.error().message()));
    records_ = std::move(*opened);
    const Offset from = std::exchange(position_, std::max(position_, header_.next_offset()));
    while (const RecordView* const record = records_->next()) {
      if (record->offset < from) continue;
      note_read(*record);
      return Batch{Status::kRecords, &header_, record, &*records_};
    }
  }
  position_ = header_.base_offset;
  return fail(Errc::kCorrupt,
              fmt::format("{}: the batch of offsets {} to {} is malformed", name(),
                          header_.base_offset.value(), header_.last_offset().value()));
}

Result<void> KafkaFetcher::next_run(Offset end, BatchRun& run) {
  // These need note_read() for a record of each batch.
  if (shared_.options.follow || shared_.options.resumable) return {};
  if (records_ && (records_->next() != nullptr || !records_->ok())) return {};
  const std::int64_t deadline = steady_ms() + kRunWaitMs;
  while (!held_ && !run.full() && position_ < end) {
    MaybeBatch batch = next_batch(end);
    if (batch && !*batch) {
      const std::int64_t ms = deadline - steady_ms();
      if (!run.batches.empty() || position_ >= end || ms <= 0 || !await_response(ms)) break;
    } else if (batch && BatchRun::admits((*batch)->header, position_, end)) {
      short_since_ms_.reset();
      position_ = delivered_to_ = (*batch)->header.next_offset();
      if (position_ > empty_tail_start_) empty_tail_start_ = kNoLimit;
      run.add((*batch)->header, true);
      run.bytes.append((*batch)->bytes);
    } else {
      held_.emplace(std::move(batch));
    }
  }
  return {};
}

Result<void> KafkaFetcher::scan(Offset from, Offset to, RecordTimes& times) {
  if (from >= to) return {};
  scanned_ = true;
  expect(from, to, Access::kScan);
  TRY(seek(from, Access::kScan, kScanPeers));
  while (position_ < to) {
    TRY_ASSIGN(const Batch batch, next(to));
    if (batch.status == Status::kEnd) break;
    for (const RecordView* r = batch.first; r != nullptr && r->offset < to; r = batch.rest->next())
      if (times.wants(r->timestamp)) times.offer({r->timestamp, at.partition, r->offset});
  }
  close();
  return {};
}

/// A broker's time index cannot be searched backwards. Offsets may have gaps, so it may take
/// several steps back to find a record.
Result<void> KafkaFetcher::scan_newest(RecordTimes& times) {
  std::int64_t step = 2;  // a record and a transaction marker
  for (Offset to = last_stable; to > log_start; step *= 2) {
    const Offset from = to - std::min(step, to - log_start);
    NewestRecords newest(1);
    TRY(scan(from, std::exchange(to, from), newest));
    if (const auto found = newest.take(); !found.empty()) {
      times.offer(found.front());
      break;
    }
  }
  return {};
}

Result<std::vector<client::OpenTransaction>> KafkaFetcher::open_transactions() {
  KafkaBackend& backend = shared_.backend;
  backend.limit_native(shared_.options.timeout_ms, backend.options().reach_ms);
  TRY_ASSIGN(auto topic, backend.native_topic(at.topic));
  return remote::open_transactions(topic, {at.partition});
}

}  // namespace spool

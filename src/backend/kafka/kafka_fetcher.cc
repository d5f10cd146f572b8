#include "backend/kafka/kafka_fetcher.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/signals.h"

namespace spool {
namespace {

constexpr std::size_t kCollectedBatchBytes = std::size_t{32} << 10;
/// No more is taken from librdkafka's shared queue while a partition has this much waiting.
constexpr std::size_t kBacklogBytes = std::size_t{256} << 10;
/// A partition whose backlog has not moved for this long makes way for the others.
constexpr std::int64_t kBacklogStallMs = 200;
// Roughly when librdkafka's queue counts as full, and for how long it then stops fetching.
constexpr std::size_t kQueueFullBytes = std::size_t{8} << 20;
constexpr std::size_t kMessageOverhead = 128;
constexpr int kQueueBackoffMs = 25;
constexpr std::size_t kFetchedBatchMax = std::size_t{1} << 30;
/// Enough for a few records, which may be all that the command wants.
constexpr std::int32_t kFirstFetchBytes = std::int32_t{64} << 10;
constexpr int kFetchTickMs = 100;
/// A new leader may not know for this long how far its log reaches.
constexpr std::int64_t kShortLogMs = 30'000;
/// How long librdkafka may return none of the records that exist before the cause is looked for.
constexpr std::int64_t kProbeMs = 5000;
/// How far -n searches back in a partition for records that are out of timestamp order.
constexpr std::int64_t kWidenMax = 100'000;
constexpr std::size_t kScanPeers = 16;
/// The first step back takes at most so many more offsets than records, for transaction markers.
constexpr std::int64_t kScanSlackMax = 1000;
constexpr std::size_t kScannedTimesMax = 512;
// fetch.wait.max.ms. A partition's first fetch waits for the broker's answer to the one before.
constexpr int kFollowWaitMs = 500;
constexpr int kBoundedWaitMs = 20;
constexpr int kScanWaitMs = 1;

/// A new librdkafka instance would get the same answer, and wait in silence for metadata.
bool is_final(const Error& error) {
  return error.code == Errc::kDenied || error.code == Errc::kLoginRefused ||
         error.code == Errc::kDeleted;
}

}  // namespace

KafkaReads::KafkaReads(KafkaBackend& backend, const ConsumerOptions& options)
    : watch(backend.options(), backend.capabilities().native()),
      backend_(backend),
      options_(options),
      fast_path_(backend.choice(ClientRole::kFetch).client == ClientKind::kNative) {}

Result<remote::Reader*> KafkaReads::open(std::unique_ptr<remote::Reader>& reader, std::size_t peers,
                                         int wait_ms) {
  if (!reader) {
    remote::Reader::Options how{backend_.options(), options_.read_committed, peers, wait_ms};
    if (options_.group)  // -g replaces it without a warning
      std::erase_if(how.client.settings.properties,
                    [](const auto& p) { return p.first == "group.id"; });
    TRY_ASSIGN(reader, remote::Reader::open(std::move(how)));
    view_.emplace(reader->client().rd());
    if (in_turns_) reader->client().note_reached();
  }
  return reader.get();
}

Result<remote::Reader*> KafkaReads::shared_reader() {
  return open(shared_, 1, options_.follow ? kFollowWaitMs : kBoundedWaitMs);
}

void KafkaReads::forget(const std::string& topic) {
  watch.remove(topic);
  backend_.forget_topic(topic);
  std::erase_if(known_topics_, [&](const auto& known) { return known.first == topic; });
  if (!shared_ || !caches_topic_ids(shared_->client())) return;
  for (const auto& [number, f] : open_) {
    if (f->reader_ != nullptr) f->stop_fetching();
    f->ready = true;
  }
  throttled_.reset();
  merged_.reset();
  shared_.reset();
}

void KafkaReads::seal() {
  if (builder_.empty()) return;
  const MutableBytes batch = *builder_.seal(Codec::kNone, nullptr);
  place_batch(batch, building_->fetched_ - builder_.count(), Epoch(-1));
  if (append_time_) set_append_time(batch, *append_time_);
  building_->enqueue(batch);
  builder_.reset();
}

/// May run inside a librdkafka callback, so it must not call anything that waits.
void KafkaReads::receive(KafkaFetcher& f, const rd_kafka_message_t& message) {
  using remote::Arrival;
  if (f.error_) return;
  f.ready = true;
  const Offset offset(message.offset);
  const Arrival arrival = remote::arrival_of(message);
  f.at_eof_ = arrival == Arrival::kEnd;
  if (arrival != Arrival::kRecord) {
    seal();
    if (arrival == Arrival::kEnd) f.fetched_ = std::max(f.fetched_, offset);
    if (arrival == Arrival::kGone) f.error_ = Error{Errc::kOutOfRange, 0, {}};
    if (arrival == Arrival::kProblem)
      f.error_ = remote::problem_of(f.reader_->client().rd(), message);
    return;
  }
  if (offset < f.fetched_) return;
  const RecordView& record = view_->of(message, options_.record_headers);
  const auto append_time = view_->append_time() ? std::optional(record.timestamp) : std::nullopt;
  if (building_ != &f || offset != f.fetched_ || append_time != append_time_ ||
      builder_.size() >= kCollectedBatchBytes)
    seal();
  building_ = &f;
  append_time_ = append_time;
  builder_.add(record.timestamp, record.key, record.value, *record.headers);
  f.fetched_ = offset + 1;
}

/// Whether more may be taken from the shared queue. A partition that the caller is not reading,
/// because a command works on it, is stopped rather than left to starve the others.
bool KafkaReads::make_room() {
  const bool starving = std::ranges::any_of(open_, [](const auto& f) { return !f.second->ready; });
  bool room = true;
  for (const auto& [number, f] : open_) {
    if (!f->backlogged()) continue;
    if (f->stalled_since_ms_ == 0) f->stalled_since_ms_ = steady_ms();
    if (!starving || steady_ms() - f->stalled_since_ms_ < kBacklogStallMs) {
      room = false;
      continue;
    }
    f->stop_fetching();
    for (; f->queue_.size() > 1 && f->queued_bytes_ > kBacklogBytes; f->queue_.pop_back()) {
      f->queued_bytes_ -= f->queue_.back().size();
      f->fetched_ = BatchHeader::decode(f->queue_.back().data()).base_offset;
    }
  }
  return room;
}

void KafkaReads::poll_native() {
  backend_.set_native_optional();
  in_turns_->fetches().poll();
  for (const auto& [number, f] : open_)
    if (f->native_ && f->native_->has_news()) f->ready = true;
}

void KafkaReads::leave_fast_path() {
  fast_path_ = false;
  for (const auto& [number, f] : open_)
    f->ready = true;
}

Result<void> KafkaReads::poll() {
  if (in_turns_) poll_native();
  for (const auto& [number, f] : open_)
    if (f->short_since_ms_ >= 0 || f->probe_due()) f->ready = true;
  if (!shared_ || !make_room()) return {};
  shared_->clear_wake();
  auto last = open_.end();
  std::size_t bytes = 0;
  shared_->poll([&](const rd_kafka_message_t& message, int number) {
    if (last == open_.end() || last->first != number) last = open_.find(number);
    if (last != open_.end()) receive(*last->second, message);
    bytes += message.len + kMessageOverhead;
  });
  seal();
  if (bytes > kQueueFullBytes && last != open_.end()) {
    throttled_ = last->second->at;
    wake_ms_ = steady_ms() + kQueueBackoffMs;
  } else if (throttled_ && steady_ms() >= wake_ms_) {
    shared_->wake_broker(*std::exchange(throttled_, std::nullopt), kFetchTickMs);
  }
  auto login = shared_->client().check_login();
  if (!login) on_failure(login.error());
  return login;
}

void KafkaReads::prepare_wait(WaitSet& wait) {
  const bool full =
      std::ranges::any_of(open_, [](const auto& f) { return f.second->backlogged(); });
  if (throttled_ && !full) wait.at_most(wake_ms_ - steady_ms());
  if (shared_ && !full) wait.add(shared_->wake_fd());
  if (in_turns_) wait.at_most(in_turns_->fetches().prepare_wait(wait.fds));
  wait.at_most(full ? kFetchTickMs : kWatchMs);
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
      TRY_ASSIGN(auto found, backend_.list_offsets(partitions, when, options_.read_committed));
      first_newer_.merge(found);
    }
  }
  return first_newer_.extract(fetcher.at).mapped();
}

KafkaFetcher::Client KafkaFetcher::client_for(Access access) const {
  if (access == Access::kStored ||
      (reads_.options_.batch_headers && reads_.backend_.capabilities().native()))
    return Client::kNativeRequired;
  return reads_.fast_path_ ? Client::kNativeOptional : Client::kLibrdkafka;
}

void KafkaFetcher::expect(Offset from, Offset until, Access access) {
  if (native_ && number_ < 0 && from == position_ && until == until_) return;
  close();
  access_ = access;
  client_ = client_for(access);
  position_ = from;
  until_ = until;
  fetched_ = std::min(from, high_watermark);  // a broker rejects an offset beyond its log
  if (client_ == Client::kLibrdkafka || access == Access::kStored) return;
  // Reading finds the error again.
  if (const auto opened = open_native();
      !opened && client_ == Client::kNativeOptional && !is_final(opened.error()))
    reads_.leave_fast_path();
}

Result<void> KafkaFetcher::seek(Offset from, Access access, std::size_t peers) {
  if (access == Access::kStored && native_ && from == fetched_) return {};
  if (number_ >= 0 || from != position_ || access == Access::kStored)
    expect(from, kNoLimit, access);
  access_ = access == Access::kScan ? Access::kMerged : access;
  peers_ = peers;
  fetched_ = std::min(from, high_watermark);
  reads_.open_[number_ = reads_.next_number_++] = this;
  client_ = client_for(access);
  if (client_ != Client::kLibrdkafka) return {};
  native_.reset();
  return start_librdkafka();
}

void KafkaFetcher::park() {
  if (records_ && !records_->ok()) return;
  records_.reset();
  if (scratch_.capacity() > reads_.spare_scratch_.capacity())
    std::swap(scratch_, reads_.spare_scratch_);
  scratch_.shrink(0);
}

void KafkaFetcher::stop_fetching() {
  if (reader_ != nullptr) std::exchange(reader_, nullptr)->stop(at);
  native_.reset();
  error_.reset();
  at_eof_ = false;
  if (reads_.sequential_ != this) return;
  reads_.sequential_ = nullptr;
  for (const auto& [number, f] : reads_.open_)
    f->ready = true;
}

void KafkaFetcher::close() {
  stop_fetching();
  until_ = kNoLimit;
  reads_.open_.erase(std::exchange(number_, -1));
  records_.reset();
  queue_.clear();
  queued_bytes_ = 0;
  short_since_ms_ = -1;
  current_.shrink(0);
  scratch_.shrink(0);
}

void KafkaFetcher::enqueue(Bytes batch) {
  queue_.emplace_back().append(batch);
  queued_bytes_ += batch.size();
  active_ms_ = steady_ms();
}

bool KafkaFetcher::backlogged() const {
  return reader_ != nullptr && queued_bytes_ > kBacklogBytes;
}

Error KafkaFetcher::interrupted() const {
  if (pending_signal() != 0) return {Errc::kCancelled, 0, "cancelled"};
  return {Errc::kTimeout, 0,
          fmt::format("{}: the cluster returned no records for {} ms", name(),
                      reads_.options_.timeout_ms.value_or(0))};
}

Result<void> KafkaFetcher::start_librdkafka() {
  const bool merged = access_ == Access::kMerged;
  TRY_ASSIGN(remote::Reader* const reader,
             merged
                 ? reads_.open(reads_.merged_, peers_, scan_start_ ? kScanWaitMs : kBoundedWaitMs)
                 : reads_.shared_reader());
  if (reads_.known_topics_.emplace(at.topic, reader).second) (void)reads_.watch.deleted(0);
  TRY(reader->start(at, fetched_, number_, merged));
  reader_ = reader;
  active_ms_ = steady_ms();
  return {};
}

bool KafkaFetcher::probe_due() const {
  return reader_ != nullptr && !at_eof_ && fetched_ < last_stable &&
         reads_.backend_.choice(ClientRole::kFetch).client == ClientKind::kNative &&
         steady_ms() >= std::max(active_ms_ + kProbeMs, reads_.next_probe_ms_);
}

/// librdkafka silently retries for ever when the broker's tiered storage is down. One native fetch
/// tells; its other problems are left to librdkafka.
Result<void> KafkaFetcher::probe_store() {
  reads_.backend_.set_native_optional();
  if (const auto topic = reads_.backend_.native_topic(at.topic)) {
    remote::RawBatches probe(*topic, at.partition, fetched_, fetched_ + 1, kFirstFetchBytes, false);
    if (const auto batch = probe.next(); !batch && probe.store_failed()) return fail(batch.error());
  }
  active_ms_ = steady_ms();
  reads_.next_probe_ms_ = active_ms_ + kProbeMs;
  return {};
}

/// In a merge, waits until something is queued or `end` is reached.
Result<void> KafkaFetcher::fetch_librdkafka(Offset end) {
  if (reader_ == nullptr) TRY(start_librdkafka());
  const auto& timeout = reads_.options_.timeout_ms;
  for (const std::int64_t since = steady_ms(); queue_.empty() && !error_ && fetched_ < end;) {
    if (at_eof_ && end != kNoLimit) TRY(check_short_log());
    if (probe_due()) TRY(probe_store());
    if (access_ != Access::kMerged) return {};
    if (pending_signal() != 0 || (timeout && steady_ms() - since > *timeout))
      return fail(interrupted());
    for (int wait_ms = kFetchTickMs; queue_.empty() && fetched_ < end; wait_ms = 0) {
      const auto message = reader_->next_of(at, wait_ms);
      if (message == nullptr) break;
      reads_.receive(*this, *message);
    }
    reads_.seal();
    if (queue_.empty()) reader_->client().take_events();
    TRY(reader_->client().check_login());
    TRY(reads_.watch.check(KafkaReads::kWatchMs));
  }
  return {};
}

void KafkaFetcher::set_patience() {
  if (client_ == Client::kNativeRequired) {
    reads_.backend_.set_native_required(reads_.options_.timeout_ms);
  } else {
    reads_.backend_.set_native_optional();
  }
}

Result<void> KafkaFetcher::open_native() {
  using remote::Reading;
  set_patience();
  TRY_ASSIGN(const remote::RawTopic topic, reads_.backend_.native_topic(at.topic));
  if (topic_id_ && topic.id() != topic_id_) return fail(topic_deleted(at.topic));
  const Reading reading = access_ == Access::kInterleaved ? Reading::kInTurns
                          : access_ == Access::kMerged    ? Reading::kBeside
                                                          : Reading::kInOrder;
  if (reading == Reading::kInTurns) reads_.in_turns_ = *reads_.backend_.session();
  native_.emplace(topic, at.partition, fetched_,
                  reading == Reading::kInTurns ? until_ : std::min(until_, last_stable),
                  reads_.options_.few_records ? kFirstFetchBytes : remote::RawBatches::kBytes,
                  reads_.options_.read_committed, reading);
  if (client_ == Client::kNativeOptional) native_->distrust_gaps();
  return {};
}

bool KafkaFetcher::must_wait() const {
  return access_ == Access::kSequential && reads_.sequential_ != nullptr &&
         reads_.sequential_ != this;
}

KafkaFetcher::MaybeBatch KafkaFetcher::fetch_native() {
  if (access_ == Access::kSequential) reads_.sequential_ = this;
  if (!native_) TRY(open_native());
  set_patience();
  TRY_ASSIGN(const auto batch,
             access_ == Access::kStored ? native_->next() : native_->next_committed());
  fetched_ = native_->position();
  if (access_ == Access::kInterleaved && reads_.options_.follow) {
    last_stable = std::max(last_stable, native_->stream().stable);
    high_watermark = std::max(high_watermark, native_->stream().high_watermark);
  }
  if (!batch && fetched_ >= native_->stream().until) {
    stop_fetching();
    until_ = kNoLimit;
  }
  return batch;
}

Result<void> KafkaFetcher::check_short_log() {
  if (short_since_ms_ < 0) short_since_ms_ = steady_ms();
  if (steady_ms() - short_since_ms_ < kShortLogMs) return {};
  return fail(Errc::kOutOfRange,
              fmt::format("{}: offset {} disappeared while reading", name(), fetched_.value()));
}

/// The broker does not have the offset: retention removed it, or a new leader is catching up.
Result<void> KafkaFetcher::skip_deleted(Offset end) {
  if (reads_.watch.deleted(0).contains(at.topic)) return fail(topic_deleted(at.topic));
  TRY_ASSIGN(const auto starts, reads_.backend_.list_offsets({at}, remote::kAtStart, false));
  if (starts.at(at) <= fetched_) {
    (void)::poll(nullptr, 0, kFetchTickMs);
    return pending_signal() != 0 ? fail(interrupted()) : check_short_log();
  }
  TRY(reads_.options_.overtaken(name(), fetched_, std::min(starts.at(at), end)));
  fetched_ = starts.at(at);
  return {};
}

KafkaFetcher::MaybeBatch KafkaFetcher::next_batch(Offset end) {
  while (queue_.empty()) {
    position_ = std::max(position_, fetched_);
    if (fetched_ >= end) return std::nullopt;
    if (const auto error = error_) {
      stop_fetching();
      reads_.on_failure(*error);
      if (error->code != Errc::kOutOfRange) return fail(*error);
      TRY(skip_deleted(end));
    } else if (client_ == Client::kLibrdkafka) {
      TRY(fetch_librdkafka(end));
      if (access_ != Access::kMerged) return std::nullopt;
    } else if (client_ == Client::kNativeOptional && !reads_.fast_path_) {
      stop_fetching();
      client_ = Client::kLibrdkafka;
    } else if ((fetched_ >= last_stable && access_ != Access::kInterleaved) || must_wait()) {
      return std::nullopt;
    } else if (auto batch = fetch_native()) {
      if (*batch) return batch;
      position_ = std::max(position_, fetched_);
      if (native_) return std::nullopt;
    } else if (batch.error().code == Errc::kDeleted) {
      error_ = topic_deleted(at.topic);
    } else if (client_ == Client::kNativeOptional && pending_signal() == 0 &&
               !is_final(batch.error()) && !(native_ && native_->store_failed())) {
      reads_.leave_fast_path();
    } else {
      error_ = batch.error().code == Errc::kCancelled ? interrupted() : batch.error();
    }
  }
  current_ = std::move(queue_.front());
  queue_.pop_front();
  queued_bytes_ -= current_.size();
  stalled_since_ms_ = 0;
  return BatchView{BatchHeader::decode(current_.data()), current_.bytes()};
}

Result<Fetcher::Batch> KafkaFetcher::next(Offset end) {
  while (!records_ || records_->ok()) {
    TRY_ASSIGN(const auto batch, next_batch(end));
    if (!batch)
      return Batch{position_ < std::min(end, last_stable) ? Status::kPending : Status::kEnd};
    short_since_ms_ = -1;
    header_ = batch->header;
    if (scratch_.capacity() == 0) std::swap(scratch_, reads_.spare_scratch_);
    auto opened = open_records(*batch, reads_.decompressor_, kFetchedBatchMax, scratch_);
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

Result<std::optional<BatchView>> KafkaFetcher::next_stored(Offset /*end*/) {
  auto batch = fetch_native();
  if (!batch && batch.error().code == Errc::kCancelled) return fail(interrupted());
  return batch;
}

/// Offers the records of [from, to) and returns their number.
Result<std::int64_t> KafkaFetcher::scan(Offset from, Offset to, RecordTimes& times) {
  std::int64_t count = 0;
  if (from >= to) return count;
  expect(from, to, Access::kScan);
  TRY(seek(from, Access::kScan, kScanPeers));
  while (position_ < to) {
    TRY_ASSIGN(const Batch batch, next(to));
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
  if (*scan_start_ > log_start) reads_.scanned_.insert(this);
  return {};
}

Result<bool> KafkaFetcher::widen_scan(const RecordTime& oldest) {
  if (!reads_.scanned_.contains(this)) return false;
  TRY_ASSIGN(const Offset first, reads_.first_newer(*this, oldest));
  reads_.scanned_.erase(this);
  if (first >= *scan_start_) return false;
  scan_start_ = std::max(first, *scan_start_ - kWidenMax);
  scanned_times_.reset();
  return true;
}

}  // namespace spool

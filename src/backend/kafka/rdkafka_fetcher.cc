/// librdkafka's Fetcher. Its single messages are collected into batches here.
///
/// librdkafka waits in silence at an empty tail or a failed tiered store, and before 2.1 it does
/// not notice a truncation. The native client looks into those, where it can connect.

#include <algorithm>
#include <deque>
#include <utility>

#include <fmt/format.h>

#include "backend/kafka/kafka_fetcher.h"
#include "backend/signals.h"
#include "client/cluster/raw_batches.h"
#include "client/cluster/truncation_watch.h"
#include "client/rdkafka/admin.h"
#include "client/rdkafka/reader.h"
#include "record/builder.h"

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
constexpr int kQueueTickMs = 100;
/// How long librdkafka may return none of the records that exist before the cause is looked for.
constexpr std::int64_t kProbeMs = 5000;
/// The same before a warning, where the cause cannot be looked for.
constexpr std::int64_t kUnexplainedMs = 15'000;
// fetch.wait.max.ms. A partition's first fetch waits for the broker's answer to the one before.
constexpr int kFollowWaitMs = 500;
constexpr int kBoundedWaitMs = 20;
constexpr int kScanWaitMs = 1;
/// Access::kBacklog waits for records this long.
constexpr std::int64_t kYieldMs = 1000;

class RdkafkaFetcher;

class RdkafkaReads final : public KafkaReads {
 public:
  RdkafkaReads(KafkaBackend& given_backend, const ConsumerOptions& given_options)
      : KafkaReads(given_backend, given_options) {
    if (options.follow && backend.capabilities().native()) truncations_.emplace(backend.options());
  }

  Result<TopicInfo> find_topic(const std::string& name) override {
    TRY_ASSIGN(auto topics, metadata(name));
    return std::move(topics.front());
  }
  Result<std::vector<TopicInfo>> list_topics() override { return metadata(std::nullopt); }
  std::map<std::string, TopicInfo> find_topics(const std::vector<std::string>& names) override;
  Result<std::vector<Result<remote::Properties>>> topic_configs(
      const std::vector<std::string>& names) override;
  std::unique_ptr<Fetcher> fetcher(const TopicInfo& topic, PartitionId partition) override;
  bool needs_watch() const override { return !known_topics_.empty(); }
  void forget(const std::string& topic) override;
  Result<void> poll() override;
  void prepare_wait(WaitSet& wait) override;

 private:
  friend class RdkafkaFetcher;

  [[nodiscard]] Result<remote::Reader*> open(std::unique_ptr<remote::Reader>& reader,
                                             std::size_t peers, int wait_ms);
  /// The instance whose partitions share one queue, opened on first use.
  [[nodiscard]] Result<remote::Reader*> shared_reader();
  [[nodiscard]] Result<std::vector<TopicInfo>> metadata(const std::optional<std::string>& name);
  void check_truncations();
  [[nodiscard]] std::int64_t disconnections() const {
    return (shared_ ? shared_->client().disconnections() : 0) +
           (merged_ ? merged_->client().disconnections() : 0);
  }
  [[nodiscard]] bool make_room();
  void receive(RdkafkaFetcher& fetcher, const rd_kafka_message_t& message);
  void seal();

  std::unique_ptr<remote::Reader> shared_;
  std::unique_ptr<remote::Reader> merged_;  ///< has a queue for each partition
  std::set<std::pair<std::string, remote::Reader*>> known_topics_;
  std::optional<remote::MessageView> view_;
  std::map<int, RdkafkaFetcher*> open_;  ///< by the number that messages come with
  int next_number_ = 0;
  std::optional<remote::TruncationWatch> truncations_;
  std::int64_t next_probe_ms_ = 0;
  std::optional<TopicPartition> throttled_;  ///< librdkafka may have paused it for a full queue
  std::int64_t wake_ms_ = 0;
  // The batch that messages are being collected into.
  BatchBuilder builder_;
  RdkafkaFetcher* building_ = nullptr;
  std::optional<TimestampMs> append_time_;
};

class RdkafkaFetcher final : public KafkaFetcher {
 public:
  RdkafkaFetcher(RdkafkaReads& reads, TopicPartition partition)
      : KafkaFetcher(reads, std::move(partition)), reads_(reads) {}
  ~RdkafkaFetcher() override { close(); }

  void expect(Offset from, Offset until, Access /*access*/) override {
    close();
    set_range(from, until);
  }
  Result<void> seek(Offset from, Access access, std::size_t peers) override;
  void close() override;
  Result<std::optional<BatchView>> next_stored(Offset /*end*/) override {
    return fail(Errc::kUnsupported, "librdkafka does not return stored batches");
  }

 private:
  friend class RdkafkaReads;

  MaybeBatch next_batch(Offset end) override;
  [[nodiscard]] Result<bool> await_batch(Offset end);
  [[nodiscard]] Result<void> note_last_record();
  [[nodiscard]] bool blocks() const {
    return access_ == Access::kMerged || access_ == Access::kBacklog || access_ == Access::kScan;
  }
  [[nodiscard]] Result<void> fetch(Offset end);
  [[nodiscard]] Result<void> start_fetching();
  void stop_fetching();
  void enqueue(Bytes batch);
  [[nodiscard]] bool backlogged() const;
  [[nodiscard]] bool probe_due() const;
  [[nodiscard]] Result<void> probe();

  RdkafkaReads& reads_;
  Access access_ = Access::kSequential;
  std::size_t peers_ = 1;
  int number_ = -1;
  remote::Reader* reader_ = nullptr;  ///< while librdkafka fetches the partition
  std::deque<Buffer> queue_;          ///< ends at `fetched_`
  std::size_t queued_bytes_ = 0;
  Buffer current_;
  std::int64_t stalled_since_ms_ = 0;  ///< since when the backlog has not moved; 0: it just did
  std::optional<Error> error_;         ///< follows the queue
  std::optional<Error> truncated_;     ///< takes effect at once
  remote::UnsampledRecords unsampled_;
  bool watched_ = false;  ///< by TruncationWatch
  bool at_eof_ = false;
  std::optional<std::int64_t> starved_since_ms_;  ///< or since the last probe
  bool warned_starved_ = false;
  std::int64_t disconnections_ = 0;  ///< at the last batch
};

Result<remote::Reader*> RdkafkaReads::open(std::unique_ptr<remote::Reader>& reader,
                                           std::size_t peers, int wait_ms) {
  if (!reader) {
    remote::Reader::Options how{backend.options(), options.read_committed, peers, wait_ms};
    if (options.group)  // -g replaces it without a warning
      std::erase_if(how.client.settings.properties,
                    [](const auto& p) { return p.first == "group.id"; });
    TRY_ASSIGN(reader, remote::Reader::open(std::move(how)));
    view_.emplace(reader->client().rd());
  }
  return reader.get();
}

Result<remote::Reader*> RdkafkaReads::shared_reader() {
  return open(shared_, 1, options.follow ? kFollowWaitMs : kBoundedWaitMs);
}

void RdkafkaReads::forget(const std::string& topic) {
  KafkaReads::forget(topic);
  std::erase_if(known_topics_, [&](const auto& known) { return known.first == topic; });
  if (!shared_ || !remote::caches_topic_ids(shared_->client())) return;
  for (const auto& [number, f] : open_) {
    if (f->reader_ != nullptr) f->stop_fetching();
    f->ready = true;
  }
  throttled_.reset();
  merged_.reset();
  shared_.reset();
}

void RdkafkaReads::seal() {
  if (builder_.empty()) return;
  const MutableBytes batch = *builder_.seal(Codec::kNone, nullptr);
  place_batch(batch, building_->fetched_ - builder_.count(), Epoch(-1));
  if (append_time_) set_append_time(batch, *append_time_);
  building_->enqueue(batch);
  builder_.reset();
}

/// May run inside a librdkafka callback, so it must not call anything that waits.
void RdkafkaReads::receive(RdkafkaFetcher& f, const rd_kafka_message_t& message) {
  using remote::Arrival;
  if (f.error_) return;
  f.ready = true;
  const Offset offset(message.offset);
  const Arrival arrival = remote::arrival_of(message);
  f.at_eof_ = arrival == Arrival::kEnd;
  if (f.at_eof_) f.starved_since_ms_.reset();
  if (arrival != Arrival::kRecord) {
    seal();
    if (arrival == Arrival::kEnd) f.fetched_ = std::max(f.fetched_, offset);
    if (arrival == Arrival::kGone) f.error_ = Error{Errc::kOutOfRange, 0, {}};
    if (arrival == Arrival::kProblem)
      f.error_ = remote::problem_of(f.reader_->client().rd(), message);
    return;
  }
  if (offset < f.fetched_) return;
  const RecordView& record = view_->of(message, options.record_headers);
  const auto append_time = view_->append_time() ? std::optional(record.timestamp) : std::nullopt;
  if (building_ != &f || offset != f.fetched_ || append_time != append_time_ ||
      builder_.size() >= kCollectedBatchBytes)
    seal();
  if (f.watched_) f.unsampled_.note(record);
  building_ = &f;
  append_time_ = append_time;
  builder_.add(record.timestamp, record.key, record.value, *record.headers);
  f.fetched_ = offset + 1;
}

/// Whether more may be taken from the shared queue. A partition that the caller is not reading,
/// because a command works on it, is stopped rather than left to starve the others.
bool RdkafkaReads::make_room() {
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

Result<std::vector<TopicInfo>> RdkafkaReads::metadata(const std::optional<std::string>& name) {
  TRY_ASSIGN(remote::Reader* const reader, shared_reader());
  TRY_ASSIGN(const auto found, reader->client().metadata(name));
  std::vector<TopicInfo> out;
  for (const remote::TopicMeta& topic : found.topics)
    out.push_back(topic_info(topic));
  return out;
}

/// librdkafka asks for one topic, or for all.
std::map<std::string, TopicInfo> RdkafkaReads::find_topics(const std::vector<std::string>& names) {
  std::map<std::string, TopicInfo> out;
  if (names.size() <= remote::Client::kTopicsInTurnMax) return out;
  for (TopicInfo& topic : metadata(std::nullopt).value_or(std::vector<TopicInfo>()))
    if (!topic.partitions.empty()) out.emplace(topic.name, topic);
  return out;
}

Result<std::vector<Result<remote::Properties>>> RdkafkaReads::topic_configs(
    const std::vector<std::string>& names) {
  TRY_ASSIGN(remote::Client* const client, backend.client());
  TRY_ASSIGN(const auto each, remote::Admin(*client).topic_configs(
                                  remote::Admin::Names(names.begin(), names.end())));
  const auto of_topic = [](const remote::Configs& all) {
    remote::Properties own;
    for (const auto& [key, config] : all)
      if (config.of_topic) own.emplace_back(key, config.value);
    return own;
  };
  std::vector<Result<remote::Properties>> out;
  for (const std::string& name : names) {
    const auto& all = each.at(name);
    out.push_back(all ? Result<remote::Properties>(of_topic(*all)) : fail(all.error()));
  }
  return out;
}

std::unique_ptr<Fetcher> RdkafkaReads::fetcher(const TopicInfo& topic, PartitionId partition) {
  return std::make_unique<RdkafkaFetcher>(*this, TopicPartition{topic.name, partition});
}

void RdkafkaReads::check_truncations() {
  remote::TruncationWatch::Readers readers;
  for (const auto& [number, f] : open_)
    if (f->access_ == Access::kInterleaved) readers[f->at] = {f->fetched_, &f->unsampled_};
  const auto lost = truncations_->check(readers);
  for (const auto& [number, f] : open_) {
    if (f->access_ != Access::kInterleaved || !lost.contains(f->at)) continue;
    f->truncated_ = lost.at(f->at);
    f->ready = true;
  }
}

Result<void> RdkafkaReads::poll() {
  if (truncations_ && truncations_->due()) check_truncations();
  for (const auto& [number, f] : open_)
    if (f->log_is_short() || f->probe_due() || steady_ms() >= f->recheck_ms) f->ready = true;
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
    shared_->wake_broker(*std::exchange(throttled_, std::nullopt), kQueueTickMs);
  }
  auto login = shared_->client().check_login();
  if (!login) on_failure(login.error());
  return login;
}

void RdkafkaReads::prepare_wait(WaitSet& wait) {
  const bool full =
      std::ranges::any_of(open_, [](const auto& f) { return f.second->backlogged(); });
  if (throttled_ && !full) wait.at_most(wake_ms_ - steady_ms());
  if (shared_ && !full) wait.add(shared_->wake_fd());
  wait.at_most(full ? kQueueTickMs : kWatchMs);
}

Result<void> RdkafkaFetcher::seek(Offset from, Access access, std::size_t peers) {
  if (number_ >= 0 || from != position_) expect(from, kNoLimit, access);
  set_range(from, until_);
  access_ = access;
  peers_ = peers;
  reads_.open_[number_ = reads_.next_number_++] = this;
  if (reads_.truncations_ && access == Access::kInterleaved && !std::exchange(watched_, true))
    reads_.truncations_->make_due();
  return start_fetching();
}

void RdkafkaFetcher::stop_fetching() {
  if (reader_ != nullptr) std::exchange(reader_, nullptr)->stop(at);
  error_.reset();
  at_eof_ = false;
  starved_since_ms_.reset();
}

void RdkafkaFetcher::close() {
  KafkaFetcher::close();
  stop_fetching();
  reads_.open_.erase(std::exchange(number_, -1));
  queue_.clear();
  queued_bytes_ = 0;
  current_.shrink(0);
}

void RdkafkaFetcher::enqueue(Bytes batch) {
  queue_.emplace_back().append(batch);
  queued_bytes_ += batch.size();
  starved_since_ms_.reset();
}

bool RdkafkaFetcher::backlogged() const {
  return reader_ != nullptr && queued_bytes_ > kBacklogBytes;
}

Result<void> RdkafkaFetcher::start_fetching() {
  const int wait_ms = is_scanned() ? kScanWaitMs : kBoundedWaitMs;
  TRY_ASSIGN(remote::Reader* const reader,
             blocks() ? reads_.open(reads_.merged_, peers_, wait_ms) : reads_.shared_reader());
  if (reads_.known_topics_.emplace(at.topic, reader).second) (void)reads_.watch.deleted(0);
  reader->client().note_reached();
  TRY(reader->start(at, fetched_, number_, blocks()));
  reader_ = reader;
  return {};
}

bool RdkafkaFetcher::probe_due() const {
  if (!starved_since_ms_ || at_eof_ || in_empty_tail(kNoLimit)) return false;
  if (!reads_.backend.capabilities().native())
    return !warned_starved_ && steady_ms() >= *starved_since_ms_ + kUnexplainedMs;
  return steady_ms() >= std::max(*starved_since_ms_ + kProbeMs, reads_.next_probe_ms_);
}

/// Finds out by native fetches whether tiered storage is down or the tail is empty. Other problems
/// are left to librdkafka.
Result<void> RdkafkaFetcher::probe() {
  KafkaBackend& backend = reads_.backend;
  if (!backend.capabilities().native()) {
    warned_starved_ = true;
    reads_.options.reporter.warning(
        fmt::format("{}: no records arrive at offset {}, although the partition ends at {}", name(),
                    fetched_.value(), last_stable.value()),
        {"if compaction has removed them, librdkafka waits for a later record: " +
         backend.capabilities().no_native});
    return {};
  }
  backend.limit_native(kProbeMs, 0);
  const auto topic = backend.native_topic(at.topic);
  bool explained = false;
  if (topic) {
    remote::RawBatches batches(*topic, at.partition, fetched_, last_stable, kFirstFetchBytes,
                               reads_.options.read_committed);
    const auto batch = batches.next_committed();
    if (!batch && batches.store_failed()) return fail(batch.error());
    explained = batch && !*batch;
    if (explained) fetched_ = batches.position();  // past markers and aborted records
    if (explained && batches.empty_tail_end() > fetched_) note_empty_tail(batches.empty_tail_end());
  }
  starved_since_ms_.reset();
  if (!explained) reads_.next_probe_ms_ = steady_ms() + kProbeMs;
  return {};
}

/// If it blocks, waits until something is queued or `end` is reached.
Result<void> RdkafkaFetcher::fetch(Offset end) {
  if (reader_ == nullptr) TRY(start_fetching());
  const auto& timeout = reads_.options.timeout_ms;
  for (const std::int64_t since = steady_ms(); queue_.empty() && !error_ && fetched_ < end;) {
    if (at_eof_ && end != kNoLimit) TRY(check_short_log());
    if (probe_due()) TRY(probe());
    if (!starved_since_ms_ && fetched_ < last_stable) starved_since_ms_ = steady_ms();
    if (!blocks() || fetched_ >= end || in_empty_tail(end)) return {};
    if (access_ == Access::kBacklog && (pending_signal() != 0 || steady_ms() - since >= kYieldMs))
      return {};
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

/// The last batch may consist of several stored ones.
Result<void> RdkafkaFetcher::note_last_record() {
  if (current_.empty()) return {};
  const BatchView last{BatchHeader::decode(current_.data()), current_.bytes()};
  return with_record(last, last.header.last_offset(),
                     [this](const RecordView& record) { note_read(record); });
}

/// Whether the queue has a batch.
Result<bool> RdkafkaFetcher::await_batch(Offset end) {
  while (queue_.empty()) {
    position_ = std::max(position_, fetched_);
    if (fetched_ >= end) return false;
    if (const auto error = error_) {
      stop_fetching();
      reads_.on_failure(*error);
      if (error->code != Errc::kOutOfRange) return fail(*error);
      TRY(note_last_record());
      TRY(skip_deleted(end));
      continue;
    }
    TRY(fetch(end));
    if (!queue_.empty()) break;
    position_ = std::max(position_, fetched_);
    if (!blocks() || in_empty_tail(end) || (access_ == Access::kBacklog && !error_)) return false;
  }
  return true;
}

KafkaFetcher::MaybeBatch RdkafkaFetcher::next_batch(Offset end) {
  if (truncated_) return fail(*truncated_);
  for (;;) {
    TRY_ASSIGN(const bool queued, await_batch(end));
    if (!queued) return std::nullopt;
    const std::int64_t closed = reads_.disconnections();
    if (std::exchange(disconnections_, closed) == closed) break;
    TRY(note_last_record());
    if (!begin_reread()) break;
    stop_fetching();
    queue_.clear();
    queued_bytes_ = 0;
  }
  current_ = std::move(queue_.front());
  queue_.pop_front();
  queued_bytes_ -= current_.size();
  stalled_since_ms_ = 0;
  return BatchView{BatchHeader::decode(current_.data()), current_.bytes()};
}

}  // namespace

std::unique_ptr<KafkaReads> make_rdkafka_reads(KafkaBackend& backend,
                                               const ConsumerOptions& options) {
  return std::make_unique<RdkafkaReads>(backend, options);
}

}  // namespace spool

/// The native client's Fetcher: stored batches, with one request for each broker.

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/kafka/kafka_fetcher.h"
#include "client/cluster/raw_batches.h"
#include "client/cluster/retry.h"
#include "client/config/delivery.h"

namespace spool {
namespace {

class NativeFetcher;

class NativeReads final : public KafkaReads {
 public:
  using KafkaReads::KafkaReads;

  Result<TopicInfo> find_topic(const std::string& name) override;
  Result<std::vector<TopicInfo>> list_topics() override;
  std::map<std::string, TopicInfo> find_topics(const std::vector<std::string>& names) override;
  Result<std::vector<Result<remote::Properties>>> topic_configs(
      const std::vector<std::string>& names) override;
  std::unique_ptr<Fetcher> fetcher(const TopicInfo& topic, PartitionId partition) override;
  /// A partition that is paused sends no fetches.
  bool needs_watch() const override { return read_in_turns; }
  Result<void> poll() override;
  void prepare_wait(WaitSet& wait) override;

  /// For requests that the caller's loop waits for, while it has other things to look after.
  void limit_polling() { backend.limit_native(options.timeout_ms, backend.options().reach_ms); }

  std::set<NativeFetcher*> open;
  /// Is being read to its end. The others wait, or each would hold a response's worth of memory.
  NativeFetcher* sequential = nullptr;
  std::shared_ptr<remote::Session> polled;  ///< once a partition has been read without blocking
  bool read_in_turns = false;

 private:
  [[nodiscard]] Error timed_out(Error error) const;
};

class NativeFetcher final : public KafkaFetcher {
 public:
  NativeFetcher(NativeReads& reads, const TopicInfo& topic, PartitionId partition)
      : KafkaFetcher(reads, {topic.name, partition}), reads_(reads), topic_id_(topic.id) {}
  ~NativeFetcher() override { close(); }

  void expect(Offset from, Offset until, Access access) override;
  Result<void> seek(Offset from, Access access, std::size_t peers) override;
  void close() override;
  Result<std::optional<BatchView>> next_stored(Offset end) override;

  [[nodiscard]] bool has_news() const {
    return !must_wait() &&
           (batches_ ? batches_->has_news() || short_log_warning_due() || has_lost_backlog()
                     : log_is_short());
  }

 private:
  [[nodiscard]] static bool yields(Access access) {
    return access == Access::kSequential || access == Access::kInterleaved ||
           access == Access::kBacklog;
  }
  /// Returns whether the broker's last response has no stable records beyond the fetched ones.
  [[nodiscard]] bool is_at_reported_end() const {
    const Offset stable = batches_->stream().stable;
    return stable >= Offset(0) && fetched_ >= stable;
  }
  /// A response without records is news if it shows that the awaited ones are gone. Otherwise the
  /// follower would never count as caught up.
  [[nodiscard]] bool has_lost_backlog() const { return awaits_backlog_ && is_at_reported_end(); }
  MaybeBatch next_batch(Offset end) override;
  bool await_response(std::int64_t ms) override;
  [[nodiscard]] bool must_wait() const;
  void limit_waiting();
  [[nodiscard]] Result<void> start_fetching();
  void stop_fetching();
  [[nodiscard]] MaybeBatch fetch();
  [[nodiscard]] Result<void> compare_last_stored();

  NativeReads& reads_;
  const std::optional<Uuid> topic_id_;
  Access access_ = Access::kSequential;
  remote::ReadEpochs epochs_;  ///< outlasts each range
  std::optional<remote::RawBatches> batches_;
  bool awaits_backlog_ = false;     ///< A follower's last read found that records are on their way.
  std::int64_t connection_id_ = 0;  ///< of the last batch
  std::optional<BatchHeader> last_stored_;  ///< that a verbatim copy has got
};

Error NativeReads::timed_out(Error error) const {
  const auto& give_up = backend.options().give_up;
  if (error.code != Errc::kCancelled || !options.timeout_ms || (give_up && give_up())) return error;
  return {Errc::kTimeout, 0,
          fmt::format("the cluster did not respond for {} ms", *options.timeout_ms)};
}

Result<TopicInfo> NativeReads::find_topic(const std::string& name) {
  backend.limit_native(options.stored ? options.timeout_ms : std::nullopt,
                       backend.options().reach_ms);
  const auto opened = backend.session();
  if (!opened) return fail(timed_out(opened.error()));
  remote::Session* const session = opened->get();
  auto topic = session->find_topic(name);
  if (!topic && topic.error().code == Errc::kDeleted) {  // the fetchers know the old id
    session->forget(name);
    topic = session->find_topic(name);
  }
  if (!topic) return fail(timed_out(topic.error()));
  return topic_info(name, **topic);
}

Result<std::vector<TopicInfo>> NativeReads::list_topics() {
  backend.limit_native(std::nullopt, backend.options().reach_ms);
  TRY_ASSIGN(const auto session, backend.session());
  kafka::MetadataRequest request;
  request.topics.reset();
  request.allow_auto_topic_creation = false;
  TRY_ASSIGN(const auto told, remote::with_retries(session->options(), [&] {
               return session->call_any<kafka::MetadataResponse>(request);
             }));
  std::vector<TopicInfo> out;
  for (const auto& topic : told.topics) {
    if (topic.partitions.empty() || !topic.name) continue;
    TopicInfo& info = out.emplace_back();
    info.name = *topic.name;
    for (const auto& p : topic.partitions)
      info.partitions.emplace_back(p.partition_index);
    std::ranges::sort(info.partitions);
  }
  std::ranges::sort(out, {}, &TopicInfo::name);
  return out;
}

std::map<std::string, TopicInfo> NativeReads::find_topics(const std::vector<std::string>& names) {
  backend.limit_native(options.stored ? options.timeout_ms : std::nullopt,
                       backend.options().reach_ms);
  std::map<std::string, TopicInfo> out;
  if (const auto session = backend.session())
    for (const std::string& name : (*session)->find_topics(names))
      out.emplace(name, topic_info(name, (*session)->topic(name)));
  return out;
}

Result<std::vector<Result<remote::Properties>>> NativeReads::topic_configs(
    const std::vector<std::string>& names) {
  backend.limit_native(std::nullopt, backend.options().reach_ms);
  TRY_ASSIGN(const auto session, backend.session());
  return remote::topic_configs(*session, names, /*defaults=*/false);
}

std::unique_ptr<Fetcher> NativeReads::fetcher(const TopicInfo& topic, PartitionId partition) {
  return std::make_unique<NativeFetcher>(*this, topic, partition);
}

Result<void> NativeReads::poll() {
  if (!polled) return {};
  limit_polling();
  polled->fetches().poll();
  for (NativeFetcher* f : open)
    if (f->has_news() || steady_ms() >= f->recheck_ms) f->ready = true;
  return {};
}

void NativeReads::prepare_wait(WaitSet& wait) {
  if (polled) wait.at_most(polled->fetches().prepare_wait(wait.fds));
  wait.at_most(kWatchMs);
}

void NativeFetcher::expect(Offset from, Offset until, Access access) {
  if (batches_ && !reads_.open.contains(this) && from == position_ && until == until_ &&
      (access == access_ || (!yields(access) && !yields(access_))))
    return;
  close();
  access_ = access;
  set_range(from, until);
  if (access != Access::kStored) (void)start_fetching();  // reading finds an error again
}

Result<void> NativeFetcher::seek(Offset from, Access access, std::size_t /*peers*/) {
  if (access == Access::kStored && batches_ && from == fetched_) return {};
  if (reads_.open.contains(this) || from != position_ || access == Access::kStored ||
      (batches_ && batches_->stream().yields != yields(access)))
    expect(from, kNoLimit, access);
  access_ = access;
  set_range(from, until_);
  reads_.open.insert(this);
  return {};
}

void NativeFetcher::stop_fetching() {
  batches_.reset();
  if (reads_.sequential != this) return;
  reads_.sequential = nullptr;
  for (NativeFetcher* f : reads_.open)
    f->ready = true;
}

void NativeFetcher::close() {
  KafkaFetcher::close();
  stop_fetching();
  reads_.open.erase(this);
}

bool NativeFetcher::must_wait() const {
  return access_ == Access::kSequential && reads_.sequential != nullptr &&
         reads_.sequential != this;
}

void NativeFetcher::limit_waiting() {
  if (yields(access_)) return reads_.limit_polling();
  reads_.backend.limit_native(reads_.options.timeout_ms);
}

Result<void> NativeFetcher::start_fetching() {
  using remote::Reading;
  limit_waiting();
  TRY_ASSIGN(const remote::RawTopic topic, reads_.backend.native_topic(at.topic));
  if (topic_id_ && topic.id() != topic_id_) return fail(topic_deleted(at.topic));
  const bool is_merged = access_ == Access::kMerged || access_ == Access::kBacklog;
  const Reading reading = access_ == Access::kInterleaved ? Reading::kInTurns
                          : is_merged                     ? Reading::kBeside
                                                          : Reading::kInOrder;
  batches_.emplace(topic, at.partition, fetched_,
                   reading == Reading::kInTurns ? until_ : std::min(until_, last_stable),
                   reads_.options.few_records ? kFirstFetchBytes : remote::RawBatches::kBytes,
                   reads_.options.read_committed, reading);
  batches_->check_epochs(epochs_);
  if (access_ == Access::kStored) batches_->refuse_legacy_messages();
  if (!yields(access_)) return {};
  batches_->yield();
  reads_.read_in_turns = reads_.read_in_turns || reading == Reading::kInTurns;
  TRY_ASSIGN(reads_.polled, reads_.backend.session());
  return {};
}

KafkaFetcher::MaybeBatch NativeFetcher::fetch() {
  if (access_ == Access::kSequential) reads_.sequential = this;
  if (!batches_) TRY(start_fetching());
  limit_waiting();
  auto batch = access_ == Access::kStored ? batches_->next() : batches_->next_committed();
  fetched_ = batches_->position();  // markers may have preceded an error
  if (!batch) return batch;
  if (access_ == Access::kInterleaved && reads_.options.follow) {
    last_stable = std::max(last_stable, batches_->stream().stable);
    high_watermark = std::max(high_watermark, batches_->stream().high_watermark);
  }
  if (*batch) return batch;
  if (batches_->empty_tail_end() > fetched_) note_empty_tail(batches_->empty_tail_end());
  if (batches_->ended()) {
    stop_fetching();
    until_ = kNoLimit;
  }
  return batch;
}

KafkaFetcher::MaybeBatch NativeFetcher::next_batch(Offset end) {
  awaits_backlog_ = false;
  for (;;) {
    position_ = std::max(position_, fetched_);
    // A follower goes on fetching at the end of the log.
    const bool at_end = (fetched_ >= last_stable || in_empty_tail(end)) &&
                        (access_ != Access::kInterleaved || end != kNoLimit);
    if (fetched_ >= end || at_end || must_wait()) return std::nullopt;
    auto batch = fetch();
    if (batch && *batch) {
      // The leader's epoch has been checked by now, but a restore need not change that.
      const std::int64_t id = batches_->connection_id();
      if (std::exchange(connection_id_, id) == id || !begin_reread()) return batch;
      stop_fetching();
      continue;
    }
    position_ = std::max(position_, fetched_);
    if (batch && batches_) {
      // An unclean election may have removed records that were still to be read.
      if (reads_.options.follow && end == kNoLimit) {
        if (is_at_reported_end()) last_stable = std::min(last_stable, fetched_);
        awaits_backlog_ = fetched_ < last_stable;
      }
      return std::nullopt;
    }
    if (batch) continue;
    const bool out_of_range = batches_ && batches_->out_of_range();
    const Errc code = batch.error().code;
    const Error error = code == Errc::kDeleted     ? topic_deleted(at.topic)
                        : code == Errc::kCancelled ? interrupted()
                                                   : batch.error();
    stop_fetching();
    reads_.on_failure(error);
    if (!out_of_range) return fail(error);
    TRY(skip_deleted(end));
  }
}

bool NativeFetcher::await_response(std::int64_t ms) {
  if (!batches_ || must_wait() || !reads_.poll()) return false;
  if (has_news()) return true;
  WaitSet wait;
  reads_.prepare_wait(wait);
  wait.at_most(ms);
  wait.wait();
  return true;
}

/// Moves `fetched_`.
Result<void> NativeFetcher::compare_last_stored() {
  stop_fetching();
  const Offset offset = fetched_ = last_stored_->last_offset();
  const auto batch = fetch();
  if (!batch && batches_ && batches_->out_of_range()) return {};  // by retention
  TRY(batch);
  if (!*batch) return {};
  const BatchHeader found = (*batch)->header;
  if (found.crc == last_stored_->crc && found.last_offset() == offset) return {};
  return check_compacted(offset, *last_stored_, found);
}

Result<std::optional<BatchView>> NativeFetcher::next_stored(Offset /*end*/) {
  const Offset from = fetched_;
  auto batch = in_empty_tail(kNoLimit) ? MaybeBatch(std::nullopt) : fetch();
  if (batch && *batch && last_stored_ && batches_->connection_id() != connection_id_) {
    const auto same = compare_last_stored();
    stop_fetching();
    fetched_ = from;
    batch = same ? fetch() : MaybeBatch(fail(same.error()));
  }
  if (batch && *batch && reads_.options.stored) {
    connection_id_ = batches_->connection_id();
    if ((*batch)->header.base_offset < last_stable) last_stored_ = (*batch)->header;
  }
  position_ = std::max(position_, fetched_);
  if (!batch && batch.error().code == Errc::kCancelled) return fail(interrupted());
  return batch;
}

}  // namespace

std::unique_ptr<KafkaReads> make_native_reads(KafkaBackend& backend,
                                              const ConsumerOptions& options) {
  std::vector<remote::Override> ignored = remote::consumer_guarantees();
  ignored.push_back(remote::no_topic_creation());
  if (!options.group) ignored.push_back(remote::no_group());
  const remote::ClientOptions& client = backend.options();
  const remote::Resolved resolved = remote::resolve({}, client.settings, ignored);
  for (const std::string& warning : resolved.warnings)
    client.reporter.advice(warning);
  return std::make_unique<NativeReads>(backend, options);
}

}  // namespace spool

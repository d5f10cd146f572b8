/// The Sender of librdkafka. It keeps one epoch for many transactions, so its instance is replaced
/// after it has repeated a request that could reach the next one. With a resume file, the native
/// client still asks about the target and the transactional id, if it can connect.
///
/// An instance has one codec. For a record that needs zstd it is replaced, and again afterwards.
/// That cannot happen within a transaction, so all records of that transaction get zstd.

#include <algorithm>
#include <sys/eventfd.h>

#include <fmt/format.h>

#include "backend/kafka/sender.h"
#include "base/clock.h"
#include "client/cluster/produce_rules.h"
#include "client/cluster/retry.h"
#include "client/cluster/send_window.h"
#include "client/config/delivery.h"
#include "client/config/property_roles.h"
#include "client/rdkafka/admin.h"
#include "client/rdkafka/refusal_search.h"
#include "client/rdkafka/transactions.h"

namespace spool {
namespace {

constexpr int kLeadersPollMs = 20;
/// A copy does not flush librdkafka, because waiting for it would disturb the pace.
constexpr std::string_view kCopyLingerMs = "5";
/// What librdkafka may add to a record before it applies message.max.bytes.
constexpr std::size_t kFramingBytes = 1024;
/// A stage also holds what its consumer reads ahead.
constexpr std::string_view kStageQueueRecords = "40000";

/// Waits up to `wait_ms` for the leaders of a topic that was just created.
Result<TopicInfo> metadata_by_librdkafka(remote::Client& client, const std::string& name,
                                         std::int64_t wait_ms) {
  for (const std::int64_t deadline = steady_ms() + wait_ms;;) {
    const auto found = client.metadata(name);
    const bool last = steady_ms() >= deadline;
    if (!found && (last || found.error().code != Errc::kNotFound)) return fail(found.error());
    if (found && !found->topics.front().partitions.empty()) {
      const remote::TopicMeta& topic = found->topics.front();
      if (last ||
          std::ranges::all_of(topic.partitions, [](const auto& p) { return p.leader >= 0; }))
        return topic_info(topic);
    }
    if (last)
      return fail(Errc::kUnreachable, fmt::format("topic '{}' has no partitions yet", name),
                  {"try again"});
    TRY(remote::back_off(kLeadersPollMs, client.options().give_up));
  }
}

class LibrdkafkaSender final : public Sender {
 public:
  LibrdkafkaSender(KafkaBackend& backend, const ProducerOptions& options,
                   std::string transactional_id);

  Result<void> open() override;
  std::shared_ptr<remote::Session> session() const override { return session_; }
  remote::NativeTransactions* coordinator() override {
    return coordinator_ ? &*coordinator_ : nullptr;
  }
  Result<TopicInfo> find_topic(const std::string& name, std::int64_t wait_ms) override;
  Result<remote::Properties> topic_configs(const std::string& name) override;
  Result<Topic*> add_topic(const TopicInfo& topic, std::int64_t wait_ms) override;
  void forget_expected() override { expects_zstd_ = false; }
  bool take_batch_done() override { return producer_->take_batch_done(); }
  int wake_fd() const override { return producer_ ? producer_->wake_fd() : -1; }
  void poll() override {
    if (producer_) producer_->poll();
  }
  bool flush() override;
  std::optional<RecordOrigin> refused() override;
  std::vector<remote::Stored> take_stored() override { return std::exchange(stored_, {}); }

  bool has_epoch_per_transaction() const override { return false; }
  bool has_epoch() const override { return has_epoch_; }
  Result<kafka::TxnProducer> take_epoch(std::optional<std::int32_t> timeout_ms) override;
  Result<void> fence() override;
  Result<void> begin() override { return transactions().begin(); }
  Result<void> add_offsets(const remote::GroupCommit& commit) override {
    return transactions().add_offsets(commit);
  }
  Result<void> commit() override;
  void abort() override;
  Result<bool> adapt_to_refusal(std::size_t bytes, bool limits_known) override;
  void await_visible() override;

 private:
  class LibrdkafkaTopic;

  bool uses_zlib() const override { return true; }
  bool has_error() override { return !status_ || (producer_ && producer_->failed()); }
  Result<void> await_acknowledgements() override {
    return status_ && producer_ ? producer_->finish() : status_;
  }
  std::int64_t in_flight() override { return producer_->under_way(); }
  bool throttled() const override { return producer_->throttled(); }
  [[nodiscard]] remote::Transactions transactions() { return remote::Transactions(*producer_); }
  [[nodiscard]] remote::Producer::Options producer_options();
  void on_delivered(const remote::Delivered* record);
  [[nodiscard]] Result<void> connect();
  [[nodiscard]] Result<void> reopen();
  [[nodiscard]] bool use_zstd(bool wanted);
  [[nodiscard]] bool make_room(std::size_t record_bytes);
  [[nodiscard]] bool pace(std::size_t bytes);
  void end_transaction(bool committed);

  std::shared_ptr<remote::Session> session_;
  std::optional<remote::NativeTransactions> coordinator_;
  std::optional<remote::RefusalSearch> search_;  ///< if the native client cannot trace a refusal
  std::vector<remote::Stored> stored_;
  std::vector<std::unique_ptr<LibrdkafkaTopic>> topics_;
  Result<void> status_;  ///< an error that the instance does not know, as of replacing it
  remote::SendWindow window_;
  std::size_t unpaced_bytes_ = 0;
  bool expects_zstd_ = false;       ///< in the next transaction
  std::size_t expected_bytes_ = 0;  ///< of the largest record so far
  bool has_epoch_ = false;
  kafka::TxnProducer epoch_;  ///< as far as it is known
  std::unique_ptr<remote::Producer> producer_;
};

class LibrdkafkaSender::LibrdkafkaTopic final : public Topic {
 public:
  LibrdkafkaTopic(LibrdkafkaSender& owner, remote::Producer::Topic& handle)
      : owner_(owner), handle_(handle) {}

  bool add(PartitionId partition, const ProducerRecord& r) override {
    // TopicProducer::check() refuses such a record as a bad one, but not every caller uses that.
    if (r.timestamp == TimestampMs(0)) {
      owner_.status_ =
          fail(Errc::kInvalid,
               fmt::format("topic '{}': librdkafka cannot send the timestamp 0", handle_.name));
      return false;
    }
    if (!prepare_codec(r)) return false;
    const std::size_t bytes = r.bytes();
    const bool alone =
        owner_.search_ && owner_.search_->sends_alone({r.origin.source, r.origin.offset});
    return owner_.make_room(bytes) && (!alone || owner_.producer_->drain()) &&
           owner_.producer_->add(handle_, partition, r.timestamp, r.key, r.value, r.headers,
                                 {r.origin.source, r.origin.offset}) &&
           (!alone || owner_.producer_->drain()) && owner_.pace(bytes);
  }

  std::optional<BatchBuilder::Taken> add_delimited(PartitionId partition,
                                                   std::optional<TimestampMs> timestamp,
                                                   std::string_view text, char delimiter,
                                                   std::size_t value_max,
                                                   const RecordOrigin& first) override {
    // librdkafka's batch call takes no timestamps.
    if (timestamp || owner_.options_.resume) return BatchBuilder::Taken{};
    if (owner_.transactional_id_.empty() && !owner_.use_zstd(false)) return std::nullopt;
    const auto taken = owner_.producer_->add_delimited(
        handle_, partition, text.substr(0, owner_.timeout_ms_ ? owner_.window_.bytes() : SIZE_MAX),
        delimiter, std::min(value_max, limit_ / 2), {first.source, first.offset});
    return taken && owner_.pace(taken->bytes) ? taken : std::nullopt;
  }

  bool keeps_timestamp_zero() const override { return false; }
  bool expect(const ProducerRecord& record) override {
    const std::size_t bytes = record.bytes();
    if (owner_.options_.resume) return owner_.make_room(bytes);
    if (needs_zstd(record)) {
      owner_.expects_zstd_ = true;
      warn_of_zstd();
    }
    // take_epoch() makes room, once for the whole transaction.
    owner_.expected_bytes_ = std::max(owner_.expected_bytes_, bytes);
    return true;
  }
  /// librdkafka cannot retry a batch with another codec, so a hidden limit counts as Kafka's
  /// default.
  void reconfigure(const TopicInfo& now) override {
    limit_ = message_limit(now);
    if (limit_ == INT32_MAX) limit_ = remote::Producer::kMessageBytesMax;
  }
  /// librdkafka fails a record for a partition that its own metadata lacks.
  Result<void> add_partitions(const TopicInfo& now) override {
    TRY_ASSIGN(const TopicInfo known,
               metadata_by_librdkafka(owner_.producer_->client(), now.name, 0));
    if (known.partitions.size() < now.partitions.size())
      return fail(Errc::kUnreachable, "a broker does not know them yet");
    handle_.partitions = static_cast<std::int32_t>(now.partitions.size());
    handle_.established.resize(now.partitions.size());
    return {};
  }
  std::int64_t sent() const override { return handle_.added; }
  std::int64_t acknowledged() const override { return handle_.added - handle_.refused; }

  /// The records of an aborted transaction are counted when they are sent again.
  void end_transaction(bool committed) {
    if (committed) committed_records_ = handle_.added;
    handle_.added = committed_records_;
    handle_.refused = 0;
  }

 private:
  [[nodiscard]] bool needs_zstd(const ProducerRecord& record) const {
    return record.bytes() + kRecordOverhead > limit_ && !owner_.codec_ &&
           owner_.fitting_codec(record, limit_) == Codec::kZstd;
  }

  void warn_of_zstd() {
    if (std::exchange(has_zstd_, true)) return;
    Diagnostic warning = remote::zstd_warning(handle_.name);
    if (!owner_.transactional_id_.empty()) warning.text += ", as is its whole transaction";
    owner_.client_.reporter.report(warning);
  }

  /// In the transaction of a checkpoint, a record that needs zstd is refused. The next attempt has
  /// the native client, or else what the search has noted.
  [[nodiscard]] bool prepare_codec(const ProducerRecord& record) {
    const bool transacts = !owner_.transactional_id_.empty();
    if (transacts && !owner_.search_) return true;
    const bool needed = needs_zstd(record);
    if (!transacts && !owner_.use_zstd(needed)) return false;
    if (needed && transacts) owner_.search_->note_needs_zstd();
    if (needed && owner_.producer_->options().zstd_level) warn_of_zstd();
    return true;
  }

  LibrdkafkaSender& owner_;
  remote::Producer::Topic& handle_;
  std::int64_t committed_records_ = 0;
  std::size_t limit_ = 0;  ///< of a batch
  bool has_zstd_ = false;
};

LibrdkafkaSender::LibrdkafkaSender(KafkaBackend& backend, const ProducerOptions& options,
                                   std::string transactional_id)
    : Sender(backend, options, std::move(transactional_id)) {}

remote::Producer::Options LibrdkafkaSender::producer_options() {
  remote::Producer::Options out;
  out.client = client_;
  out.give_up = [this] { return gives_up(); };
  out.timeout_ms = timeout_ms_;
  out.acks = options_.acks;
  out.transactional_id = transactional_id_;
  out.codec = options_.codec;
  out.level = remote::codec_level(options_.level, client_.settings, codec());
  out.linger_ms = options_.linger_ms;
  out.batch_bytes = options_.batch_bytes;
  out.report = options_.resume || options_.on_stored;
  // A stage outlasts an outage by starting over, once its transaction has failed.
  out.follows = options_.outlasts_outages && !options_.commits_offsets;
  out.renews_id = out.follows && !options_.resume;
  out.resumes = options_.resume.has_value();
  out.report_contents = options_.report_contents;
  out.on_delivered = std::bind_front(&LibrdkafkaSender::on_delivered, this);
  remote::Properties& presets = out.client.presets;
  if (options_.commits_offsets)
    presets.emplace_back("queue.buffering.max.messages", kStageQueueRecords);
  if (options_.resume || options_.copy != ProducerOptions::Copy::kNothing)
    presets.emplace_back("linger.ms", kCopyLingerMs);
  if (out.follows && !options_.resume) {
    // librdkafka wants more than the time that a record lingers, and takes 0 for no limit.
    const auto limit = backend_.idle_timeout_ms();
    const std::int64_t least = 2 * std::max<std::int64_t>(options_.linger_ms.value_or(0), 1000);
    presets.emplace_back(
        "message.timeout.ms",
        std::to_string(limit ? std::min<std::int64_t>(std::max(*limit, least), INT32_MAX) : 0));
  }
  if (search_) search_->configure(out);
  return out;
}

void LibrdkafkaSender::on_delivered(const remote::Delivered* record) {
  if (!options_.resume) {
    StoredRecord stored;
    if (record != nullptr)
      stored = {record->topic, record->partition, record->record, record->offset};
    if (!options_.on_stored(record != nullptr ? &stored : nullptr))
      (void)::eventfd_write(wake_fd(), 1);
    return;
  }
  if (record == nullptr) return;
  const remote::Stored* const last = stored_.empty() ? nullptr : &stored_.back();
  if (last == nullptr || last->at.partition != record->partition ||
      last->at.topic != record->topic || last->base + last->records != record->offset)
    stored_.push_back({{std::string(record->topic), record->partition}, record->offset, 0, {}});
  ++stored_.back().records;
  stored_.back().last = record->mark;
}

Result<void> LibrdkafkaSender::open() {
  // librdkafka proceeds in the background while topics are looked up.
  if (!options_.resume) TRY(connect());
  if (options_.resume && !transactional_id_.empty() &&
      (options_.resume->traces_refusal || !backend_.capabilities().native()))
    search_.emplace(options_.resume->path);
  if (!backend_.capabilities().native()) return {};
  if (!options_.resume) {
    if (transactional_id_.empty()) return {};
    // librdkafka would keep asking for a coordinator. It also reports a cluster that is down.
    const auto session = remote::Session::open(client_, 0);
    return session ? (*session)->require_transactions() : Result<void>();
  }
  TRY(connect_natively([&]() -> Result<void> {
    TRY_ASSIGN(session_, remote::Session::open(client_, client_.write_patience_ms));
    return {};
  }));
  session_->retry_passing_errors(options_.outlasts_outages);
  coordinator_.emplace(*session_, transactional_id_);
  return {};
}

Result<void> LibrdkafkaSender::connect() {
  if (producer_) return {};
  TRY_ASSIGN(producer_, remote::Producer::open(producer_options()));
  return {};
}

Result<void> LibrdkafkaSender::reopen() {
  // Between held transactions nothing is in flight, and the last one may have failed.
  if (!options_.transactional || options_.resume) TRY(finish());
  has_epoch_ = false;
  return producer_->reopen();
}

Result<TopicInfo> LibrdkafkaSender::find_topic(const std::string& name, std::int64_t wait_ms) {
  if (session_) return Sender::find_topic(name, wait_ms);  // a resume file notes the topic's id
  // Not the producer's client, whose metadata requests create topics.
  TRY_ASSIGN(remote::Client* const client, backend_.client());
  return metadata_by_librdkafka(*client, name, wait_ms);
}

Result<remote::Properties> LibrdkafkaSender::topic_configs(const std::string& name) {
  if (session_) return Sender::topic_configs(name);
  TRY_ASSIGN(remote::Client* const client, backend_.client());
  TRY_ASSIGN(const auto all, remote::Admin(*client).topic_configs(name));
  remote::Properties out;
  for (const auto& [key, entry] : all)
    out.emplace_back(key, entry.value);
  return out;
}

Result<Sender::Topic*> LibrdkafkaSender::add_topic(const TopicInfo& topic, std::int64_t wait_ms) {
  // LZ4 itself treats every level above 12 as 12, so only zstd is affected.
  if (const int level = remote::codec_level(options_.level, client_.settings, codec()).value_or(1);
      codec() == Codec::kZstd && remote::Producer::nearest_level(level) != level)
    client_.reporter.advice(
        fmt::format("topic '{}': using zstd level {}, because librdkafka does not support level {}",
                    topic.name, remote::Producer::nearest_level(level), level));
  TRY(connect());
  std::size_t limit = std::max<std::size_t>(message_limit(topic), 1);
  if (const auto given = remote::number_property(client_.settings, "message.max.bytes");
      given && limit == INT32_MAX)
    limit = static_cast<std::size_t>(*given);
  if (limit != INT32_MAX && producer_->fit_limit(limit)) TRY(reopen());
  // So that librdkafka knows the leaders.
  TRY(metadata_by_librdkafka(producer_->client(), topic.name, wait_ms));
  TRY_ASSIGN(remote::Producer::Topic* const handle,
             producer_->add_topic(topic.name, static_cast<std::int32_t>(topic.partitions.size())));
  topics_.emplace_back(std::make_unique<LibrdkafkaTopic>(*this, *handle))->reconfigure(topic);
  return topics_.back().get();
}

/// Not within a transaction.
bool LibrdkafkaSender::use_zstd(bool wanted) {
  if (wanted == producer_->options().zstd_level.has_value()) return true;
  // Records that are sent again meanwhile must keep their codec.
  if (transactional_id_.empty()) status_ = finish();
  if (!status_) return false;
  const int level = level_of(Codec::kZstd).value_or(codec_levels(Codec::kZstd).preset);
  producer_->set_zstd_level(wanted ? std::optional(level) : std::nullopt);
  status_ = reopen();
  return status_.has_value();
}

/// librdkafka judges a record before compression, so its limit must not decide. In the transaction
/// of a checkpoint it cannot be replaced, and the next attempt traces the refusal.
bool LibrdkafkaSender::make_room(std::size_t record_bytes) {
  const std::size_t bytes = record_bytes + kFramingBytes;
  if (bytes <= producer_->options().message_bytes_max) return true;
  if (search_) search_->note_oversized(bytes);
  if (options_.resume && !transactional_id_.empty()) return true;
  if (producer_->fit_limit(bytes + bytes / 2)) status_ = reopen();
  return status_.has_value();
}

/// Keeps what librdkafka holds to what the link passes before a transaction or a wait times out.
bool LibrdkafkaSender::pace(std::size_t bytes) {
  note_progress();
  if ((!options_.resume && !timeout_ms_) || (unpaced_bytes_ += bytes) < window_.bytes())
    return true;
  const std::int64_t began = steady_ms();
  const bool drained = producer_->drain();
  window_.note(unpaced_bytes_, unpaced_bytes_, steady_ms() - began);
  unpaced_bytes_ = 0;
  note_progress();
  return drained;
}

bool LibrdkafkaSender::flush() {
  if (options_.resume || options_.copy != ProducerOptions::Copy::kNothing) {
    poll();
    return true;
  }
  if (producer_->under_way() == 0 || producer_->push()) {
    unpaced_bytes_ = 0;
    return true;
  }
  // No event follows by itself. Each push() waits a moment, so the caller does not spin.
  (void)::eventfd_write(wake_fd(), 1);
  return false;
}

std::optional<RecordOrigin> LibrdkafkaSender::refused() {
  if (!producer_) return std::nullopt;
  if (const auto mark = producer_->refused()) return RecordOrigin{mark->source, mark->offset};
  if (producer_->refusal() == kafka::ErrorCode::kNone) return std::nullopt;
  if (search_ ? search_->needs_another_attempt(*producer_) : session_ != nullptr)
    return RecordOrigin{RecordOrigin::kUntraced, {}};
  const auto mark = remote::RefusalSearch::refused(*producer_);
  return mark ? std::optional(RecordOrigin{mark->source, mark->offset}) : std::nullopt;
}

Result<kafka::TxnProducer> LibrdkafkaSender::take_epoch(
    std::optional<std::int32_t> /*timeout_ms*/) {
  TRY(connect());
  if (!make_room(expected_bytes_)) return fail(status_.error());
  if (!use_zstd(search_ ? search_->needs_zstd() : expects_zstd_)) return fail(status_.error());
  if (transactions().needs_new_epoch()) TRY(reopen());
  if (has_epoch_) return epoch_;
  // librdkafka does not tell its producer id, nor does a coordinator before Kafka 3.0.
  if (coordinator_) {
    TRY_ASSIGN(const auto known, coordinator_->describe());
    TRY_ASSIGN(const kafka::TxnProducer before, known ? known->producer : coordinator_->fence());
    epoch_ = {before.id, kUnknownEpoch};
  }
  TRY(transactions().init());
  has_epoch_ = true;
  if (!coordinator_) return epoch_;
  TRY_ASSIGN(const auto latest, coordinator_->describe());
  if (latest) epoch_ = latest->producer;
  return epoch_;
}

Result<void> LibrdkafkaSender::fence() {
  if (coordinator_) {
    TRY(coordinator_->fence());
    return {};
  }
  TRY(connect());
  TRY(transactions().init());
  producer_.reset();
  return {};
}

void LibrdkafkaSender::end_transaction(bool committed) {
  for (const auto& topic : topics_)
    topic->end_transaction(committed);
}

Result<void> LibrdkafkaSender::commit() {
  auto done = transactions().commit();
  end_transaction(done.has_value());
  if (done && search_) search_->note_commit();
  return done;
}

void LibrdkafkaSender::abort() {
  (void)transactions().abort();
  end_transaction(false);
}

Result<bool> LibrdkafkaSender::adapt_to_refusal(std::size_t bytes, bool limits_known) {
  if ((limits_known && remote::refuses_size(producer_->refusal())) ||
      !producer_->adapt_to_refusal(bytes))
    return false;
  TRY(reopen());
  return true;
}

void LibrdkafkaSender::await_visible() {
  if (options_.resume) {
    if (coordinator_) coordinator_->wait_until_visible([] {});
  } else if (backend_.native_or_warn(
                 "the transaction is committed, but may take a moment to become visible",
                 Level::kRoutine)) {
    remote::wait_until_shown(backend_.options(), transactional_id_,
                             options_.transactional_name.empty());
  }
}

}  // namespace

std::unique_ptr<Sender> make_librdkafka_sender(KafkaBackend& backend,
                                               const ProducerOptions& options,
                                               std::string transactional_id) {
  return std::make_unique<LibrdkafkaSender>(backend, options, std::move(transactional_id));
}

}  // namespace spool

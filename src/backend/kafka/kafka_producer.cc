#include "backend/kafka/kafka_producer.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <malloc.h>
#include <sys/eventfd.h>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "base/long_wait.h"
#include "client/cluster/advertised.h"
#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "client/config/java_config.h"
#include "rdkafka/admin.h"
#include "record/batch.h"

namespace spool {
namespace {

constexpr std::int64_t kAckGraceMs = 5000;
/// How long a new topic may take to reach every broker and to get leaders.
constexpr std::int64_t kTopicPropagationMs = 10'000;
constexpr int kTopicPropagationPollMs = 20;
/// A broker that has just started may not know a topic that a resume file knows.
constexpr std::int64_t kKnownTopicMs = 3000;
/// After so long librdkafka takes over the wait for a bootstrap server.
constexpr std::int64_t kFirstConnectMs = 3000;
/// A copy does not flush librdkafka, because waiting for it would disturb the pace.
constexpr std::string_view kCopyLingerMs = "5";
/// The open batches of a transaction's partitions share kHeldOpenBytes, within these limits.
constexpr std::size_t kHeldBatchBytes = std::size_t{256} << 10;
constexpr std::size_t kHeldBatchBytesMin = std::size_t{8} << 10;
constexpr std::size_t kHeldOpenBytes = std::size_t{2} << 20;
/// What librdkafka may add to a record before it applies message.max.bytes.
constexpr std::size_t kFramingBytes = 1024;
/// A group waits this long for the offsets of a member that died in a transaction.
constexpr std::string_view kOffsetsTransactionMs = "15000";
/// Such a member also holds what its consumer reads ahead.
constexpr std::string_view kStageQueueRecords = "40000";

std::size_t message_limit(const TopicInfo& topic) {
  return static_cast<std::size_t>(
      topic.config.max_message_bytes().value_or(remote::Producer::kMessageBytesMax));
}

}  // namespace

class KafkaProducer::Topic final : public TopicProducer {
 public:
  Topic(KafkaProducer& owner, const TopicInfo& info)
      : TopicProducer(info, owner.options_), owner_(owner) {
    if (owner.native_only_) native_ = &owner.native_->add_topic(info.name, message_limit(info));
    if (owner.resume_)
      checksums_.resize(static_cast<std::size_t>(info.partitions.back().value()) + 1);
  }

  /// Registers the topic with librdkafka.
  Result<void> attach() {
    TRY_ASSIGN(handle_, owner_.rdkafka_->add_topic(
                            info_.name, static_cast<std::int32_t>(info_.partitions.size())));
    return {};
  }
  /// The records of an aborted transaction are counted when they are sent again.
  void end_transaction(bool committed) {
    if (committed) committed_records_ = handle_->added;
    handle_->added = committed_records_;
    handle_->refused = 0;
  }

  std::uint64_t& checksum(PartitionId partition) {
    return checksums_[static_cast<std::size_t>(partition.value())];
  }

  std::optional<Offset> stored_ahead(std::int32_t source,
                                     std::optional<PartitionId> partition) const override {
    return owner_.tail_ ? owner_.tail_->last_stored(source, name(), partition) : std::nullopt;
  }

  bool write(PartitionId partition, const ProducerRecord& record) override {
    if (is_ahead(record.origin)) {
      if (!owner_.status_) return false;
      const auto stored = owner_.tail_->has(info_, partition, record);
      if (!stored) owner_.status_ = fail(stored.error());
      if (!stored) return false;
      found_records_ += *stored ? 1 : 0;
      if (*stored) return true;
    }
    owner_.sending_.store(true, std::memory_order_relaxed);
    if (handle_ != nullptr && !owner_.make_room(record.bytes())) return false;
    if (options_.transactional) return hold(partition, record);
    return owner_.resume_ ? produce_resumed(partition, record) : produce(partition, record);
  }

  /// With a resume file, the record's last header is its origin, as hold() has added it.
  bool produce_held(PartitionId partition, const RecordView& held) {
    ProducerRecord record{held.timestamp, held.key, held.value, *held.headers};
    if (!owner_.resume_) return produce(partition, record);
    std::array<std::int64_t, 2> origin{};
    std::memcpy(origin.data(), record.headers.back().value->data(), sizeof origin);
    record.origin = {static_cast<std::int32_t>(origin[0]), Offset(origin[1])};
    record.headers = record.headers.first(record.headers.size() - 1);
    return produce_resumed(partition, record);
  }

  bool produce_resumed(PartitionId partition, const ProducerRecord& record) {
    checksum(partition) = record_checksum(record.key, record.value);
    return owner_.begin_record() && (produce(partition, record) || spoil());
  }

  bool produce(PartitionId partition, const ProducerRecord& r) {
    if (r.timestamp == TimestampMs(0) && native_ == nullptr && !std::exchange(warned_, true) &&
        owner_.config_.client.tell)
      owner_.config_.client.tell(
          fmt::format("topic '{}': records with timestamp 0 get the current time, because "
                      "librdkafka cannot send that timestamp; use 1 instead",
                      info_.name));
    const remote::Mark mark{r.origin.source, r.origin.offset};
    const bool added = native_ != nullptr ? owner_.native_->add(*native_, partition, r.timestamp,
                                                                r.key, r.value, r.headers, mark)
                                          : owner_.rdkafka_->add(*handle_, partition, r.timestamp,
                                                                 r.key, r.value, r.headers, mark) &&
                                                owner_.pace_librdkafka(r.bytes());
    note_taken();
    return added;
  }

  std::optional<BatchBuilder::Taken> write_delimited(PartitionId partition,
                                                     std::optional<TimestampMs> timestamp,
                                                     std::string_view text, char delimiter,
                                                     std::size_t value_max,
                                                     const RecordOrigin& first) override {
    owner_.sending_.store(true, std::memory_order_relaxed);
    // librdkafka's batch call takes no timestamps.
    if (options_.transactional || is_ahead(first) ||
        (!owner_.native_only_ && (timestamp || owner_.resume_)))
      return BatchBuilder::Taken{};
    const auto taken =
        native_ != nullptr
            ? owner_.native_->add_delimited(*native_, partition,
                                            timestamp.value_or(SystemClock().now()), text,
                                            delimiter, value_max, {first.source, first.offset})
            : owner_.rdkafka_->add_delimited(
                  *handle_, partition,
                  text.substr(0, owner_.config_.timeout_ms ? owner_.window_.bytes() : SIZE_MAX),
                  delimiter, value_max, {first.source, first.offset});
    note_taken();
    if (taken && native_ == nullptr && !owner_.pace_librdkafka(taken->bytes)) return std::nullopt;
    if (!owner_.resume_ || (taken && taken->records == 0)) return taken;
    if (taken ? !owner_.begin_record() : !spoil()) return std::nullopt;
    const std::string_view values = text.substr(0, taken->bytes - 1);
    checksum(partition) = record_checksum({}, values.substr(values.rfind(delimiter) + 1));
    return taken;
  }

  std::int64_t sent() override {
    return found_records_ +
           (native_ != nullptr ? remote::NativeProducer::added(*native_) : handle_->added);
  }
  std::int64_t acknowledged() override {
    return found_records_ + (native_ != nullptr ? owner_.native_->acknowledged(*native_)
                                                : handle_->added - handle_->refused);
  }

 private:
  /// librdkafka applies message.max.bytes before compression.
  Codec codec_for(const ProducerRecord& record) const override {
    const auto given = remote::number_property(owner_.config_.client.settings, "message.max.bytes");
    if (given && static_cast<std::int64_t>(record.bytes()) > *given) return Codec::kNone;
    return info_.config.compression_type().value_or(options_.codec.value_or(Codec::kZstd));
  }

  [[nodiscard]] bool is_ahead(const RecordOrigin& origin) const {
    return owner_.tail_ && owner_.tail_->is_ahead(origin);
  }

  void note_taken() {
    owner_.wait_.in_flight = -1;
    if (owner_.tail_) return;  // the partitions must be those that the interrupted run chose
    if (native_ != nullptr ? owner_.native_->take_batch_done() : owner_.rdkafka_->take_batch_done())
      rotate();
  }

  /// A record whose sending was given up may be in a batch all the same, so no checkpoint may
  /// follow. Always false.
  bool spoil() {
    if (!owner_.failed()) owner_.status_ = fail(Errc::kCancelled, "cancelled");
    return false;
  }

  bool hold(PartitionId partition, const ProducerRecord& r) {
    const auto [at, is_new] = held_index_.try_emplace(partition, owner_.held_partitions_.size());
    HeldPartition& held =
        is_new ? owner_.held_partitions_.emplace_back() : owner_.held_partitions_[at->second];
    held.topic = this;
    held.partition = partition;
    std::span<const HeaderView> headers = r.headers;
    // A broker's refusal must be traced to the record's place in its file.
    const std::array<std::int64_t, 2> origin{r.origin.source, r.origin.offset.value()};
    if (owner_.resume_) {
      held_headers_.assign(headers.begin(), headers.end());
      held_headers_.push_back({"", as_text(std::as_bytes(std::span(origin)))});
      headers = held_headers_;
    }
    held.builder.add(r.timestamp, r.key, r.value, headers);
    if (held.builder.size() < owner_.held_batch_bytes()) return true;
    rotate();
    if (owner_.status_) owner_.status_ = owner_.seal(at->second);
    return owner_.status_.has_value();
  }

  KafkaProducer& owner_;
  remote::Producer::Topic* handle_ = nullptr;
  remote::NativeProducer::Topic* native_ = nullptr;
  std::vector<std::uint64_t> checksums_;  ///< of each partition's last record, with a resume file
  std::map<PartitionId, std::size_t> held_index_;  ///< into held_partitions_
  std::vector<HeaderView> held_headers_;
  std::int64_t committed_records_ = 0;
  std::int64_t found_records_ = 0;  ///< in the unsaved tail, and so not sent
  bool warned_ = false;
};

KafkaProducer::KafkaProducer(KafkaBackend& backend, const ProducerOptions& options)
    : Producer(options), backend_(backend), held_(backend.scratch_dir()) {
  config_.client = backend.options();
  config_.client.give_up = [this] {
    return sending_ ? ms_since_signal() >= kAckGraceMs
                    : pending_signal() != 0 || steady_ms() > connect_by_ms_;
  };
  config_.give_up = [this] { return gives_up(); };
  // A member of a group outlasts outages; its --timeout is about its input.
  if (!options.commits_offsets) config_.timeout_ms = backend.idle_timeout_ms();
  config_.acks = options.acks;
  config_.codec = options.codec;
  config_.level = options.level;
  config_.linger_ms = options.linger_ms;
  config_.batch_bytes = options.batch_bytes;
  if (const std::string& name = options.transactional_name; options.transactional)
    config_.transactional_id =
        transactional_prefix() + "spool-" + (name.empty() ? Uuid::random().text() : name);
  const std::string_view useless = options.transactional || options.resume || options.beside_resume
                                       ? ""
                                       : "use produce --transaction to write a transaction";
  auto without_id =
      remote::resolve({}, config_.client.settings, {{"transactional.id", "", useless}});
  config_.client.settings.properties = std::move(without_id.settings.properties);
  for (const std::string& warning : without_id.warnings)
    if (config_.client.tell) config_.client.tell(warning);
  if (options.commits_offsets) {
    config_.client.presets.emplace_back("transaction.timeout.ms", kOffsetsTransactionMs);
    config_.client.presets.emplace_back("queue.buffering.max.messages", kStageQueueRecords);
  }
  if (options.resume || options.copy != ProducerOptions::Copy::kNothing)
    config_.client.presets.emplace_back("linger.ms", kCopyLingerMs);
  if (options.outlasts_outages && !options.resume) {
    // librdkafka wants more than the time that a record lingers, and takes 0 for no limit.
    const auto limit = backend.idle_timeout_ms();
    const std::int64_t least = 2 * std::max<std::int64_t>(options.linger_ms.value_or(0), 1000);
    config_.client.presets.emplace_back(
        "message.timeout.ms",
        std::to_string(limit ? std::min<std::int64_t>(std::max(*limit, least), INT32_MAX) : 0));
    config_.client.write_patience_ms = limit.value_or(INT64_MAX);
  }
  if (const auto ms = remote::number_property(config_.client.settings, "message.timeout.ms"))
    config_.client.write_patience_ms = *ms == 0 ? INT64_MAX : *ms;
  config_.report = options.on_stored != nullptr;
  config_.report_contents = options.report_contents;
  config_.on_delivered = [this](const remote::Delivered* d) {
    StoredRecord stored;
    if (d != nullptr) stored = {d->topic, d->partition, d->record, d->offset};
    if (!options_.on_stored(d != nullptr ? &stored : nullptr)) (void)::eventfd_write(wake_fd(), 1);
  };
}

KafkaProducer::~KafkaProducer() {
  native_.reset();  // its thread asks `config_.client.give_up`
}

std::string KafkaProducer::transactional_prefix() const {
  const std::string* const given = backend_.options().settings.find("transactional.id");
  if (given == nullptr || given->empty()) return {};
  return given->ends_with('-') ? *given : *given + "-";
}

Result<void> KafkaProducer::open() {
  native_only_ = may_send_natively() && !config_.linger_ms && !options_.transactional;
  // librdkafka proceeds in the background while topics are looked up.
  return native_only_ ? connect_natively() : connect();
}

Result<void> KafkaProducer::connect() {
  TRY_ASSIGN(rdkafka_, remote::Producer::open(config_));
  return {};
}

Result<void> KafkaProducer::reopen() {
  TRY(KafkaProducer::finish());
  initialized_ = false;
  return rdkafka_->reopen();
}

/// librdkafka judges a record before compression, so its limit must not decide. In the transaction
/// of a checkpoint it cannot be replaced, and the next attempt traces the refusal.
bool KafkaProducer::make_room(std::size_t record_bytes) {
  const std::size_t bytes = record_bytes + kFramingBytes;
  if (bytes <= rdkafka_->options().message_bytes_max ||
      (resume_ && !config_.transactional_id.empty()))
    return true;
  if (rdkafka_->fit_limit(bytes + bytes / 2)) status_ = reopen();
  return status_.has_value();
}

Result<bool> KafkaProducer::replace_if_unsafe() {
  if (!remote::Transactions(*rdkafka_).needs_new_epoch()) return false;
  TRY(reopen());
  return true;
}

/// Waits for the leaders of a topic that was just created.
Result<TopicInfo> KafkaProducer::metadata(remote::Client& client, const std::string& name) const {
  const std::int64_t deadline = created_.contains(name) ? steady_ms() + kTopicPropagationMs : 0;
  for (;;) {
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
      return fail(Errc::kUnreachable,
                  fmt::format("topic '{}' has no partitions yet: try again", name));
    TRY(remote::back_off(kTopicPropagationPollMs, client.options().give_up));
  }
}

Result<TopicInfo> KafkaProducer::find_natively(const std::string& name) {
  remote::Session& session = *native_->session();
  TRY(native_->pause());
  const bool noted = resume_ && resume_->next.targets.contains(name);
  const std::int64_t deadline = created_.contains(name) ? steady_ms() + kTopicPropagationMs
                                : noted                 ? steady_ms() + kKnownTopicMs
                                                        : 0;
  auto found = session.find_topic(name);
  while (!found && found.error().code == Errc::kNotFound && steady_ms() < deadline) {
    TRY(remote::back_off(kTopicPropagationPollMs, config_.client.give_up));
    found = session.find_topic(name);
  }
  TRY(found);
  if (config_.client.transport == nullptr && open_.empty())
    if (auto why =
            remote::check_advertised(config_.client, session.nodes(), remote::Unreached::kAll);
        !why.empty())
      return fail(Errc::kUnreachable, std::move(why));
  return topic_info(name, **found);
}

Result<TopicInfo> KafkaProducer::find_topic(const std::string& name) {
  const bool natively = native_ != nullptr;  // a resume file notes the topic's id
  TopicInfo topic;
  const auto configs = [&]() -> Result<remote::Properties> {
    if (natively) {
      TRY_ASSIGN(topic, find_natively(name));
      return remote::RawTopic(native_->session(), name).configs(true);
    }
    // Not the producer's client, whose metadata requests create topics.
    TRY_ASSIGN(remote::Client* const client, backend_.client());
    TRY_ASSIGN(topic, metadata(*client, name));
    TRY_ASSIGN(const auto all, remote::Admin(*client).topic_configs(name));
    remote::Properties out;
    for (const auto& [key, entry] : all)
      out.emplace_back(key, entry.value);
    return out;
  }();
  if (topic.partitions.empty()) return fail(configs.error());
  // Where the limit is unknown, the broker judges whatever the client can send.
  const auto given = remote::number_property(config_.client.settings, "message.max.bytes");
  topic.config.keep("max.message.bytes", std::to_string(given.value_or(INT32_MAX)));
  topic.config_known = configs.has_value();
  if (configs) {
    for (const auto& [key, value] : *configs)
      topic.config.keep(key, value);
  } else if (configs.error().code != Errc::kDenied &&
             !(configs.error().code == Errc::kNotFound && created_.contains(name))) {
    return fail(configs.error());
  }
  return topic;
}

Result<TopicInfo> KafkaProducer::create_topic(const std::string& name, const TopicSpec& spec) {
  TRY_ASSIGN(remote::Client* const client, backend_.client());
  created_.insert(name);  // even if another client creates it first
  TopicConfig config = spec.config;
  if (backend_.stands_for_directory && (!config.is_set("retention.ms") || options_.commits_offsets))
    TRY(config.set("retention.ms", "-1"));
  const auto& configs = config.values();
  auto made = remote::Admin(*client).create_topic({name, spec.partitions, -1, configs}, false);
  // A config of the user's that the cluster rejects is a usage error, as it is for a directory.
  if (!made && made.error().code == Errc::kInvalid && !configs.empty() &&
      options_.copy == ProducerOptions::Copy::kNothing)
    made.error().code = Errc::kUsage;
  TRY(made);
  TRY_ASSIGN(TopicInfo topic, find_topic(name));
  for (const auto& [key, value] : configs)
    topic.config.keep(key, value);
  topic.config_known = true;
  return topic;
}

bool KafkaProducer::may_send_natively() const {
  for (const char* const name :
       {"acks", "batch.size", "compression.level", "compression.type", "enable.idempotence",
        "linger.ms", "max.in.flight", "retries", "retry.backoff.ms"})
    if (config_.client.settings.find(name) != nullptr) return false;
  return backend_.choice(ClientRole::kSend).client == ClientKind::kNative && !config_.report &&
         config_.acks.value_or("all") == "all";
}

Result<void> KafkaProducer::open_native(std::int64_t within_ms) {
  connect_by_ms_ = steady_ms() + within_ms;
  auto opened = remote::NativeProducer::open(
      {config_.client, config_.give_up, config_.codec, config_.level, config_.batch_bytes,
       config_.transactional_id, options_.resume.has_value()});
  connect_by_ms_ = INT64_MAX;
  if (!opened && opened.error().code == Errc::kCancelled && pending_signal() == 0)
    return fail(Errc::kUnreachable, opened.error().context);
  TRY_ASSIGN(native_, std::move(opened));
  return {};
}

Result<void> KafkaProducer::connect_natively() {
  const std::int64_t reach_ms = config_.client.reach_ms;
  auto opened = open_native(std::min(kFirstConnectMs, reach_ms));
  if (opened || opened.error().code != Errc::kUnreachable || config_.client.transport != nullptr)
    return opened;
  // librdkafka waits for a broker that is starting, and has advice if there is none.
  TRY_ASSIGN(remote::Client* const client, backend_.client());
  TRY(client->reach());
  return remote::with_retries(config_.client, [&] { return open_native(INT32_MAX); });
}

/// Keeps what librdkafka holds to what the link passes before a transaction or a wait times out.
bool KafkaProducer::pace_librdkafka(std::size_t bytes) {
  if ((!resume_ && !config_.timeout_ms) || (unpaced_bytes_ += bytes) < window_.bytes()) return true;
  const std::int64_t began = steady_ms();
  wait_.in_flight = -1;
  const bool drained = rdkafka_->drain();
  window_.note(unpaced_bytes_, unpaced_bytes_, steady_ms() - began);
  unpaced_bytes_ = 0;
  return drained;
}

std::uint64_t KafkaProducer::last_checksum(const TopicPartition& at) const {
  return static_cast<Topic*>(topics().at(at.topic))->checksum(at.partition);
}

Result<TopicProducer*> KafkaProducer::add_topic(const TopicInfo& topic) {
  if (native_only_) return open_.emplace_back(std::make_unique<Topic>(*this, topic)).get();
  // LZ4 itself treats every level above 12 as 12, so only zstd is affected.
  if (const int level = options_.level.value_or(1);
      options_.codec == Codec::kZstd && remote::Producer::nearest_level(level) != level &&
      config_.client.tell)
    config_.client.tell(
        fmt::format("topic '{}': using zstd level {}, because librdkafka does not support level {}",
                    topic.name, remote::Producer::nearest_level(level), level));
  if (!rdkafka_) TRY(connect());
  if (const std::size_t limit = std::max<std::size_t>(message_limit(topic), 1);
      limit != INT32_MAX && rdkafka_->fit_limit(limit))
    TRY(reopen());
  TRY(metadata(rdkafka_->client(), topic.name));  // so that librdkafka knows the leaders
  TRY(open_.emplace_back(std::make_unique<Topic>(*this, topic))->attach());
  return open_.back().get();
}

void KafkaProducer::poll() {
  if (eventfd_t count = 0; native_only_) (void)::eventfd_read(native_->wake_fd(), &count);
  if (rdkafka_) rdkafka_->poll();
}

std::optional<RecordOrigin> KafkaProducer::refused() {
  const auto mark = native_only_ ? native_->refused()
                    : rdkafka_   ? rdkafka_->refused()
                                 : std::nullopt;
  if (!mark && resume_ && native_ && rdkafka_ && rdkafka_->refusal() != kafka::ErrorCode::kNone)
    return RecordOrigin{RecordOrigin::kUntraced, {}};
  return mark ? std::optional(RecordOrigin{mark->source, mark->offset}) : std::nullopt;
}

bool KafkaProducer::flush() {
  const bool copies = options_.copy != ProducerOptions::Copy::kNothing;
  if (native_only_) return native_->push(copies) || copies || failed();
  if (resume_ || copies) {
    poll();
    return true;
  }
  if (rdkafka_->under_way() == 0 || rdkafka_->push()) {
    unpaced_bytes_ = 0;
    return true;
  }
  // No event follows by itself. Each push() waits a moment, so the caller does not spin.
  (void)::eventfd_write(wake_fd(), 1);
  return false;
}

bool KafkaProducer::failed() {
  return !status_ || wait_.timed_out || (rdkafka_ && rdkafka_->failed()) ||
         (native_ && native_->failed());
}

/// Asked by the caller's thread while it waits for acknowledgements, or for room to send.
bool KafkaProducer::gives_up() {
  if (const auto timeout_ms = config_.timeout_ms) {
    const std::int64_t now = steady_ms();
    const std::int64_t left = rdkafka_ ? rdkafka_->under_way() : native_->under_way();
    if (std::exchange(wait_.in_flight, left) != left ||
        (rdkafka_ ? rdkafka_->throttled() : native_->session()->throttled()))
      wait_.progress_ms = now;
    // A full window takes seconds, however short the timeout is.
    if (now - wait_.progress_ms >=
        std::max(*timeout_ms, wait_.finishing ? 0 : remote::kSilenceMinMs))
      wait_.timed_out = true;
  }
  return wait_.timed_out || config_.client.give_up();
}

Result<void> KafkaProducer::unless_timed_out(Result<void> done) const {
  if (!wait_.timed_out || (!done && done.error().code != Errc::kCancelled)) return done;
  return fail(pending_signal() == 0 ? Errc::kTimeout : Errc::kCancelled,
              fmt::format("the cluster acknowledged nothing for {} ms", *config_.timeout_ms));
}

Result<void> KafkaProducer::finish() {
  if (!status_ || (options_.transactional && !resume_)) return status_;
  wait_.finishing = true;
  if (native_) status_ = native_->finish();
  if (rdkafka_)
    if (auto done = rdkafka_->finish(); status_) status_ = done;
  wait_.finishing = false;
  status_ = unless_timed_out(status_);
  if (!status_ && !refused()) doubt_ = "the others may or may not be stored";
  return status_;
}

std::size_t KafkaProducer::held_batch_bytes() const {
  return std::clamp(kHeldOpenBytes / held_partitions_.size(), kHeldBatchBytesMin, kHeldBatchBytes);
}

Result<void> KafkaProducer::seal(std::size_t index) {
  BatchBuilder& builder = held_partitions_[index].builder;
  if (builder.empty()) return {};
  TRY_ASSIGN(const MutableBytes batch, builder.seal(Codec::kNone, nullptr));
  TRY(held_.add(index, batch));
  builder.reset();
  builder.shrink(2 * held_batch_bytes());
  return {};
}

Result<void> KafkaProducer::produce_held() {
  Decompressor decompressor;
  Buffer scratch;
  const auto send_batch = [&](std::size_t index, MutableBytes raw) -> Result<void> {
    const HeldPartition& to = held_partitions_[index];
    const BatchView batch{BatchHeader::decode(raw.data()), raw};
    TRY_ASSIGN(RecordIterator records, open_records(batch, decompressor, raw.size(), scratch));
    while (const RecordView* r = records.next())
      if (!to.topic->produce_held(to.partition, *r)) return fail(Errc::kCancelled, "cancelled");
    return {};
  };
  return held_.each(client::HeldBatches::Order::kAsAdded, send_batch);
}

Result<void> KafkaProducer::send_and_drop_held() {
  for (std::size_t i = 0; i < held_partitions_.size(); ++i)
    TRY(seal(i));
  const auto sent = produce_held();
  held_.clear();
  return !sent && failed() ? KafkaProducer::finish() : sent;
}

Result<void> KafkaProducer::send_held() {
  const std::int64_t began = steady_ms();
  auto sent = produce_held();
  TRY(rdkafka_->finish());  // has the cause of a failed send
  const auto bytes = static_cast<std::size_t>(held_.bytes());
  window_.note(bytes, bytes, steady_ms() - began);
  return sent;
}

Result<void> KafkaProducer::initialize() {
  if (initialized_) return {};
  auto done = remote::Transactions(*rdkafka_).init();
  if (!done && done.error().code == Errc::kDenied)
    done.error().context += "; -X transactional.id=PREFIX chooses the id";
  initialized_ = done.has_value();
  return done;
}

Result<void> KafkaProducer::commit_transaction(const TransactionOffsets* offsets) {
  if (!status_) return status_;
  sending_ = true;
  for (std::size_t i = 0; i < held_partitions_.size(); ++i)
    TRY(seal(i));
  if (held_.empty() && offsets == nullptr) return {};
  const LongWait waiting("the cluster to confirm a transaction");
  TRY(replace_if_unsafe());
  remote::Transactions transaction(*rdkafka_);
  TRY(initialize());
  TRY(transaction.begin());
  auto done = unless_timed_out(send_held());
  if (done && offsets != nullptr) done = offsets->add_remote(transaction);
  const bool prepared = done.has_value();
  if (prepared) done = transaction.commit();
  for (const auto& topic : open_)
    topic->end_transaction(done.has_value());
  if (done) {
    committed_ = true;
    discard();
  } else if (prepared && (done.error().code == Errc::kCancelled ||
                          (config_.timeout_ms && done.error().code == Errc::kUnreachable))) {
    status_ = done;
    doubt_ = remote::kUnconfirmedCommit;
  } else {
    (void)transaction.abort();  // failing that, the transaction times out
    const bool limits_known =
        std::ranges::all_of(open_, [](const auto& t) { return t->info().config_known; });
    if ((limits_known && remote::refuses_size(rdkafka_->refusal())) ||
        !rdkafka_->adapt_to_refusal(static_cast<std::size_t>(held_.bytes())))
      return done;
    TRY(reopen());
    return commit_transaction(offsets);
  }
  return done;
}

void KafkaProducer::discard() {
  held_.clear();
  for (HeldPartition& held : held_partitions_)
    held.builder.reset();
}

Result<void> KafkaProducer::abort_transaction() {
  discard();
  if (initialized_ || options_.transactional_name.empty()) return {};
  const LongWait waiting("the cluster to end the transaction of an earlier run");
  return initialize();
}

Result<void> KafkaProducer::close() {
  if (committed_ && backend_.native_or_warn(
                        "the transaction is committed, but may take a moment to become visible"))
    remote::wait_until_shown(backend_.options(), config_.transactional_id,
                             options_.transactional_name.empty());
  return {};
}

Result<std::unique_ptr<Producer>> KafkaBackend::producer(const ProducerOptions& options) {
  if (options.fsync && !stands_for_directory)
    return fail(Errc::kUsage,
                "--fsync is for directories, not for a cluster: the brokers decide when to sync; "
                "use --acks");
  // glibc raises this threshold to the largest block that was freed. After one fetch response, the
  // heap of each thread would then keep its peak.
  constexpr int kMappedBlockBytes = 256 << 10;
  if (options.commits_offsets || options.copy != ProducerOptions::Copy::kNothing)
    (void)::mallopt(M_MMAP_THRESHOLD, kMappedBlockBytes);  // NOLINT(concurrency-mt-unsafe)
  ProducerOptions configured = options;
  if (const auto kind = remote::configured_partitioner(options_.settings))
    configured.default_partitioner = *kind;
  auto out = options.resume ? make_resuming_producer(*this, configured)
                            : std::make_unique<KafkaProducer>(*this, configured);
  TRY(out->open());
  return out;
}

}  // namespace spool

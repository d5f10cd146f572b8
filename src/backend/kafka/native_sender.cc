/// The Sender of spool's own client. Each transaction has an epoch of its own, so its commit can be
/// repeated at any time, and no delayed request can reach the next one.

#include <algorithm>
#include <sys/eventfd.h>

#include <fmt/format.h>

#include "backend/kafka/ordered_reports.h"
#include "backend/kafka/sender.h"
#include "backend/signals.h"
#include "base/check.h"
#include "base/clock.h"
#include "client/cluster/native_producer.h"
#include "client/cluster/retry.h"
#include "client/config/delivery.h"
#include "client/config/property_roles.h"

namespace spool {
namespace {

/// Unreported records may take this much memory. Then all are sent, and waited for.
constexpr std::size_t kUnreportedBytesMax = std::size_t{16} << 20;
/// While input flows, linger.ms is checked once in so many records.
constexpr std::int32_t kRecordsPerLingerCheck = 64;
/// A command that has failed does not wait longer to abort its transaction.
constexpr std::int64_t kAbortMs = 10'000;
/// Nor does one that is done wait longer for its last commit to become visible.
constexpr std::int64_t kAwaitVisibleMs = 5000;

class NativeSender final : public Sender {
 public:
  NativeSender(KafkaBackend& backend, const ProducerOptions& options, std::string transactional_id)
      : Sender(backend, options, std::move(transactional_id)) {
    if (options.on_stored) reports_.emplace(options);
  }

  Result<void> open() override;
  std::shared_ptr<remote::Session> session() const override { return producer_->session(); }
  remote::NativeTransactions* coordinator() override { return &producer_->transactions(); }
  Result<TopicInfo> find_topic(const std::string& name, std::int64_t wait_ms) override {
    TRY(producer_->pause());
    return Sender::find_topic(name, wait_ms);
  }
  Result<Topic*> add_topic(const TopicInfo& topic, std::int64_t wait_ms) override;
  Result<MutableBytes> seal(BatchBuilder& builder) override;
  bool take_batch_done() override {
    return std::exchange(lingered_, false) || producer_->take_batch_done();
  }
  int wake_fd() const override { return producer_->wake_fd(); }
  void poll() override;
  bool flush() override;
  std::optional<RecordOrigin> refused() override;
  std::vector<remote::Stored> take_stored() override { return producer_->take_stored(); }

  bool has_epoch_per_transaction() const override { return true; }
  bool has_epoch() const override { return epoch_.has_value(); }
  Result<kafka::TxnProducer> take_epoch(std::optional<std::int32_t> timeout_ms) override;
  Result<void> fence() override {
    TRY(coordinator()->fence());
    return {};
  }
  Result<void> begin() override { return {}; }
  Result<void> add_offsets(const remote::GroupCommit& commit) override;
  Result<void> commit() override;
  void abort() override;
  void await_visible() override;

 private:
  class NativeTopic;

  bool has_error() override { return producer_->failed(); }
  Result<void> await_acknowledgements() override;
  std::int64_t in_flight() override { return producer_->under_way(); }
  bool throttled() const override { return session()->throttled(); }
  [[nodiscard]] remote::NativeProducer::Options producer_options();
  [[nodiscard]] Result<void> ask_coordinator(const std::function<Result<void>()>& request);
  [[nodiscard]] bool after_adding(std::int32_t records);
  void deliver_reports();
  [[nodiscard]] remote::TransactionParts parts() const {
    return {producer_->in_transaction(), offsets_};
  }
  [[nodiscard]] Result<void> note_markers(Result<void> confirmed);
  [[nodiscard]] Result<void> abort_everywhere(bool acknowledged);
  [[nodiscard]] Result<void> inherit_id();

  std::optional<OrderedReports> reports_;
  std::optional<Compressor> compressor_;  ///< of held batches
  std::optional<std::int64_t> linger_ms_;
  std::optional<std::int64_t> send_by_ms_;  ///< the open batches
  std::int32_t unchecked_records_ = 0;
  bool lingered_ = false;  ///< the open batches were sent before they were full
  std::optional<kafka::TxnProducer> epoch_;
  std::int32_t transaction_ms_ = remote::kTransactionTimeoutMs;  ///< of `epoch_`
  std::optional<remote::TransactionParts::Offsets> offsets_;     ///< that its transaction may have
  bool committed_ = false;          ///< the coordinator has accepted its commit
  bool abort_unconfirmed_ = false;  ///< a partition may still have that transaction open
  std::vector<std::unique_ptr<Topic>> topics_;
  std::set<TopicPartition> targets_;  ///< in which an earlier run with this ID may have written
  std::unique_ptr<remote::NativeProducer> producer_;  ///< last, as its thread asks the rest
};

class NativeSender::NativeTopic final : public Topic {
 public:
  NativeTopic(NativeSender& owner, const TopicInfo& info)
      : owner_(owner),
        producer_(*owner.producer_),
        name_(info.name),
        topic_(producer_.add_topic(info.name, message_limit(info))) {}

  bool add(PartitionId partition, const ProducerRecord& r) override {
    if (!producer_.add(topic_, partition, r.timestamp, r.key, r.value, r.headers,
                       {r.origin.source, r.origin.offset}))
      return false;
    if (owner_.reports_) owner_.reports_->sent(name_, partition, r);
    return owner_.after_adding(1);
  }

  std::optional<BatchBuilder::Taken> add_delimited(PartitionId partition,
                                                   std::optional<TimestampMs> timestamp,
                                                   std::string_view text, char delimiter,
                                                   std::size_t value_max,
                                                   const RecordOrigin& first) override {
    if (owner_.reports_ && owner_.reports_->needs_contents()) return BatchBuilder::Taken{};
    const auto taken =
        producer_.add_delimited(topic_, partition, timestamp.value_or(SystemClock().now()), text,
                                delimiter, value_max, {first.source, first.offset});
    if (taken && owner_.reports_) owner_.reports_->sent(name_, partition, taken->records);
    return taken && owner_.after_adding(taken->records) ? taken : std::nullopt;
  }

  bool takes_batch(Bytes batch) const override {
    return !owner_.reports_ && batch.size() <= producer_.batch_limit(topic_);
  }
  bool add_batch(PartitionId partition, Bytes batch) override {
    return producer_.add_sealed(topic_, partition, batch) && owner_.after_adding(0);
  }

  std::int64_t sent() const override { return remote::NativeProducer::added(topic_); }
  std::int64_t acknowledged() const override { return producer_.acknowledged(topic_); }

 private:
  NativeSender& owner_;
  remote::NativeProducer& producer_;
  const std::string name_;
  remote::NativeProducer::Topic& topic_;
};

remote::NativeProducer::Options NativeSender::producer_options() {
  remote::ClientOptions delivery = client_;
  remote::configure_delivery(transactional_id_, options_.acks, options_.resume || reports_,
                             delivery);
  const auto [settings, warnings] =
      remote::resolve(delivery.presets, delivery.settings, delivery.overrides);
  for (const std::string& warning : warnings)
    client_.reporter.advice(warning);
  const auto number = std::bind_front(remote::number_property, std::cref(settings));
  linger_ms_ = options_.linger_ms ? options_.linger_ms : number("linger.ms");
  if (const auto ms = number("transaction.timeout.ms"))
    transaction_ms_ = static_cast<std::int32_t>(*ms);
  remote::NativeProducer::Options out{
      .client = client_,
      .give_up = [this] { return gives_up(); },
      .codec = codec_,
      .level = level_of(codec()),
      .zstd_level = level_of(Codec::kZstd),
      .batch_bytes = batch_bytes(),
      .transactional_id = transactional_id_,
      .keeps_stored = options_.resume || reports_,
      .wakes_for_stored = reports_.has_value(),
      .idempotent = !remote::is_false(*settings.find("enable.idempotence")),
      .leader_acks = number("acks") == 1,
      .retries = number("retries"),
      .retry_backoff_ms = std::min(number("retry.backoff.ms").value_or(0),
                                   number("retry.backoff.max.ms").value_or(INT64_MAX))};
  out.follows = options_.outlasts_outages;
  out.renews_id = out.follows && !options_.resume;
  // Without idempotence it is enough to have one batch of each partition in flight.
  const auto& limited = out.idempotent ? settings : client_.settings;
  if (const auto most = remote::number_property(limited, "max.in.flight.requests.per.connection"))
    out.requests_max = out.idempotent ? static_cast<std::size_t>(*most) : 1;
  return out;
}

Result<void> NativeSender::open() {
  const remote::NativeProducer::Options options = producer_options();
  TRY(connect_natively([&]() -> Result<void> {
    TRY_ASSIGN(producer_, remote::NativeProducer::open(options));
    return {};
  }));
  // A stage must fail before its program has any effect.
  return options_.commits_offsets ? session()->require_transactions() : Result<void>();
}

Result<Sender::Topic*> NativeSender::add_topic(const TopicInfo& topic, std::int64_t /*wait_ms*/) {
  if (!options_.transactional_name.empty())
    for (const PartitionId partition : topic.partitions)
      targets_.insert({topic.name, partition});
  return topics_.emplace_back(std::make_unique<NativeTopic>(*this, topic)).get();
}

/// Compressed once, a held batch takes less room, and is sent as it is.
Result<MutableBytes> NativeSender::seal(BatchBuilder& builder) {
  if (codec() == Codec::kNone) return Sender::seal(builder);
  if (!compressor_) compressor_ = remote::make_compressor(codec(), level_of(codec()));
  return builder.seal(codec(), &*compressor_);
}

/// Applies linger.ms, and bounds the unreported records.
bool NativeSender::after_adding(std::int32_t records) {
  note_progress();
  if (linger_ms_ && (unchecked_records_ += records) >= kRecordsPerLingerCheck) {
    unchecked_records_ = 0;
    const std::int64_t now = steady_ms();
    if (!send_by_ms_) send_by_ms_ = now + *linger_ms_;
    lingered_ = now >= *send_by_ms_ && producer_->push(false);
    if (lingered_) send_by_ms_.reset();
  }
  if (!reports_ || reports_->bytes() < kUnreportedBytesMax) return true;
  deliver_reports();
  return reports_->bytes() < kUnreportedBytesMax / 2 || await_acknowledgements().has_value();
}

void NativeSender::deliver_reports() {
  if (reports_ && !reports_->acknowledged(producer_->take_stored()))
    (void)::eventfd_write(wake_fd(), 1);
}

void NativeSender::poll() {
  eventfd_t count = 0;
  (void)::eventfd_read(wake_fd(), &count);
  deliver_reports();
}

bool NativeSender::flush() {
  const bool now = options_.commits_offsets || options_.copy != ProducerOptions::Copy::kNothing;
  send_by_ms_.reset();
  return producer_->push(now) || now || failed();
}

std::optional<RecordOrigin> NativeSender::refused() {
  const auto mark = producer_->refused();
  return mark ? std::optional(RecordOrigin{mark->source, mark->offset}) : std::nullopt;
}

Result<void> NativeSender::await_acknowledgements() {
  send_by_ms_.reset();
  auto done = producer_->finish();
  deliver_reports();
  return done;
}

/// With a resume file, --timeout is the session's patience.
Result<void> NativeSender::ask_coordinator(const std::function<Result<void>()>& request) {
  if (options_.commits_offsets && options_.outlasts_outages && !backend_.idle_timeout_ms()) {
    // Whatever message.timeout.ms says: the next producer could not end this one's transaction.
    session()->set_patience(INT64_MAX);
    auto done = request();
    session()->set_patience(client_.write_patience_ms);
    return done;
  }
  if (!timeout_ms_ || options_.resume) return request();
  return within(std::max(*timeout_ms_, remote::kSilenceMinMs), request);
}

/// Takes the first epoch of a static member, and completes the last transaction of its predecessor.
/// A commit is completed first, because a new epoch makes the coordinator forget it.
Result<void> NativeSender::inherit_id() {
  TRY_ASSIGN(const auto latest, coordinator()->describe());
  CHECK(!targets_.empty());
  const remote::TransactionParts::Offsets group{options_.transactional_label, *targets_.begin()};
  const auto complete = [&](const kafka::TxnProducer& producer, bool commit) -> Result<void> {
    auto done = commit ? markers().confirm(producer, true, {targets_})
                       : markers().repair(producer, false, {targets_});
    if (done) done = markers().end_offsets(producer, commit, group);
    // Whoever has a newer epoch does this too, before a transaction of theirs begins.
    return done || recovery_of(done.error().code) == Recovery::kNewEpoch ? Result<void>() : done;
  };
  if (latest && latest->committed()) TRY(complete(latest->producer, true));
  TRY_ASSIGN(const kafka::TxnProducer taken, coordinator()->init(transaction_ms_));
  if (latest && !latest->committed()) TRY(complete(taken, false));
  epoch_ = taken;
  return {};
}

/// No transaction begins while the last one may lack a marker, as its own would decide both.
Result<kafka::TxnProducer> NativeSender::take_epoch(std::optional<std::int32_t> timeout_ms) {
  TRY(producer_->pause());  // fails if an abort has stopped it
  transaction_ms_ = timeout_ms.value_or(transaction_ms_);
  TRY(ask_coordinator([&]() -> Result<void> {
    if (!epoch_ && !options_.transactional_name.empty()) return inherit_id();
    if (abort_unconfirmed_) TRY(abort_everywhere(false));
    TRY_ASSIGN(epoch_, coordinator()->init(transaction_ms_, epoch_));
    return {};
  }));
  producer_->begin(*epoch_);
  offsets_.reset();
  committed_ = abort_unconfirmed_ = false;
  return *epoch_;
}

Result<void> NativeSender::add_offsets(const remote::GroupCommit& commit) {
  if (commit.offsets.empty()) return {};
  return ask_coordinator([&]() -> Result<void> {
    TRY(coordinator()->add_group(*epoch_, commit.member.group));
    auto done = coordinator()->commit_offsets(*epoch_, commit);
    // After a rebalance, unstable offsets are those of the partition's new owner.
    if (done || done.error().code != Errc::kConflict)
      offsets_ = {commit.member.group, commit.offsets.begin()->first};
    return done;
  });
}

/// Only with a resume file does the next run check the markers that this one could not.
Result<void> NativeSender::note_markers(Result<void> confirmed) {
  if (confirmed) return {};
  if (committed_ && recovery_of(confirmed.error().code) == Recovery::kNewEpoch)
    client_.reporter.warning(
        "the repair of a committed transaction has failed, so the partitions that lacked its "
        "marker may have lost its records");
  else if (!options_.resume)
    client_.reporter.warning(
        fmt::format("the last transaction is {}, but a partition may still have it open",
                    committed_ ? "committed" : "aborted"),
        {options_.transactional_name.empty()
             ? "once the brokers are back, look for it with 'spool topics abort TOPIC --dry-run', "
               "even if no consumer stalls; see \"Guarantees\" in spool-pipelines(7)"
             : "the next run with this group.instance.id completes it"});
  return confirmed;
}

Result<void> NativeSender::commit() {
  if (parts().empty()) return {};  // the coordinator knows of no transaction
  return ask_coordinator([&]() -> Result<void> {
    TRY(coordinator()->end(*epoch_, true));
    committed_ = true;
    return note_markers(markers().confirm(*epoch_, true, parts()));
  });
}

Result<void> NativeSender::abort_everywhere(bool acknowledged) {
  const auto by_new_epoch = [&](std::optional<kafka::TxnProducer> last) -> Result<void> {
    TRY_ASSIGN(epoch_, coordinator()->init(transaction_ms_, last));
    return note_markers(markers().repair(*epoch_, false, parts()));
  };
  const auto by_request = [&]() -> Result<void> {
    TRY(coordinator()->end(*epoch_, false));
    return note_markers(markers().confirm(*epoch_, false, parts()));
  };
  // Under the same epoch, a batch that is still on its way could open a transaction for ever.
  auto done = acknowledged ? by_request() : by_new_epoch(epoch_);
  if (done || done.error().code != Errc::kFenced || options_.resume) return done;
  // The transaction has timed out, or a successor has the ID. So fence only for a missing marker.
  TRY_ASSIGN(const remote::TransactionParts missing, markers().missing(*epoch_, parts()));
  return missing.empty() ? Result<void>() : by_new_epoch(std::nullopt);
}

void NativeSender::abort() {
  CHECK(epoch_);
  if (committed_) return;
  const bool acknowledged = producer_->under_way() == 0;
  // After a rebalance, a stage sends the same batches again.
  if (!acknowledged || !options_.commits_offsets || !producer_->pause()) producer_->stop();
  const auto request = [&] { return abort_everywhere(acknowledged); };
  const bool has_own_limit = options_.resume || timeout_ms_ || options_.commits_offsets;
  abort_unconfirmed_ = !(has_own_limit ? ask_coordinator(request) : within(kAbortMs, request));
}

/// A marker that its leader has may not be replicated yet, and not every user may look for it.
void NativeSender::await_visible() {
  // Taking a later epoch has waited for the markers.
  if (!committed_ || (options_.commits_offsets && pending_signal() != 0)) return;
  (void)within(kAwaitVisibleMs, [&]() -> Result<void> {
    coordinator()->wait_until_visible([&] { (void)coordinator()->end(*epoch_, true); });
    return {};
  });
}

}  // namespace

std::unique_ptr<Sender> make_native_sender(KafkaBackend& backend, const ProducerOptions& options,
                                           std::string transactional_id) {
  return std::make_unique<NativeSender>(backend, options, std::move(transactional_id));
}

}  // namespace spool

#include "client/cluster/native_producer.h"

#include <algorithm>
#include <chrono>

#include "base/check.h"
#include "base/clock.h"
#include "kafka/messages/produce.h"
#include "kafka/messages/producers.h"
#include "log/producers.h"
#include "record/marker.h"

namespace spool::remote {
namespace {

using kafka::ErrorCode;

constexpr std::size_t kRequestBytesMax = std::size_t{1} << 20;
constexpr std::size_t kNativeBatchBytesMax = 1'000'000;
constexpr std::size_t kQueuedBytesMax = std::size_t{6} << 20;
/// Of all partitions together.
constexpr std::size_t kOpenBatchBytesMax = std::size_t{8} << 20;
constexpr std::size_t kSpareBuildersMax = 8;
/// A delimited piece has at most this fraction of max.message.bytes.
constexpr std::size_t kPieceShare = 8;
constexpr std::int16_t kAllReplicas = -1;
constexpr std::int32_t kReplicasMs = 30'000;
/// After this long without a write, the broker may have expired the producer's state.
constexpr std::int64_t kProducerStateMs = 10'000;
constexpr std::int64_t kPushMs = 5;
constexpr std::int64_t kNativeTickMs = 100;
constexpr std::int16_t kLastVersionByName = 12;
/// A later one asks for the transaction protocol in which a commit raises the epoch.
constexpr std::int16_t kLastVersionOfPlainTransactions = 11;

}  // namespace

class NativeProducer::Topic {
 public:
  std::string name;
  std::size_t piece_bytes_max = 0;
  std::size_t batch_bytes = 0;
  std::map<PartitionId, Partition> partitions;
  std::int64_t added = 0;
  std::int64_t acknowledged = 0;  ///< guarded by the producer's mutex
};

NativeProducer::NativeProducer(Options options, std::shared_ptr<std::atomic<bool>> stopping,
                               std::shared_ptr<Session> session)
    : options_(std::move(options)),
      stopping_(std::move(stopping)),
      session_(std::move(session)),
      transactions_(*session_, options_.transactional_id) {
  if (options_.codec != Codec::kNone) compressor_.emplace(options_.codec, options_.level);
}

Result<std::unique_ptr<NativeProducer>> NativeProducer::open(Options options) {
  auto stopping = std::make_shared<std::atomic<bool>>(false);
  ClientOptions client = options.client;
  client.give_up = [stopping, ask = client.give_up] { return *stopping || (ask && ask()); };
  TRY_ASSIGN(auto session, Session::open(client, client.write_patience_ms));
  std::unique_ptr<NativeProducer> out(
      new NativeProducer(std::move(options), std::move(stopping), std::move(session)));
  if (!time_is_simulated()) out->thread_ = std::thread([self = out.get()] { self->run(); });
  return out;
}

NativeProducer::~NativeProducer() {
  stop();
}

void NativeProducer::stop() {
  {
    const std::lock_guard guard(mutex_);
    *stopping_ = true;
    if (!failure_) failure_ = Error{Errc::kCancelled, 0, "the producer was stopped"};
  }
  to_send_.notify_one();
  if (thread_.joinable()) thread_.join();
  *stopping_ = false;
}

void NativeProducer::begin(const kafka::TxnProducer& producer) {
  const std::lock_guard guard(mutex_);
  CHECK(!sending_ && acknowledged_ == added_ && producer != producer_);
  producer_ = producer;
  in_transaction_.clear();
  for (const auto& topic : topics_)
    for (auto& [id, partition] : topic->partitions)
      partition.epoch = -1;
}

NativeProducer::Topic& NativeProducer::add_topic(const std::string& name,
                                                 std::size_t message_bytes_max) {
  Topic& topic = *topics_.emplace_back(std::make_unique<Topic>());
  const std::size_t limit = std::min(message_bytes_max, kNativeBatchBytesMax);
  topic.name = name;
  topic.piece_bytes_max = limit / kPieceShare;
  topic.batch_bytes =
      std::min(limit - 2 * topic.piece_bytes_max, options_.batch_bytes.value_or(SIZE_MAX));
  return topic;
}

NativeProducer::Partition& NativeProducer::partition_of(Topic& topic, PartitionId partition) {
  const auto [at, is_new] = topic.partitions.try_emplace(partition);
  if (is_new) at->second = {&topic, {topic.name, partition}};
  return at->second;
}

BatchBuilder& NativeProducer::open_batch(Partition& partition) {
  if (partition.open) return *partition.open;
  const std::lock_guard guard(mutex_);
  if (spare_.empty()) spare_.push_back(std::make_unique<BatchBuilder>());
  partition.open = std::move(spare_.back());
  spare_.pop_back();
  return *partition.open;
}

std::optional<NativeProducer::Taken> NativeProducer::add_delimited(
    Topic& topic, PartitionId partition, TimestampMs timestamp, std::string_view text,
    char delimiter, std::size_t piece_max) {
  if (failed()) return std::nullopt;
  Partition& to = partition_of(topic, partition);
  BatchBuilder& batch = open_batch(to);
  const Taken taken = batch.add_delimited(
      timestamp, text, delimiter, std::min(piece_max, topic.piece_bytes_max), topic.batch_bytes);
  added_ += taken.records;
  topic.added += taken.records;
  batch_done_ = batch.size() >= topic.batch_bytes;
  if (batch_done_ && !hand_over(to, options_.client.give_up)) return std::nullopt;
  return taken;
}

bool NativeProducer::add(Topic& topic, PartitionId partition, TimestampMs timestamp,
                         std::optional<std::string_view> key, std::optional<std::string_view> value,
                         std::span<const HeaderView> headers, Mark mark) {
  std::size_t bytes =
      (key ? key->size() : 0) + (value ? value->size() : 0) + spool::kRecordOverhead;
  for (const HeaderView& h : headers)
    bytes += h.name.size() + (h.value ? h.value->size() : 0) + kHeaderOverheadMax;
  const GiveUp& give_up = options_.client.give_up;
  if (unflushed_bytes_ > kOpenBatchBytesMax && !hand_over_all(give_up)) return false;
  Partition& to = partition_of(topic, partition);
  batch_done_ = to.open && !to.open->empty() && to.open->size() + bytes > topic.batch_bytes;
  if (batch_done_ && !hand_over(to, give_up)) return false;
  BatchBuilder& batch = open_batch(to);
  batch.add(timestamp < TimestampMs(0) ? SystemClock().now() : timestamp, key, value, headers);
  to.last = mark;
  ++added_;
  ++topic.added;
  unflushed_bytes_ += bytes;
  if (batch.size() < topic.batch_bytes) return true;
  batch_done_ = true;
  return hand_over(to, give_up);
}

/// Waits up to `ms` until `done`, which is called under the mutex, or a failure.
bool NativeProducer::wait(std::int64_t ms, const std::function<bool()>& done) {
  std::unique_lock guard(mutex_);
  if (failure_ || done()) return true;
  if (time_is_simulated()) {
    guard.unlock();
    drain();
    return true;
  }
  to_send_.notify_one();
  return progress_.wait_for(guard, std::chrono::milliseconds(ms),
                            [&] { return failure_ || done(); });
}

/// Queues the open batch. False after a failure, or when `give_up` says so: it then stays open.
bool NativeProducer::hand_over(Partition& partition, const GiveUp& give_up) {
  if (!partition.open || partition.open->empty()) return true;
  while (!wait(kNativeTickMs, [&] { return queued_bytes_ < kQueuedBytesMax; }))
    if (give_up && give_up()) return false;
  const std::lock_guard guard(mutex_);
  if (failure_) return false;
  const std::size_t bytes = partition.open->size();
  queued_bytes_ += bytes;
  queue_.push_back({&partition, std::move(partition.open), partition.last, bytes});
  sending_ = true;
  // Small batches wait for those of other partitions, to share a request.
  if (queued_bytes_ >= partition.topic->batch_bytes / 2) to_send_.notify_one();
  return true;
}

bool NativeProducer::hand_over_all(const GiveUp& give_up) {
  unflushed_bytes_ = 0;
  for (const auto& topic : topics_)
    for (auto& [id, partition] : topic->partitions)
      if (!hand_over(partition, give_up)) return false;
  to_send_.notify_one();
  return true;
}

bool NativeProducer::failed() {
  const std::lock_guard guard(mutex_);
  return failure_.has_value();
}

std::int64_t NativeProducer::added(const Topic& topic) {
  return topic.added;
}

std::int64_t NativeProducer::acknowledged(const Topic& topic) {
  const std::lock_guard guard(mutex_);
  return topic.acknowledged;
}

std::int64_t NativeProducer::under_way() {
  const std::lock_guard guard(mutex_);
  return added_ - acknowledged_;
}

std::vector<NativeProducer::Stored> NativeProducer::take_stored() {
  const std::lock_guard guard(mutex_);
  return std::exchange(stored_, {});
}

bool NativeProducer::push() {
  return hand_over_all(options_.client.give_up) && wait(kPushMs, [&] { return !sending_; }) &&
         !failed();
}

Result<void> NativeProducer::finish(const std::function<bool()>& give_up) {
  while (!failed() && !(hand_over_all(give_up) && wait(kNativeTickMs, [&] { return !sending_; })))
    if (!failed() && give_up()) return fail(Errc::kCancelled, "some records were not acknowledged");
  const std::lock_guard guard(mutex_);
  if (failure_) return fail(*failure_);
  CHECK(acknowledged_ == added_ && queued_bytes_ == 0);
  return {};
}

void NativeProducer::run() {
  for (std::unique_lock guard(mutex_);; guard.lock()) {
    to_send_.wait(guard, [&] { return failure_ || sending_; });
    if (failure_) return;
    guard.unlock();
    drain();
  }
}

/// Works until every queued batch is acknowledged, or until a failure that lasts.
void NativeProducer::drain() {
  for (Result<void> done;;) {
    {
      const std::lock_guard guard(mutex_);
      if (!done && !failure_) failure_ = done.error();
      std::ranges::move(std::exchange(queue_, {}), std::back_inserter(ready_));
      sending_ = !ready_.empty() || !in_flight_.empty();
      if (failure_ || !sending_) {
        if (failure_) session_->disconnect();
        progress_.notify_all();
        return;
      }
    }
    done = step();
    if (done) continue;
    take_back();
    done = session_->recover(done.error());
  }
}

Result<void> NativeProducer::step() {
  TRY(prepare());
  TRY_ASSIGN(const bool sent, send_request());
  CHECK(sent || !in_flight_.empty());
  return sent ? Result<void>() : receive();
}

/// Gets a producer id, or adds the partitions of the ready batches to the transaction.
Result<void> NativeProducer::prepare() {
  if (options_.transactional_id.empty()) {
    if (producer_.id >= 0) return {};
    kafka::InitProducerIdRequest request;
    request.transactional_id.reset();
    request.transaction_timeout_ms = kTransactionTimeoutMs;
    TRY_ASSIGN(const auto told, session_->call_any<kafka::InitProducerIdResponse>(request));
    TRY(check_code(told.error_code, "cannot get a producer id"));
    producer_ = {told.producer_id, told.producer_epoch};
    return {};
  }
  CHECK(producer_.id >= 0);
  std::set<TopicPartition> missing;
  for (const Batch& batch : ready_)
    if (!in_transaction_.contains(batch.partition->at)) missing.insert(batch.partition->at);
  if (missing.empty()) return {};
  // A retry of the coordinator's request closes every connection.
  while (!in_flight_.empty())
    TRY(receive());
  TRY(transactions_.add(producer_, missing));
  in_transaction_.merge(missing);
  return {};
}

/// Sends the oldest ready batch of each partition of one leader. False if none may be sent now.
Result<bool> NativeProducer::send_request() {
  Request request;
  std::size_t bytes = 0;
  std::set<const Partition*> seen;
  std::vector<Batch*> chosen;
  for (Batch& batch : ready_) {
    const Partition& p = *batch.partition;
    if (!seen.insert(&p).second) continue;
    // A broker accepts any sequence number from a producer that it does not know, so a second batch
    // could overtake a refused first one.
    const bool known = p.acknowledged_ms && steady_ms() - *p.acknowledged_ms < kProducerStateMs;
    if (p.in_flight > 0 && !known) continue;
    TRY_ASSIGN(client::Connection* const leader, session_->leader(p.at));
    if (leader->under_way() >= Producers::kBatchesMax) continue;
    if (!chosen.empty() && (leader != request.leader || bytes + batch.bytes > kRequestBytesMax))
      continue;
    TRY(seal(batch));
    request.leader = leader;
    bytes += batch.bytes;
    chosen.push_back(&batch);
  }
  if (chosen.empty()) return false;
  kafka::ProduceRequest message;
  message.acks = kAllReplicas;
  message.timeout_ms = kReplicasMs;
  std::int16_t version = client::kNewest;
  std::map<const Topic*, std::size_t> rows;
  for (Batch* batch : chosen) {
    Partition& p = *batch->partition;
    const auto [row, is_new] = rows.try_emplace(p.topic, rows.size());
    const auto& id = session_->topic(p.at.topic).id;
    if (!id) version = kLastVersionByName;
    auto& topic = is_new ? message.topic_data.emplace_back() : message.topic_data[row->second];
    topic.name = p.at.topic;
    topic.topic_id = id.value_or(Uuid());
    topic.partition_data.push_back({p.at.partition.value(), Bytes(batch->sealed)});
    ++p.in_flight;
    request.batches.push_back(std::move(*batch));
  }
  std::erase_if(ready_, [](const Batch& batch) { return !batch.builder; });
  if (!options_.transactional_id.empty()) {
    message.transactional_id = options_.transactional_id;
    version = kLastVersionOfPlainTransactions;
  }
  TRY(in_flight_.emplace_back(std::move(request)).leader->send(message, version));
  return true;
}

Result<void> NativeProducer::seal(Batch& batch) {
  if (!batch.sealed.empty()) return {};
  number(batch);
  TRY_ASSIGN(batch.sealed,
             batch.builder->seal(options_.codec, compressor_ ? &*compressor_ : nullptr));
  if (!options_.transactional_id.empty()) set_transactional(batch.sealed);
  return {};
}

/// Gives a batch the next sequence numbers of its partition.
void NativeProducer::number(Batch& batch) {
  Partition& p = *batch.partition;
  if (p.epoch < 0) {
    p.epoch = producer_.epoch;
    p.sequence = 0;
  }
  batch.builder->set_producer(producer_.id, p.epoch, p.sequence);
  if (!batch.sealed.empty()) set_producer(batch.sealed, producer_.id, p.epoch, p.sequence);
  p.sequence = Producers::sequence_after(p.sequence, batch.builder->count());
}

/// Takes the response to the oldest request. Batches that it refuses stay in flight.
Result<void> NativeProducer::receive() {
  Request& request = in_flight_.front();
  TRY_ASSIGN(const auto reply, request.leader->receive<kafka::ProduceResponse>());
  Result<void> out;
  Partition* forgotten = nullptr;
  for (const auto& topic : reply.responses)
    for (const auto& told : topic.partition_responses) {
      const auto batch = std::ranges::find_if(request.batches, [&](const Batch& b) {
        const TopicPartition& at = b.partition->at;
        return at.partition.value() == told.index &&
               (topic.name.empty() ? session_->topic(at.topic).id == topic.topic_id
                                   : at.topic == topic.name);
      });
      if (batch == request.batches.end()) continue;
      const ErrorCode code = told.error_code;
      if (code == ErrorCode::kNone || code == ErrorCode::kDuplicateSequenceNumber) {
        acknowledge(std::move(*batch), Offset(code == ErrorCode::kNone ? told.base_offset : -1));
        request.batches.erase(batch);
      } else if (out || out.error().code == Errc::kUnreachable) {
        out = check_code(code, name_of(batch->partition->at));
        const bool harmless = code == ErrorCode::kUnknownProducerId && !batch->repeated;
        if (harmless && options_.transactional_id.empty()) forgotten = batch->partition;
      }
    }
  if (forgotten != nullptr) return restart_sequence(*forgotten);
  TRY(out);
  if (!request.batches.empty())
    return fail(Errc::kIo, "the broker's response is for the wrong partition");
  in_flight_.pop_front();
  session_->note_alive();
  return {};
}

/// The broker has forgotten an idempotent producer, which may then raise its own epoch (KIP-360).
Result<void> NativeProducer::restart_sequence(Partition& partition) {
  if (partition.epoch == INT16_MAX) return fail(Errc::kProducerLost, "the producer has no epoch");
  take_back();
  ++partition.epoch;
  partition.sequence = 0;
  partition.acknowledged_ms.reset();
  for (Batch& batch : ready_) {
    if (batch.partition != &partition || batch.sealed.empty()) continue;
    number(batch);
    batch.repeated = false;
  }
  return fail(Errc::kUnreachable, name_of(partition.at) + ": the broker forgot the producer");
}

void NativeProducer::acknowledge(Batch batch, Offset base) {
  Partition& p = *batch.partition;
  const std::int32_t records = batch.builder->count();
  --p.in_flight;
  p.acknowledged_ms = steady_ms();
  batch.builder->reset();
  batch.builder->shrink(4 * kNativeBatchBytesMax);
  const std::lock_guard guard(mutex_);
  acknowledged_ += records;
  p.topic->acknowledged += records;
  queued_bytes_ -= batch.bytes;
  if (!options_.transactional_id.empty())
    stored_.push_back({p.at, base, records, batch.last,
                       session_->topic(p.at.topic).leader_epochs.at(p.at.partition)});
  if (spare_.size() < kSpareBuildersMax) spare_.push_back(std::move(batch.builder));
  progress_.notify_all();
}

/// Makes the batches in flight ready again, in their order.
void NativeProducer::take_back() {
  for (; !in_flight_.empty(); in_flight_.pop_back())
    for (Batch& batch : in_flight_.back().batches) {
      --batch.partition->in_flight;
      batch.repeated = true;
      ready_.push_front(std::move(batch));
    }
}

}  // namespace spool::remote

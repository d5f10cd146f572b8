#include "client/cluster/native_producer.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <sys/eventfd.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "client/cluster/request_size.h"
#include "client/cluster/retry.h"
#include "client/config/property_roles.h"
#include "client/shorter_log.h"
#include "log/producers.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/producers.h"
#include "record/marker.h"

namespace spool::remote {
namespace {

using kafka::ErrorCode;

constexpr std::size_t kNativeBatchBytesMax = 1'000'000;
// Builders are kept for reuse: more of them if the batches are small.
constexpr std::size_t kSpareBuildersMin = 8;
constexpr std::size_t kSpareBuildersMax = 64;
constexpr std::size_t kSpareBytesMax = std::size_t{8} << 20;
/// A delimited piece has at most this fraction of max.message.bytes.
constexpr std::size_t kPieceShare = 8;
constexpr std::int16_t kAllReplicas = -1;
constexpr std::int16_t kLeaderOnly = 1;
constexpr std::int32_t kReplicasMs = 30'000;
/// After this long without a write, the broker may have expired the producer's state.
constexpr std::int64_t kProducerStateMs = 10'000;
constexpr std::int64_t kNativeTickMs = 100;
constexpr std::int16_t kLastVersionByName = 12;
/// A later one asks for the transaction protocol in which a commit raises the epoch.
constexpr std::int16_t kLastVersionOfPlainTransactions = 11;
constexpr std::int16_t kFirstVersionWithZstd = 7;  // KIP-110

bool means_leader_moved(ErrorCode code) {
  return code == ErrorCode::kNotLeaderOrFollower || code == ErrorCode::kLeaderNotAvailable ||
         code == ErrorCode::kUnknownTopicOrPartition || code == ErrorCode::kUnknownTopicId;
}

int new_event() {
  return time_is_simulated() ? -1 : ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
}

}  // namespace

Result<void> NativeProducer::Batch::unpack() {
  if (!builder->empty()) return {};
  Decompressor decompressor;
  Buffer scratch;
  const BatchView batch{BatchHeader::decode(given.data()), given.bytes()};
  TRY_ASSIGN(RecordIterator all, open_records(batch, decompressor, kBlockBytesMax, scratch));
  while (const RecordView* const r = all.next())
    builder->add(r->timestamp, r->key, r->value, *r->headers);
  return {};
}

class NativeProducer::Topic {
 public:
  std::string name;
  std::size_t sealed_bytes_max = 0;
  std::size_t piece_bytes_max = 0;
  std::size_t batch_bytes = 0;
  std::atomic<std::size_t> accepted_bytes = SIZE_MAX;  ///< half of the least that was too large
  std::map<PartitionId, Partition> partitions;
  std::int64_t added = 0;
  std::int64_t acknowledged = 0;  ///< guarded by the producer's mutex
  bool has_zstd = false;          ///< the sender's: a record has needed it
};

NativeProducer::NativeProducer(Options options, std::shared_ptr<std::atomic<bool>> stopping,
                               std::shared_ptr<Session> session)
    : options_(std::move(options)),
      stopping_(std::move(stopping)),
      session_(std::move(session)),
      transactions_(*session_, options_.transactional_id),
      wake_fd_(new_event()),
      queued_fd_(new_event()) {
  session_->retry_passing_errors(options_.follows);
}

Result<std::unique_ptr<NativeProducer>> NativeProducer::open(Options options) {
  auto stopping = std::make_shared<std::atomic<bool>>(false);
  ClientOptions client = options.client;
  client.give_up = [stopping, ask = client.give_up] { return *stopping || (ask && ask()); };
  TRY_ASSIGN(auto session, Session::open(client, client.write_patience_ms));
  std::unique_ptr<NativeProducer> out(
      new NativeProducer(std::move(options), std::move(stopping), std::move(session)));
  if (time_is_simulated()) return out;
  if (out->wake_fd_ < 0 || out->queued_fd_ < 0)
    return fail(system_error(errno, "cannot create an eventfd"));
  out->thread_ = std::thread([self = out.get()] { self->run(); });
  return out;
}

NativeProducer::~NativeProducer() {
  stop();
  for (const int fd : {wake_fd_, queued_fd_})
    if (fd >= 0) ::close(fd);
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
  const bool same_id = std::exchange(producer_, producer).id == producer.id;
  in_transaction_.clear();
  for (const auto& topic : topics_)
    for (auto& [id, partition] : topic->partitions) {
      partition.epoch = -1;
      if (!same_id) partition.acknowledged_ms.reset();
    }
}

NativeProducer::Topic& NativeProducer::add_topic(const std::string& name,
                                                 std::size_t message_bytes_max) {
  Topic& topic = *topics_.emplace_back(std::make_unique<Topic>());
  const std::size_t room =
      RequestSize(options_.client.settings, options_.transactional_id).largest_batch(name);
  const std::size_t limit = std::min({message_bytes_max, kNativeBatchBytesMax, room});
  topic.name = name;
  topic.sealed_bytes_max = std::min(message_bytes_max, room);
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

BatchBuilder& NativeProducer::open_batch(Partition& partition, Mark next) {
  if (!partition.open) {
    const std::lock_guard guard(mutex_);
    if (spare_.empty()) spare_.push_back(std::make_unique<BatchBuilder>());
    partition.open = std::move(spare_.back());
    spare_.pop_back();
  }
  if (!std::exchange(partition.listed, true)) unflushed_.push_back(&partition);
  partition.marks.add(partition.open->count(), next);
  return *partition.open;
}

std::size_t NativeProducer::batch_limit(const Topic& topic) const {
  return std::min({topic.batch_bytes, window_.bytes() / 2,
                   topic.accepted_bytes.load(std::memory_order_relaxed)});
}

std::optional<NativeProducer::Taken> NativeProducer::add_delimited(
    Topic& topic, PartitionId partition, TimestampMs timestamp, std::string_view text,
    char delimiter, std::size_t piece_max, Mark first) {
  if (failed() || (unflushed_bytes_ > window_.bytes() / 2 && !hand_over_all())) return std::nullopt;
  Partition& to = partition_of(topic, partition);
  BatchBuilder& batch = open_batch(to, first);
  const std::size_t limit = batch_limit(topic);
  const std::size_t before = batch.size();
  const Taken taken = batch.add_delimited(timestamp, text, delimiter,
                                          std::min(piece_max, topic.piece_bytes_max), limit);
  added_ += taken.records;
  topic.added += taken.records;
  unflushed_bytes_ += batch.size() - before;
  batch_done_ = batch.size() >= limit;
  if (batch_done_ && !hand_over(to)) return std::nullopt;
  return taken;
}

bool NativeProducer::add(Topic& topic, PartitionId partition, TimestampMs timestamp,
                         std::optional<std::string_view> key, std::optional<std::string_view> value,
                         std::span<const HeaderView> headers, Mark mark) {
  std::size_t bytes =
      (key ? key->size() : 0) + (value ? value->size() : 0) + spool::kRecordOverhead;
  for (const HeaderView& h : headers)
    bytes += h.name.size() + (h.value ? h.value->size() : 0) + kHeaderOverheadMax;
  if (unflushed_bytes_ > window_.bytes() / 2 && !hand_over_all()) return false;
  Partition& to = partition_of(topic, partition);
  const std::size_t limit = batch_limit(topic);
  batch_done_ = to.open && !to.open->empty() && to.open->size() + bytes > limit;
  if (batch_done_ && !hand_over(to)) return false;
  BatchBuilder& batch = open_batch(to, mark);
  const std::size_t before = batch.size();
  batch.add(timestamp < TimestampMs(0) ? SystemClock().now() : timestamp, key, value, headers);
  ++added_;
  ++topic.added;
  unflushed_bytes_ += batch.size() - before;
  if (batch.size() < limit) return true;
  batch_done_ = true;
  return hand_over(to);
}

bool NativeProducer::add_sealed(Topic& topic, PartitionId partition, Bytes batch) {
  Partition& to = partition_of(topic, partition);
  if (!hand_over(to) || !await_room()) return false;
  Batch added{&to, std::make_unique<BatchBuilder>(), {}, batch.size()};
  added.marks.add(0, {});
  added.given.append(batch);
  added.sealed = added.given.mutable_bytes();
  added.codec = BatchHeader::decode(batch.data()).codec();
  if (!options_.transactional_id.empty()) set_transactional(added.sealed);
  const std::lock_guard guard(mutex_);
  if (failure_) return false;
  added_ += added.records();
  topic.added += added.records();
  queued_bytes_ += added.bytes;
  queue_.push_back(std::move(added));
  sending_ = true;
  wake_sender();
  return true;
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

/// False when `give_up` says so.
bool NativeProducer::await_room() {
  while (!wait(kNativeTickMs, [&] { return queued_bytes_ < window_.bytes() / 2; }))
    if (options_.give_up()) return false;
  return true;
}

/// Queues the open batch. False after a failure, or when `give_up` says so: it then stays open.
bool NativeProducer::hand_over(Partition& partition) {
  if (!partition.open || partition.open->empty()) return true;
  if (!await_room()) return false;
  const std::lock_guard guard(mutex_);
  if (failure_) return false;
  enqueue(partition);
  wake_sender();
  return true;
}

/// Under the mutex.
void NativeProducer::enqueue(Partition& partition) {
  if (!partition.open || partition.open->empty()) return;
  const std::size_t bytes = partition.open->size();
  unflushed_bytes_ -= bytes - kBatchHeaderBytes;
  queued_bytes_ += bytes;
  queue_.push_back(
      {&partition, std::move(partition.open), std::exchange(partition.marks, {}), bytes});
  sending_ = true;
}

/// Under the mutex.
void NativeProducer::wake_sender() {
  to_send_.notify_one();
  if (!queue_.empty() && std::exchange(awaits_batches_, false))
    (void)::eventfd_write(queued_fd_, 1);
}

/// All at once, so that they share requests.
bool NativeProducer::hand_over_all() {
  while (!wait(kNativeTickMs,
               [&] { return queued_bytes_ < window_.bytes() / 2 || unflushed_bytes_ == 0; }))
    if (options_.give_up()) return false;
  const std::lock_guard guard(mutex_);
  if (failure_) return false;
  for (Partition* partition : std::exchange(unflushed_, {})) {
    partition->listed = false;
    enqueue(*partition);
  }
  CHECK(unflushed_bytes_ == 0);
  wake_sender();
  return true;
}

bool NativeProducer::failed() {
  const std::lock_guard guard(mutex_);
  return failure_ || refusal_;
}

std::optional<Mark> NativeProducer::refused() {
  const std::lock_guard guard(mutex_);
  return refusal_ ? std::optional(refusal_->first) : std::nullopt;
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

std::vector<Stored> NativeProducer::take_stored() {
  const std::lock_guard guard(mutex_);
  return std::exchange(stored_, {});
}

bool NativeProducer::push(bool now) {
  if (const std::lock_guard guard(mutex_); !now && sending_ && unflushed_bytes_ > 0) {
    wake_when_idle_ = true;
    if (!time_is_simulated()) return false;
  }
  return hand_over_all() && (!time_is_simulated() || wait(0, [&] { return !sending_; }));
}

Result<void> NativeProducer::pause() {
  while (!wait(kNativeTickMs, [&] { return !sending_; }))
    if (options_.give_up()) return fail(Errc::kCancelled, "cancelled");
  const std::lock_guard guard(mutex_);
  return failure_ ? fail(*failure_) : Result<void>();
}

Result<void> NativeProducer::finish() {
  const auto unsettled = [] {
    return fail(Errc::kCancelled, "some records were not acknowledged");
  };
  const bool queued = hand_over_all();
  while (queued && !wait(kNativeTickMs, [&] { return !sending_; }))
    if (options_.give_up()) return unsettled();
  const std::lock_guard guard(mutex_);
  if (refusal_) return fail(refusal_->second);
  if (failure_) return fail(*failure_);
  if (!queued) return unsettled();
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
      if (refusal_)
        std::erase_if(ready_, [&](const Batch& batch) {
          if (batch.partition->blocked) queued_bytes_ -= batch.bytes;
          return batch.partition->blocked;
        });
      sending_ = !ready_.empty() || !in_flight_.empty();
      if (failure_ || !sending_) {
        if (std::exchange(wake_when_idle_, false) || failure_ || refusal_)
          (void)::eventfd_write(wake_fd_, 1);
        if (failure_) session_->disconnect();
        progress_.notify_all();
        return;
      }
    }
    done = step();
    if (!done) done = recover(done.error());
  }
}

/// Prepares to send the batches in flight again, if the error and the options allow it.
Result<void> NativeProducer::recover(Error why) {
  const bool resends = why.code == Errc::kUnreachable && !in_flight_.empty();
  const bool allowed = !resends || count_retries();
  take_back();
  if (!allowed) {
    why.context += fmt::format("; giving up because of retries={}", *options_.retries);
    return fail(std::move(why));
  }
  TRY(session_->recover(why));
  return back_off(resends ? options_.retry_backoff_ms : 0, session_->options().give_up);
}

/// False if a batch in flight has no retry left.
bool NativeProducer::count_retries() {
  std::set<const Partition*> moved;
  for (Request& request : in_flight_)
    for (Batch& batch : request.batches) {
      if (means_leader_moved(batch.error)) moved.insert(batch.partition);
      if (!moved.contains(batch.partition) &&
          ++batch.retries > options_.retries.value_or(INT64_MAX))
        return false;
    }
  return true;
}

Result<void> NativeProducer::step() {
  if (in_flight_.empty()) session_->expire();
  TRY(prepare());
  session_->note_producer_id();
  TRY_ASSIGN(const bool sent, send_request());
  CHECK(sent || !in_flight_.empty());
  return sent || batches_come_first() ? Result<void>() : receive();
}

/// Waits a moment for the oldest response, and is true if batches are queued before it comes. In
/// receive() they would wait for it, which on a distant cluster takes a round trip.
bool NativeProducer::batches_come_first() {
  const client::Connection& oldest = *in_flight_.front().leader;
  if (time_is_simulated() || !ready_.empty() || oldest.fd() < 0 || oldest.readable()) return false;
  std::unique_lock guard(mutex_);
  if (!queue_.empty()) return true;
  awaits_batches_ = true;
  guard.unlock();
  std::array<pollfd, 2> fds{{{oldest.fd(), POLLIN, 0}, {queued_fd_, POLLIN, 0}}};
  wait_for(fds, kNativeTickMs);
  guard.lock();
  if (eventfd_t count = 0; !std::exchange(awaits_batches_, false))
    (void)::eventfd_read(queued_fd_, &count);
  return !queue_.empty();
}

/// Gets a producer id, or adds the partitions of the ready batches to the transaction.
Result<void> NativeProducer::prepare() {
  if (options_.transactional_id.empty()) {
    if (producer_.id >= 0 || !options_.idempotent) return {};
    kafka::InitProducerIdRequest request;
    request.transactional_id.reset();
    request.transaction_timeout_ms = kTransactionTimeoutMs;
    TRY_ASSIGN(const auto told, session_->call_any<kafka::InitProducerIdResponse>(request));
    const Permission write = on_topic("WRITE", ready_.front().partition->at.topic);
    // Before Kafka 2.8 it takes IDEMPOTENT_WRITE on the cluster instead.
    TRY(session_->check(told.error_code, "cannot get a producer id",
                        {{ErrorCode::kClusterAuthorizationFailed, write.text}}));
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
  RequestSize size(options_.client.settings, options_.transactional_id);
  std::set<const Partition*> seen;
  std::vector<Batch*> chosen;
  for (Batch& batch : ready_) {
    const Partition& p = *batch.partition;
    if (!seen.insert(&p).second) continue;
    // A broker accepts any sequence number from a producer that it does not know, so a second batch
    // could overtake a refused first one.
    const bool known = p.acknowledged_ms && steady_ms() - *p.acknowledged_ms < kProducerStateMs;
    if (p.in_flight > 0 && !(known && options_.idempotent)) continue;
    TRY_ASSIGN(client::Connection* const leader, session_->leader(p.at));
    if (leader->under_way() >= std::min<std::size_t>(options_.requests_max, Producers::kBatchesMax))
      continue;
    if (!chosen.empty() && leader != request.leader) continue;
    TRY(seal(batch));
    if (!size.add(p.at.topic, batch.sealed.size()) && !chosen.empty()) break;
    request.leader = leader;
    chosen.push_back(&batch);
  }
  if (chosen.empty()) return false;
  // An idle connection is readable only once the broker has closed it. With nothing in flight,
  // reconnecting costs no batch a retry.
  if (request.leader->under_way() == 0 && request.leader->readable()) {
    const std::string server = net::format_address(request.leader->address());
    while (!in_flight_.empty())
      TRY(receive());
    return fail({Errc::kUnreachable, 0,
                 fmt::format("the server at {} closed the connection", server),
                 Cause::kDisconnected});
  }
  kafka::ProduceRequest message;
  message.acks = options_.leader_acks ? kLeaderOnly : kAllReplicas;
  message.timeout_ms = static_cast<std::int32_t>(
      number_property(options_.client.settings, "request.timeout.ms").value_or(kReplicasMs));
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
    batch->error = ErrorCode::kNone;
    request.batches.push_back(std::move(*batch));
  }
  // They are usually the first of many.
  std::size_t taken = chosen.size();
  for (; taken > 0 && !ready_.front().builder; --taken)
    ready_.pop_front();
  if (taken > 0) std::erase_if(ready_, [](const Batch& batch) { return !batch.builder; });
  if (!options_.transactional_id.empty()) {
    message.transactional_id = options_.transactional_id;
    version = kLastVersionOfPlainTransactions;
  }
  request.sent_ms = steady_ms();
  request.acknowledged_before = acknowledged_bytes_;
  TRY(in_flight_.emplace_back(std::move(request)).leader->send(message, version));
  return true;
}

Result<void> NativeProducer::seal(Batch& batch) {
  if (batch.sequence < 0 && options_.idempotent) number(batch);
  if (!batch.sealed.empty() && (batch.codec == codec_ || batch.needs_zstd)) return {};
  TRY(batch.unpack());
  batch.codec = codec_;
  TRY_ASSIGN(batch.sealed,
             batch.builder->seal(codec_, &compressor_, batch.partition->topic->sealed_bytes_max));
  if (!options_.transactional_id.empty()) set_transactional(batch.sealed);
  return {};
}

/// Gives a batch the next sequence numbers of its partition.
void NativeProducer::number(Batch& batch) {
  Partition& p = *batch.partition;
  if (p.epoch < 0) {
    p.producer_id = producer_.id;
    p.epoch = producer_.epoch;
    p.sequence = 0;
  }
  batch.builder->set_producer(p.producer_id, p.epoch, batch.sequence = p.sequence);
  if (!batch.sealed.empty()) set_producer(batch.sealed, p.producer_id, p.epoch, p.sequence);
  p.sequence = Producers::sequence_after(p.sequence, batch.records());
}

/// Batches that the response refuses stay in the request, with their errors.
Result<void> NativeProducer::take_response(Request& request) {
  TRY_ASSIGN(const auto reply, request.leader->receive<kafka::ProduceResponse>());
  if (reply.throttle_time_ms > 0) session_->note_throttle(reply.throttle_time_ms);
  const std::size_t before = acknowledged_bytes_;
  std::multimap<std::int32_t, Batch*> by_index;
  for (Batch& batch : request.batches)
    by_index.emplace(batch.partition->at.partition.value(), &batch);
  for (const auto& topic : reply.responses)
    for (const auto& told : topic.partition_responses) {
      const auto [first, last] = by_index.equal_range(told.index);
      const auto found = std::find_if(first, last, [&](const auto& entry) {
        const std::string& name = entry.second->partition->at.topic;
        return topic.name.empty() ? session_->topic(name).id == topic.topic_id : name == topic.name;
      });
      if (found == last) continue;
      Batch& batch = *by_index.extract(found).mapped();
      const ErrorCode code = batch.error = told.error_code;
      if (code == ErrorCode::kNone || code == ErrorCode::kDuplicateSequenceNumber)
        acknowledge(std::move(batch), Offset(code == ErrorCode::kNone ? told.base_offset : -1),
                    TimestampMs(told.log_append_time_ms));
    }
  std::erase_if(request.batches, [](const Batch& batch) { return !batch.builder; });
  if (!by_index.empty()) return fail(Errc::kIo, "the broker's response is for the wrong partition");
  if (acknowledged_bytes_ > before)
    window_.note(acknowledged_bytes_ - before, acknowledged_bytes_ - request.acknowledged_before,
                 steady_ms() - request.sent_ms, reply.throttle_time_ms);
  // The caller waits for half of the window, which may just have grown. Waking it a little later
  // lets it fill several batches.
  const std::lock_guard guard(mutex_);
  if (queued_bytes_ < window_.bytes() * 7 / 16) progress_.notify_all();
  return {};
}

/// Takes the response to the oldest request.
Result<void> NativeProducer::receive() {
  Request& request = in_flight_.front();
  TRY(take_response(request));
  if (std::ranges::any_of(request.batches, refuses_contents, &Batch::error)) return rework();
  Result<void> out;
  for (const Batch& batch : request.batches) {
    if (batch.error == ErrorCode::kUnknownProducerId && !batch.repeated && options_.idempotent &&
        options_.transactional_id.empty())
      return restart_sequence(*batch.partition);
    if (means_producer_lost(batch.error) && options_.renews_id && options_.idempotent &&
        options_.transactional_id.empty())
      return renew_id(batch);
    if (out || out.error().code == Errc::kUnreachable)
      out = session_->check(batch.error, name_of(batch.partition->at),
                            {on_topic("WRITE", batch.partition->at.topic),
                             on_transactional_id("WRITE", options_.transactional_id)});
  }
  TRY(out);
  in_flight_.pop_front();
  session_->note_alive();
  return {};
}

/// After a batch was refused for its contents. The batches that followed it were out of order; a
/// record keeps its sequence number, so they can be sent again as they are.
Result<void> NativeProducer::rework() {
  for (auto request = std::next(in_flight_.begin()); request != in_flight_.end(); ++request)
    TRY(take_response(*request));
  take_back();
  std::set<const Partition*> seen;
  for (std::size_t i = 0; i < ready_.size(); ++i) {
    Batch& batch = ready_[i];
    ErrorCode code = std::exchange(batch.error, ErrorCode::kNone);
    if (batch.needs_zstd && refuses_codec(code)) code = ErrorCode::kMessageTooLarge;
    if (!seen.insert(batch.partition).second || !refuses_contents(code)) continue;
    auto done = check_code(code, name_of(batch.partition->at));
    if (refuses_codec(code)) {
      if (!options_.codec) codec_ = Codec::kNone;
      if (batch.codec != codec_) continue;
      if (codec_ != Codec::kNone)
        done.error().hints.push_back(
            fmt::format("try a compression other than {}", codec_name(codec_)));
      return done;
    }
    if (batch.records() == 1) {
      TRY_ASSIGN(const bool smaller, refuses_size(code) ? shrink(batch) : false);
      if (!smaller) TRY(refuse(batch, done.error()));
      continue;
    }
    auto& accepted = batch.partition->topic->accepted_bytes;
    if (refuses_size(code)) accepted = std::min(accepted.load(), batch.bytes / 2);
    TRY(batch.unpack());
    halve(i);
  }
  return {};
}

/// For a single record that was too large: whether it is worth sending again. The broker's verdict
/// counts, because the topic's limit may be hidden from the user, or have changed.
Result<bool> NativeProducer::shrink(Batch& batch) {
  const std::size_t refused_bytes = batch.sealed.size();
  if (batch.codec == Codec::kGzip && codec_ == Codec::kGzip) {
    TRY(batch.unpack());
    TRY_ASSIGN(batch.sealed, batch.builder->seal(codec_, &compressor_, 0));
    if (!options_.transactional_id.empty()) set_transactional(batch.sealed);
    if (batch.sealed.size() < refused_bytes) return true;
  }
  if (options_.codec || batch.needs_zstd) return false;
  TRY_ASSIGN(const client::Connection* const leader, session_->leader(batch.partition->at));
  if (leader->version_of(kafka::ApiKey::kProduce) < kFirstVersionWithZstd) return false;
  TRY(batch.unpack());
  Compressor zstd = make_compressor(Codec::kZstd, options_.zstd_level);
  TRY_ASSIGN(batch.sealed, batch.builder->seal(Codec::kZstd, &zstd));
  if (!options_.transactional_id.empty()) set_transactional(batch.sealed);
  batch.codec = Codec::kZstd;
  batch.needs_zstd = true;
  return batch.sealed.size() < refused_bytes;
}

void NativeProducer::halve(std::size_t index) {
  const Batch whole = std::move(ready_[index]);
  const std::int32_t count = whole.builder->count();
  std::array<Batch, 2> halves;
  RecordIterator records = whole.builder->records(Offset(0));
  for (std::int32_t i = 0; const RecordView* const r = records.next(); ++i) {
    Batch& half = halves[i < count / 2 ? 0 : 1];
    if (!half.builder) {
      half = {whole.partition, std::make_unique<BatchBuilder>(), {}};
      if (options_.idempotent) {
        half.sequence = Producers::sequence_after(whole.sequence, i);
        half.builder->set_producer(whole.partition->producer_id, whole.partition->epoch,
                                   half.sequence);
      }
    }
    half.marks.add(half.builder->count(), whole.marks.at(i));
    half.builder->add(r->timestamp, r->key, r->value, *r->headers);
    half.bytes = half.builder->size();
  }
  const std::lock_guard guard(mutex_);
  queued_bytes_ += halves[0].bytes + halves[1].bytes - whole.bytes;
  ready_[index] = std::move(halves[1]);
  ready_.insert(ready_.begin() + static_cast<std::ptrdiff_t>(index), std::move(halves[0]));
}

/// Ends the batch's partition. A transaction cannot be committed without the record.
Result<void> NativeProducer::refuse(const Batch& batch, const Error& why) {
  batch.partition->blocked = true;
  const Mark mark = batch.marks.at(0);
  const std::lock_guard guard(mutex_);
  if (!refusal_ || (mark.source == refusal_->first.source && mark.offset < refusal_->first.offset))
    refusal_.emplace(mark, why);
  return options_.transactional_id.empty() ? Result<void>() : fail(why);
}

/// The broker has forgotten an idempotent producer, which may then raise its own epoch (KIP-360).
Result<void> NativeProducer::restart_sequence(Partition& partition) {
  if (partition.epoch == INT16_MAX) return fail(Errc::kProducerLost, "the producer has no epoch");
  take_back();
  ++partition.epoch;
  partition.sequence = 0;
  partition.acknowledged_ms.reset();
  for (Batch& batch : ready_) {
    if (batch.partition != &partition || batch.sequence < 0) continue;
    number(batch);
    batch.repeated = false;
  }
  return fail(Errc::kUnreachable, name_of(partition.at) + ": the broker forgot the producer");
}

/// Numbers the partition's batches anew, under the id that prepare() gets next. The other
/// partitions keep theirs, so that brokers still recognize their repeated batches.
Result<void> NativeProducer::renew_id(const Batch& refused) {
  Partition& partition = *refused.partition;
  Error why = kafka::error_of(refused.error, name_of(partition.at));
  if (std::exchange(partition.acknowledged_ms, std::nullopt))
    options_.client.reporter.warning(lost_producer_warning(why, refused.repeated));
  take_back();
  producer_ = {};
  partition.epoch = -1;
  for (Batch& batch : ready_)
    if (batch.partition == &partition) batch.sequence = -1;
  why.code = Errc::kUnreachable;
  return fail(std::move(why));
}

void NativeProducer::acknowledge(Batch batch, Offset base, TimestampMs append_time) {
  Partition& p = *batch.partition;
  const std::int32_t records = batch.records();
  --p.in_flight;
  p.acknowledged_ms = steady_ms();
  if (base >= Offset(0) && base < p.end)
    session_->options().reporter.report(shorter_log(name_of(p.at), base, p.end));
  if (base >= Offset(0)) p.end = base + records;
  if (batch.needs_zstd && !std::exchange(p.topic->has_zstd, true))
    options_.client.reporter.report(zstd_warning(p.at.topic));
  acknowledged_bytes_ += batch.bytes;
  batch.builder->reset();
  // The next batch may be a small one of another partition, and stay open for long.
  batch.builder->shrink(std::min(4 * batch.bytes, 4 * kNativeBatchBytesMax));
  const std::lock_guard guard(mutex_);
  acknowledged_ += records;
  p.topic->acknowledged += records;
  queued_bytes_ -= batch.bytes;
  if (options_.keeps_stored)
    stored_.push_back({p.at, base, records, batch.marks.at(records - 1),
                       session_->topic(p.at.topic).leader_epochs.at(p.at.partition),
                       append_time < TimestampMs(0) ? std::nullopt : std::optional(append_time)});
  if (options_.wakes_for_stored) (void)::eventfd_write(wake_fd_, 1);
  if (spare_.size() < std::clamp(kSpareBytesMax / std::max<std::size_t>(batch.bytes, 1),
                                 kSpareBuildersMin, kSpareBuildersMax))
    spare_.push_back(std::move(batch.builder));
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

#include "client/cluster/line_producer.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "base/clock.h"
#include "kafka/messages/produce.h"
#include "record/marker.h"

namespace spool::remote {

namespace {

using kafka::ErrorCode;

/// A broker remembers so many batches of a producer in a partition.
constexpr std::size_t kUnderWayMax = 5;
constexpr std::size_t kQueueMax = 4;
/// Of all partitions together.
constexpr std::size_t kOpenBatchBytesMax = std::size_t{8} << 20;
constexpr std::int16_t kAllReplicas = -1;
constexpr std::int32_t kReplicasMs = 30'000;
/// After this long without a write, the broker may have expired the producer's state.
constexpr std::int64_t kProducerStateMs = 10'000;
constexpr std::int64_t kPushMs = 5;
constexpr std::int64_t kLineTickMs = 100;
constexpr std::int16_t kLastVersionByName = 12;
/// A later one asks for the transaction protocol with epoch bumps.
constexpr std::int16_t kLastVersionOfPlainTransactions = 11;

}  // namespace

Result<std::unique_ptr<LineProducer>> LineProducer::open(Options options,
                                                         const std::string& topic) {
  std::unique_ptr<LineProducer> out(new LineProducer(std::move(options)));
  ClientOptions client = out->options_.client;
  // Once it is open the caller decides how long to wait for what was sent.
  client.give_up = [self = out.get()] {
    const GiveUp& ask = self->options_.client.give_up;
    return self->give_up_ || (!self->opened_ && ask && ask());
  };
  TRY_ASSIGN(out->topic_, RawTopic::open(client, topic));
  if (const auto& transaction = out->options_.transaction) {
    out->producer_id_ = transaction->producer_id;
  } else {
    TRY_ASSIGN(out->producer_id_, out->topic_->producer_id());
  }
  if (out->options_.codec != Codec::kNone)
    out->compressor_.emplace(out->options_.codec, out->options_.level);
  out->opened_ = true;
  out->thread_ = std::thread([self = out.get()] { self->run(); });
  return out;
}

LineProducer::~LineProducer() {
  give_up_ = true;
  {
    const std::lock_guard guard(mutex_);
    stop_ = true;
  }
  to_send_.notify_one();
  if (thread_.joinable()) thread_.join();
}

std::unique_ptr<BatchBuilder> LineProducer::spare_builder() {
  const std::lock_guard guard(mutex_);
  if (spare_.empty()) return std::make_unique<BatchBuilder>();
  auto out = std::move(spare_.back());
  spare_.pop_back();
  return out;
}

std::optional<LineProducer::Taken> LineProducer::add_delimited(PartitionId partition,
                                                               std::string_view text,
                                                               char delimiter,
                                                               std::size_t piece_max) {
  if (failed()) return std::nullopt;
  auto& builder = open_[partition];
  if (!builder) builder = spare_builder();
  // A longer piece could push the batch beyond max.message.bytes.
  piece_max = std::min(piece_max, options_.message_bytes_max / kPieceShare);
  SystemClock clock;
  const BatchBuilder::Taken taken =
      builder->add_delimited(clock.now(), text, delimiter, piece_max, batch_bytes());
  added_ += taken.records;
  const bool full = builder->size() >= batch_bytes();
  if (full && !hand_over(partition, builder, options_.client.give_up)) return std::nullopt;
  batch_done_ = full;
  return taken;
}

bool LineProducer::add(PartitionId partition, TimestampMs timestamp,
                       std::optional<std::string_view> key, std::optional<std::string_view> value,
                       std::span<const HeaderView> headers) {
  std::size_t bytes =
      (key ? key->size() : 0) + (value ? value->size() : 0) + spool::kRecordOverhead;
  for (const HeaderView& h : headers)
    bytes += h.name.size() + (h.value ? h.value->size() : 0) + kHeaderOverheadMax;
  const GiveUp& give_up = options_.client.give_up;
  if (unflushed_bytes_ > kOpenBatchBytesMax && !hand_over_all(give_up)) return false;
  auto& builder = open_[partition];
  batch_done_ = builder && !builder->empty() && builder->size() + bytes > batch_bytes();
  if (batch_done_ && !hand_over(partition, builder, give_up)) return false;
  if (!builder) builder = spare_builder();
  builder->add(timestamp < TimestampMs(0) ? SystemClock().now() : timestamp, key, value, headers);
  ++added_;
  unflushed_bytes_ += bytes;
  if (builder->size() < batch_bytes()) return true;
  batch_done_ = true;
  return hand_over(partition, builder, give_up);
}

/// Waits for its turn. False when `give_up` says so, or something has failed: the caller keeps it.
bool LineProducer::hand_over(PartitionId partition, std::unique_ptr<BatchBuilder>& builder,
                             const GiveUp& give_up) {
  const auto ready = options_.transaction ? options_.transaction->before_send() : Result<void>();
  std::unique_lock guard(mutex_);
  if (!ready && !failure_) failure_ = ready.error();
  while (!progress_.wait_for(guard, std::chrono::milliseconds(kLineTickMs),
                             [&] { return queue_.size() < kQueueMax || failure_; })) {
    guard.unlock();  // who is asked may ask how much is under way
    if (give_up && give_up()) return false;
    guard.lock();
  }
  if (failure_) return false;
  queue_.push_back({partition, std::move(builder), {}});
  to_send_.notify_one();
  return true;
}

bool LineProducer::hand_over_all(const GiveUp& give_up) {
  unflushed_bytes_ = 0;
  for (auto& [partition, builder] : open_)
    if (builder && !builder->empty() && !hand_over(partition, builder, give_up)) return false;
  return true;
}

bool LineProducer::failed() {
  const std::lock_guard guard(mutex_);
  return failure_.has_value();
}

std::int64_t LineProducer::under_way() {
  const std::lock_guard guard(mutex_);
  return added_ - acknowledged_;
}

std::map<PartitionId, Offset> LineProducer::take_ends() {
  const std::lock_guard guard(mutex_);
  return std::exchange(ends_, {});
}

bool LineProducer::wait_until_done(std::int64_t ms) {
  std::unique_lock guard(mutex_);
  return progress_.wait_for(guard, std::chrono::milliseconds(ms),
                            [&] { return acknowledged_ == added_ || failure_; });
}

bool LineProducer::push() {
  return hand_over_all(options_.client.give_up) && wait_until_done(kPushMs) && !failed();
}

Result<void> LineProducer::finish(const std::function<bool()>& give_up) {
  while (!failed() && !(hand_over_all(give_up) && wait_until_done(kLineTickMs)))
    if (!failed() && give_up()) return fail(Errc::kCancelled, "some records were not acknowledged");
  const std::lock_guard guard(mutex_);
  if (failure_) return fail(*failure_);
  return {};
}

void LineProducer::run() {
  const auto worked = work();
  const std::lock_guard guard(mutex_);
  if (!worked) failure_ = worked.error();
  progress_.notify_all();
}

Result<void> LineProducer::work() {
  for (;;) {
    while (sent_.size() < kUnderWayMax) {
      auto batch = next_batch();
      if (!batch) break;
      TRY(seal(*batch));
      const auto went = send(*batch);
      sent_.push_back(std::move(*batch));
      if (!went) TRY(send_again(went.error()));
    }
    if (sent_.empty()) return {};  // stopped
    const auto code = receive(sent_.front());
    if (!code) {
      TRY(send_again(code.error()));
    } else if (*code == ErrorCode::kNone || *code == ErrorCode::kDuplicateSequenceNumber) {
      topic_->note_alive();
      done(std::move(sent_.front()));
      sent_.pop_front();
    } else {
      const Error error = kafka::error_of(*code, topic_->place(sent_.front().partition));
      if (!RawTopic::is_passing(*code)) return fail(error);
      TRY(send_again({Errc::kUnreachable, 0, error.context}));
    }
  }
}

/// A broker accepts any sequence number from a producer that it does not know, so a second batch
/// could overtake a refused first one. Pipelining starts after a partition's first acknowledgement.
bool LineProducer::may_send(PartitionId partition) const {
  const auto ack = last_ack_ms_.find(partition);
  if (ack != last_ack_ms_.end() && steady_ms() - ack->second < kProducerStateMs) return true;
  return std::ranges::none_of(sent_, [&](const Batch& b) { return b.partition == partition; });
}

/// Waits for one only when no answer is waited for; nullopt when there is none, or no more to come.
std::optional<LineProducer::Batch> LineProducer::next_batch() {
  std::unique_lock guard(mutex_);
  if (sent_.empty()) to_send_.wait(guard, [&] { return stop_ || !queue_.empty(); });
  if (stop_ || queue_.empty() || !may_send(queue_.front().partition)) return std::nullopt;
  Batch batch = std::move(queue_.front());
  queue_.pop_front();
  progress_.notify_all();
  return batch;
}

Result<void> LineProducer::seal(Batch& batch) {
  constexpr std::int64_t kSequences = std::int64_t{1} << 31;
  std::int32_t& next = sequences_[batch.partition];
  batch.builder->set_producer(
      producer_id_, options_.transaction ? options_.transaction->epoch : std::int16_t{0}, next);
  next = static_cast<std::int32_t>((std::int64_t{next} + batch.builder->count()) % kSequences);
  TRY_ASSIGN(const MutableBytes sealed,
             batch.builder->seal(options_.codec, compressor_ ? &*compressor_ : nullptr));
  if (options_.transaction) set_transactional(sealed);
  batch.sealed = sealed;
  return {};
}

Result<void> LineProducer::send(const Batch& batch) {
  TRY_ASSIGN(client::Connection* const leader, topic_->leader(batch.partition));
  kafka::ProduceRequest request;
  request.acks = kAllReplicas;
  request.timeout_ms = kReplicasMs;
  auto& topic = request.topic_data.emplace_back();
  topic.name = topic_->name();
  topic.topic_id = topic_->id().value_or(Uuid());
  topic.partition_data.push_back({batch.partition.value(), batch.sealed});
  if (options_.transaction) {
    request.transactional_id = options_.transaction->id;
    return leader->send(request, kLastVersionOfPlainTransactions);
  }
  return leader->send(request, topic_->id() ? client::kNewest : kLastVersionByName);
}

/// The answer to the oldest request: that of the oldest one to its server, too.
Result<ErrorCode> LineProducer::receive(Batch& batch) {
  TRY_ASSIGN(client::Connection* const leader, topic_->leader(batch.partition));
  TRY_ASSIGN(const auto reply, leader->receive<kafka::ProduceResponse>());
  if (reply.responses.size() != 1 || reply.responses.front().partition_responses.size() != 1)
    return fail(Errc::kIo, "the broker's response is for the wrong partition");
  const auto& told = reply.responses.front().partition_responses.front();
  if (told.error_code == ErrorCode::kNone) batch.base_offset = Offset(told.base_offset);
  return told.error_code;
}

/// Finds the leaders again, and sends all that was not answered in the same order: who has a batch
/// already says so.
Result<void> LineProducer::send_again(const Error& why) {
  Error problem = why;
  for (;;) {
    if (problem.code != Errc::kUnreachable) return fail(problem);
    TRY(topic_->look_again(problem, options_.client.write_patience_ms));
    Result<void> went;
    for (const Batch& batch : sent_)
      if (went) went = send(batch);
    if (went) return {};
    problem = went.error();
  }
}

void LineProducer::done(Batch batch) {
  const std::int64_t records = batch.builder->count();
  last_ack_ms_[batch.partition] = steady_ms();
  batch.builder->reset();
  const std::lock_guard guard(mutex_);
  acknowledged_ += records;
  if (batch.base_offset >= Offset(0)) ends_[batch.partition] = batch.base_offset + records;
  spare_.push_back(std::move(batch.builder));
  progress_.notify_all();
}

}  // namespace spool::remote

#include "client/rdkafka/reader.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <future>
#include <sys/eventfd.h>
#include <thread>
#include <unistd.h>

#include <fmt/format.h>

#include "client/config/delivery.h"

namespace spool::remote {

namespace {

constexpr std::size_t kFetchBytes = std::size_t{1} << 20;
constexpr std::size_t kFetchBytesMin = std::size_t{64} << 10;
/// So long a message is waited for that is there, or on its way.
constexpr int kSoonMs = 1;
constexpr std::chrono::seconds kReaderDestroyMax{5};

}  // namespace

void configure_consumer(Client::Options& client, bool read_committed, std::size_t partitions) {
  const std::size_t n = std::max<std::size_t>(partitions, 1);
  const std::vector<Override> required = consumer_guarantees();
  client.overrides.push_back(isolation_level(read_committed));
  client.overrides.insert(client.overrides.end(), required.begin(), required.end());
  client.presets = {
      // Also how long librdkafka pauses when enough is read ahead, so that this must be seldom: a
      // message takes about 400 bytes beside its own, and 40 MB are the most.
      {"fetch.error.backoff.ms", "20"},
      {"fetch.queue.backoff.ms", "20"},
      {"queued.min.messages", std::to_string(std::max<std::size_t>(80'000 / n, 100))},
      {"queued.max.messages.kbytes", std::to_string(std::max<std::size_t>(12'288 / n, 64))},
      {"fetch.message.max.bytes",
       std::to_string(std::clamp(4 * kFetchBytes / n, kFetchBytesMin, kFetchBytes))},
      {"fetch.max.bytes", std::to_string(8 * kFetchBytes)},
  };
}

Arrival arrival_of(const rd_kafka_message_t& message) {
  switch (message.err) {
    case RD_KAFKA_RESP_ERR_NO_ERROR:
      return Arrival::kRecord;
    case RD_KAFKA_RESP_ERR__PARTITION_EOF:
      return Arrival::kEnd;
    case RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET:
    case RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE:
      return Arrival::kGone;
    default:
      return Arrival::kProblem;
  }
}

Error problem_of(const Rdkafka& rd, const rd_kafka_message_t& message) {
  const std::string_view text =
      message.payload == nullptr
          ? std::string_view()
          : std::string_view(static_cast<const char*>(message.payload), message.len);
  const std::string topic = message.rkt == nullptr ? "the cluster" : rd.topic_name(message.rkt);
  if (message.err == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART ||
      message.err == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION ||
      message.err == RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC)
    return {Errc::kDeleted, 0, fmt::format("topic '{}' was deleted", topic)};
  return error_of(rd, message.err,
                  message.rkt == nullptr || message.partition < 0
                      ? topic
                      : fmt::format("{}-{}", topic, message.partition),
                  text, {on_topic("READ", topic)});
}

const RecordView& MessageView::of(const rd_kafka_message_t& message, bool with_headers) {
  const auto text = [](const void* data, std::size_t size) -> std::optional<std::string_view> {
    if (data == nullptr) return std::nullopt;
    return std::string_view(static_cast<const char*>(data), size);
  };
  rd_kafka_timestamp_type_t type = RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
  record_.offset = Offset(message.offset);
  record_.timestamp = TimestampMs(rd_.message_timestamp(&message, &type));
  append_time_ = type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME;
  record_.key = text(message.key, message.key_len);
  record_.value = text(message.payload, message.len);
  record_.headers = &headers_;
  headers_.clear();
  rd_kafka_headers_t* headers = nullptr;
  if (!with_headers || rd_.message_headers(&message, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR)
    return record_;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0;
       rd_.header_get_all(headers, i, &name, &value, &size) == RD_KAFKA_RESP_ERR_NO_ERROR; ++i)
    headers_.push_back({name, text(value, size)});
  return record_;
}

Result<std::unique_ptr<Reader>> Reader::open(Options options) {
  configure_consumer(options.client, options.read_committed, options.partitions);
  options.client.overrides.push_back(no_group());
  options.client.presets.emplace_back("fetch.wait.max.ms", std::to_string(options.wait_ms));
  TRY_ASSIGN(auto client, Client::open(Client::Role::kConsumer, std::move(options.client)));
  std::unique_ptr<Reader> out(new Reader(std::move(client)));
  out->wake_fd_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (out->wake_fd_ < 0) return fail(system_error(errno, "cannot create an eventfd"));
  out->queue_ = out->rd_.queue_new(out->client_->handle());
  const std::uint64_t one = 1;
  out->rd_.queue_io_event_enable(out->queue_, out->wake_fd_, &one, sizeof one);
  return out;
}

Reader::~Reader() {
  for (const auto& [name, topic] : topics_) {
    for (std::size_t p = 0; p < topic.lanes.size(); ++p)
      if (topic.lanes[p] >= 0) (void)rd_.consume_stop(topic.handle, static_cast<std::int32_t>(p));
    rd_.topic_destroy(topic.handle);
  }
  if (queue_ != nullptr) rd_.queue_destroy(queue_);
  // librdkafka 2.0 deadlocks if a fetch fails with OFFSET_OUT_OF_RANGE while the instance is being
  // destroyed. Such an instance stays until the process ends.
  std::promise<void> destruction;
  const auto destroyed = destruction.get_future();
  std::thread([client = std::move(client_), destruction = std::move(destruction)]() mutable {
    client.reset();
    destruction.set_value();
  }).detach();
  if (destroyed.wait_for(kReaderDestroyMax) == std::future_status::ready && wake_fd_ >= 0)
    ::close(wake_fd_);
}

Result<Reader::Topic*> Reader::topic(const std::string& name) {
  if (const auto found = topics_.find(name); found != topics_.end()) return &found->second;
  rd_kafka_topic_t* const handle = rd_.topic_new(client_->handle(), name.c_str(), nullptr);
  if (handle == nullptr)
    return fail(error_of(rd_, rd_.last_error(), fmt::format("topic '{}'", name)));
  Topic* const out = &topics_.emplace(name, Topic{handle, {}}).first->second;
  by_handle_[handle] = out;
  client_->note_topic(name);
  return out;
}

Result<void> Reader::start(const TopicPartition& at, Offset from, int lane, bool alone) {
  TRY_ASSIGN(Topic* const to, topic(at.topic));
  const auto p = static_cast<std::size_t>(at.partition.value());
  if (to->lanes.size() <= p) to->lanes.resize(p + 1, -1);
  const int failed =
      alone ? rd_.consume_start(to->handle, at.partition.value(), from.value())
            : rd_.consume_start_queue(to->handle, at.partition.value(), from.value(), queue_);
  if (failed != 0)
    return fail(
        error_of(rd_, rd_.last_error(), fmt::format("{}-{}", at.topic, at.partition.value())));
  to->lanes[p] = lane;
  return {};
}

void Reader::stop(const TopicPartition& at) {
  const auto found = topics_.find(at.topic);
  const auto p = static_cast<std::size_t>(at.partition.value());
  if (found == topics_.end() || p >= found->second.lanes.size()) return;
  if (std::exchange(found->second.lanes[p], -1) < 0) return;
  (void)rd_.consume_stop(found->second.handle, at.partition.value());
}

void Reader::clear_wake() const {
  std::uint64_t count = 0;
  [[maybe_unused]] const ssize_t n = ::read(wake_fd_, &count, sizeof count);
}

void Reader::on_message(rd_kafka_message_t* message, void* opaque) {
  auto* const self = static_cast<Reader*>(opaque);
  if (message->rkt != self->last_) {
    const auto found = self->by_handle_.find(message->rkt);
    self->last_ = message->rkt;
    self->lanes_ = found == self->by_handle_.end() ? nullptr : &found->second->lanes;
  }
  const auto p = static_cast<std::size_t>(message->partition);
  const int lane = self->lanes_ == nullptr || p >= self->lanes_->size() ? -1 : (*self->lanes_)[p];
  (*self->handler_)(*message, lane);
}

int Reader::poll(const Handler& handler) {
  handler_ = &handler;
  const int n = rd_.consume_callback_queue(queue_, 0, on_message, this);
  (void)rd_.poll(client_->handle(), 0);
  return std::max(n, 0);
}

void Reader::wake_broker(const TopicPartition& at, int timeout_ms) {
  // rd_kafka_query_watermark_offsets() would ignore the timeout while the broker is down.
  rd_kafka_topic_partition_list_t* const list = rd_.topic_partition_list_new(1);
  rd_.topic_partition_list_add(list, at.topic.c_str(), at.partition.value())->offset =
      RD_KAFKA_OFFSET_END;
  (void)rd_.offsets_for_times(client_->handle(), list, timeout_ms);
  rd_.topic_partition_list_destroy(list);
}

Reader::Message Reader::next_of(const TopicPartition& at, int timeout_ms) {
  const auto found = topics_.find(at.topic);
  if (found == topics_.end()) return {nullptr, rd_.message_destroy};
  const std::int32_t p = at.partition.value();
  Message out{rd_.consume(found->second.handle, p, std::min(kSoonMs, timeout_ms)),
              rd_.message_destroy};
  if (out != nullptr || timeout_ms == 0) return out;
  wake_broker(at, timeout_ms);
  return {rd_.consume(found->second.handle, p, timeout_ms), rd_.message_destroy};
}

}  // namespace spool::remote

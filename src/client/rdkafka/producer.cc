#include "client/rdkafka/producer.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <sys/eventfd.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "client/cluster/produce_rules.h"
#include "client/cluster/session.h"
#include "client/config/delivery.h"
#include "client/config/property_roles.h"
#include "client/rdkafka/record_tag.h"
#include "protocol/api.h"

namespace spool::remote {

namespace {

/// Under way at a time; each takes about 200 bytes beside its own.
constexpr std::int64_t kMessagesMax = 65'536;
constexpr std::size_t kQueuedKiB = std::size_t{16} << 10;
constexpr std::size_t kMarkRunsMax = 4 * kMessagesMax;
/// Handed over by one call.
constexpr std::size_t kBatchMessages = 1024;
/// Batches are sent when they are full, or when push() says so. With a shorter time librdkafka's
/// thread spins while an idempotent producer has its five requests under way.
constexpr std::string_view kLingerMs = "1000";
constexpr int kQueueFullMs = 5;
constexpr int kRoomMs = 1;
/// After so many waits, the queue is taken to be full of batches that linger.
constexpr int kWaitsBeforeFlush = 10;
/// Compressed, they fit into a socket's buffer.
constexpr std::int64_t kProbeBytes = 32 << 10;
constexpr int kProducerTickMs = 100;
constexpr int kPurgeMs = 2000;
/// Upper bounds on the framing of a produce request, a record and a record header.
constexpr std::int64_t kRequestOverhead = 1024;
constexpr std::size_t kRecordOverhead = 36;
constexpr std::size_t kHeaderOverhead = 10;
/// What a codec may add to data that it cannot compress.
constexpr std::int64_t kCodecOverhead = 64;
constexpr std::int64_t kBytesPerCodecByte = 128;

void* mutable_data(std::string_view text) {
  // Null means null: what is empty needs an address. librdkafka only reads it.
  return const_cast<char*>(text.data() == nullptr ? "" : text.data());  // NOLINT
}

rd_kafka_vu_t field(rd_kafka_vtype_t type) {
  rd_kafka_vu_t out{};
  out.vtype = type;
  return out;
}

Client::Options configure_producer(const Producer::Options& o) {
  const std::size_t message_max = std::clamp<std::size_t>(o.message_bytes_max, 1000, 1'000'000'000);
  const std::size_t queued = std::max(kQueuedKiB, 2 * message_max / 1024);
  const std::string batch_size = std::to_string(
      std::min({o.batch_bytes.value_or(message_max), message_max, o.batch_bytes_max}));
  Client::Options out = o.client;
  out.presets = {
      {"linger.ms", std::string(kLingerMs)},
      {"message.max.bytes", std::to_string(message_max)},
      {"batch.size", batch_size},
      {"queue.buffering.max.messages", std::to_string(kMessagesMax)},
      {"queue.buffering.max.kbytes", std::to_string(queued)},
      {"batch.num.messages", "100000"},
      {"compression.type", std::string(codec_name(kDefaultCodec))},
  };
  if (!o.codec) out.presets.emplace_back("compression.level", "1");
  out.presets.insert(out.presets.end(), o.client.presets.begin(), o.client.presets.end());
  out.overrides.clear();
  if (const auto codec = o.zstd_level ? Codec::kZstd : o.codec)
    out.overrides.push_back({"compression.type", std::string(codec_name(*codec))});
  if (const auto level = o.zstd_level ? o.zstd_level : o.level)
    out.overrides.push_back({"compression.level", std::to_string(Producer::nearest_level(*level))});
  if (o.linger_ms) out.overrides.push_back({"linger.ms", std::to_string(*o.linger_ms)});
  if (o.batch_bytes) out.overrides.push_back({"batch.size", batch_size});
  configure_delivery(o.transactional_id, o.acks, o.report, out);
  // librdkafka would refuse a larger record. Its requests have one batch each, and it counts their
  // headers towards batch.size.
  if (const auto request = number_property(out.settings, "message.max.bytes")) {
    const Settings chosen = resolve(out.presets, out.settings, out.overrides).settings;
    const std::int64_t batch = *request - kCodecOverhead - *request / kBytesPerCodecByte;
    if (number_property(chosen, "batch.size") > batch)
      out.overrides.push_back({"batch.size", std::to_string(batch)});
    if (static_cast<std::size_t>(*request) < message_max)
      out.overrides.push_back({"message.max.bytes", std::to_string(message_max)});
  }
  return out;
}

Producer& producer_of(void* opaque) {
  return *static_cast<Producer*>(static_cast<const Client*>(opaque)->options().owner);
}

bool is_purged(rd_kafka_resp_err_t code) {
  return code == RD_KAFKA_RESP_ERR__PURGE_QUEUE || code == RD_KAFKA_RESP_ERR__PURGE_INFLIGHT;
}

/// After a fatal error every call fails with a generic code, so this reports the cause instead.
Error produce_error(const Client& client, rd_kafka_resp_err_t code, const std::string& subject,
                    std::string_view message, const Permissions& needs) {
  std::array<char, 512> why{};
  const auto fatal = client.rd().fatal_error(client.handle(), why.data(), why.size());
  if (fatal == RD_KAFKA_RESP_ERR_NO_ERROR || fatal == RD_KAFKA_RESP_ERR__GAPLESS_GUARANTEE)
    return error_of(client.rd(), code, subject, message, needs);
  return error_of(client.rd(), fatal, subject, why.data(), needs);
}

/// Runs on a broker's thread once the whole request is written, and so before its response.
rd_kafka_resp_err_t count_request(rd_kafka_t* /*handle*/, int /*socket*/, const char* /*broker*/,
                                  std::int32_t /*broker_id*/, std::int16_t key,
                                  std::int16_t /*version*/, std::int32_t /*correlation_id*/,
                                  std::size_t /*size*/, void* opaque) {
  auto& sent = *static_cast<Producer::Sent*>(opaque);
  if (kafka::ApiKey{key} == kafka::ApiKey::kEndTxn) ++sent.end_txn;
  if (kafka::ApiKey{key} == kafka::ApiKey::kTxnOffsetCommit) ++sent.txn_offset_commit;
  if (kafka::ApiKey{key} == kafka::ApiKey::kProduce) ++sent.unanswered_produce;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/// Also runs, with an error, for a request that has failed without a response.
rd_kafka_resp_err_t count_response(rd_kafka_t* /*handle*/, int /*socket*/, const char* /*broker*/,
                                   std::int32_t /*broker_id*/, std::int16_t key,
                                   std::int16_t /*version*/, std::int32_t /*correlation_id*/,
                                   std::size_t /*size*/, std::int64_t /*round_trip*/,
                                   rd_kafka_resp_err_t error, void* opaque) {
  if (kafka::ApiKey{key} == kafka::ApiKey::kProduce && error == RD_KAFKA_RESP_ERR_NO_ERROR)
    --static_cast<Producer::Sent*>(opaque)->unanswered_produce;
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

rd_kafka_resp_err_t begin_counting(rd_kafka_t* handle, const rd_kafka_conf_t* /*conf*/, void* sent,
                                   char* /*why*/, std::size_t /*why_size*/) {
  const Rdkafka& rd = *load_rdkafka().value();
  auto code = rd.interceptor_add_on_request_sent(handle, "spool", count_request, sent);
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR)
    code = rd.interceptor_add_on_response_received(handle, "spool", count_response, sent);
  CHECK(code == RD_KAFKA_RESP_ERR_NO_ERROR);  // it fails only for a second one of the same name
  return code;
}

}  // namespace

Error transaction_error(const Rdkafka& rd, const rd_kafka_error_t& error, std::string_view what,
                        const Permissions& needs) {
  Error out = error_of(rd, rd.error_code(&error), what, rd.error_string(&error), needs);
  if (rd.error_txn_requires_abort(&error) != 0 &&
      (out.code == Errc::kIo || may_pass(static_cast<kafka::ErrorCode>(rd.error_code(&error))) ||
       recovery_of(out.code) == Recovery::kRetry))
    out.code = Errc::kProducerLost;
  return out;
}

Producer::Producer(Options options, const Rdkafka& rd)
    : options_(std::move(options)),
      codec_given_(options_.codec || options_.client.settings.find("compression.type") != nullptr),
      rd_(rd) {}

Result<std::unique_ptr<Producer>> Producer::open(Options options) {
  TRY_ASSIGN(const Rdkafka* const rd, load_rdkafka());
  std::unique_ptr<Producer> out(new Producer(std::move(options), *rd));
  out->wake_fd_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (out->wake_fd_ < 0) return fail(system_error(errno, "cannot create an eventfd"));
  TRY(out->reopen());
  return out;
}

Result<void> Producer::reopen() {
  Client::Options client_options = configure_producer(options_);
  client_options.owner = this;
  const auto configure = [&](rd_kafka_conf_t* conf) {
    rd_.conf_set_dr_msg_cb(conf, on_message);
    rd_.conf_set_throttle_cb(conf, [](rd_kafka_t* /*handle*/, const char* /*broker*/,
                                      std::int32_t /*id*/, int ms, void* opaque) {
      auto& until = producer_of(opaque).throttled_until_ms_;
      until = std::max(until, steady_ms() + ms);
    });
    (void)rd_.conf_interceptor_add_on_new(conf, "spool", begin_counting, &sent_);
  };
  TRY_ASSIGN(auto client,
             Client::open(Client::Role::kProducer, std::move(client_options), configure));
  release_client();
  client_ = std::move(client);
  sent_.end_txn = sent_.txn_offset_commit = 0;
  sent_.unanswered_produce = 0;
  if (options_.transactional_id.empty() && !codec_given_) probe_bytes_ = kProbeBytes;
  first_batches_.clear();
  failure_.reset();
  suspects_.clear();
  refusal_ = kafka::ErrorCode::kNone;
  const std::uint64_t one = 1;
  rd_kafka_queue_t* const queue = rd_.queue_get_main(client_->handle());
  rd_.queue_io_event_enable(queue, wake_fd_, &one, sizeof one);
  rd_.queue_destroy(queue);
  for (const auto& [name, topic] : topics_)
    TRY(attach(*topic));
  // Spares the first records a wait for the leaders; sending reports whatever is wrong.
  if (!topics_.empty()) (void)client_->metadata(topics_.begin()->first);
  return {};
}

bool Producer::fit_limit(std::size_t bytes) {
  if (bytes <= options_.message_bytes_max && bytes >= options_.batch_bytes_max) return false;
  options_.message_bytes_max = std::max(options_.message_bytes_max, bytes);
  options_.batch_bytes_max = std::min(options_.batch_bytes_max, bytes);
  return true;
}

void Producer::release_client() {
  if (!client_) return;
  for (const auto& [name, topic] : topics_)
    if (topic->handle != nullptr) rd_.topic_destroy(std::exchange(topic->handle, nullptr));
  // What was given up is not worth waiting for.
  (void)rd_.purge(client_->handle(), RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT |
                                         RD_KAFKA_PURGE_F_NON_BLOCKING);
  client_.reset();
}

Producer::~Producer() {
  release_client();
  if (wake_fd_ >= 0) ::close(wake_fd_);
}

Result<void> Producer::attach(Topic& topic) {
  topic.established.assign(static_cast<std::size_t>(topic.partitions), false);
  rd_kafka_topic_conf_t* const conf = nullptr;
  topic.handle = rd_.topic_new(client_->handle(), topic.name.c_str(), conf);
  if (topic.handle != nullptr) return {};
  return fail(error_of(rd_, rd_.last_error(), fmt::format("topic '{}'", topic.name)));
}

Result<Producer::Topic*> Producer::add_topic(const std::string& name, std::int32_t partitions) {
  auto topic = std::make_unique<Topic>();
  topic->name = name;
  topic->partitions = partitions;
  TRY(attach(*topic));
  return topics_.emplace(name, std::move(topic)).first->second.get();
}

rd_kafka_resp_err_t Producer::fatal_error() const {
  char unused = 0;
  return rd_.fatal_error(client_->handle(), &unused, 1);
}

Error Producer::unacknowledged() {
  return {Errc::kCancelled, 0, "some records were not acknowledged"};
}

std::int64_t Producer::under_way() const {
  return rd_.outq_len(client_->handle());
}

bool Producer::throttled() const {
  return steady_ms() < throttled_until_ms_;
}

void Producer::fail_with(Error error) {
  if (!failure_) failure_ = std::move(error);
}

Permissions Producer::permissions(const Topic* only) const {
  std::set<std::string> names;
  for (const auto& [name, topic] : topics_)
    if (only == nullptr || only == topic.get()) names.insert(name);
  // A broker refuses a producer id to a user who may write to no topic; before 2.8, to any user
  // without the right on the cluster.
  Permission idempotent = on_cluster("IDEMPOTENT_WRITE");
  idempotent.text =
      fmt::format("{}, and before Kafka 2.8 {}", on_topics("WRITE", names).text, idempotent.text);
  return {on_topics("WRITE", names), on_transactional_id("WRITE", options_.transactional_id),
          idempotent};
}

void Producer::fail_on(const Topic& topic, std::int32_t partition, rd_kafka_resp_err_t code,
                       std::string_view message) {
  if (failed()) return;
  const std::string place = fmt::format("{}-{}", topic.name, partition);
  Error error = produce_error(*client_, code, place, message, permissions(&topic));
  error.subject = place;
  if (refuses_codec(refusal_))
    error.hints.emplace_back("try another compression, as with -X compression.type=gzip");
  else if (refuses_contents(refusal_) && !refused_ && !options_.resumes)
    error.hints.emplace_back(
        "a whole batch was refused; produce and replay find the record with --resume");
  if (!options_.transactional_id.empty()) {
    unexplained_ = (is_purged(code) || code == RD_KAFKA_RESP_ERR__STATE) &&
                   fatal_error() == RD_KAFKA_RESP_ERR_NO_ERROR;
    if (unexplained_ || error.code == Errc::kIo) error.code = Errc::kProducerLost;
  }
  if (may_pass(static_cast<kafka::ErrorCode>(code)) &&
      (options_.follows || !options_.transactional_id.empty()))
    error.code = Errc::kProducerLost;
  fail_with(std::move(error));
}

/// librdkafka purges and rejects the records of a failed transaction without a reason. It gives
/// the reason to the next transactional call, and this one sends nothing.
void Producer::explain_failed_transaction() {
  rd_kafka_error_t* const error = rd_.begin_transaction(client_->handle());
  if (error == nullptr) return;
  Error reason = transaction_error(rd_, *error, failure_->subject, permissions());
  rd_.error_destroy(error);
  reason.subject = failure_->subject;
  failure_ = std::move(reason);
}

void Producer::note_login() {
  if (const auto login = client_->check_login(); !login) fail_with(login.error());
}

void Producer::poll() {
  std::uint64_t count = 0;
  [[maybe_unused]] const ssize_t n = ::read(wake_fd_, &count, sizeof count);
  (void)rd_.poll(client_->handle(), 0);
  note_login();
  if (std::exchange(said_some_, false)) options_.on_delivered(nullptr);
  resend();
}

bool Producer::push() {
  const bool done = flush();
  resend();
  return done;
}

bool Producer::flush() {
  const bool done = rd_.flush(client_->handle(), kQueueFullMs) == RD_KAFKA_RESP_ERR_NO_ERROR;
  if (!done) note_login();
  if (std::exchange(said_some_, false)) options_.on_delivered(nullptr);
  for (auto& [at, batch] : first_batches_) {
    batch.open_until_ms = 0;
    at.first->established[at.second] = done;
  }
  if (done) first_batches_.clear();
  if (done && probe_bytes_ < 0) probe_bytes_.reset();
  return done;
}

bool Producer::admit(Topic& topic, PartitionId partition, std::size_t bytes) {
  if (probe_bytes_ && *probe_bytes_ < 0) return false;
  if (probe_bytes_) *probe_bytes_ -= static_cast<std::int64_t>(bytes + kRecordOverhead);
  const auto p = static_cast<std::size_t>(partition.value());
  if (p >= topic.established.size() || topic.established[p]) return true;
  const auto [at, first] = first_batches_.try_emplace({&topic, p});
  FirstBatch& batch = at->second;
  if (first) {
    const auto number = [&](std::string_view name) -> std::int64_t {
      return std::strtoll(client_->resolved().find(name)->c_str(), nullptr, 0);
    };
    batch = {std::min(number("batch.size"), number("message.max.bytes")) - kRequestOverhead,
             number("batch.num.messages"), steady_ms() + number("linger.ms") * 3 / 4};
  }
  batch.bytes_left -= static_cast<std::int64_t>(bytes + kRecordOverhead);
  --batch.records_left;
  return first ||
         (batch.bytes_left >= 0 && batch.records_left >= 0 && steady_ms() < batch.open_until_ms);
}

bool Producer::await_acknowledgements() {
  while (!flush())
    if (failed() || halted() || options_.give_up()) return false;
  return !failed() && !halted();
}

bool Producer::drain() {
  return await_acknowledgements() || (halted() && resend());
}

/// Only failures are reported, so old marks are dropped when nothing is in flight.
bool Producer::note_mark(Mark next) {
  if (marks_.runs() >= kMarkRunsMax) {
    if (!drain()) return false;
    marks_ = {};
  }
  if (options_.report || options_.transactional_id.empty()) marks_.add(added_ + 1, next);
  return true;
}

bool Producer::wait_for_room() {
  if (++waits_for_room_ > kWaitsBeforeFlush) {
    // Not flush(), which would take the admitted record for acknowledged.
    (void)rd_.flush(client_->handle(), kQueueFullMs);
    for (auto& [at, batch] : first_batches_)
      batch.open_until_ms = 0;
  }
  (void)rd_.poll(client_->handle(), kRoomMs);
  note_login();
  return !failed() && !halted() && !options_.give_up();
}

bool Producer::take_in(Topic& topic, std::int64_t records, std::size_t bytes) {
  waits_for_room_ = 0;
  topic.added += records;
  added_ += records;
  sticky_bytes_ += bytes;
  return !failed();
}

void Producer::expect_reports(std::int64_t records) {
  if (options_.report) reports_.resize(static_cast<std::size_t>(added_ + records - reported_));
}

bool Producer::take_batch_done() {
  if (sticky_bytes_ < options_.batch_bytes.value_or(kBatchBytesMax / 2)) return false;
  sticky_bytes_ = 0;
  return true;
}

std::optional<Producer::Taken> Producer::add_delimited(Topic& topic, PartitionId partition,
                                                       std::string_view text, char delimiter,
                                                       std::size_t piece_max, Mark first) {
  if (!resend() || !note_mark(first)) return std::nullopt;
  // librdkafka would skip a larger one and take those after it.
  piece_max = std::min(
      piece_max,
      std::strtoul(client_->resolved().find("message.max.bytes")->c_str(), nullptr, 0) / 2);
  batch_.clear();
  Taken taken;
  std::uint32_t& queued = topic.queued[partition.value()];
  while (batch_.size() < kBatchMessages) {
    const std::string_view rest = text.substr(taken.bytes);
    const void* const end = std::memchr(rest.data(), delimiter, rest.size());
    if (end == nullptr) break;
    const auto size = static_cast<std::size_t>(static_cast<const char*>(end) - rest.data());
    if (size > piece_max) break;
    if (!admit(topic, partition, size)) {
      if (!batch_.empty()) break;
      if (!drain()) return std::nullopt;
      continue;
    }
    rd_kafka_message_t message{};
    message.payload = mutable_data(rest);
    message.len = size;
    const std::uint32_t position = queued + static_cast<std::uint32_t>(batch_.size());
    message._private = RecordTag(added_ + ++taken.records, position).opaque();
    batch_.push_back(message);
    taken.bytes += size + 1;
  }
  expect_reports(taken.records);
  for (std::size_t done = 0; done < batch_.size();) {
    const int wanted = static_cast<int>(batch_.size() - done);
    const int sent = rd_.produce_batch(topic.handle, partition.value(), RD_KAFKA_MSG_F_COPY,
                                       &batch_[done], wanted);
    done += static_cast<std::size_t>(sent);
    queued += static_cast<std::uint32_t>(sent);
    if (sent == wanted) break;
    // The first one that is refused is followed by others that are, so that the order stays.
    const rd_kafka_message_t& stuck = batch_[done];
    const bool full = stuck.err == RD_KAFKA_RESP_ERR__QUEUE_FULL;
    if (full && wait_for_room()) continue;
    taken.records = static_cast<decltype(taken.records)>(done);
    taken.bytes = static_cast<std::size_t>(static_cast<const char*>(stuck.payload) - text.data());
    if (halted()) break;
    if (!full) fail_on(topic, partition.value(), stuck.err);
    (void)take_in(topic, taken.records, 0);
    return std::nullopt;
  }
  if (!take_in(topic, taken.records, taken.bytes)) return std::nullopt;
  return taken;
}

bool Producer::add(Topic& topic, PartitionId partition, TimestampMs timestamp,
                   std::optional<std::string_view> key, std::optional<std::string_view> value,
                   std::span<const HeaderView> headers, Mark mark) {
  if (failed() || !note_mark(mark)) return false;
  expect_reports(1);
  while (!enqueue(topic, partition, timestamp, key, value, headers, added_ + 1))
    if (!halted() || !resend()) return false;
  return take_in(topic, 1, (key ? key->size() : 0) + (value ? value->size() : 0));
}

bool Producer::enqueue(Topic& topic, PartitionId partition, TimestampMs timestamp,
                       std::optional<std::string_view> key, std::optional<std::string_view> value,
                       std::span<const HeaderView> headers, std::int64_t number) {
  if (!returned_.empty()) return false;
  std::array<rd_kafka_vu_t, 8> fields{};
  std::size_t n = 0;
  std::size_t bytes = 0;
  const auto put = [&](rd_kafka_vtype_t type) -> rd_kafka_vu_t& {
    return fields[n++] = field(type);
  };
  put(RD_KAFKA_VTYPE_RKT).u.rkt = topic.handle;
  put(RD_KAFKA_VTYPE_PARTITION).u.i32 = partition.value();
  put(RD_KAFKA_VTYPE_MSGFLAGS).u.i = RD_KAFKA_MSG_F_COPY;
  std::uint32_t& queued = topic.queued[partition.value()];
  put(RD_KAFKA_VTYPE_OPAQUE).u.ptr = RecordTag(number, queued).opaque();
  if (timestamp > TimestampMs(0)) put(RD_KAFKA_VTYPE_TIMESTAMP).u.i64 = timestamp.value();
  for (const auto& [type, text] :
       {std::pair(RD_KAFKA_VTYPE_KEY, key), std::pair(RD_KAFKA_VTYPE_VALUE, value)}) {
    if (!text) continue;
    rd_kafka_vu_t& f = put(type);
    f.u.mem.ptr = mutable_data(*text);
    f.u.mem.size = text->size();
    bytes += text->size();
  }
  std::size_t header_bytes = 0;
  for (const HeaderView& h : headers) {
    header_bytes += h.name.size() + (h.value ? h.value->size() : 0) + kHeaderOverhead;
    if (h.name.find('\0') != std::string_view::npos) binary_header_names_ = true;
  }
  while (!admit(topic, partition, bytes + header_bytes))
    if (!await_acknowledgements()) return false;
  rd_kafka_headers_t* list = nullptr;
  if (!headers.empty()) {
    list = rd_.headers_new(headers.size());
    for (const HeaderView& h : headers)
      (void)rd_.header_add(list, h.name.data(), static_cast<ssize_t>(h.name.size()),
                           h.value ? mutable_data(*h.value) : nullptr,
                           h.value ? static_cast<ssize_t>(h.value->size()) : 0);
    put(RD_KAFKA_VTYPE_HEADERS).u.headers = list;
  }
  for (;;) {
    rd_kafka_error_t* const error = rd_.produceva(client_->handle(), fields.data(), n);
    if (error == nullptr) {  // the headers are librdkafka's now
      ++queued;
      return true;
    }
    const auto code = rd_.error_code(error);
    const std::string why = rd_.error_string(error);
    rd_.error_destroy(error);
    if (code == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
      if (wait_for_room()) continue;
    } else if (!halted()) {
      fail_on(topic, partition.value(), code, why);
      if (code == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE && !options_.transactional_id.empty()) {
        refusal_ = kafka::ErrorCode::kMessageTooLarge;
        note_suspect(number);
      }
    }
    if (list != nullptr) rd_.headers_destroy(list);
    return false;
  }
}

void Producer::on_message(rd_kafka_t* /*handle*/, const rd_kafka_message_t* message, void* opaque) {
  producer_of(opaque).take_report(*message);
}

void Producer::take_report(const rd_kafka_message_t& message) {
  const std::int64_t number = RecordTag(message._private).number(added_);
  if (message.err != RD_KAFKA_RESP_ERR_NO_ERROR) return refuse(message, number);
  // Behind a failure nothing follows without a gap.
  const auto at = static_cast<std::size_t>(number - reported_ - 1);
  if (at >= reports_.size()) return;
  keep(message, reports_[at], options_.report_contents);
  while (!reports_.empty() && reports_.front().fate == Kept::Fate::kStored) {
    report(reports_.front());
    reports_.pop_front();
    ++reported_;
  }
}

void Producer::keep(const rd_kafka_message_t& message, Kept& kept, bool contents) const {
  kept.topic = topics_.at(rd_.topic_name(message.rkt)).get();
  kept.partition = PartitionId(message.partition);
  kept.offset = Offset(std::max<std::int64_t>(message.offset, -1));
  kept.fate = Kept::Fate::kStored;
  if (!contents) return;
  rd_kafka_timestamp_type_t type{};
  kept.timestamp = TimestampMs(rd_.message_timestamp(&message, &type));
  if (message.key != nullptr)
    kept.key.emplace(static_cast<const char*>(message.key), message.key_len);
  if (message.payload != nullptr)
    kept.value.emplace(static_cast<const char*>(message.payload), message.len);
  rd_kafka_headers_t* headers = nullptr;
  if (rd_.message_headers(&message, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR) return;
  const char* name = nullptr;
  const void* value = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0;
       rd_.header_get_all(headers, i, &name, &value, &size) == RD_KAFKA_RESP_ERR_NO_ERROR; ++i)
    kept.headers.emplace_back(
        name, value == nullptr ? std::nullopt
                               : std::optional(std::string(static_cast<const char*>(value), size)));
}

std::vector<HeaderView> Producer::Kept::header_views() const {
  std::vector<HeaderView> out;
  for (const auto& [name, text] : headers)
    out.push_back({name, text});
  return out;
}

std::size_t Producer::Kept::bytes() const {
  std::size_t sum = kRecordOverhead + (key ? key->size() : 0) + (value ? value->size() : 0);
  for (const auto& [name, text] : headers)
    sum += name.size() + (text ? text->size() : 0);
  return sum;
}

void Producer::report(const Kept& kept) {
  const std::vector<HeaderView> headers = kept.header_views();
  const RecordView record{kept.offset, kept.timestamp, kept.key, kept.value, &headers};
  const Delivered delivered{kept.topic->name, kept.partition, kept.offset,
                            options_.report_contents ? &record : nullptr, marks_.at(reported_ + 1)};
  options_.on_delivered(&delivered);
  said_some_ = true;
}

void Producer::refuse(const rd_kafka_message_t& message, std::int64_t number) {
  if (keep_returned(message, number)) return;
  Topic& topic = *topics_.at(rd_.topic_name(message.rkt));
  ++topic.refused;
  // librdkafka also purges by itself, after a fatal error and when a transaction fails.
  if (is_purged(message.err) && given_up_ &&
      (fatal_error() == RD_KAFKA_RESP_ERR_NO_ERROR || halted()))
    return;
  // Only the report for the invalid record has the broker's error, and it may come later.
  if (message.err == kRefusedForAnotherRecord) {
    if (!failed()) awaits_invalid_record_ = true;
    fail_on(topic, message.partition, RD_KAFKA_RESP_ERR_INVALID_RECORD);
    return;
  }
  if (std::exchange(awaits_invalid_record_, false) &&
      refuses_contents(static_cast<kafka::ErrorCode>(message.err)))
    failure_.reset();
  std::string why;
  if (message.err == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT) {
    why = client_->last_problem();
    why.insert(0, why.empty() ? "no acknowledgement in time" : "no acknowledgement in time: ");
  }
  fail_on(topic, message.partition, message.err, why);
}

Result<void> Producer::finish() {
  given_up_ = false;
  // Without a delivery report to wake it, a flush looks for its end only every 10 ms.
  const auto tick_ms = [began = steady_ms()] {
    return static_cast<int>(
        std::clamp<std::int64_t>((steady_ms() - began) / 8, 1, kProducerTickMs));
  };
  while (rd_.flush(client_->handle(), tick_ms()) == RD_KAFKA_RESP_ERR__TIMED_OUT) {
    if (std::exchange(said_some_, false)) options_.on_delivered(nullptr);
    resend();
    // A record that was queued just as the error occurred would wait for its delivery timeout.
    if (fatal_error() != RD_KAFKA_RESP_ERR_NO_ERROR ||
        (failed() && !options_.transactional_id.empty()))
      (void)rd_.purge(client_->handle(), RD_KAFKA_PURGE_F_QUEUE);
    note_login();
    if (client_->check_login() && !options_.give_up()) continue;
    given_up_ = true;
    (void)rd_.purge(client_->handle(), RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    (void)rd_.flush(client_->handle(), kPurgeMs);
    break;
  }
  if (std::exchange(said_some_, false)) options_.on_delivered(nullptr);
  // A resend that fails can leave records in flight.
  if (!returned_.empty() && !resend()) return finish();
  if (std::exchange(unexplained_, false)) explain_failed_transaction();
  if (failure_) return fail(*failure_);
  if (given_up_) return fail(unacknowledged());
  return {};
}

}  // namespace spool::remote

#include "backend/kafka/sender.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/signals.h"
#include "base/clock.h"
#include "client/cluster/advertised.h"
#include "client/cluster/retry.h"
#include "client/config/delivery.h"
#include "client/config/property_roles.h"

namespace spool {
namespace {

constexpr const char* kConfirmation = "the cluster to confirm a transaction";
constexpr std::int64_t kAckGraceMs = 5000;
constexpr int kNewTopicPollMs = 20;
/// After so long librdkafka takes over the wait for a bootstrap server.
constexpr std::int64_t kFirstConnectMs = 3000;
constexpr std::int64_t kDefaultMessageBytesMax = 1'048'588;
/// A group waits this long for the offsets of a member that died in a transaction.
constexpr std::int64_t kOffsetsTransactionMs = 15'000;
/// Kafka's default transaction.max.timeout.ms.
constexpr std::int64_t kLongestTransactionMs = 900'000;

}  // namespace

Sender::Sender(KafkaBackend& backend, const ProducerOptions& options, std::string transactional_id)
    : backend_(backend),
      options_(options),
      transactional_id_(std::move(transactional_id)),
      timeout_ms_(options.commits_offsets ? std::nullopt : backend.idle_timeout_ms()),
      client_(backend.options()),
      codec_(options.codec),
      batch_bytes_(options.batch_bytes) {
  client_.give_up = [this] {
    return steady_ms() > deadline_ms_ ||
           (sending_ ? ms_since_signal() >= kAckGraceMs : pending_signal() != 0);
  };
  ignore_properties();
  const remote::Settings& settings = client_.settings;
  if (const std::string* const name = settings.find("compression.type"); name != nullptr && !codec_)
    codec_ = codec_from_name(remote::lower(*name));
  if (const auto bytes = remote::number_property(settings, "batch.size"); bytes && !batch_bytes_)
    batch_bytes_ = static_cast<std::size_t>(*bytes);
  set_timeouts();
}

void Sender::set_timeouts() {
  const auto idle_ms = backend_.idle_timeout_ms();
  const auto delivery_ms = remote::number_property(client_.settings, "message.timeout.ms");
  std::int64_t& patience_ms = client_.write_patience_ms;
  if (options_.outlasts_outages && !options_.resume) patience_ms = idle_ms.value_or(INT64_MAX);
  if (options_.commits_offsets) {
    client_.presets.emplace_back(
        "transaction.timeout.ms",
        std::to_string(
            std::clamp(delivery_ms.value_or(0), kOffsetsTransactionMs, kLongestTransactionMs)));
    if (idle_ms) patience_ms = std::max(*idle_ms, remote::kSilenceMinMs);
  }
  if (delivery_ms) patience_ms = *delivery_ms == 0 ? INT64_MAX : *delivery_ms;
  if (options_.resume && idle_ms) patience_ms = *idle_ms;
}

remote::TransactionMarkers& Sender::markers() {
  return markers_ ? *markers_ : markers_.emplace(*session(), *coordinator());
}

/// Removes those that this producer cannot use, with a warning.
void Sender::ignore_properties() {
  const bool is_prefix = options_.transactional || options_.resume || options_.beside_resume;
  std::vector<remote::Override> ignored{
      {"transactional.id", "",
       is_prefix ? "" : "use produce --transaction to write a transaction"}};
  // Without transactions, a checkpoint relies on the offsets of replicated records.
  if (const auto acks = remote::number_property(client_.settings, "acks");
      options_.resume && transactional_id_.empty() && acks >= 0) {
    ignored.push_back({"acks", "all", "a checkpoint needs acks=all"});
    client_.presets.emplace_back("enable.idempotence", "false");
  }
  auto rest = remote::resolve({}, client_.settings, ignored);
  client_.settings.properties = std::move(rest.settings.properties);
  for (const std::string& warning : rest.warnings)
    client_.reporter.advice(warning);
}

std::size_t Sender::message_limit(const TopicInfo& topic) {
  return static_cast<std::size_t>(
      topic.config.max_message_bytes().value_or(kDefaultMessageBytesMax));
}

std::optional<int> Sender::level_of(Codec codec) const {
  if (const auto level = remote::codec_level(options_.level, client_.settings, codec)) return level;
  // As in librdkafka, -1 is the codec's default. Only -z has that default without being told.
  if (const auto level = remote::number_property(client_.settings, "compression.level"))
    return *level == -1 ? std::nullopt : std::optional(static_cast<int>(*level));
  if (options_.codec) return std::nullopt;
  return 1;
}

std::optional<Codec> Sender::fitting_codec(const ProducerRecord& record, std::size_t limit) const {
  const auto fits = [&](Codec codec) {
    Compressor compressor = remote::make_compressor(codec, level_of(codec));
    if (uses_zlib()) compressor.use_zlib();
    return fits_batch(record, codec, std::move(compressor), limit);
  };
  if (fits(codec())) return codec();
  if (!codec_ && fits(Codec::kZstd)) return Codec::kZstd;
  return std::nullopt;
}

Result<void> Sender::within(std::int64_t ms, const std::function<Result<void>()>& request) {
  const std::int64_t deadline = steady_ms() + ms;
  deadline_ms_ = deadline;
  auto done = request();
  deadline_ms_ = INT64_MAX;
  if (done || done.error().code != Errc::kCancelled || pending_signal() != 0) return done;
  return fail(Errc::kUnreachable, fmt::format("the cluster gave no response for {} ms", ms));
}

Result<void> Sender::connect_natively(const std::function<Result<void>()>& connect) {
  auto opened = within(std::min(kFirstConnectMs, client_.reach_ms), connect);
  if (opened || opened.error().code != Errc::kUnreachable || client_.transport != nullptr)
    return opened;
  // librdkafka waits for a broker that is starting, and has advice if there is none.
  TRY_ASSIGN(remote::Client* const client, backend_.client());
  TRY(client->reach());
  return remote::with_retries(client_, connect);
}

Result<TopicInfo> Sender::find_topic(const std::string& name, std::int64_t wait_ms) {
  const std::shared_ptr<remote::Session> asking = session();
  const std::int64_t deadline = steady_ms() + wait_ms;
  auto found = asking->find_topic(name);
  while (!found && found.error().code == Errc::kNotFound && wait_ms > 0 && steady_ms() < deadline) {
    TRY(remote::back_off(kNewTopicPollMs, client_.give_up));
    found = asking->find_topic(name);
  }
  TRY(found);
  if (client_.transport == nullptr && !addresses_checked_)
    TRY(remote::check_advertised(client_, asking->nodes(), remote::Unreached::kAll));
  addresses_checked_ = true;
  return topic_info(name, **found);
}

Result<remote::Properties> Sender::topic_configs(const std::string& name) {
  return remote::RawTopic(session(), name).configs(true);
}

std::shared_ptr<void> Sender::watch_transaction() {
  auto watch = std::make_shared<std::optional<LongWait>>(std::in_place, kConfirmation);
  watch_ = watch;
  return watch;
}

bool Sender::gives_up() {
  // Such a transaction is aborted after a signal, so its acknowledgements no longer matter.
  if (options_.transactional && !options_.commits_offsets && !options_.resume &&
      pending_signal() != 0)
    return true;
  if (const auto watch = watch_.lock(); watch || timeout_ms_) {
    const std::int64_t now = steady_ms();
    const std::int64_t left = in_flight();
    if (std::exchange(wait_.in_flight, left) != left || throttled()) {
      wait_.progress_ms = now;
      if (watch) watch->emplace(kConfirmation);
    }
    // A full window takes seconds, however short the timeout is.
    if (timeout_ms_ && now - wait_.progress_ms >=
                           std::max(*timeout_ms_, wait_.finishing ? 0 : remote::kSilenceMinMs))
      wait_.timed_out = true;
  }
  return wait_.timed_out || client_.give_up();
}

Result<void> Sender::finish() {
  // A held transaction is sent in one go, so its window is full.
  wait_.finishing = !options_.transactional || options_.resume;
  auto done = await_acknowledgements();
  wait_.finishing = false;
  if (!wait_.timed_out || (!done && done.error().code != Errc::kCancelled)) return done;
  return fail(pending_signal() == 0 ? Errc::kTimeout : Errc::kCancelled,
              fmt::format("the cluster acknowledged nothing for {} ms", *timeout_ms_));
}

}  // namespace spool

#include "backend/kafka/kafka_backend.h"

#include <fmt/format.h>

#include "backend/kafka/sender.h"
#include "client/cluster/fetch_group.h"
#include "client/cluster/offset_finder.h"
#include "client/cluster/servers.h"

namespace spool {
namespace {

constexpr std::int64_t kNativePatienceMs = 2000;
constexpr std::int64_t kNativeRetryMs = 30'000;

}  // namespace

KafkaBackend::KafkaBackend(remote::Client::Options options, NativeClient native,
                           std::string scratch_dir, std::string undo_dir,
                           std::optional<std::int64_t> idle_timeout_ms)
    : options_(std::move(options)),
      native_mode_(native),
      scratch_dir_(std::move(scratch_dir)),
      undo_dir_(std::move(undo_dir)),
      idle_timeout_ms_(idle_timeout_ms),
      capabilities_{native_obstacle(options_.settings, native)} {}

ClientChoice KafkaBackend::choice(ClientRole role, const SendNeeds& needs) {
  ClientChoice out = choose_client(role, options_.settings, native_mode_, needs);
  if (!options_.log || !options_.tell) return out;
  const std::string text = fmt::format(
      "{} with {}", role == ClientRole::kSend ? "sending" : "fetching",
      out.client == ClientKind::kNative ? "the native client" : "librdkafka: " + out.reason);
  if (warned_.insert(text).second) options_.tell(text);
  return out;
}

Result<std::unique_ptr<Sender>> KafkaBackend::sender(const ProducerOptions& options,
                                                     std::string transactional_id) {
  const ClientChoice chosen = choice(
      ClientRole::kSend, {.group_offsets = options.commits_offsets,
                          .no_acknowledgements = options.acks == "0",
                          .traces_refusal = options.resume && options.resume->traces_refusal});
  if (!chosen.ignored.empty() && options.notice)
    options.notice(
        "a broker has refused a batch; sending it again in parts, ignoring the properties " +
        chosen.ignored);
  const auto make =
      chosen.client == ClientKind::kNative ? make_native_sender : make_librdkafka_sender;
  std::unique_ptr<Sender> out = make(*this, options, std::move(transactional_id));
  TRY(out->open());
  return out;
}

Result<void> KafkaBackend::require_native(std::string_view feature) const {
  if (capabilities_.native()) return {};
  return fail(Errc::kUsage,
              fmt::format("{} is not available: {}", feature, capabilities_.no_native));
}

bool KafkaBackend::native_or_warn(const std::string& consequence) {
  if (!capabilities_.native() && options_.tell && warned_.insert(consequence).second)
    options_.tell(fmt::format("{}: {}", consequence, capabilities_.no_native));
  return capabilities_.native();
}

Result<remote::Client*> KafkaBackend::client(bool read_committed) {
  auto& client = clients_[read_committed ? 1 : 0];
  if (!client) {
    remote::Client::Options options = options_;
    options.overrides = {remote::isolation_level(read_committed), {"group.id", ""}};
    TRY_ASSIGN(client, remote::Client::open(remote::Client::Role::kConsumer, std::move(options)));
  }
  return client.get();
}

Result<std::string> KafkaBackend::cluster_id() {
  TRY_ASSIGN(remote::Client* const asking, client());
  TRY(asking->reach());
  return asking->cluster_id();
}

void KafkaBackend::set_native_optional() {
  native_required_ = false;
  native_deadline_ms_ = steady_ms() + std::min(kNativePatienceMs, options_.reach_ms);
}

void KafkaBackend::set_native_required(std::optional<std::int64_t> timeout_ms) {
  native_required_ = true;
  native_deadline_ms_ = timeout_ms ? steady_ms() + *timeout_ms : INT64_MAX;
}

Result<std::shared_ptr<remote::Session>> KafkaBackend::session() {
  if (session_) return session_;
  TRY(require_native("reading stored batches"));
  remote::Client::Options options = options_;
  options.tell = [this](const std::string& text) {
    if (native_required_ && options_.tell) options_.tell(text);
  };
  options.on_outage = [this](const std::string& text) {
    if (native_required_) options_.tell_outage(text);
  };
  options.give_up = [this] {
    // librdkafka would be no faster over a slow link or under a quota.
    if (!native_required_ && session_ && session_->fetches().progressing())
      native_deadline_ms_ = steady_ms() + kNativePatienceMs;
    return (options_.give_up && options_.give_up()) || steady_ms() > native_deadline_ms_;
  };
  TRY_ASSIGN(session_, remote::Session::open(options));
  return session_;
}

Result<remote::RawTopic> KafkaBackend::native_topic(const std::string& name) {
  TRY(session());
  if (!session_->has_topic(name)) TRY(session_->find_topic(name));
  return remote::RawTopic(session_, name);
}

std::optional<Result<TopicInfo>> KafkaBackend::native_metadata(const std::string& name) {
  if (choice(ClientRole::kFetch).client != ClientKind::kNative || steady_ms() < native_retry_ms_)
    return std::nullopt;
  set_native_optional();
  if (session()) {
    const auto topic = session_->find_topic(name);
    if (topic) return topic_info(name, **topic);
    if (topic.error().code == Errc::kNotFound) return fail(topic.error());
  }
  native_retry_ms_ = steady_ms() + kNativeRetryMs;
  return std::nullopt;
}

Result<std::map<TopicPartition, Offset>> KafkaBackend::list_offsets(
    const std::vector<TopicPartition>& partitions, std::int64_t when, bool stable) {
  remote::OffsetsWanted wanted;
  for (const TopicPartition& at : std::set(partitions.begin(), partitions.end()))
    wanted.emplace_back(at, when);
  if (wanted.empty()) return remote::OffsetsFound();
  // Only the native client can tell a transaction marker from a record of that time.
  if (capabilities_.native() && (when >= 0 || steady_ms() >= native_retry_ms_)) {
    const auto alive = [this] { set_native_optional(); };
    alive();
    if (session()) {
      std::vector<std::string> unknown;
      for (const auto& [at, time] : wanted)
        if (!session_->has_topic(at.topic) && (unknown.empty() || unknown.back() != at.topic))
          unknown.push_back(at.topic);
      if (!unknown.empty()) session_->find_topics(unknown);
      if (auto found = remote::list_record_offsets(session_, wanted, stable, alive)) return found;
      for (const TopicPartition& at : partitions)
        forget_topic(at.topic);
    }
    native_retry_ms_ = steady_ms() + kNativeRetryMs;
  }
  TRY_ASSIGN(remote::Client* const asking, client(stable));
  TRY(asking->reach());
  TRY(asking->reach_advertised());
  return asking->list_offsets(wanted);
}

TopicInfo topic_info(const std::string& name, const remote::Session::Topic& topic) {
  TopicInfo out;
  out.name = name;
  out.id = topic.id;
  for (const auto& [partition, leader] : topic.leaders) {
    out.partitions.push_back(partition);
    out.replicas[partition].leader = leader;
  }
  return out;
}

TopicInfo topic_info(const remote::TopicMeta& topic) {
  TopicInfo out;
  out.name = topic.name;
  for (const remote::PartitionMeta& p : topic.partitions) {
    out.partitions.push_back(p.id);
    out.replicas[p.id] = {p.replicas, p.in_sync, p.leader, Epoch(-1)};
  }
  return out;
}

}  // namespace spool

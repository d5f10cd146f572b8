#include "client/cluster/session.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/clock.h"
#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "kafka/messages/coordinator.h"

namespace spool::remote {
namespace {

using kafka::ErrorCode;

constexpr std::int64_t kPauseFirstMs = 20;
constexpr std::int64_t kPauseMaxMs = 500;
/// A broker that has just started may not know all topics yet.
constexpr std::int64_t kGoneAfterMs = 3000;

}  // namespace

bool is_passing(ErrorCode code) {
  if (code == ErrorCode::kCorruptMessage) return false;  // damage on the leader's disk
  return kafka::is_retriable(code) || code == ErrorCode::kUnknownTopicId ||
         code == ErrorCode::kInconsistentTopicId || code == ErrorCode::kConcurrentTransactions;
}

Result<void> check_code(ErrorCode code, const std::string& subject) {
  if (code == ErrorCode::kNone) return {};
  Error error = kafka::error_of(code, subject);
  if (is_passing(code)) error.code = Errc::kUnreachable;
  error.subject = subject;
  return fail(std::move(error));
}

std::string name_of(const TopicPartition& at) {
  return fmt::format("{}-{}", at.topic, at.partition.value());
}

Result<std::shared_ptr<Session>> Session::open(const ClientOptions& options,
                                               std::int64_t patience_ms) {
  TRY_ASSIGN(auto connecting, own_connections(options, "this request is sent"));
  std::shared_ptr<Session> out(new Session(options, std::move(connecting), patience_ms));
  if (const auto server = out->any_server(); !server) return fail(out->unreachable(server.error()));
  return out;
}

Error Session::unreachable(Error why) const {
  if (why.code == Errc::kUnreachable)
    why.context =
        fmt::format("cannot reach the cluster at '{}': {}", options_.settings.servers, why.context);
  return why;
}

std::vector<Node> Session::nodes() const {
  std::vector<Node> out;
  for (const auto& [id, broker] : brokers_)
    out.push_back({id, broker.address.host, broker.address.port});
  return out;
}

Result<client::Connection*> Session::any_server() {
  if (bootstrap_) return bootstrap_.get();
  auto opened = connect_any(options_.settings, connecting_);
  for (auto broker = brokers_.begin(); !opened && broker != brokers_.end(); ++broker) {
    if (opened.error().code != Errc::kUnreachable) break;
    opened = client::Connection::open(broker->second.address, connecting_);
  }
  TRY_ASSIGN(bootstrap_, std::move(opened));
  return bootstrap_.get();
}

Result<client::Connection*> Session::connect(Broker& broker) {
  if (!broker.connection) {
    TRY_ASSIGN(broker.connection, client::Connection::open(broker.address, connecting_));
  }
  return broker.connection.get();
}

Result<const Session::Topic*> Session::find_topic(const std::string& name) {
  const auto found = with_retries(options_, [&] { return refresh(name); });
  if (!found) return fail(unreachable(found.error()));
  return &topics_.at(name);
}

Result<void> Session::refresh(const std::string& name) {
  kafka::MetadataRequest request;
  request.topics->push_back({Uuid(), name});
  request.allow_auto_topic_creation = false;
  TRY_ASSIGN(const auto told, call_any<kafka::MetadataResponse>(request));
  if (told.topics.size() != 1)
    return fail(Errc::kIo, "the broker's response is for the wrong topic");
  const auto& topic = told.topics.front();
  const auto known = topics_.find(name);
  const bool found = known != topics_.end();
  if (topic.error_code == ErrorCode::kUnknownTopicOrPartition) {
    if (!found) return fail(Errc::kNotFound, fmt::format("topic '{}' does not exist", name));
    auto& since = known->second.unknown_since_ms;
    if (!since) since = steady_ms();
    if (steady_ms() - *since > kGoneAfterMs)
      return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", name));
    return fail(Errc::kUnreachable, fmt::format("no broker has metadata for topic '{}'", name));
  }
  if (topic.error_code != ErrorCode::kNone && !kafka::is_retriable(topic.error_code))
    return fail(kafka::error_of(topic.error_code, fmt::format("topic '{}'", name)));
  const auto id = topic.topic_id == Uuid() ? std::nullopt : std::optional(topic.topic_id);
  if (topic.partitions.empty() ||
      (topic.error_code != ErrorCode::kNone && found && known->second.id && !id))
    return fail(Errc::kUnreachable, fmt::format("topic '{}' has no partition leaders yet", name));
  if (found && id != known->second.id)
    return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted and created again", name));
  // An open connection stays, because a response may be due on it.
  for (const auto& b : told.brokers)
    brokers_[b.node_id].address = {std::string(b.host), static_cast<std::uint16_t>(b.port)};
  Topic& out = topics_[name];
  out.id = id;
  out.current = true;
  out.unknown_since_ms.reset();
  for (const auto& p : topic.partitions) {
    out.leaders[PartitionId(p.partition_index)] = p.leader_id;
    out.leader_epochs[PartitionId(p.partition_index)] = Epoch(p.leader_epoch);
  }
  return {};
}

Result<client::Connection*> Session::leader(const TopicPartition& at) {
  if (!topics_.contains(at.topic) || !topic(at.topic).current) TRY(refresh(at.topic));
  const auto& leaders = topic(at.topic).leaders;
  const auto id = leaders.find(at.partition);
  if (id == leaders.end())
    return fail(Errc::kNotFound,
                fmt::format("topic '{}' has no partition {}", at.topic, at.partition.value()));
  const auto broker = brokers_.find(id->second);
  if (broker == brokers_.end()) return fail(Errc::kUnreachable, name_of(at) + " has no leader");
  return connect(broker->second);
}

Result<client::Connection*> Session::coordinator(const std::string& transactional_id) {
  if (coordinator_) return coordinator_.get();
  kafka::FindCoordinatorRequest find;
  find.key = transactional_id;
  find.key_type = kafka::kTransactionKey;
  find.coordinator_keys.push_back(transactional_id);
  TRY_ASSIGN(const auto found, call_any<kafka::FindCoordinatorResponse>(find));
  const auto open = [&](const auto& node) -> Result<client::Connection*> {
    TRY(check_code(node.error_code,
                   fmt::format("cannot initialize transactions as '{}'", transactional_id)));
    const net::Address address{std::string(node.host), static_cast<std::uint16_t>(node.port)};
    TRY_ASSIGN(coordinator_, client::Connection::open(address, connecting_));
    return coordinator_.get();
  };
  return found.coordinators.empty() ? open(found) : open(found.coordinators.front());
}

Result<void> Session::ask_each(const std::function<Result<void>(client::Connection&)>& ask) {
  for (auto& entry : brokers_)
    TRY(with_retries(options_, [&]() -> Result<void> {
      TRY_ASSIGN(client::Connection* const broker, connect(entry.second));
      auto done = ask(*broker);
      if (!done) entry.second.connection.reset();
      return done;
    }));
  return {};
}

void Session::disconnect() {
  coordinator_.reset();
  for (auto& [id, broker] : brokers_)
    broker.connection.reset();
}

void Session::drop_leader(const TopicPartition& at) {
  const auto& leaders = topic(at.topic).leaders;
  if (const auto id = leaders.find(at.partition);
      id != leaders.end() && brokers_.contains(id->second))
    brokers_.at(id->second).connection.reset();
}

Result<void> Session::recover(const Error& why) {
  disconnect();
  if (why.code != Errc::kUnreachable) return fail(why);
  for (auto& [name, topic] : topics_)
    topic.current = false;
  const std::int64_t now = steady_ms();
  if (trouble_since_ms_ < 0) {
    trouble_since_ms_ = now;
    pause_ms_ = kPauseFirstMs;
  }
  if (now - trouble_since_ms_ > patience_ms_) return fail(why);
  if (now - trouble_since_ms_ > kTellAfterMs && !std::exchange(told_, true))
    options_.tell_outage(why.message() + ", trying again");
  return back_off(std::exchange(pause_ms_, std::min(2 * pause_ms_, kPauseMaxMs)), options_.give_up);
}

}  // namespace spool::remote

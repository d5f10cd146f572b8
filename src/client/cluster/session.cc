#include "client/cluster/session.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/clock.h"
#include "client/cluster/bootstrap.h"
#include "client/cluster/fetch_group.h"
#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "protocol/messages/coordinator.h"

namespace spool::remote {
namespace {

using kafka::ErrorCode;

/// A broker that has just started may not know all topics yet.
constexpr std::int64_t kGoneAfterMs = 3000;
constexpr std::int64_t kWitnessMs = 2000;
constexpr std::int64_t kPassingErrorMs = 3000;

kafka::MetadataRequest metadata_request(const auto& names) {
  kafka::MetadataRequest request;
  for (const std::string& name : names)
    request.topics->push_back({Uuid(), name});
  request.allow_auto_topic_creation = false;
  return request;
}

/// The brokers that may be coordinators.
struct Coordinators {
  std::set<std::int32_t> nodes;
  /// Kafka has no coordinator before it has the topic, but other brokers may do without the topic.
  bool topic_missing = false;
  bool are_leaders = false;  ///< of that topic; otherwise `nodes` has all brokers
};

/// Metadata may list a broker that has just left, but not as a leader.
Coordinators coordinators_in(const kafka::MetadataResponse& told) {
  Coordinators listed;
  for (const auto& broker : told.brokers)
    listed.nodes.insert(broker.node_id);
  Coordinators leaders;
  leaders.are_leaders = true;
  for (const auto& topic : told.topics) {
    listed.topic_missing = topic.error_code == ErrorCode::kUnknownTopicOrPartition;
    for (const auto& p : topic.partitions)
      leaders.nodes.insert(p.leader_id);
  }
  const bool led = !leaders.nodes.empty() && std::ranges::includes(listed.nodes, leaders.nodes);
  return led ? leaders : listed;
}

/// A broker that is no longer a coordinator lists nothing, without an error. So its answer counts
/// only if it names the same leaders afterwards.
Result<void> confirm_coordinators(client::Connection& broker, std::string_view state_topic,
                                  const Coordinators& asked) {
  if (!asked.are_leaders) return {};
  const std::vector<std::string> names{std::string(state_topic)};
  TRY_ASSIGN(const auto told, broker.call<kafka::MetadataResponse>(metadata_request(names)));
  if (coordinators_in(told).nodes == asked.nodes) return {};
  return fail(Errc::kUnreachable, fmt::format("the leaders of '{}' are changing", state_topic));
}

}  // namespace

bool is_passing(ErrorCode code) {
  if (code == ErrorCode::kCorruptMessage) return false;  // damage on the leader's disk
  return kafka::is_retriable(code) || code == ErrorCode::kUnknownTopicId ||
         code == ErrorCode::kInconsistentTopicId || code == ErrorCode::kConcurrentTransactions;
}

bool may_pass(ErrorCode code) {
  return code == ErrorCode::kPolicyViolation ||  // Event Hubs, above a namespace's rate
         code == ErrorCode::kUnknownServerError || code == ErrorCode::kCorruptMessage;
}

Result<void> check_code(ErrorCode code, const std::string& subject, const Permissions& needs) {
  if (code == ErrorCode::kNone) return {};
  Error error = denial_of(code, subject, needs).value_or(kafka::error_of(code, subject));
  if (is_passing(code)) error.code = Errc::kUnreachable;
  error.subject = subject;
  return fail(std::move(error));
}

std::string name_of(const TopicPartition& at) {
  return fmt::format("{}-{}", at.topic, at.partition.value());
}

Session::Session(ClientOptions options, client::Connection::Options connecting,
                 std::int64_t patience_ms)
    : options_(std::move(options)),
      connecting_(std::move(connecting)),
      patience_ms_(patience_ms),
      fetches_(std::make_unique<FetchGroup>(*this)) {}

Session::~Session() = default;

Result<std::shared_ptr<Session>> Session::create(const ClientOptions& options,
                                                 std::optional<std::int64_t> timeout_ms,
                                                 std::int64_t patience_ms) {
  TRY_ASSIGN(auto connecting, own_connections(options, "this request is sent"));
  connecting.timeout_ms = timeout_ms.value_or(connecting.timeout_ms);
  if (const auto most = std::max(patience_ms, kSilenceMinMs); most < connecting.timeout_ms)
    connecting.setup_ms = connecting.setup_ms.value_or(most);
  return std::shared_ptr<Session>(new Session(options, std::move(connecting), patience_ms));
}

Result<std::shared_ptr<Session>> Session::open(const ClientOptions& options,
                                               std::int64_t patience_ms) {
  TRY_ASSIGN(auto out, create(options, std::nullopt, patience_ms));
  if (const auto server = out->any_server(); !server) return fail(out->unreachable(server.error()));
  return out;
}

Error Session::unreachable(Error why) const {
  if (why.code == Errc::kUnreachable)
    why.context =
        fmt::format("cannot reach the cluster at '{}': {}", options_.settings.servers, why.context);
  if (why.cause == Cause::kDisconnected && why.hints.empty())
    why.hints.emplace_back("if it requires TLS or SASL, check security.protocol");
  return why;
}

std::vector<Node> Session::nodes() const {
  std::vector<Node> out;
  for (const auto& [id, broker] : brokers_)
    out.push_back({id, broker.address.host, broker.address.port});
  return out;
}

/// An open connection stays, because a response may be due on it.
void Session::add_node(std::int32_t id, std::string_view host, int port) {
  brokers_[id].address = {std::string(host), static_cast<std::uint16_t>(port)};
}

std::vector<net::Address> Session::addresses() const {
  std::vector<net::Address> out;
  for (const auto& [id, broker] : brokers_)
    out.push_back(broker.address);
  return out;
}

Result<client::Connection*> Session::any_server() {
  if (bootstrap_) return bootstrap_.get();
  for (const auto& [id, broker] : brokers_)
    if (broker.connection && broker.connection->under_way() == 0) return broker.connection.get();
  TRY_ASSIGN(bootstrap_, connect_any(options_.settings, connecting_, addresses()));
  bootstrap_->set_superseded(std::bind_front(&Session::gives_up_on, this));
  return bootstrap_.get();
}

Result<bool> Session::supports(kafka::ApiKey key) {
  for (const auto& [id, broker] : brokers_)
    if (broker.connection) return broker.connection->version_of(key) >= 0;
  for (;;) {  // not by retry(), for which a new connection would end the caller's outage
    const auto server = any_server();
    if (server) return (*server)->version_of(key) >= 0;
    TRY(recover(server.error()));
  }
}

void Session::drop(const client::Connection* connection) {
  if (bootstrap_.get() == connection) bootstrap_.reset();
  for (auto& [id, broker] : brokers_)
    if (broker.connection.get() == connection) broker.connection.reset();
}

Result<client::Connection*> Session::broker(std::int32_t node) {
  Broker& broker = brokers_.at(node);
  if (!broker.connection && bootstrap_ && same_address(bootstrap_->address(), broker.address))
    broker.connection = std::move(bootstrap_);
  if (!broker.connection) {
    client::Connection::Options connecting = connecting_;
    connecting.superseded = std::bind_front(&Session::gives_up_on, this);
    TRY_ASSIGN(broker.connection, client::Connection::open(broker.address, std::move(connecting)));
  }
  return broker.connection.get();
}

Result<std::unique_ptr<client::Connection>> Session::take_connection(std::int32_t node) {
  TRY_ASSIGN(const client::Connection* const connection, broker(node));
  CHECK(connection->under_way() == 0);
  return std::move(brokers_.at(node).connection);
}

/// Silence uses up patience, unless a quota explains it.
bool Session::gives_up_on(const net::Address& silent, std::int64_t silent_ms) {
  const std::int64_t since = std::max(steady_ms() - silent_ms, throttled_until_ms_.load());
  if (steady_ms() - since <= std::max(patience_ms_, kSilenceMinMs)) return is_superseded(silent);
  trouble_since_ms_ = since;
  return true;
}

/// Silence alone proves nothing: a quota or a slow link causes it too. This is called from within a
/// connection, so it changes nothing but `witness_`.
bool Session::is_superseded(const net::Address& silent) {
  std::vector<net::Address> others = addresses();
  // Metadata says nothing about another name of a broker, such as a load balancer's.
  if (std::erase_if(others, std::bind_front(same_address, silent)) == 0) return false;
  if (!witness_ || same_address(witness_->address(), silent)) {
    client::Connection::Options connecting = connecting_;
    connecting.timeout_ms = kWitnessMs;
    connecting.setup_ms.reset();
    witness_ = connect_first(others, connecting).value_or(nullptr);
  }
  if (!witness_) return false;
  std::vector<std::string> names;
  for (const auto& [name, topic] : topics_)
    names.push_back(name);
  const auto told = witness_->call<kafka::MetadataResponse>(metadata_request(names));
  if (!told) witness_.reset();
  if (!told) return false;
  const auto listed = std::ranges::find_if(
      told->brokers, [&](const auto& b) { return b.host == silent.host && b.port == silent.port; });
  if (listed == told->brokers.end()) return true;
  for (const auto& topic : told->topics) {
    const auto known = topics_.find(std::string(topic.name.value_or("")));
    if (known == topics_.end()) continue;
    for (const auto& p : topic.partitions)
      if (const auto was = known->second.leaders.find(PartitionId(p.partition_index));
          was != known->second.leaders.end() && was->second == listed->node_id &&
          p.leader_id != was->second &&
          p.leader_epoch > known->second.leader_epochs.at(was->first).value())
        return true;
  }
  return false;
}

Result<const Session::Topic*> Session::find_topic(const std::string& name) {
  const auto found = with_retries(options_, [&] { return refresh(name); });
  if (!found) return fail(unreachable(found.error()));
  return &topics_.at(name);
}

Result<kafka::MetadataResponse> Session::ask_metadata(const std::vector<std::string>& names) {
  TRY_ASSIGN(auto told, call_any<kafka::MetadataResponse>(metadata_request(names)));
  for (const auto& b : told.brokers)
    add_node(b.node_id, b.host, b.port);
  return told;
}

std::vector<std::string> Session::find_topics(const std::vector<std::string>& names) {
  std::vector<std::string> found;
  if (const auto told = ask_metadata(names))
    for (const auto& topic : told->topics)
      if (take_topic(topic)) found.emplace_back(topic.name.value_or(""));
  return found;
}

/// Also takes the other topics whose leaders are in doubt.
Result<void> Session::refresh(const std::string& name) {
  std::vector<std::string> names{name};
  for (const auto& [other, topic] : topics_)
    if (!topic.current && other != name) names.push_back(other);
  TRY_ASSIGN(const auto told, ask_metadata(names));
  Result<void> out = fail(Errc::kIo, "the broker's response is for the wrong topic");
  for (const auto& topic : told.topics)
    if (auto taken = take_topic(topic); topic.name == name) out = std::move(taken);
  return out;
}

Result<void> Session::take_topic(const kafka::MetadataResponse::Topic& topic) {
  const std::string name(topic.name.value_or(""));
  const auto known = topics_.find(name);
  const bool found = known != topics_.end();
  if (topic.error_code == ErrorCode::kUnknownTopicOrPartition) {
    if (!found) return fail(options_.missing_topic(name));
    auto& since = known->second.unknown_since_ms;
    if (!since) since = steady_ms();
    if (steady_ms() - *since > kGoneAfterMs)
      return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", name));
    return fail(Errc::kUnreachable, fmt::format("no broker has metadata for topic '{}'", name));
  }
  if (topic.error_code != ErrorCode::kNone && !kafka::is_retriable(topic.error_code))
    return check_code(topic.error_code, fmt::format("topic '{}'", name),
                      {on_topic("DESCRIBE", name)});
  const auto id = topic.topic_id == Uuid() ? std::nullopt : std::optional(topic.topic_id);
  if (topic.partitions.empty() ||
      (topic.error_code != ErrorCode::kNone && found && known->second.id && !id))
    return fail(Errc::kUnreachable, fmt::format("topic '{}' has no partition leaders yet", name));
  if (found && id != known->second.id)
    return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted and created again", name));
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

bool Session::knows_leader(const TopicPartition& at) const {
  const auto topic = topics_.find(at.topic);
  if (topic == topics_.end() || !topic->second.current) return false;
  const auto id = topic->second.leaders.find(at.partition);
  return id != topic->second.leaders.end() && brokers_.contains(id->second);
}

Result<std::int32_t> Session::leader_id(const TopicPartition& at) {
  if (!knows_leader(at)) TRY(refresh(at.topic));
  const auto& leaders = topic(at.topic).leaders;
  if (!leaders.contains(at.partition))
    return fail(Errc::kNotFound,
                fmt::format("topic '{}' has no partition {}", at.topic, at.partition.value()));
  if (!knows_leader(at)) return fail(Errc::kUnreachable, name_of(at) + " has no leader");
  return leaders.at(at.partition);
}

Result<client::Connection*> Session::leader(const TopicPartition& at) {
  TRY_ASSIGN(const std::int32_t node, leader_id(at));
  return broker(node);
}

Result<void> Session::require_transactions() {
  using enum kafka::ApiKey;
  for (const kafka::ApiKey key : {kInitProducerId, kAddPartitionsToTxn, kEndTxn}) {
    TRY_ASSIGN(const bool offered, supports(key));
    if (!offered)
      return fail(Errc::kUnsupported,
                  fmt::format("the cluster has no transactions: it does not support {}",
                              kafka::api_of(key).name));
  }
  return {};
}

Result<std::int32_t> Session::find_coordinator(std::int8_t key_type, const std::string& key,
                                               const std::string& subject, const Permission& need) {
  const kafka::FindCoordinatorRequest request{key, key_type, {key}};
  TRY_ASSIGN(const auto found, call_any<kafka::FindCoordinatorResponse>(request));
  const auto take = [&](const auto& node) -> Result<std::int32_t> {
    TRY(check(node.error_code, subject, {need}));
    add_node(node.node_id, node.host, node.port);
    return node.node_id;
  };
  return found.coordinators.empty() ? take(found) : take(found.coordinators.front());
}

Result<client::Connection*> Session::coordinator(const std::string& transactional_id) {
  if (coordinator_) return broker(*coordinator_);
  TRY(require_transactions());
  TRY_ASSIGN(coordinator_, find_coordinator(kafka::kTransactionKey, transactional_id,
                                            "cannot initialize transactions",
                                            on_transactional_id("WRITE", transactional_id)));
  return broker(*coordinator_);
}

Result<client::Connection*> Session::group_coordinator(const std::string& group) {
  if (!group_coordinators_.contains(group)) {
    TRY_ASSIGN(const std::int32_t node,
               find_coordinator(kafka::kGroupKey, group, fmt::format("group '{}'", group),
                                on_group("READ", group)));
    group_coordinators_[group] = node;
  }
  return broker(group_coordinators_.at(group));
}

Result<void> Session::ask_coordinators(
    std::string_view state_topic, const std::function<Result<void>(client::Connection&)>& ask) {
  const auto ask_all = [&]() -> Result<void> {
    TRY_ASSIGN(const auto told, ask_metadata({std::string(state_topic)}));
    const Coordinators coordinators = coordinators_in(told);
    std::vector<Error> unreached;
    for (const std::int32_t node : coordinators.nodes) {
      const auto connection = broker(node);
      if (connection) {
        TRY(ask(**connection));
        TRY(confirm_coordinators(**connection, state_topic, coordinators));
      } else if (coordinators.topic_missing && connection.error().code == Errc::kUnreachable) {
        unreached.push_back(connection.error());
      } else {
        return fail(connection.error());
      }
    }
    if (!unreached.empty() && unreached.size() == coordinators.nodes.size())
      return fail(unreached.front());
    for (const Error& error : unreached)
      options_.reporter.report(Level::kWarning, error.at("one broker was not asked"));
    return {};
  };
  return with_retries(options_, [&] {
    auto done = ask_all();
    if (!done) disconnect();
    return done;
  });
}

void Session::retry_passing_errors(bool follows) {
  error_patience_ms_ = follows ? INT64_MAX : kPassingErrorMs;
}

Result<void> Session::check(ErrorCode code, const std::string& subject,
                            const Permissions& needs) const {
  auto checked = check_code(code, subject, needs);
  const std::int64_t lasted_ms = trouble_since_ms_ < 0 ? 0 : steady_ms() - trouble_since_ms_;
  const bool refused =
      code == ErrorCode::kPolicyViolation && !has_producer_id_ && lasted_ms >= kPassingErrorMs;
  if (may_pass(code) && lasted_ms < error_patience_ms_ && !refused)
    checked.error().code = Errc::kUnreachable;
  return checked;
}

void Session::disconnect() {
  ++disconnections_;
  coordinator_.reset();
  group_coordinators_.clear();
  bootstrap_.reset();
  witness_.reset();
  for (auto& [id, broker] : brokers_)
    broker.connection.reset();
  fetches_->disconnect();
}

void Session::expire() {
  const auto is_over = [this](std::string_view property, std::int64_t& since_ms) {
    const std::int64_t limit = number_property(options_.settings, property).value_or(0);
    const bool over = limit > 0 && steady_ms() - since_ms > limit;
    if (over) since_ms = steady_ms();
    return over;
  };
  if (is_over("connections.max.idle.ms", alive_ms_)) disconnect();
  if (is_over("metadata.max.age.ms", metadata_ms_))
    for (auto& [name, topic] : topics_)
      topic.current = false;
}

Result<void> Session::recover(const Error& why) {
  disconnect();
  if (why.code != Errc::kUnreachable) return fail(why);
  for (auto& [name, topic] : topics_)
    topic.current = false;
  const std::int64_t now = steady_ms();
  if (trouble_since_ms_ < 0) {
    trouble_since_ms_ = now;
    pauses_.reset();
  }
  if (now - trouble_since_ms_ > patience_ms_) return fail(why);
  if (now - trouble_since_ms_ > kTellAfterMs)
    outage_.note_failure(options_, why.message() + ", trying again");
  return back_off(pauses_.next_ms(), options_.give_up);
}

}  // namespace spool::remote

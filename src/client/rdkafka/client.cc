#include "client/rdkafka/client.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <netdb.h>
#include <set>
#include <span>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

#include <fmt/format.h>

#include "base/clock.h"
#include "base/nearest.h"
#include "base/text_file.h"
#include "client/cluster/advertised.h"
#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "client/config/delivery.h"
#include "client/config/java_config.h"
#include "client/config/secrets.h"
#include "client/rdkafka/constraints.h"
#include "client/rdkafka/kerberos.h"
#include "net/bundled.h"
#include "protocol/errors.h"

namespace spool::remote {

namespace {

constexpr int kFirstTryMs = 100;
constexpr int kLastTryMs = 2000;
constexpr int kMetadataTryMs = 500;
/// librdkafka's blocking calls cannot be interrupted, so this also bounds the reaction to a signal.
constexpr int kLongestTryMs = 8000;
constexpr int kReconnectMs = 2000;
constexpr int kOffsetAttemptsMin = 3;
constexpr int kAskMs = 30'000;   ///< for a reply of a cluster that was reached
constexpr int kLeaderMs = 2000;  ///< a change of leaders takes less
constexpr std::chrono::milliseconds kLeaderTick{50};
/// The first one that logs in by SCRAM as Apache Kafka 4 wants it.
constexpr int kScramVersion = 0x020601ff;
/// After so long the question is put again: another node may lead by then, and the user may have
/// given up.
constexpr int kAskOnceMs = 3000;

/// librdkafka's "NAME/ID: REASON (after 3ms in state CONNECT)" without what only it needs.
std::string plain_reason(std::string text) {
  // The second is librdkafka's guess at why a broker is silent.
  for (const std::string_view tail : {" (after ", ": probably due to broker version"})
    text.resize(std::min(text.size(), text.rfind(tail)));
  const std::size_t node = text.find("/bootstrap: ");
  if (node != std::string::npos) text.erase(node, std::string_view("/bootstrap").size());
  while (text.ends_with('.') || text.ends_with('\n'))
    text.pop_back();
  return text;
}

bool is_login_failure(rd_kafka_resp_err_t code) {
  return code == RD_KAFKA_RESP_ERR__AUTHENTICATION ||
         code == RD_KAFKA_RESP_ERR_SASL_AUTHENTICATION_FAILED;
}

/// The kind and cause of a connection's failure. librdkafka has one code for all that can go wrong
/// in a login and one for the transport, so this is the one place that reads its text. `reached`:
/// an earlier login has worked, so a failure to get a Kerberos ticket is likely to pass.
Error connection_problem(rd_kafka_resp_err_t code, std::string_view reason, bool reached) {
  const auto has = [&](std::string_view text) {
    return reason.find(text) != std::string_view::npos;
  };
  Error out{Errc::kUnreachable, 0, std::string(reason)};
  const bool login = is_login_failure(code);
  if (has("Disconnected") || has("reset by peer") || has("Broken pipe") ||
      (login && has("Local: Broker transport failure"))) {
    out.cause = Cause::kDisconnected;
  } else if (login) {
    const bool passing =
        has("Local: Timed out") || has("Failed to acquire SASL OAUTHBEARER token") ||
        (reached && has("Failed to initialize SASL")) || client::is_login_throttled(reason);
    if (!passing) out.code = Errc::kLoginRefused;
  } else if (has("mismatch")) {
    out.cause = Cause::kNameMismatch;
  }
  return out;
}

/// Properties that only recent versions of librdkafka know.
bool is_recent_property(std::string_view name) {
  return name == "client.dns.lookup" || name == "enable.metrics.push" || name == "group.protocol" ||
         name == "group.remote.assignor" || name == "fetch.queue.backoff.ms" ||
         name == "retry.backoff.max.ms" || name.starts_with("metadata.recovery.");
}

/// Keeps a configuration reachable until the process ends, so that it is not reported as a leak.
void abandon(rd_kafka_conf_t* conf) {
  static std::mutex mutex;
  static auto* const abandoned = new std::vector<rd_kafka_conf_t*>;
  const std::lock_guard guard(mutex);
  abandoned->push_back(conf);
}

/// librdkafka ignores what follows a number, such as a unit. Returns the number in that case.
std::optional<std::int64_t> misread_number(const std::string& name, const std::string& value) {
  char* end = nullptr;
  (void)std::strtod(value.c_str(), &end);
  if (*end == '\0') return std::nullopt;
  Settings digits;
  digits.set(name, std::string(value.c_str(), static_cast<std::size_t>(end - value.c_str())));
  return expected_values(name, value) ? number_property(digits, name) : std::nullopt;
}

/// Suggests a property of librdkafka or Java, if one is near. Each row of librdkafka's table begins
/// with one.
std::string suggest_property(std::string_view name) {
  const std::string table = describe_properties().value_or("");
  Nearest nearest(name);
  for (std::size_t at = 0; (at = table.find('\n', at)) != std::string::npos;) {
    ++at;
    nearest.offer(std::string_view(table).substr(at, table.find_first_of(" |\n", at) - at));
  }
  for (const std::string_view java : java_property_names())
    nearest.offer(java);
  return nearest.question();
}

/// librdkafka quotes its own name for the property, which may be an alias of the user's.
std::string without_property_name(std::string reason) {
  constexpr std::string_view kIntroduction = "onfiguration property";
  const std::size_t found = reason.find(fmt::format("{} \"", kIntroduction));
  if (found == std::string::npos) return reason;
  const std::size_t begin = found + kIntroduction.size();
  const std::size_t end = reason.find('"', begin + 2);
  return end == std::string::npos ? reason : reason.erase(begin, end + 1 - begin);
}

}  // namespace

Error error_of(const Rdkafka& rd, rd_kafka_resp_err_t code, std::string_view subject,
               std::string_view message, const Permissions& needs) {
  if (code > 0) {
    if (auto denial = denial_of(static_cast<kafka::ErrorCode>(code), subject, needs))
      return std::move(*denial);
    // librdkafka adds only the names of its internals to these.
    if (code == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
        code == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED ||
        code == RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
      message = {};
    Error error = kafka::error_of(static_cast<kafka::ErrorCode>(code), subject,
                                  message == rd.err2str(code) ? std::string_view() : message);
    // "Not now" of a server is no time that somebody has set.
    if (error.code == Errc::kTimeout && code != RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT)
      error.code = Errc::kUnreachable;
    return error;
  }
  Errc errc = Errc::kUnreachable;
  switch (code) {
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION:
    case RD_KAFKA_RESP_ERR__UNKNOWN_GROUP:
      errc = Errc::kNotFound;
      break;
    case RD_KAFKA_RESP_ERR__INVALID_ARG:
      errc = Errc::kUsage;
      break;
    case RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE:
    case RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED:
      errc = Errc::kUnsupported;
      break;
    case RD_KAFKA_RESP_ERR__BAD_MSG:
    case RD_KAFKA_RESP_ERR__BAD_COMPRESSION:
      errc = Errc::kCorrupt;
      break;
    case RD_KAFKA_RESP_ERR__FENCED:
      errc = Errc::kFenced;
      break;
    case RD_KAFKA_RESP_ERR__ASSIGNMENT_LOST:
      errc = Errc::kConflict;
      break;
    case RD_KAFKA_RESP_ERR__FAIL:
    case RD_KAFKA_RESP_ERR__FATAL:
    case RD_KAFKA_RESP_ERR__CRIT_SYS_RESOURCE:
      errc = Errc::kIo;
      break;
    default:
      break;
  }
  std::string text = message.empty() ? rd.err2str(code) : std::string(message);
  if (text.starts_with("Local: ")) text.erase(0, std::string_view("Local: ").size());
  return {errc, 0, fmt::format("{}: {}", subject, plain_reason(std::move(text)))};
}

Client::Client(const Rdkafka& rd, Options options, Purpose purpose)
    : rd_(rd),
      options_(std::move(options)),
      watchdog_(
          rd, purpose == Purpose::kScout ? Watchdog::Lookup() : [this](const std::string& servers) {
            return ask_scout(servers);
          }) {}

Result<std::unique_ptr<Client>> Client::open(
    Role role, Options options, const std::function<void(rd_kafka_conf_t*)>& configure) {
  if (options.transport != nullptr) return fail(Errc::kUnsupported, "librdkafka needs sockets");
  TRY_ASSIGN(const Rdkafka* const rd, load_rdkafka());
  std::unique_ptr<Client> client(new Client(*rd, std::move(options), Purpose::kWork));
  TRY(client->start(role, configure));
  return client;
}

Result<void> Client::start(Role role, const std::function<void(rd_kafka_conf_t*)>& configure) {
  rd_kafka_conf_t* const conf = rd_.conf_new();
  std::array<char, 512> why{};
  const auto warn = [&](const std::string& text) { options_.reporter.advice(text); };
  const auto set = [&](const std::string& name, const std::string& value) -> Result<void> {
    const auto result = rd_.conf_set(conf, name.c_str(), value.c_str(), why.data(), why.size());
    if (result == RD_KAFKA_CONF_OK) {
      if (const auto read = misread_number(name, value))
        warn(fmt::format("property {}={} counts as {}, because it takes a plain number", name,
                         value, *read));
      return {};
    }
    if (result == RD_KAFKA_CONF_UNKNOWN && is_recent_property(name)) {
      if (const auto warning = invalid_value_warning(name, value);
          warning && property_use(name, value).role != PropertyRole::kGroup)
        warn(*warning);
      if (options_.log && options_.settings.find(name) != nullptr)
        warn(fmt::format("skipping {}: it needs a newer librdkafka", name));
      return {};
    }
    std::string reason = without_property_name(plain_reason(why.data()));
    std::string hint = "to see all properties, run: spool -X list";
    if (result == RD_KAFKA_CONF_UNKNOWN) reason = "no such property" + suggest_property(name);
    // librdkafka quotes the value, which may have swallowed the next property and its password.
    if (result == RD_KAFKA_CONF_INVALID && value.find('=') != std::string::npos) {
      reason = "invalid value";
      hint = "give each property its own line or -X";
    }
    return fail(options_.settings.locate(
        *bad_property(name, fmt::format("property {}: {}", name, reason), {hint}).error()));
  };
  const auto set_all = [&]() -> Result<void> {
    Properties defaults{
        {"client.id", "spool"},
        // Versions 2.5 to 2.8 can miss a wake-up of their telemetry, and wait a second at the end.
        {"enable.metrics.push", "false"},
        {"log.connection.close", "false"},
        {"socket.nagle.disable", "true"},
        {"socket.keepalive.enable", "true"},
        {"reconnect.backoff.max.ms", "1000"},
        {"retry.backoff.ms", "50"},
        {"topic.metadata.refresh.fast.interval.ms", "50"},
    };
    defaults.insert(defaults.end(), options_.presets.begin(), options_.presets.end());
    std::vector<Override> overrides = options_.overrides;
    overrides.push_back(
        {"auto.offset.reset", role == Role::kConsumer ? "error" : ""});  // the command applies it
    overrides.push_back({"partitioner", ""});  // spool assigns partitions itself
    if (role == Role::kConsumer) overrides.push_back(no_topic_creation());
    fit_defaults(options_.settings, defaults);
    Resolved result = resolve(defaults, options_.settings, overrides);
    for (const std::string& warning : result.warnings)
      warn(warning);
    resolved_ = std::move(result.settings);
    if (role == Role::kConsumer) fit_consumer(resolved_, rd_.version());
    if (role == Role::kProducer) fit_producer(resolved_);
    std::erase_if(resolved_.properties, [](const auto& p) { return is_codec_level(p.first); });
    TRY(configure_kerberos());
    if (kerberos_) std::ranges::for_each(kerberos_->warnings, warn);
    const bool old_scram = rd_.version() < kScramVersion;
    const bool tunnelled =
        logs_in_by_scram(resolved_) || needs_native_connections(without_kerberos(resolved_));
    if (const std::string* const mechanism = resolved_.find("sasl.mechanism");
        old_scram && mechanism != nullptr && mechanism->starts_with("SCRAM-"))
      if (const auto property = unsupported_security(resolved_))
        warn(fmt::format("with the property '{}', SCRAM on Kafka 4 needs librdkafka 2.6.1 or later",
                         *property));
    if (tunnelled) TRY(begin_tunnel(conf));
    // The first request also waits for the tunnel's connection and login, which have time limits.
    if (tunnelled) TRY(set("api.version.request.timeout.ms", std::to_string(kAskMs)));
    if (const std::string cas = net::ca_file_for(reinterpret_cast<void*>(rd_.version));
        !cas.empty() && !net::environment_names_cas() && resolved_.find("ssl.ca.pem") == nullptr)
      TRY(set("ssl.ca.location", cas));  // the user's own value follows
    for (const auto& [name, value] : resolved_.properties)
      if (!tunnelled || !is_of_security(name) || (kerberos_ && name.starts_with("sasl.")))
        TRY(set(name, value));
    if (tunnelled && kerberos_) TRY(set("security.protocol", "sasl_plaintext"));
    if (kerberos_) TRY(select_kerberos_ticket(*kerberos_));
    if (tunnelled) TRY(set("socket.nagle.disable", "false"));  // there is none in a pair of sockets
    return set("bootstrap.servers", options_.settings.servers);
  };
  if (const auto done = set_all(); !done) {
    rd_.conf_destroy(conf);
    return done;
  }
  rd_.conf_set_opaque(conf, this);
  rd_.conf_set_error_cb(conf, on_error);
  rd_.conf_set_log_cb(conf, on_log);
  if (tunnel_ || kerberos_) rd_.conf_set_socket_cb(conf, on_socket);
  rd_.conf_set_connect_cb(conf, on_connect);
  rd_.conf_set_closesocket_cb(conf, [](int socket, void* opaque) {
    auto* const self = static_cast<Client*>(opaque);
    if (self->watchdog_.closing(socket)) {
      self->note_failed_connect(/*tolerated=*/2);
    } else {
      ++self->disconnections_;
    }
    return ::close(socket);
  });
  watchdog_.configure(conf);
  if (configure) configure(conf);
  const auto type = role == Role::kProducer ? RD_KAFKA_PRODUCER : RD_KAFKA_CONSUMER;
  handle_ = rd_.new_(type, conf, why.data(), why.size());
  if (handle_ != nullptr) {
    watchdog_.start(handle_);
    return {};
  }
  // Before 2.13, rd_kafka_new() may have freed the interceptors that `conf` still points to, so it
  // cannot be destroyed. The command is about to end.
  abandon(conf);
  TRY(check_security(options_.settings));  // librdkafka does not always name the property
  for (const std::string_view name : {"ssl.engine.location", "ssl.providers"})
    if (resolved_.find(name) != nullptr)
      return fail(Errc::kUsage, fmt::format("librdkafka cannot start with the property {}: {}",
                                            name, why.data()));
  return fail(Errc::kUsage,
              fmt::format("librdkafka rejected the client properties: {}", why.data()));
}

/// Its errors are the ones to tell: librdkafka knows only that there is no connection.
Result<void> Client::begin_tunnel(rd_kafka_conf_t* conf) {
  Options transport = options_;
  transport.settings = without_kerberos(options_.settings);
  TRY_ASSIGN(auto connecting, own_connections(transport, "brokers are reached"));
  if (kerberos_) connecting.login = client::Login{"GSSAPI", "", ""};
  connecting.timeout_ms = options_.reach_ms;
  // Now, because it may take longer than a broker is waited for.
  if (connecting.login && connecting.login->bearer)
    TRY(connecting.login->bearer->source.token(options_.give_up));
  // librdkafka resolves a name before it asks for a connection, and an advertised one may not
  // exist.
  rd_.conf_set_resolve_cb(
      conf, [](const char* host, const char* port, const addrinfo*, addrinfo** found, void*) {
        if (host == nullptr && port == nullptr) {
          ::freeaddrinfo(*found);
          return 0;
        }
        addrinfo hints{};
        hints.ai_socktype = SOCK_STREAM;
        return ::getaddrinfo("127.0.0.1", port, &hints, found);
      });
  tunnel_ = std::make_unique<Tunnel>(std::move(connecting),
                                     [this](const Error& error) { note_problem(error); });
  return {};
}

int Client::on_connect(int socket, const sockaddr* address, int size, const char* server,
                       void* opaque) {
  auto* const self = static_cast<Client*>(opaque);
  self->watchdog_.connecting(socket, server);
  if (self->tunnel_) return self->tunnel_->connect(socket, server);
  client::set_keep_alive(socket, keeps_alive(socket));
  const bool begun = ::connect(socket, address, static_cast<socklen_t>(size)) == 0;
  return begun || errno == EINPROGRESS ? 0 : errno;
}

Client::~Client() {
  watchdog_.stop();
  scout_.reset();
  if (tunnel_) tunnel_->end();
  if (handle_ != nullptr) rd_.destroy_flags(handle_, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
  tunnel_.reset();  // its threads report to the members that are destroyed before it
}

void Client::on_error(rd_kafka_t* /*handle*/, int code, const char* reason, void* opaque) {
  auto* const self = static_cast<Client*>(opaque);
  const auto error = static_cast<rd_kafka_resp_err_t>(code);
  if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return self->note_down(false);
  // Of a tunnel it knows only that there is none; we were told why.
  const bool told = self->tunnel_ && error == RD_KAFKA_RESP_ERR__TRANSPORT;
  if (!told && reason != nullptr && *reason != '\0') {
    Error problem = connection_problem(error, reason, self->reached_);
    if (problem.code == Errc::kLoginRefused && self->resolved_.find("sasl.password") != nullptr)
      problem.hints.emplace_back(client::kPasswordHint);
    self->note_problem(problem);
  }
  if (error == RD_KAFKA_RESP_ERR__RESOLVE) self->note_failed_connect(/*tolerated=*/0);
  if (is_login_failure(error)) self->note_down(true);  // every broker would fail in the same way
}

void Client::on_log(const rd_kafka_t* handle, int /*level*/, const char* /*facility*/,
                    const char* text) {
  // The opaque pointer is there before the first thread that could say anything.
  if (handle == nullptr) return;
  const auto* const self = static_cast<const Client*>(
      load_rdkafka().value()->opaque(const_cast<rd_kafka_t*>(handle)));  // NOLINT
  if (self != nullptr && self->options_.log) self->options_.reporter.detail(redact_secrets(text));
}

void Client::note_problem(const Error& problem) {
  const std::lock_guard guard(mutex_);
  problem_ = {problem.code, 0, plain_reason(problem.summary()), problem.cause, {}, problem.hints};
  if (problem.code == Errc::kLoginRefused && kerberos_) {
    problem_.hints.push_back(kerberos_plugin_advice());
    std::string given;
    for (const char* name : {"sasl.kerberos.service.name", "sasl.kerberos.principal",
                             "sasl.kerberos.keytab", "sasl.kerberos.kinit.cmd"})
      if (options_.settings.find(name) != nullptr)
        given += fmt::format("{} {}", given.empty() ? "check" : ",", name);
    problem_.hints.push_back(std::move(given));
  }
  if (problem.code == Errc::kLoginRefused) login_ = fail(problem_);
}

/// No broker can be used: an error if none ever was, else perhaps an outage.
void Client::note_down(bool by_login) {
  std::string told;
  {
    const std::lock_guard guard(mutex_);
    if (!login_) return;
    const std::string& why = problem_.context;
    if (!reached_) {
      const bool dropped = why.empty() || problem_.cause == Cause::kDisconnected;
      if (!refusal_ || !dropped) refusal_from_ms_ = dropped ? steady_ms() + kReconnectMs : 0;
      refusal_ =
          Error{Errc::kUnreachable,
                0,
                fmt::format("cannot reach the cluster at '{}': {}", options_.settings.servers,
                            why.empty() ? "no broker responded" : why),
                problem_.cause,
                {},
                problem_.hints};
      if (problem_.cause == Cause::kNameMismatch)
        refusal_->hints.emplace_back("through a port forward, use --connect-to");
      if (dropped)
        refusal_->hints.emplace_back("if it requires TLS or SASL, check security.protocol");
      return;
    }
    was_down_ = true;
    if (!by_login || std::exchange(told_, true)) return;
    told = "cannot log in, retrying: " + problem_.message();
  }
  options_.tell_outage(told);
}

std::optional<Error> Client::refusal() {
  const std::lock_guard guard(mutex_);
  if (!login_) return login_.error();
  if (reached_ || steady_ms() < refusal_from_ms_) return std::nullopt;
  return refusal_;
}

Result<void> Client::check_login() {
  const std::lock_guard guard(mutex_);
  return login_;
}

std::string Client::last_problem() {
  const std::lock_guard guard(mutex_);
  return problem_.message();
}

/// librdkafka also calls all brokers down when they have closed its idle connections, so only
/// failures to connect make an outage.
void Client::note_failed_connect(int tolerated) {
  const std::lock_guard guard(mutex_);
  const std::int64_t failures = watchdog_.count_failure();
  if (failures == 1) outage_ = {};
  // It does not always say so when the last broker stops. Enough failures in a row show it too.
  constexpr std::int64_t kConclusiveFailures = 8;
  const bool down = was_down_ || (reached_ && failures >= kConclusiveFailures);
  if (failures <= tolerated || !down || !login_) return;
  const std::string& why = problem_.context;
  outage_.note_failure(options_, fmt::format("all brokers are unreachable, retrying{}{}",
                                             why.empty() ? "" : ": ", why));
}

namespace {

std::vector<Node> nodes_of(const rd_kafka_metadata_t& raw) {
  std::vector<Node> out;
  for (const rd_kafka_metadata_broker_t& b :
       std::span(raw.brokers, static_cast<std::size_t>(raw.broker_cnt)))
    out.push_back({b.id, b.host, b.port});
  return out;
}

TopicMeta topic_meta(const rd_kafka_metadata_topic_t& raw) {
  TopicMeta out{raw.topic, {}};
  for (int i = 0; i < raw.partition_cnt; ++i) {
    const rd_kafka_metadata_partition_t& p = raw.partitions[i];
    out.partitions.push_back({PartitionId(p.id),
                              p.leader,
                              {p.replicas, p.replicas + p.replica_cnt},
                              {p.isrs, p.isrs + p.isr_cnt}});
  }
  std::sort(out.partitions.begin(), out.partitions.end(),
            [](const PartitionMeta& a, const PartitionMeta& b) { return a.id < b.id; });
  return out;
}

std::set<std::int32_t> out_of_sync(const rd_kafka_metadata_t& raw) {
  std::set<std::int32_t> out;
  std::set<std::int32_t> in_sync;
  for (int i = 0; i < raw.topic_cnt; ++i)
    for (const PartitionMeta& p : topic_meta(raw.topics[i]).partitions) {
      out.insert(p.replicas.begin(), p.replicas.end());
      in_sync.insert(p.in_sync.begin(), p.in_sync.end());
    }
  std::erase_if(out, [&](std::int32_t id) { return in_sync.contains(id); });
  return out;
}

}  // namespace

void Client::note_topic(const std::string& topic) {
  const std::lock_guard guard(mutex_);
  topics_.insert(topic);
}

std::optional<Watchdog::Cluster> Client::ask_scout(const std::string& servers) {
  if (servers.empty()) scout_.reset();
  if (servers.empty()) return std::nullopt;
  // A failure drops the scout, because its own broker may be the next to fall silent.
  std::unique_ptr<Client> scout = std::move(scout_);
  if (!scout) {
    Options options{options_.settings, {}, {{"group.id", ""}}};
    options.settings.servers = servers;
    options.give_up = [this] { return watchdog_.stopping(); };
    options.reach_ms = options_.reach_ms;
    scout.reset(new Client(rd_, std::move(options), Purpose::kScout));
    if (!scout->start(Role::kConsumer, {}) || !scout->reach()) return std::nullopt;
  }
  std::vector<rd_kafka_topic_t*> topics;
  {
    const std::lock_guard guard(mutex_);
    for (const std::string& name : topics_)
      if (auto* const topic = rd_.topic_new(scout->handle_, name.c_str(), nullptr))
        topics.push_back(topic);
  }
  const rd_kafka_metadata_t* raw = nullptr;
  const auto code = rd_.metadata(scout->handle_, topics.empty() ? 1 : 0, nullptr, &raw,
                                 scout->request_timeout_ms(kLastTryMs));
  std::ranges::for_each(topics, rd_.topic_destroy);
  scout->take_events();
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return std::nullopt;
  Watchdog::Cluster out{nodes_of(*raw), out_of_sync(*raw)};
  rd_.metadata_destroy(raw);
  scout_ = std::move(scout);
  return out;
}

int Client::request_timeout_ms(int usual_ms) const {
  return static_cast<int>(std::clamp<std::int64_t>(3 * latency_ms_, usual_ms, kAskMs));
}

/// Tries until `once` has an answer; it is given a time-out.
Result<void> Client::until_answered(const std::function<rd_kafka_resp_err_t(int)>& once,
                                    int wait_ms, int max_wait_ms) {
  for (const std::int64_t begin = steady_ms();;) {
    const std::int64_t sent = steady_ms();
    const auto code = once(static_cast<int>(
        std::clamp<std::int64_t>(options_.reach_ms - (sent - begin), kFirstTryMs, wait_ms)));
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
      const std::lock_guard guard(mutex_);
      latency_ms_ = steady_ms() - (reached_ ? sent : begin);
      reached_ = true;
      return {};
    }
    take_events();
    if (gives_up()) return fail(Errc::kCancelled, "cancelled");
    if (auto why = refusal()) return fail(std::move(*why));
    if (steady_ms() - begin > options_.reach_ms)
      return fail(error_of(
          rd_, code, fmt::format("cannot reach the cluster at '{}'", options_.settings.servers),
          last_problem()));
    TRY(back_off(sent + kFirstTryMs - steady_ms(), options_.give_up));
    wait_ms = std::min(2 * wait_ms, max_wait_ms);
  }
}

Result<void> Client::reach() {
  if (reached_) return {};
  // Waits for the metadata that librdkafka requests on connecting, so short waits abandon nothing.
  const auto wait = [&](int wait_ms) {
    const std::int64_t begin = steady_ms();
    char* const id = rd_.clusterid(handle_, wait_ms);
    // It returns null without waiting if the cluster has no id.
    if (id == nullptr && steady_ms() - begin > wait_ms / 2) return RD_KAFKA_RESP_ERR__TIMED_OUT;
    if (id != nullptr) rd_.mem_free(handle_, id);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
  };
  return until_answered(wait, kFirstTryMs, kFirstTryMs);
}

std::string Client::cluster_id() {
  char* const id = rd_.clusterid(handle_, kLastTryMs);
  if (id == nullptr) return {};
  std::string out(id);
  rd_.mem_free(handle_, id);
  return out;
}

std::int32_t Client::controller() {
  return rd_.controllerid(handle_, kLastTryMs);
}

bool Client::lacks_controller() {
  constexpr std::int64_t kElectionMs = 1000;
  constexpr std::int64_t kElectionPollMs = 200;
  for (const std::int64_t end = steady_ms() + kElectionMs;;) {
    if (std::ranges::count(nodes_, controller(), &Node::id) > 0) return false;
    const rd_kafka_metadata_t* raw = nullptr;
    if (!back_off(kElectionPollMs, options_.give_up) ||
        rd_.metadata(handle_, 0, nullptr, &raw, kLastTryMs) != RD_KAFKA_RESP_ERR_NO_ERROR)
      return false;
    nodes_ = nodes_of(*raw);
    rd_.metadata_destroy(raw);
    if (steady_ms() > end) return std::ranges::count(nodes_, controller(), &Node::id) == 0;
  }
}

Result<void> Client::reach_advertised() {
  const rd_kafka_metadata_t* raw = nullptr;
  // If the bootstrap address does not answer either, the cluster is simply down.
  if (reached_advertised_ ||
      rd_.metadata(handle_, 0, nullptr, &raw, kLastTryMs) != RD_KAFKA_RESP_ERR_NO_ERROR)
    return {};
  nodes_ = nodes_of(*raw);
  rd_.metadata_destroy(raw);
  return reach_nodes();
}

Result<void> Client::reach_nodes() {
  if (reached_advertised_) return {};
  TRY(check_advertised(options_, nodes_, Unreached::kAll));
  reached_advertised_ = true;
  return {};
}

Result<Metadata> Client::metadata(const std::optional<std::string>& topic) {
  TRY(reach());
  rd_kafka_topic_t* const one = topic ? rd_.topic_new(handle_, topic->c_str(), nullptr) : nullptr;
  const rd_kafka_metadata_t* raw = nullptr;
  const auto ask = [&](int wait_ms) {
    const auto code = rd_.metadata(handle_, topic ? 0 : 1, one, &raw, wait_ms);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR || !topic || raw->topic_cnt != 1 ||
        raw->topics[0].err != RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE ||
        raw->topics[0].partition_cnt > 0)
      return code;
    rd_.metadata_destroy(raw);  // the broker does not know the partitions yet
    return RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
  };
  const auto asked =
      until_answered(ask, request_timeout_ms(kMetadataTryMs), request_timeout_ms(kLongestTryMs));
  if (one != nullptr) rd_.topic_destroy(one);
  if (!asked) return fail(asked.error());
  Metadata out;
  std::optional<Error> problem;
  nodes_ = out.nodes = nodes_of(*raw);
  for (int i = 0; i < raw->topic_cnt; ++i) {
    const rd_kafka_metadata_topic_t& t = raw->topics[i];
    // A partition without a leader is an error of the topic, too, and no reason to know nothing.
    if (t.err != RD_KAFKA_RESP_ERR_NO_ERROR && t.err != RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE) {
      if (topic)
        problem = error_of(rd_, t.err, fmt::format("topic '{}'", t.topic), {},
                           {on_topic("DESCRIBE", t.topic)});
      continue;
    }
    out.topics.push_back(topic_meta(t));
  }
  rd_.metadata_destroy(raw);
  if (topic && (problem ? problem->code == Errc::kNotFound : out.topics.empty()))
    return fail(options_.missing_topic(*topic));
  if (problem) return fail(std::move(*problem));
  if (topic) note_topic(*topic);
  std::sort(out.topics.begin(), out.topics.end(),
            [](const TopicMeta& a, const TopicMeta& b) { return a.name < b.name; });
  std::sort(out.nodes.begin(), out.nodes.end(),
            [](const Node& a, const Node& b) { return a.id < b.id; });
  // Topics can be listed through the bootstrap address alone, but work on one needs its brokers.
  const auto reached = reach_nodes();
  if (topic) TRY(reached);
  if (!reached) options_.reporter.report(Level::kAdvice, reached.error());
  return out;
}

Result<std::map<TopicPartition, Offset>> Client::list_offsets(
    const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted) {
  const std::int64_t begin = steady_ms();
  for (int attempt = 1;; ++attempt) {
    bool passing = false;
    auto out = list_offsets_once(wanted, passing);
    if (out) return out;
    take_events();
    TRY(check_login());
    if (!passing || gives_up()) return out;
    if (steady_ms() - begin > (attempt < kOffsetAttemptsMin ? options_.reach_ms : kLeaderMs))
      return out;
    std::this_thread::sleep_for(kLeaderTick);
  }
}

/// `passing`: the partition moves, or its leader has just begun.
Result<std::map<TopicPartition, Offset>> Client::list_offsets_once(
    const std::vector<std::pair<TopicPartition, std::int64_t>>& wanted, bool& passing) {
  std::map<TopicPartition, Offset> out;
  std::vector<std::pair<TopicPartition, std::int64_t>> beyond;
  if (wanted.empty()) return out;
  rd_kafka_topic_partition_list_t* const list =
      rd_.topic_partition_list_new(static_cast<int>(wanted.size()));
  for (const auto& [at, when] : wanted)
    rd_.topic_partition_list_add(list, at.topic.c_str(), at.partition.value())->offset = when;
  const std::int64_t end = steady_ms() + kAskMs;
  auto code = rd_.offsets_for_times(handle_, list, request_timeout_ms(kAskOnceMs));
  if (code == RD_KAFKA_RESP_ERR__TIMED_OUT)
    if (const auto reached = check_advertised(options_, nodes_, Unreached::kAny);
        !reached && !told_advertised_.exchange(true))
      options_.tell_outage(reached.error().message());
  while (code == RD_KAFKA_RESP_ERR__TIMED_OUT && steady_ms() < end && !gives_up()) {
    for (std::size_t i = 0; i < wanted.size(); ++i)
      list->elems[i].offset = wanted[i].second;
    code = rd_.offsets_for_times(handle_, list, request_timeout_ms(kLongestTryMs));
  }
  std::optional<Error> problem;
  const auto may_pass = [](rd_kafka_resp_err_t e) {
    return e == RD_KAFKA_RESP_ERR__TRANSPORT || e == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN ||
           (e > 0 && kafka::is_retriable(static_cast<kafka::ErrorCode>(e)));
  };
  const auto lookup_error = [&](rd_kafka_resp_err_t e, std::string_view subject,
                                std::string_view message) {
    std::set<std::string> topics;
    for (const auto& [at, when] : wanted)
      topics.insert(at.topic);
    if (e != RD_KAFKA_RESP_ERR_KAFKA_STORAGE_ERROR)
      return error_of(rd_, e, subject, message, {on_topics("DESCRIBE", topics)});
    Error error = error_of(rd_, e, subject, "the broker cannot read its disk or tiered storage");
    error.code = Errc::kUnreachable;
    return error;
  };
  passing = code == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION || may_pass(code);
  // The partitions are known to be there: what librdkafka does not know is who leads them.
  if (code == RD_KAFKA_RESP_ERR__TIMED_OUT && gives_up())
    problem = Error{Errc::kCancelled, 0, "cancelled"};
  else if (code == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION)
    problem = Error{Errc::kUnreachable, 0, "cannot list offsets: a partition has no leader now"};
  else if (code != RD_KAFKA_RESP_ERR_NO_ERROR)
    problem = lookup_error(code, "cannot list offsets", last_problem());
  for (int i = 0; i < list->cnt && !problem; ++i) {
    const rd_kafka_topic_partition_t& p = list->elems[i];
    const TopicPartition at{p.topic, PartitionId(p.partition)};
    if (p.err != RD_KAFKA_RESP_ERR_NO_ERROR) {
      problem = lookup_error(p.err, fmt::format("{}-{}", p.topic, p.partition), {});
      passing = may_pass(p.err);
    } else if (p.offset < 0) {
      beyond.emplace_back(at, kAtEnd);
    } else {
      out[at] = Offset(p.offset);
    }
  }
  rd_.topic_partition_list_destroy(list);
  if (problem) return fail(std::move(*problem));
  if (beyond.empty()) return out;
  if (beyond.size() == wanted.size() && beyond == wanted)
    return fail(Errc::kUnreachable, "the cluster did not return the log end offsets");
  TRY_ASSIGN(const auto ends, list_offsets(beyond));
  out.insert(ends.begin(), ends.end());
  return out;
}

Result<std::string> describe_properties() {
  TRY_ASSIGN(const Rdkafka* const rd, load_rdkafka());
  char* text = nullptr;
  std::size_t size = 0;
  std::FILE* const file = ::open_memstream(&text, &size);
  if (file == nullptr) return fail(system_error(errno, "cannot list the client properties"));
  rd->conf_properties_show(file);
  (void)std::fclose(file);
  std::string out(text, size);
  std::free(text);  // NOLINT: open_memstream's
  return out;
}

}  // namespace spool::remote

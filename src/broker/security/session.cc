#include "broker/security/session.h"

#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "base/printable.h"
#include "broker/broker.h"
#include "broker/security/logins.h"
#include "broker/security/security_service.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/sasl.h"
#include "security/config.h"
#include "security/principal_rules.h"
#include "security/sasl_server.h"

namespace spool::broker {

namespace {

/// As in Kafka, a connection may re-authenticate once a second.
constexpr std::int64_t kReauthenticationGapMs = 1000;
constexpr std::size_t kLoggedNameBytes = 100;
constexpr const char* kSecurityNotReady =
    "this node has not caught up with the cluster's users and ACLs";

std::string logged_name(std::string_view name) {
  return printable(name.substr(0, kLoggedNameBytes));
}

std::unique_ptr<security::SaslServer> sasl_server_for(const security::ListenerConfig& listener,
                                                      std::string_view mechanism) {
  if (mechanism == "PLAIN")
    return security::plain_server(listener.plain_uses_scram ? nullptr : &listener.plain_users);
  return security::scram_server(mechanism == "SCRAM-SHA-256" ? security::ScramMechanism::kSha256
                                                             : security::ScramMechanism::kSha512);
}

}  // namespace

/// Wraps a callback for the connection's loop, so that it is skipped once the connection is closed.
template <class F>
auto Session::if_open(F call) {
  return [weak = weak_from_this(), call](const auto&... arguments) {
    const auto self = weak.lock();
    if (!self || self->connection_ == nullptr) return;
    const auto keep_alive = self->connection_->shared_from_this();
    call(arguments...);
  };
}

template <class M>
wire::Output Session::encode(const M& response) const {
  wire::Output out;
  CHECK(kafka::write_response(header_, response, out).has_value());
  return out;
}

wire::Output Session::encode_token(std::string_view token, std::int64_t lifetime_ms) const {
  if (phase_ == Phase::kAuthenticate)
    return encode(
        kafka::SaslAuthenticateResponse{kafka::ErrorCode::kNone, "", as_bytes(token), lifetime_ms});
  wire::Output out;
  out.bytes.resize(kafka::kFrameLengthBytes);
  store_be(out.bytes.data(), static_cast<std::int32_t>(token.size()));
  out.bytes.append(as_bytes(token));
  return out;
}

/// A flood of logins delays only those with the same host and mechanism.
std::string Session::hash_queue() const {
  return identity_->host + mechanism_->name;
}

void Session::begin(const std::shared_ptr<net::Connection>& connection,
                    std::int64_t frame_bytes_max) {
  connection_ = connection.get();
  frame_bytes_max_ = frame_bytes_max;
  const std::string_view peer = connection->peer();
  identity_ = std::make_shared<const Identity>(Identity{
      "User:ANONYMOUS", security::canonical_host(peer.substr(0, peer.rfind(':'))), trusted_});
  if (trusted_ || (!listener_.uses_sasl() && !listener_.tls)) return;
  start_login();
  const auto evict = if_open([this] { disconnect("too many connections are waiting to log in"); });
  ticket_ = broker_.logins().add(identity_->host,
                                 [&loop = connection->loop(), evict] { loop.post(evict); });
}

void Session::end() {
  if (deadline_) {
    // A failed TLS handshake or an oversized frame, which the listener logs.
    if (phase_ != Phase::kClose && !connection_->nonsense().empty())
      broker_.security().count_failed_login();
    if (exchange_) broker_.logins().cancel(hash_queue(), ticket_);
    finish_login();
  }
  if (watches_user_) broker_.security().unwatch_user(this);
  phase_ = Phase::kClose;
  connection_ = nullptr;
}

void Session::start_login() {
  phase_ = listener_.uses_sasl() ? Phase::kHandshake : Phase::kCertificate;
  if (listener_.uses_sasl() && listener_.sasl_receive_bytes_max < frame_bytes_max_)
    connection_->set_frame_bytes_max(listener_.sasl_receive_bytes_max,
                                     "sasl.server.max.receive.size");
  set_deadline();
}

void Session::set_deadline() {
  const auto expire = if_open([this] {
    if (phase_ == Phase::kCertificate && !connection_->handshaking()) return use_certificate();
    disconnect(fmt::format("the client did not finish its {} within {} ms",
                           connection_->handshaking() ? "TLS handshake" : "login",
                           listener_.login_timeout_ms));
  });
  deadline_ = connection_->loop().after(listener_.login_timeout_ms, expire);
}

void Session::finish_login() {
  if (deadline_) connection_->loop().cancel(*deadline_);
  deadline_.reset();
  exchange_.reset();
  broker_.logins().remove(identity_->host, ticket_);
  connection_->set_frame_bytes_max(frame_bytes_max_);
  phase_ = Phase::kRequests;
}

void Session::set_user(std::string_view user) {
  identity_ = std::make_shared<const Identity>(
      Identity{fmt::format("User:{}", user), identity_->host, false});
}

bool Session::uses_stored_credential() const {
  return mechanism_->name != "PLAIN" || listener_.plain_uses_scram;
}

void Session::watch_user() {
  watches_user_ = true;
  broker_.security().watch_user(this, std::string(identity_->user()),
                                [&loop = connection_->loop(), close = if_open([this] {
                                                                on_user_deleted();
                                                              })] { loop.post(close); });
}

/// Closes at once, because a waiting fetch would otherwise get later records. A user that has
/// deleted itself gets the response first.
void Session::on_user_deleted() {
  if (phase_ == Phase::kClose) return;
  broker_.log_closed(*connection_,
                     fmt::format("user '{}' was deleted", logged_name(identity_->user())));
  phase_ = Phase::kClose;
  alters_users_ ? connection_->finish() : connection_->close_for_good();
}

void Session::use_certificate() {
  if (const auto subject = connection_->peer_subject()) {
    const auto user = listener_.principal_rules.map(*subject);
    if (!user) return reject(printable(user.error().message()));
    set_user(*user);
  }
  finish_login();
}

bool Session::intercept(Bytes frame, std::uint64_t slot) {
  if (phase_ == Phase::kCertificate) use_certificate();
  if (phase_ == Phase::kClose) return true;
  if (watches_user_) {
    const auto request = kafka::read_request(frame);
    alters_users_ = request && request->header.api_key == kafka::ApiKey::kAlterUserScramCredentials;
  }
  if (phase_ == Phase::kRequests && !starts_reauthentication(frame)) return !admits_request();
  slot_ = slot;
  return intercept_login(frame);
}

/// Any other SaslHandshake after login is dispatched, and answered with ILLEGAL_SASL_STATE.
bool Session::starts_reauthentication(Bytes frame) {
  if (!expires_ms_) return false;
  const auto request = kafka::read_request(frame);
  const std::int64_t now = connection_->loop().now_ms();
  if (!request || request->header.api_key != kafka::ApiKey::kSaslHandshake ||
      now < next_reauthentication_ms_)
    return false;
  next_reauthentication_ms_ = now + kReauthenticationGapMs;
  start_login();
  return true;
}

bool Session::admits_request() {
  if (expires_ms_ && connection_->loop().now_ms() > *expires_ms_) {
    disconnect(fmt::format("the session of user '{}' expired; see connections.max.reauth.ms",
                           logged_name(identity_->user())));
  } else if (!trusted_ && broker_.security().enforces_acls() && !broker_.security().ready()) {
    disconnect(kSecurityNotReady);
  }
  return phase_ == Phase::kRequests;
}

bool Session::intercept_login(Bytes frame) {
  using kafka::ApiKey;
  if (phase_ == Phase::kRawToken) {
    evaluate(frame);
    return true;
  }
  const auto request = kafka::read_request(frame);
  if (!request) {
    reject("the client sent data that is not a Kafka request");
    return true;
  }
  header_ = request->header;
  header_.client_id.reset();  // borrowed from the frame
  const ApiKey key = header_.api_key;
  if (phase_ == Phase::kHandshake && key == ApiKey::kApiVersions) return false;
  if (!request->served()) {
    reject(fmt::format("{} version {} is not supported", request->api->name, header_.api_version));
  } else if (key == ApiKey::kSaslHandshake) {
    handshake(request->body);
  } else if (phase_ == Phase::kAuthenticate && key == ApiKey::kSaslAuthenticate) {
    authenticate(request->body);
  } else if (key == ApiKey::kApiVersions) {
    kafka::ApiVersionsResponse response;
    response.error_code = kafka::ErrorCode::kIllegalSaslState;
    reject("the client sent ApiVersions during its login", encode(response));
  } else {
    reject(fmt::format("the client sent {} before logging in, but listener {} requires SASL",
                       request->api->name, listener_.name));
  }
  return true;
}

void Session::handshake(Bytes body) {
  const auto request =
      wire::read<kafka::SaslHandshakeRequest>(body, header_.api_version, wire::Rest::kIgnored);
  if (!request) return reject("malformed SaslHandshake request");
  kafka::SaslHandshakeResponse response;
  if (phase_ != Phase::kHandshake) {
    response.error_code = kafka::ErrorCode::kIllegalSaslState;
    return reject("the client sent SaslHandshake twice", encode(response));
  }
  const security::MechanismConfig* chosen = nullptr;
  for (const security::MechanismConfig& enabled : listener_.mechanisms) {
    response.mechanisms.emplace_back(enabled.name);
    if (enabled.name == request->mechanism) chosen = &enabled;
  }
  if (chosen == nullptr) {
    response.error_code = kafka::ErrorCode::kUnsupportedSaslMechanism;
    return reject(fmt::format("mechanism '{}' is not enabled on listener {}",
                              logged_name(request->mechanism), listener_.name),
                  encode(response));
  }
  connection_->reply(slot_, encode(response));
  if (mechanism_ != nullptr && mechanism_ != chosen)
    return reject("the mechanism changed during re-authentication");
  mechanism_ = chosen;
  exchange_ = sasl_server_for(listener_, chosen->name);
  phase_ = header_.api_version == 0 ? Phase::kRawToken : Phase::kAuthenticate;
}

void Session::authenticate(Bytes body) {
  const auto request =
      wire::read<kafka::SaslAuthenticateRequest>(body, header_.api_version, wire::Rest::kIgnored);
  if (!request) return reject("malformed SaslAuthenticate request");
  evaluate(request->auth_bytes);
}

void Session::evaluate(Bytes token) {
  // Clients retry after a disconnect, but not after an authentication error.
  if (uses_stored_credential() && !broker_.security().ready()) return disconnect(kSecurityNotReady);
  connection_->hold();
  const auto done = if_open([this](const Result<std::string>& response) {
    net::Connection& connection = *connection_;
    if (phase_ != Phase::kClose) evaluated(response);
    connection.release();
  });
  broker_.logins().hash(hash_queue(), ticket_,
                        [&service = broker_.security(), &loop = connection_->loop(), done,
                         exchange = exchange_, text = std::string(as_text(token))] {
                          auto response = exchange->evaluate(text, *service.last_state());
                          loop.post([done, response] { done(response); });
                        });
}

void Session::evaluated(const Result<std::string>& token) {
  if (!token) return deny(token.error().message());
  if (!exchange_->complete()) return connection_->reply(slot_, encode_token(*token, 0));
  if (expires_ms_ && exchange_->user() != identity_->user())
    return deny("the user changed during re-authentication");
  set_user(exchange_->user());
  if (uses_stored_credential()) watch_user();
  const std::int64_t lifetime_ms = mechanism_->reauth_ms;
  const std::int64_t now = connection_->loop().now_ms();
  if (lifetime_ms > 0)
    expires_ms_ = now + std::min(lifetime_ms, std::numeric_limits<std::int64_t>::max() - now);
  wire::Output response = encode_token(*token, lifetime_ms);
  finish_login();
  connection_->reply(slot_, std::move(response));
}

/// The client gets Kafka's message, whatever the reason. Raw tokens cannot carry an error.
void Session::deny(const std::string& why) {
  const std::string message =
      mechanism_->name == "PLAIN"
          ? "Authentication failed: Invalid username or password"
          : fmt::format(
                "Authentication failed during {}authentication due to invalid "
                "credentials with SASL mechanism {}",
                expires_ms_ ? "re-" : "", mechanism_->name);
  kafka::SaslAuthenticateResponse response;
  response.error_code = kafka::ErrorCode::kSaslAuthenticationFailed;
  response.error_message = message;
  reject(fmt::format("{} user '{}': {}", mechanism_->name, logged_name(exchange_->user()), why),
         phase_ == Phase::kAuthenticate ? encode(response) : wire::Output());
}

/// Records a failed login. After the configured delay, sends `response` and closes the connection.
void Session::reject(const std::string& why, wire::Output response) {
  broker_.security().count_failed_login();
  if (broker_.logins().may_log(connection_->loop().now_ms())) {
    broker_.log(fmt::format("failed login from {}: {}", connection_->peer(), why));
  } else {
    broker_.log_closed(*connection_, "failed login; there are too many to log each one");
  }
  phase_ = Phase::kClose;
  connection_->hold();
  const auto respond = if_open([this, out = std::make_shared<wire::Output>(std::move(response))] {
    net::Connection& connection = *connection_;
    if (out->bytes.empty()) return connection.close_for_good();
    connection.reply(slot_, std::move(*out));
    connection.finish();
  });
  connection_->loop().after(listener_.failed_authentication_delay_ms, respond);
}

void Session::disconnect(const std::string& why) {
  if (phase_ != Phase::kClose) broker_.log_closed(*connection_, why);
  phase_ = Phase::kClose;
  connection_->hold();
  connection_->loop().post(if_open([this] { connection_->close_for_good(); }));
}

}  // namespace spool::broker

#pragma once
/// Authenticates one connection: by SASL, by its TLS certificate, or as ANONYMOUS.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "broker/security/identity.h"
#include "net/connection.h"
#include "protocol/frame.h"

namespace spool::security {
struct ListenerConfig;
struct MechanismConfig;
class SaslServer;
}  // namespace spool::security

namespace spool::broker {

class Broker;

/// Used only in the connection's loop.
class Session : public std::enable_shared_from_this<Session> {
 public:
  /// `listener` must outlive the session.
  Session(Broker& broker, const security::ListenerConfig& listener, bool trusted)
      : broker_(broker), listener_(listener), trusted_(trusted) {}

  /// Called before the first frame. `frame_bytes_max` is the limit after login.
  void begin(const std::shared_ptr<net::Connection>& connection, std::int64_t frame_bytes_max);
  /// Called when the connection has closed.
  void end();

  /// True if the frame must not be dispatched: it was part of a login, or the connection is being
  /// closed. Before login, only ApiVersions is dispatched.
  [[nodiscard]] bool intercept(Bytes frame, std::uint64_t slot);
  [[nodiscard]] const std::shared_ptr<const Identity>& identity() const { return identity_; }

 private:
  /// What the session waits for.
  enum class Phase : std::uint8_t {
    kCertificate,   ///< the TLS handshake of an SSL listener
    kHandshake,     ///< SaslHandshake
    kAuthenticate,  ///< SaslAuthenticate
    kRawToken,      ///< a token without a request header, after SaslHandshake v0
    kRequests,
    kClose,
  };

  template <class F>
  auto if_open(F call);
  template <class M>
  [[nodiscard]] wire::Output encode(const M& response) const;
  [[nodiscard]] wire::Output encode_token(std::string_view token, std::int64_t lifetime_ms) const;
  [[nodiscard]] std::string hash_queue() const;

  void start_login();
  void set_deadline();
  void finish_login();
  void set_user(std::string_view user);
  [[nodiscard]] bool uses_stored_credential() const;
  void watch_user();
  void on_user_deleted();
  void use_certificate();
  [[nodiscard]] bool starts_reauthentication(Bytes frame);
  [[nodiscard]] bool admits_request();
  [[nodiscard]] bool intercept_login(Bytes frame);
  void handshake(Bytes body);
  void authenticate(Bytes body);
  void evaluate(Bytes token);
  void evaluated(const Result<std::string>& token);
  void deny(const std::string& why);
  void reject(const std::string& why, wire::Output response = {});
  void disconnect(const std::string& why);

  Broker& broker_;
  const security::ListenerConfig& listener_;
  const bool trusted_;
  net::Connection* connection_ = nullptr;  ///< owns this session; null once closed
  std::int64_t frame_bytes_max_ = 0;
  std::shared_ptr<const Identity> identity_;
  Phase phase_ = Phase::kRequests;

  std::uint64_t ticket_ = 0;  ///< from Logins
  std::optional<net::Loop::TimerId> deadline_;
  const security::MechanismConfig* mechanism_ = nullptr;
  std::shared_ptr<security::SaslServer> exchange_;
  // The login frame being answered. Later frames are held meanwhile.
  kafka::RequestHeader header_;
  std::uint64_t slot_ = 0;

  std::optional<std::int64_t> expires_ms_;  ///< set by a login with a limited lifetime
  std::int64_t next_reauthentication_ms_ = 0;
  bool watches_user_ = false;  ///< the connection closes when its user is deleted
  bool alters_users_ = false;  ///< the last request was AlterUserScramCredentials
};

}  // namespace spool::broker

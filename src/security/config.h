#pragma once
/// The security settings that a broker is started with. server_properties.h reads them from
/// Kafka's configs.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "net/listener.h"
#include "net/tls_server.h"
#include "security/principal_rules.h"

namespace spool::security {

struct MechanismConfig {
  std::string name;            ///< PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512
  std::int64_t reauth_ms = 0;  ///< connections.max.reauth.ms; 0: a login never expires
};

struct ListenerConfig {
  std::string name = "PLAINTEXT";  ///< in upper case; several --listen addresses share one name
  net::Address address = {};
  std::optional<net::Address> advertised = {};  ///< port 0 stands for the port of `address`

  std::optional<net::TlsServerOptions> tls = {};
  PrincipalRules principal_rules = {};

  std::vector<MechanismConfig> mechanisms = {};                      ///< empty: no SASL
  std::map<std::string, std::string, std::less<>> plain_users = {};  ///< passwords, from JAAS
  bool plain_uses_scram = false;  ///< PLAIN checks the stored SCRAM verifiers instead
  std::int64_t failed_authentication_delay_ms = 100;
  std::int64_t sasl_receive_bytes_max = 524'288;
  std::int64_t login_timeout_ms = 30'000;  ///< for the TLS handshake and SASL together

  [[nodiscard]] bool uses_sasl() const { return !mechanisms.empty(); }
  [[nodiscard]] bool authenticates() const {
    return uses_sasl() || (tls && tls->client_auth == net::ClientAuth::kRequired);
  }
  [[nodiscard]] bool secured() const { return tls || uses_sasl(); }
  [[nodiscard]] const char* protocol() const {
    if (uses_sasl()) return tls ? "SASL_SSL" : "SASL_PLAINTEXT";
    return tls ? "SSL" : "PLAINTEXT";
  }
};

struct SecurityConfig {
  /// Whether the options turn it on. Stored ACLs can too; SecurityService::enforces_acls() tells.
  bool authorizer = false;
  bool authorizer_named = false;  ///< authorizer.class.name is set, to a class or to nothing
  std::set<std::string, std::less<>> super_users = {};  ///< such as "User:admin"
  bool allow_everyone_if_no_acl = false;
  /// The listener and security configs that were set, for DescribeConfigs. Secrets are empty.
  std::map<std::string, std::string, std::less<>> configs = {};
};

}  // namespace spool::security

#pragma once
/// Builds the listeners and security settings from Kafka's broker configs and the command line.

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "security/config.h"

namespace spool::security {

struct Property {
  std::string name;
  std::string value;
  std::string where = {};  ///< "FILE:LINE: ", or empty for the command line
};

/// The options of `spool serve` with these names.
struct ListenerFlags {
  std::vector<net::Address> listen = {};
  std::optional<net::Address> advertise = {};
  std::optional<std::string> tls_cert = {}, tls_key = {}, tls_client_ca = {};
  bool sasl = false;
};

struct ServerSecurity {
  /// Errc::kUsage, with the place, for each config that is invalid or asks for protection that
  /// would not be given. If there is any, the broker must not start.
  std::vector<Error> errors;
  std::vector<ListenerConfig> listeners;
  SecurityConfig config;
  std::vector<std::string> warnings;
  std::vector<std::string> unused;  ///< the configs that have no effect
  /// A config that asks for TLS or SASL between nodes, with its place; empty if there is none.
  std::string secures_peers;
};

/// parse_config_name() must know all `properties`; the last one of a name wins.
[[nodiscard]] ServerSecurity read_server_security(const std::vector<Property>& properties,
                                                  const ListenerFlags& flags);

}  // namespace spool::security

#include "security/config_defs.h"

#include <algorithm>
#include <array>
#include <charconv>

#include <fmt/format.h>

namespace spool::security {

namespace {

constexpr std::string_view kMechanismChoices = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512";
constexpr std::string_view kStoreChoices = "PEM, PKCS12, JKS";

constexpr auto kSecurityConfigDefs = [] {
  using enum ConfigDef::Type;
  using enum ConfigDef::Scope;
  constexpr std::string_view kPeers = "No effect: connections between nodes use --peer-cert.";
  constexpr std::string_view kFixed = "Only Kafka's built-in behavior is supported.";
  constexpr std::string_view kNone;
  return std::to_array<ConfigDef>({
      {"advertised.listeners", kString, kBroker, "The address that each listener gives clients."},
      {"allow.everyone.if.no.acl.found", kBoolean, kBroker,
       "Allow all access to resources that have no ACL.", "false", "true, false"},
      {"authorizer.class.name", kString, kBroker, "Set to enforce ACLs.", "",
       "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
      {"connection.failed.authentication.delay.ms", kInt, kListener,
       "Delay before a failed login is answered.", "100"},
      {"connections.max.reauth.ms", kLong, kMechanism, "Lifetime of a SASL login; 0 for no limit.",
       "0"},
      {"controller.listener.names", kString, kBroker, "Listeners that are not opened."},
      {"early.start.listeners", kString, kBroker, "No effect: all listeners start together."},
      {"inter.broker.listener.name", kString, kBroker, kPeers},
      {"listener.security.protocol.map", kString, kBroker, "The protocol of each listener name.",
       "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL"},
      {"listeners", kString, kBroker, "The addresses to listen on, as NAME://HOST:PORT."},
      {"principal.builder.class", kClass, kListener, kFixed, kNone,
       "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"},
      {"sasl.enabled.mechanisms", kList, kListener, "The SASL mechanisms to offer.", kNone,
       kMechanismChoices},
      {"sasl.jaas.config", kPassword, kMechanism, "The login module and, for PLAIN, its users."},
      {"sasl.mechanism.controller.protocol", kString, kBroker, kPeers, kNone, kMechanismChoices},
      {"sasl.mechanism.inter.broker.protocol", kString, kBroker, kPeers, kNone, kMechanismChoices},
      {"sasl.server.max.receive.size", kInt, kListener, "Maximum size of a request before login.",
       "524288", kNone, 1},
      {"security.inter.broker.protocol", kString, kBroker, kPeers, kNone,
       "PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"},
      {"spool.login.timeout.ms", kInt, kListener, "Time limit for the TLS handshake and login.",
       "30000", kNone, 1},
      {"ssl.cipher.suites", kList, kListener, "The cipher suites to offer.", ""},
      {"ssl.client.auth", kString, kListener, "Whether clients must present a certificate.", "none",
       "required, requested, none"},
      {"ssl.enabled.protocols", kList, kListener, "The TLS versions to offer.", "TLSv1.2,TLSv1.3"},
      {"ssl.endpoint.identification.algorithm", kString, kListener, kPeers, kNone, "https"},
      {"ssl.key.password", kPassword, kListener, "The password of the private key."},
      {"ssl.keymanager.algorithm", kString, kListener, kFixed, kNone, "SunX509, PKIX"},
      {"ssl.keystore.certificate.chain", kPassword, kListener, "The certificate chain, in PEM."},
      {"ssl.keystore.key", kPassword, kListener, "The private key, in PEM."},
      {"ssl.keystore.location", kString, kListener, "The file with the certificate and its key."},
      {"ssl.keystore.password", kPassword, kListener, "The password of the keystore."},
      {"ssl.keystore.type", kString, kListener, "The format, which is detected from the file.",
       kNone, kStoreChoices},
      {"ssl.principal.mapping.rules", kString, kListener,
       "Rules that turn a certificate's subject into a user name.", "DEFAULT"},
      {"ssl.protocol", kString, kListener, "No effect: see ssl.enabled.protocols.", kNone,
       "TLS, TLSv1.2, TLSv1.3"},
      {"ssl.trustmanager.algorithm", kString, kListener, kFixed, kNone, "PKIX, SunX509"},
      {"ssl.truststore.certificates", kPassword, kListener, "The CAs of clients, in PEM."},
      {"ssl.truststore.location", kString, kListener, "The file with the CAs of clients."},
      {"ssl.truststore.password", kPassword, kListener, "The password of the truststore."},
      {"ssl.truststore.type", kString, kListener, "The format, which is detected from the file.",
       kNone, kStoreChoices},
      {"super.users", kString, kBroker, "Principals that bypass ACLs, separated by semicolons."},
  });
}();

}  // namespace

std::span<const ConfigDef> config_defs() {
  return kSecurityConfigDefs;
}

ConfigName parse_config_name(std::string_view name) {
  constexpr std::string_view kListenerPrefix = "listener.name.";
  ConfigName out;
  auto scope = ConfigDef::Scope::kBroker;
  if (name.starts_with(kListenerPrefix)) {
    name.remove_prefix(kListenerPrefix.size());
    const std::size_t dot = name.find('.');
    if (dot == 0 || dot == std::string_view::npos) return out;
    out.listener = upper_case(name.substr(0, dot));
    name.remove_prefix(dot + 1);
    scope = ConfigDef::Scope::kListener;
    for (const std::string_view mechanism : split_config(kMechanismChoices))
      if (upper_case(name).starts_with(fmt::format("{}.", mechanism))) {
        out.mechanism = mechanism;
        name.remove_prefix(mechanism.size() + 1);
        scope = ConfigDef::Scope::kMechanism;
        break;
      }
  }
  for (const ConfigDef& def : kSecurityConfigDefs)
    if (def.name == name && scope <= def.scope) out.def = &def;
  return out;
}

Result<void> validate_config(const ConfigDef& def, std::string_view value) {
  if (def.type == ConfigDef::Type::kInt || def.type == ConfigDef::Type::kLong) {
    const std::int64_t max = def.type == ConfigDef::Type::kInt ? INT32_MAX : INT64_MAX;
    std::int64_t n = 0;
    const auto [end, problem] = std::from_chars(value.data(), value.data() + value.size(), n);
    if (problem != std::errc() || end != value.data() + value.size() || n < def.min || n > max)
      return fail(Errc::kUsage,
                  fmt::format("'{}' is not a number from {} to {}", value, def.min, max));
  }
  // An empty value unsets a config, but must not turn client authentication off by accident.
  if (def.choices.empty() || (value.empty() && def.preset.empty())) return {};
  const auto choices = split_config(def.choices);
  for (const std::string_view entry :
       def.type == ConfigDef::Type::kList ? split_config(value) : std::vector{value})
    if (std::ranges::count(choices, upper_case(entry), upper_case) == 0)
      return fail(Errc::kUsage,
                  fmt::format("'{}' is not supported; spool supports {}", entry, def.choices));
  return {};
}

std::vector<std::string_view> split_config(std::string_view list, char separator) {
  constexpr std::string_view kSpace = " \t\r\n\f";
  std::vector<std::string_view> out;
  while (!list.empty()) {
    const std::string_view entry = list.substr(0, list.find(separator));
    if (const std::size_t from = entry.find_first_not_of(kSpace); from != std::string_view::npos)
      out.push_back(entry.substr(from, entry.find_last_not_of(kSpace) - from + 1));
    list.remove_prefix(std::min(entry.size() + 1, list.size()));
  }
  return out;
}

std::string upper_case(std::string_view text) {
  std::string out(text);
  for (char& c : out)
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  return out;
}

}  // namespace spool::security

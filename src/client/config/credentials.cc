#include "client/config/credentials.h"

#include <algorithm>
#include <array>
#include <set>
#include <span>

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool::remote {
namespace {

/// Each is a name or the beginning of names.
constexpr auto kSaslCredentials = std::to_array<std::string_view>(
    {"sasl.username", "sasl.password", "sasl.jaas.config", "sasl.kerberos.keytab",
     "sasl.kerberos.principal", "sasl.oauthbearer.client.", "sasl.oauthbearer.config",
     "sasl.oauthbearer.token."});
constexpr auto kTlsCredentials = std::to_array<std::string_view>(
    {"ssl.certificate.", "ssl.key.location", "ssl.key.pem", "ssl.keystore.location",
     "ssl.keystore.key", "ssl.keystore.certificate."});
constexpr auto kTlsTrust =
    std::to_array<std::string_view>({"ssl.ca.location", "ssl.ca.pem", "ssl.crl.location",
                                     "ssl.truststore.location", "ssl.truststore.certificates"});
/// These unlock or describe a key, and are of no use without it.
constexpr auto kKeyDetails = std::to_array<std::string_view>({"ssl.key.", "ssl.keystore."});
/// These may follow "schema.registry.".
constexpr auto kRegistryCredentials =
    std::to_array<std::string_view>({"basic.auth.", "bearer.auth.", "request.header."});

bool has_prefix_in(std::string_view name, std::span<const std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view p) { return name.starts_with(p); });
}

/// What the client presents to a broker. A SASL login may need no property, as with Kerberos.
std::set<std::pair<std::string, std::string>> presented_credentials(const Settings& settings) {
  const std::string* const given = settings.find("security.protocol");
  const std::string protocol = given != nullptr ? lower(*given) : "";
  const bool sasl = protocol.starts_with("sasl");
  std::set<std::pair<std::string, std::string>> out;
  if (sasl) out.emplace("security.protocol", "sasl");
  for (const auto& [name, value] : settings.properties)
    if (!value.empty() && ((sasl && has_prefix_in(name, kSaslCredentials)) ||
                           (protocol.ends_with("ssl") && has_prefix_in(name, kTlsCredentials))))
      out.emplace(name, value);
  return out;
}

std::set<std::string> bootstrap_addresses(const Settings& settings) {
  std::set<std::string> out;
  for (std::string_view rest = settings.servers; !rest.empty();)
    out.insert(lower(take_field(rest, ',')));
  return out;
}

bool is_key_property(std::string_view name) {
  return has_prefix_in(name, kTlsCredentials) || has_prefix_in(name, kKeyDetails);
}

bool names_other_brokers(const Settings& top, const Settings& profile) {
  const auto addresses = [](const Settings& settings) {
    Settings resolved{settings.servers, {}};
    return bootstrap_addresses(resolve_servers(resolved) ? resolved : settings);
  };
  return !top.servers.empty() && !std::ranges::includes(addresses(top), addresses(profile));
}

/// Without a URL beside them, a registry's credentials belong to the brokers beside them.
bool names_other_registry(const Settings& top, const Settings& profile) {
  const std::string* const shared = top.find("schema.registry.url");
  if (shared == nullptr) return names_other_brokers(top, profile);
  const std::string* const own = profile.find("schema.registry.url");
  const auto trimmed = [](const std::string& url) {
    return url.substr(0, url.find_last_not_of('/') + 1);
  };
  return own != nullptr && trimmed(*own) != trimmed(*shared);
}

}  // namespace

bool profile_inherits(std::string_view name, const Settings& top, const Settings& profile) {
  if (has_prefix_in(name, kSaslCredentials) || is_key_property(name))
    return !names_other_brokers(top, profile);
  constexpr std::string_view kRegistry = "schema.registry.";
  if (name.starts_with(kRegistry)) name.remove_prefix(kRegistry.size());
  return !(has_prefix_in(name, kRegistryCredentials) || is_key_property(name)) ||
         !names_other_registry(top, profile);
}

Result<void> check_protocol_is_named(const Settings& settings) {
  if (settings.find("security.protocol") != nullptr) return {};
  const std::string* unused = nullptr;
  bool sasl = false;
  for (const auto& [name, value] : settings.properties) {
    if (value.empty()) continue;
    const bool is_login = has_prefix_in(name, kSaslCredentials);
    sasl = sasl || is_login;
    if (unused == nullptr &&
        (is_login || has_prefix_in(name, kTlsCredentials) || has_prefix_in(name, kTlsTrust)))
      unused = &name;
  }
  if (unused == nullptr) return {};
  return bad_property(
      *unused,
      fmt::format("{} is set, but without security.protocol the connection would be plain text and "
                  "anonymous",
                  *unused),
      {sasl ? "set security.protocol=SASL_SSL, or SASL_PLAINTEXT if the broker has no TLS"
            : "set security.protocol=SSL, or PLAINTEXT if the broker has no TLS"});
}

bool lends_credentials(const Settings& source, const Settings& target) {
  if (std::ranges::includes(bootstrap_addresses(source), bootstrap_addresses(target))) return false;
  const auto sent = presented_credentials(target);
  const auto own = presented_credentials(source);
  return !sent.empty() && !own.empty() &&
         (std::ranges::includes(own, sent) || std::ranges::includes(sent, own));
}

}  // namespace spool::remote

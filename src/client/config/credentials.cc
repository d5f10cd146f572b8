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

}  // namespace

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

#include "client/cluster/servers.h"

#include <algorithm>
#include <array>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/cluster/bootstrap.h"
#include "client/config/oauth_config.h"
#include "net/openssl.h"

namespace spool::remote {

namespace {

constexpr std::string_view kDefaultPort = ":9092";

/// What the properties say of how a server is spoken to, with librdkafka's defaults.
struct Security {
  bool tls = false;
  bool sasl = false;
  net::TlsClientOptions files;
  std::string providers;
  client::Login login{"GSSAPI", "", ""};
};

using Tls = net::TlsClientOptions;
constexpr auto kTlsProperties = std::to_array<std::pair<std::string_view, std::string Tls::*>>({
    {"ssl.ca.pem", &Tls::authorities_pem},
    {"ssl.certificate.location", &Tls::certificate},
    {"ssl.certificate.pem", &Tls::certificate_pem},
    {"ssl.cipher.suites", &Tls::ciphers},
    {"ssl.crl.location", &Tls::crl},
    {"ssl.curves.list", &Tls::curves},
    {"ssl.key.location", &Tls::key},
    {"ssl.key.password", &Tls::key_password},
    {"ssl.key.pem", &Tls::key_pem},
    {"ssl.sigalgs.list", &Tls::signature_algorithms},
});

Result<void> unheeded(const std::string& name, const std::string& value) {
  return bad_property(name, fmt::format("{}={}", name, value));
}

/// Takes a property down that our connections heed. Errc::kUsage for a value of which that is not
/// true; false for another property.
Result<bool> take_property(const std::string& name, const std::string& value, Security& out) {
  const std::string small = lower(value);
  const auto yes_or_no = [&](bool& to) -> Result<void> {
    to = small == "true" || small == "t" || small == "1";
    const bool no = small == "false" || small == "f" || small == "0";
    return to || no ? Result<void>() : unheeded(name, value);
  };
  const auto text = std::ranges::find(kTlsProperties, name, [](const auto& p) { return p.first; });
  if (text != kTlsProperties.end()) {
    out.files.*text->second = value;
  } else if (name == "security.protocol") {
    out.tls = small == "ssl" || small == "sasl_ssl";
    out.sasl = small == "sasl_plaintext" || small == "sasl_ssl";
    if (!out.tls && !out.sasl && small != "plaintext") TRY(unheeded(name, value));
  } else if (name == "ssl.ca.location") {
    out.files.authorities = value == "probe" ? std::string() : value;
  } else if (name == "ssl.enabled.protocols") {
    out.files.tls13_only = value == "TLSv1.3";
  } else if (name == "ssl.providers") {
    out.providers = value;
  } else if (name == "enable.ssl.certificate.verification") {
    TRY(yes_or_no(out.files.verify));
  } else if (name == "ssl.endpoint.identification.algorithm") {
    out.files.verify_host = small == "https";
    if (small != "https" && small != "none") TRY(unheeded(name, value));
  } else if (name == "sasl.mechanism") {
    out.login.mechanism = value;
  } else if (name == "sasl.username") {
    out.login.user = value;
  } else if (name == "sasl.password") {
    out.login.password = value;
  } else {
    // These apply only to other mechanisms, to Windows, or together with ssl.engine.location.
    return name.starts_with("sasl.kerberos.") || name == "sasl.jaas.config" ||
           name.find("sasl.oauthbearer.") != std::string::npos || name == "connect.to" ||
           name == "https.ca.location" || name == "https.ca.pem" ||  // read elsewhere
           name == "ssl.ca.certificate.stores" || name == "ssl.engine.id";
  }
  return true;
}

Result<Security> read_security(const Settings& settings) {
  Security out;
  if (const std::string* const protocol = settings.find("security.protocol"))
    TRY(take_property("security.protocol", *protocol, out));
  for (const auto& [name, value] : settings.properties) {
    // librdkafka does not use these either.
    if ((!out.tls && name.starts_with("ssl.")) || (!out.sasl && name.starts_with("sasl.")))
      continue;
    TRY_ASSIGN(const bool known, take_property(name, value, out));
    if (!known && is_of_security(name)) return bad_property(name, name);
  }
  if (out.sasl && out.login.mechanism == "OAUTHBEARER")
    out.login.bearer = read_token_login(settings).value_or(std::nullopt);
  if (out.sasl && !out.login.bearer && !client::knows_mechanism(out.login.mechanism))
    return bad_property("sasl.mechanism", "sasl.mechanism=" + out.login.mechanism);
  return out;
}

/// Loads only the TLS properties that begin with one of `prefixes`, and names them in an error.
Result<void> check_tls_part(const Settings& settings,
                            std::initializer_list<std::string_view> prefixes) {
  Security part;
  std::vector<std::string> names;
  for (const auto& property : settings.properties)
    if (std::ranges::any_of(prefixes,
                            [&](auto prefix) { return property.first.starts_with(prefix); }) &&
        take_property(property.first, property.second, part).value_or(false))
      names.push_back(property.first);
  if (names.empty()) return {};
  const auto loaded = net::TlsClient::load(part.files);
  if (loaded || loaded.error().code != Errc::kUsage) return {};
  const auto error = bad_property(
      names.front(),
      fmt::format("property {}: {}", fmt::join(names, " or "), loaded.error().summary()),
      loaded.error().hints);
  return names.size() == 1 ? fail(settings.locate(*error.error())) : error;
}

}  // namespace

Result<void> check_security(const Settings& settings) {
  Security security;
  for (const std::string name : {"security.protocol", "sasl.mechanism"})
    if (const std::string* const value = settings.find(name))
      TRY(take_property(name, *value, security));
  if (const std::string& name = security.login.mechanism;
      security.sasl && name != "GSSAPI" && name != "OAUTHBEARER" && !client::knows_mechanism(name))
    return fail(
        settings.locate(*bad_property("sasl.mechanism",
                                      "property sasl.mechanism must be PLAIN, SCRAM-SHA-256, "
                                      "SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM or GSSAPI")
                             .error()));
  if (!security.tls) return {};
  TRY(check_tls_part(settings, {"ssl.ca."}));
  TRY(check_tls_part(settings, {"ssl.crl."}));
  // An engine may hold the key.
  if (settings.find("ssl.engine.location") != nullptr) return {};
  return check_tls_part(settings, {"ssl.certificate.", "ssl.key."});
}

bool is_of_security(std::string_view name) {
  return name == "security.protocol" || name.starts_with("ssl.") || name.starts_with("sasl.") ||
         name.starts_with("enable.sasl") || name.starts_with("enable.ssl") ||
         name == "connect.to" || name == "https.ca.location" || name == "https.ca.pem";
}

std::optional<std::string> unsupported_security(const Settings& settings) {
  const auto security = read_security(settings);
  return security ? std::nullopt : std::optional(security.error().context);
}

bool logs_in_by_scram(const Settings& settings) {
  const auto security = read_security(settings);
  return security && security->sasl && security->login.mechanism.starts_with("SCRAM-");
}

Result<client::Connection::Options> own_connections(const ClientOptions& options,
                                                    std::string_view what) {
  const auto security = read_security(options.settings);
  if (!security)
    return fail(Errc::kUsage,
                fmt::format("{} by spool's native client, which does not support the property '{}'",
                            what, security.error().context));
  client::Connection::Options out;
  out.give_up = options.give_up;
  out.transport = options.transport;
  const Settings& settings = options.settings;
  out.timeout_ms =
      number_property(settings, "socket.timeout.ms")
          .value_or(number_property(settings, "request.timeout.ms").value_or(out.timeout_ms));
  out.setup_ms = number_property(settings, "socket.connection.setup.timeout.ms");
  if (const std::string* const keep = settings.find("socket.keepalive.enable"))
    out.keep_alive = !is_false(*keep);
  if (const std::string* const id = options.settings.find("client.id")) out.client_id = *id;
  if (security->tls) {
    TRY_ASSIGN(const net::OpenSsl* const ssl, net::load_openssl());
    std::istringstream providers(security->providers);
    for (std::string name; std::getline(providers >> std::ws, name, ',');)
      if (ssl->OSSL_PROVIDER_try_load(nullptr, name.c_str(), 1) == nullptr)
        return fail(Errc::kUsage, fmt::format("property ssl.providers: cannot load '{}'", name));
    auto tls = net::TlsClient::load(security->files);
    if (!tls) TRY(check_security(settings));
    TRY_ASSIGN(out.tls, std::move(tls));
  }
  if (security->sasl) out.login = security->login;
  TRY_ASSIGN(out.routes, read_routes(options.settings));
  return out;
}

bool is_bootstrap(const Settings& settings, const net::Address& address) {
  const std::string listed = fmt::format(",{},", net::format_address(address));
  return fmt::format(",{},", settings.servers).find(listed) != std::string::npos;
}

Result<std::vector<client::Route>> read_routes(const Settings& settings) {
  const auto address_of = [](const std::string& text) -> Result<net::Address> {
    const bool has_port = text.find(':') != std::string::npos && !text.ends_with(']');
    return net::parse_address(has_port ? text : text + ":0");
  };
  std::vector<client::Route> out;
  const std::string* const list = settings.find("connect.to");
  std::istringstream items(list != nullptr ? *list : "");
  for (std::string item; std::getline(items >> std::ws, item, ',');) {
    const std::size_t equals = item.find('=');
    const auto advertised = address_of(item.substr(0, equals));
    const auto actual = address_of(item.substr(equals + 1));
    if (equals == std::string::npos || !advertised || !actual || advertised->host.empty() ||
        actual->host.empty() || advertised->local || actual->local)
      return fail(Errc::kUsage, fmt::format("--connect-to and connect.to take ADVERTISED=ACTUAL, "
                                            "each HOST or HOST:PORT, not '{}'",
                                            item));
    out.push_back({*advertised, *actual, is_bootstrap(settings, *actual)});
  }
  return out;
}

bool needs_native_connections(const Settings& settings) {
  if (settings.find("connect.to") != nullptr) return true;
  const auto security = read_security(settings);
  // With a token, own_connections() names the property; librdkafka would blame its own build.
  if (!security)
    return settings.find("sasl.mechanism") != nullptr &&
           *settings.find("sasl.mechanism") == "OAUTHBEARER" &&
           read_token_login(settings).value_or(std::nullopt) &&
           security.error().subject.starts_with("sasl.");
  const Tls& tls = security->files;
  return security->login.bearer || tls.tls13_only || tls.ciphers.starts_with("TLS_") ||
         tls.certificate_pem.find("-BEGIN") != tls.certificate_pem.rfind("-BEGIN") ||
         net::has_partial_chain(tls.authorities_pem);
}

std::string librdkafka_only_properties(const Settings& settings, PropertyRole role,
                                       NativeSupport support) {
  std::string out;
  for (const auto& [name, value] : settings.properties) {
    Security ignored;
    const PropertyUse use = property_use(name, value);
    if (use.native != support || (use.role != role && use.role != PropertyRole::kConnect) ||
        take_property(name, value, ignored).value_or(false))
      continue;
    out += (out.empty() ? "" : ", ") + name;
  }
  return out;
}

Result<std::unique_ptr<client::Connection>> connect_any(const Settings& settings,
                                                        const client::Connection::Options& options,
                                                        const std::vector<net::Address>& others) {
  std::vector<net::Address> all;
  std::istringstream list(settings.servers);
  for (std::string server; std::getline(list, server, ',');) {
    if (server.find(':') == std::string::npos) server += kDefaultPort;
    TRY_ASSIGN(all.emplace_back(), net::parse_address(server));
  }
  all.insert(all.end(), others.begin(), others.end());
  return connect_first(std::move(all), options);
}

}  // namespace spool::remote

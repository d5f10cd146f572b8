#include "remote/servers.h"

#include <algorithm>

#include <fmt/format.h>

#include "remote/retry.h"

namespace spool::remote {

namespace {

constexpr std::string_view kDefaultPort = ":9092";
/// Few, because a broker that expects another security protocol also disconnects.
constexpr int kHandshakeRetries = 4;
constexpr std::int64_t kHandshakeBackoffMs = 40;

/// What the properties say of how a server is spoken to, with librdkafka's defaults.
struct Security {
  bool tls = false;
  bool sasl = false;
  net::TlsClientOptions files;
  client::Login login{"GSSAPI", "", ""};
};

Result<void> unheeded(const std::string& name, const std::string& value) {
  return fail(Errc::kUsage, fmt::format("{}={}", name, value));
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
  if (name == "security.protocol") {
    out.tls = small == "ssl" || small == "sasl_ssl";
    out.sasl = small == "sasl_plaintext" || small == "sasl_ssl";
    if (!out.tls && !out.sasl && small != "plaintext") TRY(unheeded(name, value));
  } else if (name == "ssl.ca.location") {
    out.files.authorities = value == "probe" ? std::string() : value;
  } else if (name == "ssl.certificate.location") {
    out.files.certificate = value;
  } else if (name == "ssl.key.location") {
    out.files.key = value;
  } else if (name == "ssl.key.password") {
    out.files.key_password = value;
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
    return false;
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
    if (!known && is_of_security(name)) return fail(Errc::kUsage, name);
  }
  if (out.sasl && !client::knows_mechanism(out.login.mechanism))
    return fail(Errc::kUsage, "sasl.mechanism=" + out.login.mechanism);
  return out;
}

}  // namespace

bool is_disconnect(std::string_view reason) {
  const auto has = [&](std::string_view text) {
    return reason.find(text) != std::string_view::npos;
  };
  return has("Disconnected") || has("closed the connection") || has("reset by peer") ||
         has("Broken pipe");
}

bool is_of_security(std::string_view name) {
  return name == "security.protocol" || name.starts_with("ssl.") || name.starts_with("sasl.") ||
         name.starts_with("enable.sasl") || name.starts_with("enable.ssl");
}

std::optional<std::string> unsupported_security(const Settings& settings) {
  const auto security = read_security(settings);
  return security ? std::nullopt : std::optional(security.error().context);
}

bool logs_in_by_scram(const Settings& settings) {
  const auto security = read_security(settings);
  return security && security->sasl && security->login.mechanism.starts_with("SCRAM-");
}

Result<client::Connection::Options> own_connections(const Client::Options& options,
                                                    std::string_view what) {
  const auto security = read_security(options.settings);
  if (!security)
    return fail(Errc::kUsage,
                fmt::format("{} by connections of our own, which know TLS and logins by PLAIN and "
                            "SCRAM, and not {}",
                            what, security.error().context));
  client::Connection::Options out;
  out.give_up = options.give_up;
  if (const std::string* const id = options.settings.find("client.id")) out.client_id = *id;
  if (security->tls) {
    TRY_ASSIGN(out.tls, net::TlsClient::load(security->files));
  }
  if (security->sasl) out.login = security->login;
  return out;
}

bool suits_own_connections(const Settings& settings) {
  Security ignored;
  return read_security(settings) &&
         std::all_of(settings.properties.begin(), settings.properties.end(), [&](const auto& p) {
           return p.first == "client.id" ||
                  take_property(p.first, p.second, ignored).value_or(false);
         });
}

Result<std::unique_ptr<client::Connection>> connect_any(
    const Settings& settings, const client::Connection::Options& options) {
  std::string_view list = settings.servers;
  for (;;) {
    const std::size_t comma = list.find(',');
    std::string server(list.substr(0, comma));
    if (server.find(':') == std::string::npos) server += kDefaultPort;
    TRY_ASSIGN(const net::Address address, net::parse_address(server));
    auto connection = client::Connection::open(address, options);
    for (int i = 0;
         i < kHandshakeRetries && !connection && is_disconnect(connection.error().message()); ++i) {
      TRY(back_off(kHandshakeBackoffMs, options.give_up));
      connection = client::Connection::open(address, options);
    }
    if (connection || comma == std::string_view::npos ||
        connection.error().code == Errc::kCancelled)
      return connection;
    list.remove_prefix(comma + 1);
  }
}

}  // namespace spool::remote

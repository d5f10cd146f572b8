#include "format/registry/config.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <sstream>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/keystore_formats.h"
#include "base/percent_encoding.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "client/config/java_config.h"
#include "client/config/oauth_config.h"
#include "io/posix_fs.h"

namespace spool::registry {
namespace {

constexpr std::string_view kPropertyPrefix = "schema.registry.";
constexpr std::string_view kHeaderPropertyPrefix = "request.header.";
constexpr std::size_t kPemBytesMax = std::size_t{4} << 20;

std::pair<std::string, std::string> split_login(const std::string& login) {
  const std::size_t colon = login.find(':');
  return {login.substr(0, colon), colon == std::string::npos ? "" : login.substr(colon + 1)};
}

/// nullopt if `text` is not [http[s]://][USER:PASSWORD@]HOST[:PORT][/PATH].
std::optional<Server> parse_server(std::string text) {
  std::string scheme = "http";
  if (const std::size_t end = text.find("://"); end != std::string::npos) {
    scheme = remote::lower(text.substr(0, end));
    text.erase(0, end + 3);
  }
  std::string login;
  if (const std::size_t at = text.rfind('@'); at != std::string::npos) {
    login = text.substr(0, at);
    text.erase(0, at + 1);
  }
  text.erase(text.find_last_not_of('/') + 1);
  const std::string host = text.substr(0, text.find('/'));
  const std::size_t colon = host.ends_with(']') ? std::string::npos : host.rfind(':');
  if (unsigned short port = 0;
      (scheme != "http" && scheme != "https") || host.empty() || colon == 0 ||
      (colon != std::string::npos && !number(host.substr(colon + 1), port)) ||
      login.find('/') != std::string::npos || text.find_first_of("?#") != std::string::npos ||
      printable(text) != text)
    return std::nullopt;
  const auto [user, password] = split_login(login);
  return Server{scheme + "://" + text, percent_decode(user), percent_decode(password)};
}

Result<std::vector<Server>> parse_servers(std::string_view urls) {
  std::vector<Server> out;
  while (!urls.empty()) {
    const std::string url(urls.substr(0, urls.find_first_of(", ")));
    urls.remove_prefix(std::min(urls.size(), url.size() + 1));
    if (url.empty()) continue;
    auto server = parse_server(url);
    const bool splits_password =
        !out.empty() && url.find('@') != std::string::npos && url.find("://") == std::string::npos;
    if (!server || splits_password)
      return fail(Errc::kUsage,
                  "the schema registry URL must be http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH], "
                  "with special characters in USER and PASSWORD percent-encoded");
    out.push_back(std::move(*server));
  }
  return out;
}

/// Removes each property as it is applied, so that any left over can be refused.
class ConfigReader {
 public:
  explicit ConfigReader(const remote::Properties& properties) : all_{"", properties} {
    for (const auto& [name, value] : properties) {
      const bool prefixed = name.starts_with(kPropertyPrefix);
      if (!is_client_property(name)) continue;
      const std::string key = name.substr(prefixed ? kPropertyPrefix.size() : 0);
      unused_[key] = value;
      spellings_[key] = name;
    }
  }

  Result<Config> run(const std::optional<std::string>& urls) {
    TRY_ASSIGN(out_.servers, parse_servers(urls.value_or(take("url"))));
    if (out_.servers.empty()) return Config();
    TRY(read_basic_auth());
    TRY(read_bearer_auth());
    TRY(read_headers());
    TRY(translate_tls());
    TRY(read_tls());
    TRY(read_transport());
    out_.normalize = remote::lower(general("normalize.schemas")) == "true";
    for (const auto& [key, value] : unused_)
      if (!value.empty()) return refuse(key, "not supported; see spool-schemas(7)");
    return std::move(out_);
  }

 private:
  std::string general(std::string_view name) const {
    const std::string* const value = all_.find(name);
    return value == nullptr ? std::string() : *value;
  }

  std::string take(const std::string& key) {
    const auto node = unused_.extract(key);
    return node.empty() ? std::string() : node.mapped();
  }

  Unexpected refuse(const std::string& key, std::string_view why) const {
    const std::string name =
        spellings_.contains(key) ? spellings_.at(key) : std::string(kPropertyPrefix) + key;
    return fail(Errc::kUsage, fmt::format("property {}: {}", name, why));
  }

  Result<> read_basic_auth() {
    const std::string key = "basic.auth.credentials.source";
    const std::string source = remote::lower(take(key));
    std::string login = take("basic.auth.user.info");
    if (source == "url" || (source.empty() && login.empty())) return {};
    if (source == "sasl_inherit") {
      if (general("sasl.username").empty())
        return refuse(key, "SASL_INHERIT needs sasl.jaas.config or sasl.username");
      login = general("sasl.username") + ":" + general("sasl.password");
    } else if (!source.empty() && source != "user_info") {
      return refuse(key, "use USER_INFO, URL or SASL_INHERIT");
    } else if (login.find(':') == std::string::npos) {
      return refuse("basic.auth.user.info", "expected USER:PASSWORD");
    }
    const auto [user, password] = split_login(login);
    for (Server& server : out_.servers)
      if (server.user.empty()) server = {server.url, user, password};
    return {};
  }

  Result<> add_header(const std::string& key, const std::string& start) {
    const std::string value = take(key);
    if (printable(start + value) != start + value)
      return refuse(key, "an HTTP header cannot contain control characters");
    if (!value.empty()) out_.headers.push_back(start + value);
    return {};
  }

  /// The registry's own properties take precedence over those that it `inherits` from SASL.
  Result<> read_token_source(bool inherits) {
    remote::Settings login = inherits ? all_ : remote::Settings();
    login.set("security.protocol", "sasl_ssl");
    login.set("sasl.mechanism", "OAUTHBEARER");
    for (const std::string name : {"https.ca.location", "https.ca.pem"})
      login.set(name, general(name));
    for (const std::string name : {"client.id", "client.secret", "scope", "issuer.endpoint.url"})
      if (const std::string value = take("bearer.auth." + name); !value.empty())
        login.set("sasl.oauthbearer." + (name.ends_with("url") ? "token.endpoint.url" : name),
                  value);
    const auto translated = remote::translate_oauth(login);
    const auto found = remote::read_token_login(login).value_or(std::nullopt);
    if (!translated && inherits) return translated;
    if (!found || found->source.kind == client::TokenSource::Kind::kMsk)
      return refuse("bearer.auth.credentials.source",
                    "needs bearer.auth.issuer.endpoint.url, bearer.auth.client.id and "
                    "bearer.auth.client.secret");
    out_.bearer = found->source;
    std::istringstream extensions(found->extensions);
    for (std::string item; std::getline(extensions, item, '\1');) {
      if (item.starts_with("identityPoolId="))
        unused_.try_emplace("bearer.auth.identity.pool.id", item.substr(item.find('=') + 1));
    }
    return {};
  }

  Result<> read_bearer_auth() {
    const std::string key = "bearer.auth.credentials.source";
    const std::string source = remote::lower(take(key));
    TRY(add_header("bearer.auth.token", "Authorization: Bearer "));
    if (source == "oauthbearer" || source == "sasl_oauthbearer_inherit") {
      if (!out_.headers.empty()) return refuse("bearer.auth.token", "needs STATIC_TOKEN");
      TRY(read_token_source(source != "oauthbearer"));
    } else if (!source.empty() && (source != "static_token" || out_.headers.empty())) {
      return refuse(
          key, "use OAUTHBEARER, SASL_OAUTHBEARER_INHERIT, or STATIC_TOKEN with bearer.auth.token");
    }
    for (const Server& server : out_.servers)
      if ((out_.bearer || !out_.headers.empty()) && !server.user.empty())
        return refuse(out_.bearer ? key : "bearer.auth.token",
                      "cannot be combined with basic authentication");
    TRY(add_header("bearer.auth.logical.cluster", "target-sr-cluster: "));
    return add_header("bearer.auth.identity.pool.id", "Confluent-Identity-Pool-Id: ");
  }

  Result<> read_headers() {
    for (const auto& [key, spelling] : spellings_) {
      if (!key.starts_with(kHeaderPropertyPrefix)) continue;
      const std::string name = key.substr(kHeaderPropertyPrefix.size());
      if (name.empty() || name.find_first_of(":; ") != std::string::npos)
        return refuse(key, "not a valid HTTP header name");
      TRY(add_header(key, name + ": "));
    }
    return {};
  }

  /// Replaces Java's TLS properties with librdkafka's, as for a broker.
  Result<> translate_tls() {
    remote::Settings given{"", {{"security.protocol", "ssl"}}};
    for (const auto& property : all_.properties) {
      if (!property.first.starts_with("schema.registry.ssl.")) continue;
      const std::string key = property.first.substr(kPropertyPrefix.size());
      if (key != "ssl.engine.factory.class") given.set(key, take(key));
    }
    TRY_ASSIGN(const auto translation, remote::translate_java_config(given, kPropertyPrefix));
    for (const auto& [key, value] : translation.settings.properties)
      if (key.starts_with("ssl.")) unused_[key] = value;
    return {};
  }

  /// The text of KIND.pem, or of the file KIND.location.
  Result<std::string> take_pem(const std::string& kind, std::string_view label) {
    const std::string key = kind + ".location";
    const std::string path = take(key);
    if (path.empty()) return take(kind + ".pem");
    auto text = read_file(posix_fs(), path, kPemBytesMax);
    if (!text) return refuse(key, text.error().message());
    if (pem_blocks(*text, label).empty())
      return refuse(key, fmt::format("'{}' contains no PEM {}", path, label));
    return text;
  }

  Result<> read_tls() {
    net::HttpOptions& http = out_.http;
    if (std::error_code ignored; std::filesystem::is_directory(unused_["ssl.ca.location"], ignored))
      http.ca_directory = take("ssl.ca.location");
    TRY_ASSIGN(http.ca_pem, take_pem("ssl.ca", "CERTIFICATE"));
    TRY_ASSIGN(http.certificate_pem, take_pem("ssl.certificate", "CERTIFICATE"));
    TRY_ASSIGN(http.key_pem, take_pem("ssl.key", "PRIVATE KEY"));
    if (http.key_pem.empty()) http.key_pem = pem_blocks(http.certificate_pem, "PRIVATE KEY");
    if (http.key_pem.empty() != http.certificate_pem.empty())
      return refuse(http.key_pem.empty() ? "ssl.key.location" : "ssl.certificate.location",
                    "missing; mutual TLS needs both a certificate and its key");
    http.key_password = take("ssl.key.password");
    http.verify_certificate = !remote::is_false(take("enable.ssl.certificate.verification"));
    http.verify_host = remote::lower(take("ssl.endpoint.identification.algorithm")) != "none";
    http.tls13_only = take("ssl.enabled.protocols") == "TLSv1.3";
    return {};
  }

  Result<> take_number(const std::string& key, int least, int most, int& value) {
    const std::string text = take(key);
    if (text.empty() || (number(text, value) && value >= least && value <= most)) return {};
    return refuse(key, fmt::format("expected a number from {} to {}", least, most));
  }

  Result<> read_transport() {
    constexpr int kHourMs = 3'600'000;
    if (const std::string host = take("proxy.host"); !host.empty()) {
      int port = 80;
      TRY(take_number("proxy.port", 1, 65'535, port));
      out_.http.proxy = fmt::format("{}:{}", host, port);
    }
    TRY(take_number("http.connect.timeout.ms", 1, kHourMs, out_.http.connect_timeout_ms));
    TRY(take_number("http.read.timeout.ms", 1, kHourMs, out_.http.timeout_ms));
    TRY(take_number("max.retries", 0, 1000, out_.retries));
    TRY(take_number("retries.wait.ms", 0, kHourMs, out_.retry_wait_ms));
    return take_number("retries.max.wait.ms", 0, kHourMs, out_.retry_wait_max_ms);
  }

  remote::Settings all_;
  /// Both by name without kPropertyPrefix.
  std::map<std::string, std::string> unused_;
  std::map<std::string, std::string> spellings_;
  Config out_;
};

}  // namespace

bool is_client_property(std::string_view name) {
  return name.starts_with(kPropertyPrefix) || name.starts_with("basic.auth.") ||
         name.starts_with("bearer.auth.") || name.starts_with(kHeaderPropertyPrefix);
}

Result<Config> read_config(const std::optional<std::string>& urls,
                           const remote::Properties& properties) {
  return ConfigReader(properties).run(urls);
}

}  // namespace spool::registry

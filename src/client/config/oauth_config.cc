#include "client/config/oauth_config.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/keystore_formats.h"
#include "base/percent_encoding.h"
#include "base/properties.h"
#include "base/text_file.h"
#include "client/config/java_config.h"
#include "client/config/secrets.h"

namespace spool::remote {
namespace {

constexpr std::string_view kOauthPrefix = "sasl.oauthbearer.";
constexpr std::int64_t kTokenCommandMs = 30'000;

/// Options of the login modules of Kafka, Strimzi and MSK, and the properties that they stand for.
/// An empty one is read elsewhere, or does not affect who logs in.
constexpr auto kJaasOauthOptions = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"clientId", "client.id"},
    {"clientSecret", "client.secret"},
    {"scope", "scope"},
    {"ssl.protocol", ""},
    {"oauth.access.token.is.jwt", ""},
    {"oauth.access.token.location", ""},
    {"oauth.audience", "audience"},
    {"oauth.client.assertion.location", "assertion.file"},
    {"oauth.client.id", "client.id"},
    {"oauth.client.secret", "client.secret"},
    {"oauth.scope", "scope"},
    {"oauth.token.endpoint.uri", "token.endpoint.url"},
    {"awsProfileName", "aws.profile"},
    {"awsRoleArn", "aws.role.arn"},
    {"awsRoleSessionName", "aws.role.session.name"},
    {"awsRoleExternalId", "aws.role.external.id"},
    {"awsRoleAccessKeyId", "aws.role.access.key.id"},
    {"awsRoleSecretAccessKey", "aws.role.secret.access.key"},
    {"awsRoleSessionToken", "aws.role.session.token"},
    {"awsStsRegion", "aws.sts.region"},
    {"awsAddDefaultProviders", "aws.add.default.providers"},
    {"awsDebugCreds", ""},
    {"awsMaxRetries", ""},
    {"awsMaxBackOffTimeMs", ""},
});

/// The other properties after kOauthPrefix, separated by spaces. A name that ends with a dot is a
/// prefix. Those from `clock.` on concern the validation of tokens, which is the broker's.
constexpr std::string_view kOauthNames =
    " assertion.algorithm assertion.claim.aud assertion.claim.exp.seconds assertion.claim.iss"
    " assertion.claim.jti.include assertion.claim.nbf.seconds assertion.claim.sub"
    " assertion.jwt.template.file assertion.private.key.file assertion.private.key.passphrase"
    " assertion.private.key.pem assertion.template.file aws.region client.credentials. config env."
    " extensions grant.type header.urlencode jwt. metadata. method retry.backoff.max.ms"
    " retry.backoff.ms token.command token.command.timeout.ms clock. expected. jwks."
    " scope.claim.name sub. allow. ";

Result<void> check_oauth_names(const Settings& settings) {
  const auto listed = [](std::string_view n) {
    return kOauthNames.find(fmt::format(" {} ", n)) != std::string_view::npos ||
           (!n.empty() &&
            std::ranges::count(kJaasOauthOptions, n, [](const auto& o) { return o.second; }) > 0);
  };
  for (const auto& [name, value] : settings.properties) {
    if (!name.starts_with(kOauthPrefix)) continue;
    const std::string rest = name.substr(kOauthPrefix.size());
    if (!listed(rest) && !listed(rest.substr(0, rest.find('.') + 1)) &&
        !listed(rest.substr(0, rest.rfind("client."))))
      return bad_property(name, fmt::format("unknown property {}", name),
                          {"see spool-properties(5)"});
  }
  return {};
}

std::string property_of(const Settings& settings, std::string_view name) {
  const std::string* const value = settings.find(name);
  return value == nullptr ? std::string() : *value;
}

std::string oauth_property(const Settings& settings, std::string_view name) {
  return property_of(settings, fmt::format("{}{}", kOauthPrefix, name));
}

/// As in Java, a property takes precedence over an option of the login module.
void set_oauth_default(Settings& settings, std::string_view name, const std::string& value) {
  if (!value.empty() && oauth_property(settings, name).empty())
    settings.set(fmt::format("{}{}", kOauthPrefix, name), value);
}

/// Takes the options for the issuer's truststore out of `jaas`. `prefix` is Strimzi's, or empty.
Result<void> translate_truststore(JaasEntry& jaas, std::string_view prefix, Settings& settings) {
  const auto take = [&](std::string_view name) {
    const auto option = jaas.options.extract(fmt::format("{}ssl.truststore.{}", prefix, name));
    return option.empty() ? std::string() : option.mapped();
  };
  take("type");  // recognized by content
  const std::string path = take("location");
  const std::string password = take("password");
  std::string pem = take("certificates");
  if (!property_of(settings, "https.ca.location").empty() ||
      !property_of(settings, "https.ca.pem").empty())
    return {};
  if (pem.empty() && !path.empty()) {
    const auto store = load_keystore(path, password);
    if (!store)
      return bad_property(
          "sasl.jaas.config",
          fmt::format("the option {}ssl.truststore.location of sasl.jaas.config: {}", prefix,
                      store.error().summary()),
          store.error().hints);
    pem = store->certificates;
  }
  if (!pem.empty()) settings.set("https.ca.pem", pem);
  return {};
}

/// An item of sasl.oauthbearer.extensions, or nothing if `option` is not an extension.
std::string jaas_extension(std::string_view option, const std::string& value) {
  for (const std::string_view prefix : {"extension_", "oauth.sasl.extension."}) {
    if (!option.starts_with(prefix)) continue;
    std::string item;
    for (const char c : fmt::format("{}={}", option.substr(prefix.size()), value)) {
      if (c == ',' || c == '\\') item += '\\';
      item += c;
    }
    return item + ',';
  }
  return {};
}

Result<void> translate_jaas_options(JaasEntry jaas, Settings& settings) {
  for (const std::string_view prefix : {"", "oauth."})
    TRY(translate_truststore(jaas, prefix, settings));
  // In Strimzi, a token file takes precedence over the issuer.
  if (const auto file = jaas.options.find("oauth.access.token.location");
      file != jaas.options.end() && oauth_property(settings, "token.command").empty())
    set_oauth_default(settings, "token.endpoint.url", "file:" + percent_encode(file->second));
  std::string extensions;
  for (const auto& [option, value] : jaas.options) {
    const auto* const known =
        std::ranges::find(kJaasOauthOptions, option, [](const auto& o) { return o.first; });
    if (const std::string item = jaas_extension(option, value); !item.empty()) {
      extensions += item;
    } else if (known == kJaasOauthOptions.end()) {
      const std::string_view advice = option.starts_with("aws")
                                          ? "use a profile with credential_process"
                                          : "use sasl.oauthbearer.token.command";
      return bad_property(
          "sasl.jaas.config",
          fmt::format("the option {} of sasl.jaas.config is not supported: {}", option, advice));
    } else if (!known->second.empty()) {
      set_oauth_default(settings, known->second, value);
    }
  }
  set_oauth_default(settings, "extensions", extensions);
  return {};
}

/// Takes an item off a list in which, as in librdkafka, a backslash escapes a comma or itself.
std::string take_extension(std::string_view& list) {
  std::string item;
  for (; !list.empty() && list[0] != ','; list.remove_prefix(1)) {
    if (list.starts_with("\\,") || list.starts_with("\\\\")) list.remove_prefix(1);
    item += list[0];
  }
  list.remove_prefix(std::min(list.find_first_not_of(", \t"), list.size()));
  return item;
}

/// RFC 7628 has letters in a name, and printable ASCII in a value.
Result<std::string> read_extensions(std::string_view list) {
  std::string out;
  while (!list.empty()) {
    const std::string item = take_extension(list);
    const std::size_t equals = item.find('=');
    const std::string name = lower(item.substr(0, equals));
    if (equals == std::string::npos || name.empty() || name == "auth" ||
        !std::ranges::all_of(name, [](char c) { return c >= 'a' && c <= 'z'; }) ||
        !std::ranges::all_of(item, [](char c) { return c >= ' ' && c <= '~'; }))
      return bad_property(
          "sasl.oauthbearer.extensions",
          "sasl.oauthbearer.extensions must be NAME=VALUE,... with only letters in each name");
    out += item + '\x01';
  }
  return out;
}

/// Whether the token comes from a cloud's metadata service, which only librdkafka can ask.
bool uses_metadata_service(const Settings& settings) {
  const std::string type = oauth_property(settings, "metadata.authentication.type");
  return !type.empty() && type != "none";
}

bool uses_issuer(const Settings& settings) {
  return lower(oauth_property(settings, "method")) == "oidc" && !uses_metadata_service(settings);
}

/// Leaves `out` as it is if the property is not set.
Result<void> read_oauth_number(const Settings& settings, std::string_view name, std::int32_t least,
                               std::int64_t& out) {
  const std::string text = oauth_property(settings, name);
  if (text.empty()) return {};
  std::int32_t n = 0;
  if (!number(text, n) || n < least) {
    const std::string full = fmt::format("{}{}", kOauthPrefix, name);
    return bad_property(full, fmt::format("{} must be a number of at least {}", full, least));
  }
  out = n;
  return {};
}

Result<bool> read_oauth_flag(const Settings& settings, std::string_view name) {
  const std::string text = lower(oauth_property(settings, name));
  if (text == "true" || text == "t" || text == "1") return true;
  if (text.empty() || is_false(text)) return false;
  const std::string full = fmt::format("{}{}", kOauthPrefix, name);
  return bad_property(full, full + " must be true or false");
}

Result<void> read_msk(const Settings& settings, net::MskLogin& out) {
  const auto get = [&](const std::string& name) { return oauth_property(settings, "aws." + name); };
  out.broker_host = settings.servers.substr(0, settings.servers.find_first_of(":,"));
  out.region = get("region");
  out.profile = get("profile");
  out.role = {
      get("role.arn"),
      get("role.session.name"),
      get("role.external.id"),
      get("sts.region"),
      {get("role.access.key.id"), get("role.secret.access.key"), get("role.session.token")}};
  TRY_ASSIGN(out.fall_back, read_oauth_flag(settings, "aws.add.default.providers"));
  const net::AwsCredentials& keys = out.role.keys;
  if (out.role.arn.empty() && out.role != net::AwsRole())
    return bad_property("sasl.jaas.config", "the awsRole options and awsStsRegion need awsRoleArn");
  if (keys != net::AwsCredentials() &&
      (keys.access_key_id.empty() || keys.secret_access_key.empty()))
    return bad_property("sasl.jaas.config",
                        "set both awsRoleAccessKeyId and awsRoleSecretAccessKey");
  if (is_false(get("add.default.providers")) && out.profile.empty() && out.role.arn.empty())
    return bad_property("sasl.jaas.config",
                        "awsAddDefaultProviders=false needs awsProfileName or awsRoleArn");
  // A role's trust policy may require the name that AWS's library uses.
  if (out.role.session_name.empty()) out.role.session_name = "aws-msk-iam-auth";
  return {};
}

Result<void> read_assertion(const Settings& settings, client::JwtAssertion& out) {
  const auto get = [&](const std::string& name) {
    return oauth_property(settings, "assertion." + name);
  };
  out.file = get("file");
  out.key_file = get("private.key.file");
  out.key_pem = get("private.key.pem");
  out.passphrase = get("private.key.passphrase");
  const std::string algorithm = lower(get("algorithm"));
  out.es256 = algorithm == "es256";
  if (!algorithm.empty() && !out.es256 && algorithm != "rs256")
    return bad_property("sasl.oauthbearer.assertion.algorithm",
                        "sasl.oauthbearer.assertion.algorithm must be RS256 or ES256");
  out.template_file = get(get("template.file").empty() ? "jwt.template.file" : "template.file");
  for (const std::string claim : {"aud", "iss", "sub"})
    if (const std::string value = get("claim." + claim); !value.empty()) out.claims[claim] = value;
  TRY(read_oauth_number(settings, "assertion.claim.exp.seconds", 1, out.expires_s));
  TRY(read_oauth_number(settings, "assertion.claim.nbf.seconds", 0, out.not_before_s));
  TRY_ASSIGN(out.unique_id, read_oauth_flag(settings, "assertion.claim.jti.include"));
  if (!out.file.empty() || !out.key_file.empty() || !out.key_pem.empty()) return {};
  return bad_property("sasl.oauthbearer.grant.type",
                      "a JWT assertion needs sasl.oauthbearer.assertion.private.key.file or "
                      "sasl.oauthbearer.assertion.file");
}

Result<void> read_grant(const Settings& settings, client::TokenSource& source) {
  using Use = client::TokenSource::AssertionUse;
  const std::string grant = oauth_property(settings, "grant.type");
  if (grant == client::kJwtBearerGrant)
    source.assertion_use = Use::kGrant;
  else if (!grant.empty() && grant != "client_credentials")
    return bad_property("sasl.oauthbearer.grant.type",
                        fmt::format("sasl.oauthbearer.grant.type must be client_credentials or {}",
                                    client::kJwtBearerGrant));
  else if (std::ranges::any_of(settings.properties, [](const auto& p) {
             return p.first.starts_with("sasl.oauthbearer.assertion.") && !p.second.empty();
           }))
    source.assertion_use = Use::kClient;
  if (source.assertion_use != Use::kNone) return read_assertion(settings, source.assertion);
  if (!source.client_id.empty() && !source.client_secret.empty()) return {};
  return bad_property("sasl.jaas.config", "the OAuth client id or secret is missing",
                      {R"(put clientId="..." clientSecret="..." in sasl.jaas.config)",
                       "or set sasl.oauthbearer.client.id and sasl.oauthbearer.client.secret"});
}

Result<void> read_issuer_ca(const Settings& settings, client::TokenSource& source) {
  const std::string location = property_of(settings, "https.ca.location");
  const std::string pem = property_of(settings, "https.ca.pem");
  if (location != "probe") source.ca_location = location;
  if (pem.empty()) return {};
  if (!location.empty())
    return bad_property("https.ca.pem", "https.ca.pem cannot be combined with https.ca.location");
  source.ca_pem = pem_blocks(pem, "CERTIFICATE");
  if (!source.ca_pem.empty()) return {};
  return bad_property("https.ca.pem", "the issuer's CA has no complete PEM CERTIFICATE");
}

Result<void> read_issuer(const Settings& settings, client::TokenSource& source) {
  source.place = oauth_property(settings, "token.endpoint.url");
  if (source.place.starts_with("file:")) {
    source.kind = client::TokenSource::Kind::kFile;
    source.place = percent_decode(source.place.substr(source.place.find(':') + 1));
    return {};
  }
  source.client_id = oauth_property(settings, "client.id");
  source.client_secret = oauth_property(settings, "client.secret");
  source.scope = oauth_property(settings, "scope");
  source.audience = oauth_property(settings, "audience");
  TRY(read_issuer_ca(settings, source));
  TRY(read_oauth_number(settings, "retry.backoff.ms", 0, source.backoff_ms));
  TRY(read_oauth_number(settings, "retry.backoff.max.ms", 0, source.retry_ms));
  if (!source.place.starts_with("https://") && !source.place.starts_with("http://"))
    return bad_property(
        "sasl.oauthbearer.token.endpoint.url",
        "sasl.oauthbearer.token.endpoint.url must be the issuer's http or https URL");
  TRY(read_grant(settings, source));
  if (lower(oauth_property(settings, "header.urlencode")) != "true") return {};
  source.client_id = percent_encode(source.client_id);
  source.client_secret = percent_encode(source.client_secret);
  return {};
}

}  // namespace

Result<void> translate_oauth(Settings& settings) {
  const std::string mechanism = property_of(settings, "sasl.mechanism");
  const bool command = !oauth_property(settings, "token.command").empty();
  const bool sasl = lower(property_of(settings, "security.protocol")).starts_with("sasl");
  if (command && (!sasl || mechanism != "OAUTHBEARER"))
    return bad_property("sasl.oauthbearer.token.command",
                        "sasl.oauthbearer.token.command requires security.protocol=SASL_SSL or "
                        "SASL_PLAINTEXT, and sasl.mechanism=OAUTHBEARER");
  if (!oauth_property(settings, "client.secret").empty() && lower(mechanism) == "oauthbearer" &&
      (!sasl || mechanism != "OAUTHBEARER"))
    return bad_property("sasl.mechanism",
                        "an OIDC login requires security.protocol=SASL_SSL or SASL_PLAINTEXT, and "
                        "sasl.mechanism=OAUTHBEARER in capitals");
  if (!sasl || (mechanism != "OAUTHBEARER" && mechanism != "AWS_MSK_IAM")) return {};
  const JaasEntry jaas = parse_jaas(property_of(settings, "sasl.jaas.config"));
  const std::string classes = property_of(settings, "sasl.login.callback.handler.class") +
                              property_of(settings, "sasl.client.callback.handler.class");
  // MSK's IAM listeners take the same signature by either mechanism.
  if (mechanism == "AWS_MSK_IAM" || classes.find(".iam.IAM") != std::string::npos) {
    settings.set("sasl.mechanism", "OAUTHBEARER");
    set_oauth_default(settings, "method", "aws_msk_iam");
  }
  for (const std::string name : {"client.id", "client.secret"})
    set_oauth_default(settings, name, oauth_property(settings, "client.credentials." + name));
  if (oauth_property(settings, "jwt.retriever.class").ends_with(".JwtBearerJwtRetriever"))
    set_oauth_default(settings, "grant.type", std::string(client::kJwtBearerGrant));
  // A file for librdkafka may also have a login for Java, which it has never needed.
  const bool for_librdkafka = !oauth_property(settings, "config").empty() ||
                              (lower(oauth_property(settings, "method")) == "oidc" &&
                               !oauth_property(settings, "client.secret").empty());
  if (const auto done = translate_jaas_options(jaas, settings);
      !done && !for_librdkafka && !command)
    return done;
  if (!oauth_property(settings, "token.endpoint.url").empty() &&
      oauth_property(settings, "config").empty())
    set_oauth_default(settings, "method", "oidc");
  if (uses_issuer(settings))
    for (const std::string name : {"retry.backoff.ms", "retry.backoff.max.ms"}) {
      const std::string java_name = "sasl.login." + name;
      set_oauth_default(settings, name, property_of(settings, java_name));
      std::erase_if(settings.properties, [&](const auto& p) { return p.first == java_name; });
    }
  TRY_ASSIGN(const auto login, read_token_login(settings));
  if (login) {
    TRY(check_oauth_names(settings));
    // An unusable key is a usage error now, rather than an outage later.
    if (const client::JwtAssertion& assertion = login->source.assertion;
        !assertion.key_file.empty() || !assertion.key_pem.empty())
      TRY(assertion.token());
    return {};
  }
  if (uses_metadata_service(settings) || !oauth_property(settings, "config").empty()) return {};
  if (const std::string method = lower(oauth_property(settings, "method"));
      !method.empty() && method != "default" && method != "oidc")
    return bad_property("sasl.oauthbearer.method",
                        "property sasl.oauthbearer.method must be default, oidc or aws_msk_iam");
  return bad_property(
      "sasl.mechanism",
      "sasl.mechanism=OAUTHBEARER has no source of tokens, and spool cannot run Java's login "
      "classes",
      {"set sasl.oauthbearer.token.endpoint.url or sasl.oauthbearer.token.command"});
}

Result<std::optional<client::TokenLogin>> read_token_login(const Settings& settings) {
  using Kind = client::TokenSource::Kind;
  client::TokenLogin login;
  client::TokenSource& source = login.source;
  const std::string method = lower(oauth_property(settings, "method"));
  if (const std::string command = oauth_property(settings, "token.command"); !command.empty()) {
    if (method == "oidc" || method == "aws_msk_iam")
      return bad_property(
          "sasl.oauthbearer.token.command",
          "sasl.oauthbearer.token.command cannot be combined with an OIDC or MSK login");
    source.kind = Kind::kCommand;
    source.place = command;
    for (const auto& [name, value] : settings.properties)
      if (name.starts_with(kTokenCommandVariable))
        source.variables[name.substr(kTokenCommandVariable.size())] = value;
    source.timeout_ms = kTokenCommandMs;
    TRY(read_oauth_number(settings, "token.command.timeout.ms", 1, source.timeout_ms));
  } else if (method == "aws_msk_iam") {
    source.kind = Kind::kMsk;
    TRY(read_msk(settings, source.msk));
  } else if (uses_issuer(settings)) {
    TRY(read_issuer(settings, source));
  } else {
    return std::optional<client::TokenLogin>();
  }
  TRY_ASSIGN(login.extensions, read_extensions(oauth_property(settings, "extensions")));
  return std::optional(std::move(login));
}

}  // namespace spool::remote

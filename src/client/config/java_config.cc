#include "client/config/java_config.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/keystore_formats.h"
#include "base/properties.h"
#include "base/text_file.h"
#include "client/config/kerberos_config.h"
#include "client/config/oauth_config.h"
#include "client/config/property_roles.h"
#include "io/posix_fs.h"

namespace spool::remote {
namespace {

constexpr std::size_t kKeystoreBytesMax = std::size_t{4} << 20;

/// Separated by spaces. A name that ends with a dot is a prefix.
constexpr std::string_view kJavaOnly =
    " application.id auto.include.jmx.reporter auto.register.schemas avro. basic.auth. bearer.auth."
    " buffer.memory compression.gzip.level compression.lz4.level compression.zstd.level"
    " config.providers config.providers. confluent. default.api.timeout.ms deserializer.encoding"
    " exclude.internal.topics interceptor.classes internal.leave.group.on.close json. key."
    " latest.compatibility.strict max.block.ms max.poll.records metadata.max.idle.ms"
    " metric.reporters metrics. normalize.schemas partitioner. receive.buffer.bytes"
    " sasl.client.callback.handler.class sasl.oauthbearer.client.credentials."
    " sasl.oauthbearer.jwt. sasl.kerberos.ticket. sasl.login. schema.registry."
    " security.providers send.buffer.bytes serializer.encoding specific."
    " socket.connection.setup.timeout.max.ms ssl.enabled.protocols ssl.engine.factory.class"
    " ssl.keymanager.algorithm ssl.keystore.type ssl.protocol ssl.provider ssl.truststore.password"
    " ssl.secure.random.implementation ssl.trustmanager.algorithm ssl.truststore.type"
    " use.latest.version value. share. transaction.two.phase.commit.enable"
    " internal.throw.on.fetch.stable.offset.unsupported bootstrap.resolve.timeout.ms"
    " metadata.cluster.check.enable bootstrap.controllers ";

/// Java has defaults for these, which librdkafka may not know.
constexpr auto kJavaOauthPrefixes = std::to_array<std::string_view>(
    {"sasl.oauthbearer.assertion.", "sasl.oauthbearer.clock.", "sasl.oauthbearer.expected.",
     "sasl.oauthbearer.header.", "sasl.oauthbearer.jwks.", "sasl.oauthbearer.scope.",
     "sasl.oauthbearer.sub.", "sasl.oauthbearer.allow."});
/// A limit that is lowered to this much, in bytes or milliseconds, is still as good as none.
constexpr std::int64_t kNearlyUnlimited = 1'000'000;

using NamePair = std::pair<std::string_view, std::string_view>;
constexpr auto kJavaNames = std::to_array<NamePair>({
    {"fetch.max.wait.ms", "fetch.wait.max.ms"},
    {"max.request.size", "message.max.bytes"},
    {"partitioner.class", "partitioner"},
    {"ssl.keystore.certificate.chain", "ssl.certificate.pem"},
    {"ssl.keystore.key", "ssl.key.pem"},
    {"ssl.truststore.certificates", "ssl.ca.pem"},
    {"ssl.truststore.location", "ssl.ca.pem"},
});
constexpr auto kPartitionerNames = std::to_array<NamePair>({
    {"consistent", "crc32"},
    {"consistent_random", "crc32"},
    {"murmur2_random", "murmur2"},
    {"org.apache.kafka.clients.producer.internals.DefaultPartitioner", "murmur2"},
    {"org.apache.kafka.clients.producer.RoundRobinPartitioner", "rr"},
    {"org.apache.kafka.clients.producer.UniformStickyPartitioner", "sticky"},
});
constexpr auto kAssignorNames = std::to_array<NamePair>({
    {".RangeAssignor", "range"},
    {".RoundRobinAssignor", "roundrobin"},
    {".CooperativeStickyAssignor", "cooperative-sticky"},
});

std::string_view renamed(const auto& table, std::string_view name) {
  const auto at = std::ranges::find(table, name, &NamePair::first);
  return at == table.end() ? name : at->second;
}

bool includes_text(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

Unexpected unusable_store(const std::string& path, std::string_view why, Hints hints = {}) {
  return fail(Errc::kUsage, fmt::format("cannot use '{}': {}", path, why), std::move(hints));
}

Result<net::Keystore> parse_store(const std::string& path, std::string_view bytes,
                                  const std::string& password) {
  auto store = net::read_keystore(bytes, password);
  if (!store) return unusable_store(path, store.error().summary(), store.error().hints);
  if (store->certificates.empty()) return unusable_store(path, "it contains no certificate");
  return store;
}

class Translator {
 public:
  explicit Translator(const Settings& given) : given_(given) {}

  Result<Translation> run(std::string_view prefix) {
    out_.settings.servers = given_.servers;
    if (sasl_) TRY(check_login());
    for (const auto& [name, value] : given_.properties)
      if (const auto done = translate(name, value); !done)
        return bad_property(name,
                            fmt::format("property {}{}: {}", prefix, name, done.error().summary()),
                            done.error().hints);
    warn_of_unused_mistakes();
    out_.settings.origins = std::move(origins_);
    return std::move(out_);
  }

 private:
  std::string get(std::string_view name) const {
    const std::string* const value = given_.find(name);
    return value == nullptr ? std::string() : *value;
  }

  /// A certificate or key replaces an earlier one, whether each is inline or in a file.
  void set(const std::string& name, std::string value) {
    for (const std::string kind : {"ssl.ca.", "ssl.certificate.", "ssl.key."}) {
      const auto matches = [&](const auto& n) {
        return n == kind + "pem" || n == kind + "location";
      };
      if (matches(name))
        std::erase_if(out_.settings.properties, [&](const auto& p) { return matches(p.first); });
    }
    out_.settings.set(name, std::move(value));
  }

  /// Makes an error about `target` name the property that the user wrote, and its place.
  void note_origin(const std::string& name, const std::string& target) {
    if (name == target) return;
    std::erase_if(origins_, [&](const auto& origin) { return origin.first == target; });
    origins_.emplace_back(target, given_.locate(*bad_property(name, name + ": ").error()).context);
  }

  /// Replaces a number that only Java allows with the nearest one that both clients take.
  std::string fit_number(const std::string& name, const std::string& target,
                         const std::string& value) {
    std::int64_t given = 0;
    const auto nearest = number(value, given) ? nearest_to_java_value(target, given) : std::nullopt;
    if (!nearest) return value;
    if (*nearest > 1 && *nearest < kNearlyUnlimited)
      out_.warnings.push_back(fmt::format(
          "property {}={} counts as {}, the nearest supported value", name, value, *nearest));
    return std::to_string(*nearest);
  }

  /// An invalid level is an error only for the chosen codec. A later compression.level wins.
  void set_level(const std::string& name, const std::string& value) {
    if (name == "compression.level") {
      std::erase_if(out_.settings.properties,
                    [](const auto& p) { return is_codec_level(p.first); });
      set(name, value);
    } else if (!expected_values(name, value)) {
      set(name, value);
    } else if (name == fmt::format("compression.{}.level", get("compression.type"))) {
      note_origin(name, "compression.level");
      set("compression.level", value);
    } else {
      out_.warnings.push_back(*invalid_value_warning(name, value));
    }
  }

  /// These do not stop a command that has no use for them.
  void warn_of_unused_mistakes() {
    const Settings& settings = out_.settings;
    const bool certificate = settings.find("ssl.certificate.location") != nullptr ||
                             settings.find("ssl.certificate.pem") != nullptr;
    for (const auto& [name, value] : settings.properties) {
      if (const auto warning = invalid_value_warning(name, value);
          warning && property_use(name, value).role == PropertyRole::kGroup)
        out_.warnings.push_back(*warning);
      if (tls_ && !certificate && !value.empty() &&
          (name == "ssl.key.location" || name == "ssl.key.pem"))
        out_.warnings.push_back(
            fmt::format("property {} has no effect without a client certificate", name));
    }
    if (const std::string versions = get("ssl.enabled.protocols");
        tls_ && !versions.empty() && !includes_text(versions, "TLSv1.2") &&
        !includes_text(versions, "TLSv1.3"))
      out_.warnings.emplace_back(
          "ignoring property ssl.enabled.protocols: it names neither TLSv1.2 nor TLSv1.3");
  }

  bool is_unused_oauth_property(std::string_view name) const {
    return !(sasl_ && get("sasl.mechanism") == "OAUTHBEARER") &&
           std::ranges::any_of(kJavaOauthPrefixes,
                               [&](auto prefix) { return name.starts_with(prefix); });
  }

  Result<void> check_login() {
    const std::string mechanism = get("sasl.mechanism");
    const JaasEntry jaas = parse_jaas(get("sasl.jaas.config"));
    if (jaas.options.contains("tokenauth") && lower(jaas.options.at("tokenauth")) == "true")
      return bad_property("sasl.jaas.config",
                          "delegation tokens (tokenauth in sasl.jaas.config) are not supported",
                          {"use a SCRAM user's name and password"});
    if ((mechanism == "PLAIN" || mechanism.starts_with("SCRAM-")) &&
        (given_.find("sasl.username") == nullptr || given_.find("sasl.password") == nullptr))
      return bad_property("sasl.jaas.config", "the SASL user name or password is missing",
                          {R"(put username="..." password="..." in sasl.jaas.config)",
                           "or set sasl.username and sasl.password"});
    if (uses_kerberos(given_) && !jaas.module.empty())
      set("sasl.jaas.config", get("sasl.jaas.config"));  // for read_kerberos()
    else if (jaas.module == "Krb5LoginModule")
      out_.warnings.emplace_back("ignoring Krb5LoginModule: sasl.mechanism is not GSSAPI");
    return {};
  }

  Result<void> load_store(const std::string& path, bool trust) {
    const std::string_view password = trust ? "ssl.truststore.password" : "ssl.keystore.password";
    TRY_ASSIGN(const std::string bytes, read_file(posix_fs(), path, kKeystoreBytesMax));
    auto loaded = parse_store(path, bytes, get(password));
    if (!loaded && loaded.error().code == Errc::kUsage)
      loaded.error().hints.push_back(fmt::format("check the file and {}", password));
    TRY_ASSIGN(net::Keystore store, std::move(loaded));
    if (!trust && store.has_jks_key) {
      const std::string key_password = get("ssl.key.password");
      auto entry = net::read_jks_key(bytes, key_password.empty() ? get(password) : key_password);
      if (!entry) return unusable_store(path, entry.error().summary(), entry.error().hints);
      store = std::move(*entry);
    }
    if (!trust && store.key.empty())
      return unusable_store(path, "a keystore needs a private key and its certificate");
    set(trust ? "ssl.ca.pem" : "ssl.certificate.pem", store.certificates);
    if (!trust) set("ssl.key.pem", store.key);
    return {};
  }

  /// Keeps the assignor that is listed first: librdkafka cannot mix eager and cooperative ones.
  void set_assignor(const std::string& name, const std::string& classes) {
    const auto first =
        std::ranges::min(kAssignorNames, {}, [&](const auto& a) { return classes.find(a.first); });
    if (includes_text(classes, first.first)) return set(name, std::string(first.second));
    out_.warnings.push_back(
        fmt::format("ignoring property {}: use range, roundrobin or cooperative-sticky", name));
  }

  Result<void> translate(const std::string& name, const std::string& value) {
    const std::string target(renamed(kJavaNames, name));
    const bool store = name == "ssl.truststore.location" || name == "ssl.keystore.location";
    if (name == "sasl.jaas.config" || name == "ssl.keystore.password" ||
        name == "ssl.truststore.password" || (value.empty() && (store || target != name)))
      return {};
    if (name == "bootstrap.controllers" && !value.empty())
      return fail(Errc::kUsage, "spool connects only to brokers", {"use bootstrap.servers"});
    note_origin(name, target);
    if (store) return tls_ ? load_store(value, target != name) : Result<void>();
    if (target.ends_with(".pem") && tls_ && !value.empty()) {
      const std::string_view label = target.ends_with(".key.pem") ? "PRIVATE KEY" : "CERTIFICATE";
      std::string pem = pem_blocks(value, label);
      if (pem.empty()) return fail(Errc::kUsage, fmt::format("found no complete PEM {}", label));
      set(target, std::move(pem));
    } else if (name == "ssl.endpoint.identification.algorithm") {
      set(name, value.empty() ? "none" : value);
    } else if (name == "ssl.enabled.protocols" && tls_ && value == "TLSv1.3") {
      set(name, value);
    } else if (name == "partitioner.ignore.keys" && lower(value) == "true") {
      if (get("partitioner.class").empty()) set("partitioner", "sticky");
    } else if (name == "compression.level" || is_codec_level(name)) {
      set_level(name, value);
    } else if (name == "partition.assignment.strategy" && includes_text(value, ".")) {
      set_assignor(name, value);
    } else if ((target == name && is_java_property(name)) || is_unused_oauth_property(name) ||
               (name == "client.dns.lookup" && value == "use_all_dns_ips")) {
      out_.skipped += (out_.skipped.empty() ? "" : ", ") + name;
    } else {
      set(target, fit_number(name, target, value));
    }
    return {};
  }

  const Settings& given_;
  const bool tls_ = lower(get("security.protocol")).ends_with("ssl");
  const bool sasl_ = lower(get("security.protocol")).starts_with("sasl");
  Properties origins_ = given_.origins;
  Translation out_;
};

}  // namespace

bool is_java_property(std::string_view name) {
  const auto listed = [](std::string_view n) {
    return includes_text(kJavaOnly, fmt::format(" {} ", n));
  };
  for (std::size_t dot = name.find('.'); dot < kJavaOnly.size(); dot = name.find('.', dot + 1))
    if (listed(name.substr(0, dot + 1))) return true;
  return listed(name) || renamed(kJavaNames, name) != name;
}

std::vector<std::string_view> java_property_names() {
  std::vector<std::string_view> out;
  for (std::string_view rest = kJavaOnly.substr(1); !rest.empty();)
    if (const std::string_view name = take_field(rest); !name.empty() && !name.ends_with('.'))
      out.push_back(name);
  for (const NamePair& names : kJavaNames)
    out.push_back(names.first);
  out.emplace_back("sasl.jaas.config");
  return out;
}

Result<net::Keystore> load_keystore(const std::string& path, const std::string& password) {
  TRY_ASSIGN(const std::string bytes, read_file(posix_fs(), path, kKeystoreBytesMax));
  return parse_store(path, bytes, password);
}

Result<Translation> translate_java_config(const Settings& given, std::string_view prefix) {
  Settings settings = given;
  TRY(translate_oauth(settings));
  return Translator(settings).run(prefix);
}

std::optional<PartitionerKind> configured_partitioner(const Settings& settings) {
  const std::string* const name = settings.find("partitioner");
  return name == nullptr ? std::nullopt : partitioner_from_name(renamed(kPartitionerNames, *name));
}

}  // namespace spool::remote

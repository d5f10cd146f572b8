#include "security/server_properties.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/keystore_formats.h"
#include "base/properties.h"
#include "security/config_defs.h"

namespace spool::security {

namespace {

/// Longer logins would overflow the clock.
constexpr std::int64_t kReauthMsMax = std::int64_t{100} * 365 * 24 * 3'600'000;

Unexpected bad_property(const Property& property, std::string_view why) {
  return fail(Errc::kUsage,
              fmt::format("{}broker config '{}': {}", property.where, property.name, why));
}

/// The name of a config for one listener.
std::string listener_config_name(std::string_view listener, std::string_view rest) {
  std::string out = fmt::format("listener.name.{}.{}", listener, rest);
  for (char& c : out)
    c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return out;
}

/// Errors quote nothing of the entry: any word of a malformed one may be a password.
Result<void> read_login_module(const Property& jaas, bool plain, ListenerConfig& listener) {
  const std::string_view module = plain ? "org.apache.kafka.common.security.plain.PlainLoginModule"
                                        : "org.apache.kafka.common.security.scram.ScramLoginModule";
  const JaasEntry entry = parse_jaas(jaas.value);
  if (!module.ends_with(fmt::format(".{}", entry.module)) ||
      jaas.value.find(module) == std::string::npos)
    return bad_property(jaas, fmt::format("the login module must be {}", module));
  if (!entry.well_formed || jaas.value.find(';') == std::string::npos)
    return bad_property(jaas,
                        R"(expected one entry in the form MODULE required NAME="VALUE" ...;)");
  constexpr std::string_view kUserOption = "user_";
  for (const auto& [option, value] : entry.options) {
    if (plain && option.starts_with(kUserOption)) {
      if (option == kUserOption || value.empty())
        return bad_property(jaas, "a user name or password is empty");
      listener.plain_users[option.substr(kUserOption.size())] = value;
    } else if (option != "username" && option != "password" && option != "serviceName") {
      // Kafka's brokers log in to each other with those three.
      return bad_property(jaas,
                          plain ? R"(unsupported option; write users as user_NAME="PASSWORD")"
                                : "unsupported option; add SCRAM users with 'spool serve users'");
    }
  }
  return {};
}

class SecurityReader {
 public:
  explicit SecurityReader(const ListenerFlags& flags) : flags_(flags) {}

  [[nodiscard]] ServerSecurity read(const std::vector<Property>& properties) {
    for (const Property& property : properties)
      passes(add(property));
    for (const std::string_view name : split_config(text("controller.listener.names")))
      controllers_.insert(upper_case(name));
    passes(read_authorizer());
    read_peer_protocols();
    if (!passes(read_listeners())) return std::move(out_);
    bool secured = true;
    for (ListenerConfig& listener : out_.listeners)
      secured = passes(secure(listener)) && secured;
    passes(read_advertised());
    for (const auto& [key, property] : set_)
      if (secured && !used_.contains(property)) passes(check_unused(key, property));
    describe();
    return std::move(out_);
  }

 private:
  using Key =
      std::tuple<std::string_view, std::string, std::string>;  ///< name, listener, mechanism

  bool passes(const Result<void>& step) {
    if (!step) out_.errors.push_back(step.error());
    return step.has_value();
  }

  [[nodiscard]] Result<void> add(const Property& property) {
    const ConfigName name = parse_config_name(property.name);
    if (const auto valid = validate_config(*name.def, property.value); !valid)
      return bad_property(property, valid.error().message());
    if (name.def->name == "sasl.jaas.config" && name.mechanism.empty())
      return bad_property(property, "use listener.name.LISTENER.MECHANISM.sasl.jaas.config");
    set_[{name.def->name, name.listener, name.mechanism}] = &property;
    if (property.name != "listener.security.protocol.map") return {};
    used_.insert(&property);
    for (const std::string_view entry : split_config(property.value)) {
      const auto parts = split_config(entry, ':');
      // A malformed entry is reported if a listener needs it.
      if (!parts.empty())
        protocols_[upper_case(parts[0])] = upper_case(parts.size() == 2 ? parts[1] : entry);
    }
    return {};
  }

  /// Exactly this config; nullptr if it is not set.
  [[nodiscard]] const Property* peek(const Key& key) const {
    const auto at = set_.find(key);
    return at == set_.end() ? nullptr : at->second;
  }
  /// The most specific setting, which counts as used from now on.
  const Property* find(std::string_view name, const std::string& listener = {},
                       const std::string& mechanism = {}) {
    for (const Key& key :
         {Key{name, listener, mechanism}, Key{name, listener, ""}, Key{name, "", ""}})
      if (const Property* const found = peek(key)) {
        used_.insert(found);
        return found;
      }
    return nullptr;
  }
  std::string_view text(std::string_view name, const std::string& listener = {},
                        const std::string& mechanism = {}) {
    const Property* const found = find(name, listener, mechanism);
    return found != nullptr ? found->value : parse_config_name(name).def->preset;
  }
  std::int64_t number(std::string_view name, const std::string& listener,
                      const std::string& mechanism = {}) {
    return std::stoll(std::string(text(name, listener, mechanism)));
  }
  [[nodiscard]] std::string protocol_of(const std::string& listener) const {
    const auto at = protocols_.find(listener);
    return at == protocols_.end() ? listener : at->second;
  }
  [[nodiscard]] bool asks_for_security(const std::string& listener) const {
    const std::string protocol = protocol_of(listener);
    return protocol == "SSL" || protocol == "SASL_PLAINTEXT" || protocol == "SASL_SSL";
  }
  [[nodiscard]] bool any_secured() const {
    return std::ranges::any_of(out_.listeners, [this](const ListenerConfig& listener) {
      return asks_for_security(listener.name);
    });
  }
  [[nodiscard]] bool has_ssl_controller() const {
    return std::ranges::any_of(controllers_, [this](const std::string& listener) {
      return protocol_of(listener) == "SSL";
    });
  }
  [[nodiscard]] bool several_names() const {
    return std::ranges::any_of(out_.listeners, [this](const ListenerConfig& listener) {
      return listener.name != out_.listeners.front().name;
    });
  }
  [[nodiscard]] const ListenerConfig* named(const std::string& name) const {
    const auto at = std::ranges::find(out_.listeners, name, &ListenerConfig::name);
    return at == out_.listeners.end() ? nullptr : &*at;
  }
  [[nodiscard]] Unexpected lacks(const ListenerConfig& listener, std::string_view what) const {
    const Property* const list = peek({"listeners", "", ""});
    return fail(Errc::kUsage, fmt::format("{}listener {} needs {}",
                                          list != nullptr ? list->where : "", listener.name, what));
  }

  /// Reads NAME://HOST:PORT,... and skips the controller's listeners.
  [[nodiscard]] Result<std::vector<ListenerConfig>> parse_listeners(const Property* list) const {
    std::vector<ListenerConfig> all;
    if (list == nullptr) return all;
    for (const std::string_view entry : split_config(list->value)) {
      const std::size_t sign = entry.find("://");
      if (sign == std::string_view::npos)
        return bad_property(*list, fmt::format("'{}' is not in the form NAME://HOST:PORT", entry));
      const std::string name = upper_case(entry.substr(0, sign));
      if (controllers_.contains(name)) continue;
      if (protocol_of(name) != "PLAINTEXT" && !asks_for_security(name))
        return bad_property(*list, fmt::format("listener.security.protocol.map must map '{}' to "
                                               "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                                               name));
      const std::string_view rest = entry.substr(sign + 3);
      const auto address =
          net::parse_address(fmt::format("{}{}", rest.starts_with(':') ? "0.0.0.0" : "", rest));
      if (!address) return bad_property(*list, address.error().message());
      all.push_back({.name = name, .address = *address});
    }
    return all;
  }

  [[nodiscard]] Result<void> read_listeners() {
    const Property* const list = find("listeners");
    TRY_ASSIGN(out_.listeners, parse_listeners(list));
    std::string name = out_.listeners.empty() ? "PLAINTEXT" : out_.listeners.front().name;
    if (flags_.tls_cert || flags_.sasl) {
      if (!out_.listeners.empty() && (flags_.listen.empty() || any_secured()))
        return bad_property(*list,
                            "cannot be combined with --tls-cert or --sasl, which secure "
                            "the addresses given with --listen");
      name = flags_.tls_cert ? "SSL" : "PLAINTEXT";
      if (flags_.sasl) name = fmt::format("SASL_{}", name);
      protocols_.erase(name);
    }
    if (flags_.listen.empty()) {
      if (out_.listeners.empty())
        out_.listeners.push_back({.name = name, .address = {"127.0.0.1", 9092}});
      return {};
    }
    if (any_secured() && several_names())
      return bad_property(*list,
                          "--listen cannot replace several listeners if one of them uses "
                          "TLS or SASL; change the addresses here");
    out_.listeners.clear();
    for (const net::Address& address : flags_.listen)
      out_.listeners.push_back({.name = name, .address = address});
    return {};
  }

  [[nodiscard]] Result<void> read_advertised() {
    const Property* const list = find("advertised.listeners");
    TRY_ASSIGN(const auto advertised, parse_listeners(list));
    // Where all is PLAINTEXT, the names need not match: --listen gives none.
    std::optional<net::Address> unmatched;
    for (const ListenerConfig& entry : advertised) {
      if (named(entry.name) != nullptr) continue;
      if (any_secured() || asks_for_security(entry.name))
        return bad_property(*list, fmt::format("there is no listener named {}", entry.name));
      if (!unmatched) unmatched = entry.address;
    }
    if (flags_.advertise && flags_.advertise->port != 0 && any_secured() && several_names())
      return fail(Errc::kUsage, "--advertise would send the clients of all listeners to one port",
                  {"use HOST:0, or advertised.listeners"});
    for (ListenerConfig& listener : out_.listeners) {
      const auto own = std::ranges::find(advertised, listener.name, &ListenerConfig::name);
      listener.advertised = own != advertised.end() ? own->address : unmatched;
      if (flags_.advertise) listener.advertised = flags_.advertise;
    }
    return {};
  }

  [[nodiscard]] Result<void> secure(ListenerConfig& listener) {
    if (!asks_for_security(listener.name)) return {};
    const std::string protocol = protocol_of(listener.name);
    if (protocol.starts_with("SASL_")) TRY(read_sasl(listener));
    if (protocol.ends_with("SSL")) TRY(read_tls(listener));
    listener.login_timeout_ms = number("spool.login.timeout.ms", listener.name);
    find("principal.builder.class", listener.name);
    return {};
  }

  [[nodiscard]] Result<void> read_sasl(ListenerConfig& listener) {
    const std::string& name = listener.name;
    std::string enabled = upper_case(text("sasl.enabled.mechanisms", name));
    if (enabled.empty() && flags_.sasl) {
      enabled = parse_config_name("sasl.enabled.mechanisms").def->choices;
      out_.config.configs["sasl.enabled.mechanisms"] = enabled;
    }
    for (const std::string_view entry : split_config(enabled)) {
      const std::string mechanism(entry);
      if (std::ranges::count(listener.mechanisms, mechanism, &MechanismConfig::name) > 0) continue;
      listener.mechanisms.push_back(
          {mechanism,
           std::min(number("connections.max.reauth.ms", name, mechanism), kReauthMsMax)});
      const bool plain = mechanism == "PLAIN";
      if (const Property* const jaas = find("sasl.jaas.config", name, mechanism)) {
        TRY(read_login_module(*jaas, plain, listener));
        if (plain && listener.plain_users.empty())
          out_.warnings.push_back(fmt::format("{}{} lists no users, so every PLAIN login will fail",
                                              jaas->where, jaas->name));
      } else if (plain) {
        if (!flags_.sasl)
          return lacks(listener, listener_config_name(name, "plain.sasl.jaas.config"));
        listener.plain_uses_scram = true;
      }
    }
    if (listener.mechanisms.empty())
      return lacks(listener, "sasl.enabled.mechanisms; Kafka's default, GSSAPI, is not supported");
    listener.failed_authentication_delay_ms =
        number("connection.failed.authentication.delay.ms", name);
    listener.sasl_receive_bytes_max = number("sasl.server.max.receive.size", name);
    return {};
  }

  /// Inline PEM, which must not be set together with the store's file.
  [[nodiscard]] Result<std::string> inline_pem(std::string_view config, const std::string& listener,
                                               std::string_view label, const std::string& file) {
    const Property* const pem = find(config, listener);
    if (pem == nullptr || pem->value.empty()) return std::string();
    if (!file.empty())
      return bad_property(*pem, fmt::format("listener {} also has the file '{}'; set only one of "
                                            "the two",
                                            listener, file));
    std::string blocks = pem_blocks(pem->value, label);
    if (blocks.empty()) return bad_property(*pem, fmt::format("expected a PEM {}", label));
    return blocks;
  }

  [[nodiscard]] Result<void> read_tls(ListenerConfig& listener) {
    const std::string& name = listener.name;
    net::TlsServerOptions& tls = listener.tls.emplace();
    tls.keystore = flags_.tls_cert ? *flags_.tls_cert : text("ssl.keystore.location", name);
    tls.key_file = flags_.tls_key.value_or("");
    tls.truststore =
        flags_.tls_client_ca ? *flags_.tls_client_ca : text("ssl.truststore.location", name);
    tls.keystore_password = text("ssl.keystore.password", name);
    tls.key_password = text("ssl.key.password", name);
    tls.truststore_password = text("ssl.truststore.password", name);
    tls.protocols = text("ssl.enabled.protocols", name);
    tls.ciphers = text("ssl.cipher.suites", name);
    TRY_ASSIGN(tls.certificate_pem,
               inline_pem("ssl.keystore.certificate.chain", name, "CERTIFICATE", tls.keystore));
    TRY_ASSIGN(tls.key_pem, inline_pem("ssl.keystore.key", name, "PRIVATE KEY", tls.keystore));
    TRY_ASSIGN(tls.truststore_pem,
               inline_pem("ssl.truststore.certificates", name, "CERTIFICATE", tls.truststore));
    if (tls.keystore.empty() && (tls.certificate_pem.empty() || tls.key_pem.empty()))
      return lacks(listener,
                   "ssl.keystore.location, or ssl.keystore.key and ssl.keystore.certificate.chain");
    // Every supported value of these is satisfied.
    for (const char* const config : {"ssl.keystore.type", "ssl.truststore.type",
                                     "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm"})
      find(config, name);
    tls.client_auth = client_auth(listener);
    if (tls.client_auth != net::ClientAuth::kNone && tls.truststore.empty() &&
        tls.truststore_pem.empty())
      return lacks(listener, "ssl.truststore.location to verify client certificates");
    if (const Property* const rules = find("ssl.principal.mapping.rules", name)) {
      auto parsed = PrincipalRules::parse(rules->value);
      if (!parsed) return bad_property(*rules, parsed.error().message());
      listener.principal_rules = *std::move(parsed);
    }
    return {};
  }

  [[nodiscard]] net::ClientAuth client_auth(const ListenerConfig& listener) {
    constexpr std::string_view kClientAuth = "ssl.client.auth";
    if (flags_.tls_client_ca) return net::ClientAuth::kRequired;
    // As in Kafka, a SASL_SSL listener takes this config only with its own prefix.
    if (listener.uses_sasl() && peek({kClientAuth, listener.name, ""}) == nullptr) {
      const Property* const general = peek({kClientAuth, "", ""});
      if (general != nullptr && upper_case(general->value) != "NONE")
        out_.warnings.push_back(fmt::format("{}{} does not apply to SASL_SSL listeners; set {}",
                                            general->where, kClientAuth,
                                            listener_config_name(listener.name, kClientAuth)));
      return net::ClientAuth::kNone;
    }
    const std::string value = upper_case(text(kClientAuth, listener.name));
    if (value == "NONE") return net::ClientAuth::kNone;
    return value == "REQUESTED" ? net::ClientAuth::kRequested : net::ClientAuth::kRequired;
  }

  [[nodiscard]] Result<void> read_authorizer() {
    SecurityConfig& config = out_.config;
    const Property* const authorizer = find("authorizer.class.name");
    const bool implied = flags_.sasl || flags_.tls_client_ca;
    if (implied && authorizer != nullptr && authorizer->value.empty())
      return bad_property(*authorizer,
                          "cannot be empty with --sasl or --tls-client-ca, which enforce ACLs");
    config.authorizer = implied || (authorizer != nullptr && !authorizer->value.empty());
    config.authorizer_named = authorizer != nullptr;
    config.allow_everyone_if_no_acl = upper_case(text("allow.everyone.if.no.acl.found")) == "TRUE";
    if (const Property* const users = find("super.users"))
      for (const std::string_view user : split_config(users->value, ';')) {
        if (!user.starts_with("User:") || user.find("User:", 1) != std::string_view::npos)
          return bad_property(*users, fmt::format("'{}' is not in the form User:NAME; separate "
                                                  "principals with semicolons",
                                                  user));
        config.super_users.emplace(user);
      }
    return {};
  }

  void read_peer_protocols() {
    for (const char* const name : {"controller.listener.names", "inter.broker.listener.name",
                                   "security.inter.broker.protocol"})
      if (const Property* const property = peek({name, "", ""}))
        for (const std::string_view listener : split_config(property->value))
          if (asks_for_security(upper_case(listener))) out_.secures_peers = property->where + name;
  }

  /// An unused TLS or SASL config is an error if it suggests that a listener is protected.
  [[nodiscard]] Result<void> check_unused(const Key& key, const Property* property) {
    const auto& [name, prefix, mechanism] = key;
    const bool tls = name.starts_with("ssl.");
    const bool sasl = name.starts_with("sasl.");
    // Every listener without TLS satisfies this value.
    if (name == "ssl.client.auth" && upper_case(property->value) == "NONE" &&
        !flags_.tls_client_ca && (prefix.empty() || named(prefix) != nullptr))
      return {};
    if (prefix.empty()) {
      if ((tls || sasl) && !any_secured() && out_.secures_peers.empty())
        return bad_property(
            *property, "no listener uses TLS or SASL; set listeners, or use --tls-cert or --sasl");
      if (name == "ssl.client.auth" && !flags_.tls_client_ca && !has_ssl_controller())
        return bad_property(
            *property,
            "applies to no listener; a SASL_SSL listener needs listener.name.NAME.ssl.client.auth");
    } else if (!controllers_.contains(prefix)) {
      const ListenerConfig* const listener = named(prefix);
      if (listener == nullptr)
        return bad_property(*property, fmt::format("there is no listener named {}", prefix));
      if ((tls && !listener->tls) || (sasl && !listener->uses_sasl()))
        return bad_property(*property, fmt::format("the protocol of listener {} is {}", prefix,
                                                   listener->protocol()));
    }
    out_.unused.push_back(property->name);
    return {};
  }

  /// The flags are described as the configs that they stand for.
  void describe() {
    auto& configs = out_.config.configs;
    for (const auto& [key, property] : set_) {
      const bool secret = parse_config_name(property->name).def->type == ConfigDef::Type::kPassword;
      configs.emplace(property->name, secret ? "" : property->value);
    }
    const auto append = [](std::string& list, const std::string& name,
                           const net::Address& address) {
      list += fmt::format("{}{}://{}", list.empty() ? "" : ",", name, net::format_address(address));
    };
    configs.erase("listeners");
    configs.erase("advertised.listeners");
    for (const ListenerConfig& listener : out_.listeners) {
      append(configs["listeners"], listener.name, listener.address);
      if (listener.advertised)
        append(configs["advertised.listeners"], listener.name, *listener.advertised);
    }
    if (flags_.tls_cert) configs["ssl.keystore.location"] = *flags_.tls_cert;
    if (flags_.tls_client_ca) {
      configs["ssl.truststore.location"] = *flags_.tls_client_ca;
      configs["ssl.client.auth"] = "required";
    }
  }

  const ListenerFlags& flags_;
  ServerSecurity out_;
  std::map<Key, const Property*> set_;
  std::set<const Property*> used_;
  std::map<std::string, std::string> protocols_;
  std::set<std::string> controllers_;
};

}  // namespace

ServerSecurity read_server_security(const std::vector<Property>& properties,
                                    const ListenerFlags& flags) {
  return SecurityReader(flags).read(properties);
}

}  // namespace spool::security

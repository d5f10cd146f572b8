#include "client/config/settings.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/properties.h"
#include "client/config/credentials.h"
#include "client/config/java_config.h"
#include "net/listener.h"

namespace spool::remote {

namespace {

std::string_view trim(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\f";
  const std::size_t begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kBlanks) - begin + 1);
}

std::optional<std::string_view> section_of(std::string_view line) {
  if (!line.starts_with('[') || !line.ends_with(']')) return std::nullopt;
  return trim(line.substr(1, line.size() - 2));
}

/// A backslash starts an escape in a Java file, but is an ordinary character in a kcat file.
std::optional<std::string> property_value(const PropertyLine& p, bool java_file) {
  if (p.name == "sasl.jaas.config") {
    const JaasEntry entry = parse_jaas(p.value.value_or(""));
    return entry.well_formed && (java_file || !entry.unusual_escape) ? p.value : p.raw;
  }
  if (p.name == "sasl.username" || p.name == "sasl.password") return p.raw;  // unknown to Java
  return java_file || p.name == "bootstrap.servers" || p.name.ends_with(".pem") ? p.value : p.raw;
}

/// librdkafka also accepts these with the prefix `topic.`.
constexpr auto kTopicProperties = std::to_array<std::string_view>(
    {"acks", "auto.commit.enable", "auto.offset.reset", "compression.codec", "compression.level",
     "compression.type", "delivery.timeout.ms", "enable.auto.commit", "message.timeout.ms",
     "partitioner", "queuing.strategy", "request.required.acks", "request.timeout.ms"});

constexpr auto kPropertyAliases = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"auto.commit.enable", "enable.auto.commit"},
    {"compression.codec", "compression.type"},
    {"delivery.timeout.ms", "message.timeout.ms"},
    {"max.in.flight", "max.in.flight.requests.per.connection"},
    {"max.partition.fetch.bytes", "fetch.message.max.bytes"},
    {"message.send.max.retries", "retries"},
    {"metadata.broker.list", "bootstrap.servers"},
    {"queue.buffering.max.ms", "linger.ms"},
    {"request.required.acks", "acks"},
    {"sasl.mechanisms", "sasl.mechanism"},
});

std::string canonical_name(std::string_view name) {
  constexpr std::string_view kPrefix = "topic.";
  if (name.starts_with(kPrefix) &&
      std::ranges::count(kTopicProperties, name.substr(kPrefix.size())) > 0)
    name.remove_prefix(kPrefix.size());
  for (const auto& [alias, canonical] : kPropertyAliases)
    if (name == alias) return std::string(canonical);
  return std::string(name);
}

void remove_property(Settings& settings, std::string_view name) {
  const std::string canonical = canonical_name(name);
  std::erase_if(settings.properties, [&](const auto& p) { return p.first == canonical; });
}

bool means_the_same(std::string_view given, std::string_view required) {
  const std::string value = lower(given);
  return value == required || (required == "false" && is_false(value)) ||
         (required == "true" && (value == "t" || value == "1")) ||
         (required == "all" && value == "-1");
}

Result<void> apply_scheme(const std::string& scheme, Settings& settings) {
  if (scheme != "plaintext" && scheme != "ssl" && scheme != "sasl_plaintext" &&
      scheme != "sasl_ssl")
    return fail(Errc::kUsage,
                fmt::format("unknown protocol '{}://' in '{}'", scheme, settings.servers),
                {"use plaintext, ssl, sasl_plaintext or sasl_ssl"});
  const std::string* const protocol = settings.find("security.protocol");
  if (protocol != nullptr && lower(*protocol) != scheme)
    return fail(Errc::kUsage,
                fmt::format("'{}://' in '{}' conflicts with security.protocol={}", scheme,
                            settings.servers, *protocol),
                {"use one protocol for all brokers"});
  settings.set("security.protocol", scheme);
  return {};
}

}  // namespace

std::string lower(std::string_view text) {
  std::string out(text);
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return out;
}

bool is_false(std::string_view value) {
  const std::string text = lower(value);
  return text == "false" || text == "f" || text == "0";
}

Resolved resolve(const Properties& defaults, const Settings& user,
                 const std::vector<Override>& overrides) {
  Resolved out;
  out.settings.servers = user.servers;
  for (const Properties* layer : {&defaults, &user.properties})
    for (const auto& [name, value] : *layer)
      out.settings.set(name, value);
  for (const Override& forced : overrides) {
    const std::string* const given = user.find(forced.name);
    if (given != nullptr && !forced.reason.empty() && !means_the_same(*given, forced.value))
      out.warnings.push_back(
          fmt::format("ignoring property {}={}: {}", forced.name, *given, forced.reason));
    remove_property(out.settings, forced.name);
    if (!forced.value.empty()) out.settings.set(forced.name, forced.value);
  }
  return out;
}

Result<bool> resolve_read_committed(const Settings& user, const std::optional<std::string>& flag) {
  const std::string* const given = flag ? &*flag : user.find("isolation.level");
  if (given == nullptr || lower(*given) == "read_committed") return true;
  if (lower(*given) == "read_uncommitted") return false;
  return fail(
      Errc::kUsage,
      fmt::format("property isolation.level must be read_committed or read_uncommitted, not '{}'",
                  *given));
}

Override isolation_level(bool read_committed) {
  return {"isolation.level", read_committed ? "read_committed" : "read_uncommitted"};
}

Result<void> resolve_servers(Settings& settings) {
  if (settings.servers.find('@') != std::string::npos)
    return fail(Errc::kUsage, "a broker address cannot contain a login",
                {"set sasl.username and sasl.password"});
  std::string servers;
  for (std::string_view rest = settings.servers; !rest.empty();) {
    std::string_view server = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(rest.size(), server.size() + 1));
    server = trim(server);
    for (std::size_t end = 0; (end = server.find("://")) != std::string_view::npos;) {
      TRY(apply_scheme(lower(server.substr(0, end)), settings));
      server.remove_prefix(end + 3);
    }
    if (server.empty()) continue;
    // librdkafka accepts any number as a port and uses its low 16 bits.
    const std::size_t colon = server.rfind(':');
    if (colon != std::string_view::npos && colon > 0 &&
        (server.find(':') == colon || server[colon - 1] == ']'))
      TRY(net::parse_address(server));
    if (!servers.empty()) servers += ',';
    servers += server;
  }
  if (servers.empty())
    return fail(Errc::kUsage, fmt::format("'{}' names no broker", settings.servers),
                {"give HOST:PORT"});
  settings.servers = std::move(servers);
  return {};
}

void Settings::set(std::string name, std::string value) {
  if (name.starts_with("topic.compression.") && value == "inherit") return;  // the default
  const std::string spelling = std::exchange(name, canonical_name(name));
  std::erase_if(origins, [&](const auto& origin) { return origin.first == name; });
  if (name == "bootstrap.servers") {
    servers = std::move(value);
    return;
  }
  if (spelling != name) origins.emplace_back(name, spelling + ": ");
  if (name == "sasl.jaas.config") {
    const auto options = parse_jaas(value).options;
    for (const std::string option : {"username", "password"})
      if (options.contains(option)) set("sasl." + option, options.at(option));
    remove_property(*this, name);
    // translate_java_config() reports any other kind of login.
    if (options.contains("username") && !options.contains("tokenauth")) return;
  }
  remove_property(*this, name);
  properties.emplace_back(std::move(name), std::move(value));
}

Error Settings::locate(Error error) const {
  // An alias is listed before the file and line that it was read from.
  for (const auto& [name, origin] : origins)
    if (name == error.subject) error.context.insert(0, origin);
  return error;
}

const std::string* Settings::find(std::string_view name) const {
  const std::string canonical = canonical_name(name);
  for (const auto& [key, value] : properties)
    if (key == canonical) return &value;
  return nullptr;
}

Result<std::pair<std::string, std::string>> parse_property(std::string_view text) {
  const std::size_t equals = text.find('=');
  const std::string_view name = trim(text.substr(0, equals));
  if (equals == std::string_view::npos || name.empty() ||
      name.find_first_of(": \t") != std::string_view::npos)
    return fail(Errc::kUsage, fmt::format("-X needs NAME=VALUE, but '{}' is not followed by '='",
                                          name.substr(0, name.find_first_of(": \t"))));
  return std::pair(std::string(name), std::string(trim(text.substr(equals + 1))));
}

std::vector<std::string> profile_names(std::string_view text) {
  std::vector<std::string> out;
  if (const auto lines = parse_properties(text, ""))
    for (const PropertyLine& p : *lines)
      if (const auto section = section_of(p.text)) out.emplace_back(*section);
  return out;
}

Result<void> read_settings(std::string_view text, const std::string& path,
                           const std::optional<std::string>& profile, Settings& out) {
  bool found = !profile;
  bool counts = true;
  std::string names;
  TRY_ASSIGN(const auto lines, parse_properties(text, path));
  std::vector<const PropertyLine*> chosen;
  std::size_t shared = 0;  // So many of the chosen lines precede the first profile.
  const PropertyLine* malformed = nullptr;
  for (const PropertyLine& p : lines) {
    if (const auto section = section_of(p.text)) {
      counts = profile && *section == *profile;
      found = found || counts;
      names += fmt::format("{}{}", names.empty() ? "; it has " : ", ", *section);
    } else if (p.name.empty() ||
               (p.separator == 0 && !p.name.starts_with("ssl.") && !is_java_property(p.name))) {
      malformed = &p;
      break;
    } else if (counts) {
      chosen.push_back(&p);
      if (names.empty()) ++shared;
    }
  }
  const bool java_file = std::ranges::any_of(chosen, [](const PropertyLine* p) {
    return p->separator != '=' || is_java_property(p->name) ||
           (p->name == "bootstrap.servers" && p->value != p->raw);
  });
  // A line may hold a password, so it is never quoted.
  const auto invalid = [&](const PropertyLine* p, std::string_view cause, Hints hints = {}) {
    return fail(Errc::kUsage, fmt::format("'{}', line {}: {}", path, p->line, cause),
                std::move(hints));
  };
  Settings top;
  Settings own;
  for (std::size_t i = 0; profile && i < chosen.size(); ++i)
    if (const auto value = property_value(*chosen[i], java_file))
      (i < shared ? top : own).set(chosen[i]->name, *value);
  for (std::size_t i = 0; const PropertyLine* p : chosen) {
    if (i++ < shared && !profile_inherits(p->name, top, own)) continue;
    auto value = property_value(*p, java_file);
    if (!value) return invalid(p, R"(malformed \uXXXX escape)", {R"(write a backslash as \\)"});
    if (p->name == "username" || p->name == "password")
      return invalid(p, "to continue sasl.jaas.config, end the previous line with a backslash");
    if (!resembles_property(p->name)) return invalid(p, kWithheldName);
    const std::string origin = fmt::format("'{}', line {}: ", path, p->line);
    out.set(p->name, *value);
    out.origins.emplace_back(canonical_name(p->name), origin);
    if (p->name == "sasl.jaas.config")
      for (const auto& [option, unused] : parse_jaas(*value).options)
        if (option == "username" || option == "password")
          out.origins.emplace_back("sasl." + option, origin);
  }
  if (malformed != nullptr) return invalid(malformed, "neither NAME=VALUE nor [PROFILE]");
  if (found) return {};
  return fail(Errc::kUsage, fmt::format("'{}' has no profile '{}'{}", path, *profile, names));
}

}  // namespace spool::remote

#include "serve/serve_options.h"

#include <algorithm>
#include <charconv>
#include <fcntl.h>
#include <filesystem>
#include <set>
#include <strings.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/properties.h"
#include "broker/config/group_configs.h"
#include "cli/console.h"
#include "cli/context.h"
#include "security/config_defs.h"
#include "security/server_properties.h"
#include "serve/unknown_configs.h"

namespace spool {

namespace {

using Said = security::Property;

/// Without links, dots and a slash at the end; it need not be there.
std::filesystem::path real_folder(const std::string& path) {
  std::error_code problem;
  auto out = std::filesystem::absolute(path, problem);
  if (!problem) out = std::filesystem::weakly_canonical(out, problem);
  return problem ? std::filesystem::path(path) : out.has_filename() ? out : out.parent_path();
}

template <class Number>
Result<Number> parse_number(std::string_view name, std::string_view text, Number min, Number max) {
  Number out{};
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), out);
  if (problem != std::errc() || end != text.data() + text.size() || out < min || out > max)
    return fail(Errc::kUsage,
                fmt::format("{} must be a number from {} to {}, not '{}'", name, min, max, text));
  return out;
}

Result<Said> config_of_line(const PropertyLine& p, const std::string& path,
                            const std::string& dir) {
  const std::string where = fmt::format("{}:{}: ", path, p.line);
  if (p.name.empty() || (p.separator == 0 && !broker::is_idle_broker_config(p.name)))
    return fail(Errc::kUsage, where + "the line is not in the form NAME=VALUE");
  // A backslash in the name of the served directory need not be escaped.
  const bool literal = p.name.starts_with("log.dir") && real_folder(p.raw) == real_folder(dir);
  if (!literal && !p.value)
    return fail(Errc::kUsage, where + R"(malformed \uXXXX escape)", {R"(write a backslash as \\)"});
  return Said{p.name, literal ? p.raw : *p.value, where};
}

Result<Said> config_of_option(const std::string& text) {
  const std::size_t equal = text.find('=');
  if (equal == std::string::npos)
    return fail(Errc::kUsage, fmt::format("-c needs NAME=VALUE, not '{}'", text));
  return Said{text.substr(0, equal), text.substr(equal + 1), ""};
}

Result<security::ListenerFlags> read_listener_flags(const Args& args) {
  security::ListenerFlags out;
  for (const std::string& text : args.list("listen")) {
    TRY_ASSIGN(const net::Address address, net::parse_address(text));
    out.listen.push_back(address);
  }
  if (const auto text = args.value("advertise")) {
    TRY_ASSIGN(out.advertise, net::parse_address(*text));
    if (out.advertise->local) return fail(Errc::kUsage, "--advertise needs HOST:PORT");
  }
  for (const auto& [name, to] : {std::pair{OptionName("tls-cert"), &out.tls_cert},
                                 std::pair{OptionName("tls-key"), &out.tls_key},
                                 std::pair{OptionName("tls-client-ca"), &out.tls_client_ca}}) {
    *to = args.value(name);
    if (*to == "") return fail(Errc::kUsage, fmt::format("--{} needs a file name", name));
    if (*to && !out.tls_cert) return fail(Errc::kUsage, fmt::format("--{} needs --tls-cert", name));
  }
  out.sasl = args.has("sasl");
  return out;
}

/// Nodes do not connect to each other's listeners, so Kafka's configs cannot protect that traffic.
Result<void> check_peer_security(const security::ServerSecurity& server, ServeOptions& out) {
  if (!out.cluster || out.cluster->certificates) return {};
  if (out.cluster->plaintext && !server.secures_peers.empty())
    return fail(Errc::kUsage,
                fmt::format("{} asks for TLS or SASL between nodes", server.secures_peers),
                {"use --peer-cert instead of --peer-plaintext"});
  if (!server.secures_peers.empty() || server.config.authorizer ||
      std::ranges::any_of(server.listeners, &security::ListenerConfig::secured))
    out.notes.emplace_back(
        "connections between nodes are not authenticated or encrypted, so "
        "anyone who can reach the peer port bypasses logins and ACLs; use --peer-cert");
  return {};
}

/// Takes in what was said, one config after the other; the last one of a name wins.
class Reader {
 public:
  explicit Reader(ServeOptions& out) : out_(out) {}

  void add(const Result<Said>& s) {
    if (!s) return errors_.push_back(s.error());
    const auto taken = take(*s);
    if (taken) return;
    Error& error = errors_.emplace_back(taken.error());
    if (!s->where.empty() && !resembles_property(s->name))
      error.context = withheld_config_message(s->name);
    error.context.insert(0, s->where);
  }

  /// Returns all errors.
  [[nodiscard]] std::vector<Error> finish(const security::ListenerFlags& flags) {
    auto server = security::read_server_security(security_, flags);
    errors_.insert(errors_.end(), server.errors.begin(), server.errors.end());
    out_.notes.insert(out_.notes.end(), server.warnings.begin(), server.warnings.end());
    for (const auto& checked :
         {check_placeholders(), check_peer_security(server, out_), check_groups()})
      if (!checked) errors_.push_back(checked.error());
    out_.broker.listeners = std::move(server.listeners);
    out_.broker.security = std::move(server.config);
    idle_.insert(idle_.end(), server.unused.begin(), server.unused.end());
    if (!idle_.empty())
      out_.notes.push_back(
          fmt::format("these configs have no effect in spool: {}", fmt::join(idle_, ", ")));
    if (!ignored_.empty())
      out_.notes.push_back(
          fmt::format("ignoring unknown or unsupported configs: {}", fmt::join(ignored_, ", ")));
    return std::move(errors_);
  }

 private:
  /// Otherwise the text of a placeholder could become a password.
  [[nodiscard]] Result<void> check_placeholders() const {
    for (const Said& s : security_)
      if (ignored_.contains("config.providers") && s.value.find("${") != std::string::npos)
        return fail(
            Errc::kUsage,
            fmt::format(
                "{}broker config '{}' has a placeholder, but config.providers is not supported",
                s.where, s.name),
            {"substitute the value; --properties also reads a pipe"});
    return {};
  }

  [[nodiscard]] Result<void> check_groups() {
    constexpr std::string_view kName = "group.coordinator.rebalance.protocols";
    const broker::Settings settings(out_.broker.configs, out_.broker.node_id);
    const auto protocols = settings.list(kName);
    for (const std::string& protocol : protocols)
      if (protocol != "classic" && protocol != "consumer")
        out_.notes.push_back(
            fmt::format("{}: '{}' is not supported and has no effect", kName, protocol));
    if (std::ranges::count(protocols, "classic") == 0)
      out_.notes.push_back(fmt::format("{}: 'classic' is always enabled", kName));
    return broker::validate_group_defaults(settings);
  }

  /// Kafka's sample server.properties sets these to 1, which must not cost a cluster its offsets.
  [[nodiscard]] Result<void> take_internal_replicas(const Said& s) {
    TRY_ASSIGN(const auto count, parse_number<std::int32_t>(s.name, s.value, 1, 100));
    out_.broker.configs.erase(s.name);
    std::erase(idle_, s.name + "=1");
    if (count == 1) {
      idle_.push_back(s.name + "=1");
    } else {
      out_.broker.configs.emplace(s.name, s.value);
    }
    return {};
  }

  [[nodiscard]] Result<void> take(const Said& s) {
    if (security::parse_config_name(s.name).def != nullptr) {
      security_.push_back(s);
      return {};
    }
    if (s.name == "node.id" || s.name == "broker.id") {
      TRY_ASSIGN(out_.broker.node_id, parse_number<std::int32_t>(s.name, s.value, 0, INT32_MAX));
      return {};
    }
    if (s.name == "log.dirs" || s.name == "log.dir") {
      if (real_folder(s.value) == real_folder(out_.dir)) return {};
      if (s.value.find(',') != std::string::npos)
        return fail(Errc::kUsage, fmt::format("{} is the list '{}', but spool serves one directory",
                                              s.name, s.value));
      return fail(Errc::kUsage,
                  fmt::format("{} is '{}', but the directory being served is '{}'", s.name, s.value,
                              out_.dir),
                  {"choose the directory with -d"});
    }
    if (out_.cluster && s.name == "default.replication.factor") {
      TRY_ASSIGN(out_.cluster->replication_factor,
                 parse_number<std::int32_t>(s.name, s.value, 1, 100));
      return {};
    }
    if (out_.cluster && s.name == "replica.lag.time.max.ms") {
      TRY_ASSIGN(out_.cluster->lag_ms, parse_number<std::int64_t>(s.name, s.value, 100, INT32_MAX));
      return {};
    }
    if (out_.cluster && s.name == "broker.session.timeout.ms") {
      TRY_ASSIGN(out_.cluster->session_ms,
                 parse_number<std::int64_t>(s.name, s.value, 2000, INT32_MAX));
      return {};
    }
    if (out_.cluster && (s.name == "offsets.topic.replication.factor" ||
                         s.name == "transaction.state.log.replication.factor" ||
                         s.name == "transaction.state.log.min.isr"))
      return take_internal_replicas(s);
    const bool in_file = !s.where.empty();
    if (in_file && (s.name == "offsets.topic.num.partitions" ||
                    s.name == "transaction.state.log.num.partitions")) {
      TRY_ASSIGN(const auto count, parse_number<std::int32_t>(s.name, s.value, 1, INT32_MAX));
      if (count > 1) {
        ignored_.insert(s.name + " (always 1)");
        return {};
      }
    }
    if (const broker::BrokerConfigDef* def = broker::find_broker_config(s.name)) {
      std::string value = s.value;
      for (const char* const boolean : {"true", "false"})
        if (::strcasecmp(value.c_str(), boolean) == 0) value = boolean;
      TRY(broker::validate_broker_config(*def, value));
      out_.broker.configs.insert_or_assign(s.name, value);
      if (!broker::no_effect_reason(s.name).empty()) idle_.push_back(s.name);
      return {};
    }
    if (broker::is_idle_broker_config(s.name)) {
      idle_.push_back(s.name);
      return {};
    }
    if (!in_file || !may_ignore_config(s.name)) return fail(unknown_broker_config(s.name));
    ignored_.insert(s.name);
    return {};
  }

  ServeOptions& out_;
  std::vector<Said> security_;
  std::vector<std::string> idle_;
  std::set<std::string> ignored_;
  std::vector<Error> errors_;
};

/// As in Kafka, the last log.dirs counts, or else the last log.dir.
const PropertyLine* log_dir_line(const std::vector<PropertyLine>& lines) {
  const PropertyLine* out = nullptr;
  for (const char* const name : {"log.dir", "log.dirs"})
    for (const PropertyLine& line : lines)
      if (line.name == name) out = &line;
  return out;
}

Result<void> read_configs(const Args& args, ServeOptions& out) {
  TRY_ASSIGN(const auto flags, read_listener_flags(args));
  Reader reader(out);
  if (const auto path = args.value("properties")) {
    TRY_ASSIGN(const std::string text, read_config_file(*path));
    TRY_ASSIGN(const auto lines, parse_properties(text, *path));
    // The command that should have filled the pipe has probably failed.
    if (std::error_code ignored; text.empty() && std::filesystem::is_fifo(*path, ignored))
      out.notes.push_back(fmt::format("--properties: the pipe '{}' was empty", *path));
    const PropertyLine* const dir = log_dir_line(lines);
    if (dir != nullptr && !args.has("dir") && !environment("SPOOL_DIR") && !dir->raw.empty() &&
        dir->raw.find_first_of(",\\$") == std::string::npos)
      out.dir = dir->raw;
    for (const PropertyLine& line : lines) {
      if (&line == dir || (line.name != "log.dirs" && line.name != "log.dir")) {
        reader.add(config_of_line(line, *path, out.dir));
      } else if (line.name != dir->name && real_folder(line.raw) != real_folder(out.dir)) {
        out.notes.push_back(fmt::format("{}:{}: log.dirs overrides log.dir", *path, line.line));
      }
    }
  }
  for (const std::string& text : args.list("config"))
    reader.add(config_of_option(text));
  const std::vector<Error> errors = reader.finish(flags);
  if (errors.empty()) return {};
  for (const Error& error : std::span(errors).first(errors.size() - 1))
    console().report(Level::kError, error);
  return fail(errors.back());
}

/// "N@HOST:PORT,..".
Result<std::vector<quorum::Member>> read_peers(std::string_view list) {
  std::vector<quorum::Member> out;
  for (const std::string_view entry : security::split_config(list)) {
    const std::size_t at = entry.find('@');
    if (at == std::string_view::npos)
      return fail(Errc::kUsage, fmt::format("--peers: '{}' is not in the form N@HOST:PORT", entry));
    quorum::Member member;
    TRY_ASSIGN(member.id,
               parse_number<std::int32_t>("--peers: a node id", entry.substr(0, at), 0, INT32_MAX));
    TRY_ASSIGN(member.address, net::parse_address(std::string(entry.substr(at + 1))));
    if (member.address.local)
      return fail(Errc::kUsage, fmt::format("--peers: '{}' is not in the form N@HOST:PORT", entry));
    if (std::ranges::find(out, member.id, &quorum::Member::id) != out.end())
      return fail(Errc::kUsage, fmt::format("--peers names node {} twice", member.id));
    out.push_back(member);
  }
  return out;
}

Result<std::optional<broker::ClusterOptions>> read_cluster_options(const Args& args) {
  const auto peers = args.value("peers");
  const auto join = args.value("join");
  if (peers && join) return fail(Errc::kUsage, "--peers and --join cannot be used together");
  if (!peers && !join) {
    for (const OptionName name :
         OptionNames{"peer-listen", "peer-cert", "peer-key", "peer-ca", "peer-plaintext",
                     "new-cluster", "remove-node", "transfer-leader"})
      if (args.has(name)) return fail(Errc::kUsage, fmt::format("--{} needs --peers", name));
    return std::optional<broker::ClusterOptions>();
  }
  broker::ClusterOptions out;
  if (peers) {
    TRY_ASSIGN(out.peers, read_peers(*peers));
  }
  if (join) {
    TRY_ASSIGN(const net::Address address, net::parse_address(*join));
    out.peers.push_back({peer::kAnybody, address, {}});
    for (const OptionName name : OptionNames{"node-id", "peer-listen"})
      if (!args.has(name)) return fail(Errc::kUsage, fmt::format("--join needs --{}", name));
    for (const OptionName name : OptionNames{"new-cluster", "remove-node", "transfer-leader"})
      if (args.has(name))
        return fail(Errc::kUsage, fmt::format("--join and --{} cannot be used together", name));
  }
  if (const auto text = args.value("peer-listen")) {
    TRY_ASSIGN(out.listen, net::parse_address(*text));
  }
  const auto certificate = args.value("peer-cert");
  const auto key = args.value("peer-key");
  const auto authority = args.value("peer-ca");
  if (certificate || key || authority) {
    if (!certificate || !key || !authority)
      return fail(Errc::kUsage, "--peer-cert, --peer-key and --peer-ca must be used together");
    out.certificates = peer::Certificates{*certificate, *key, *authority};
  }
  out.plaintext = args.has("peer-plaintext");
  out.new_cluster = args.has("new-cluster");
  if (out.new_cluster && out.peers.size() != 1)
    return fail(Errc::kUsage, "--new-cluster needs --peers to list only this node",
                {"add the others later with --join"});
  return std::optional(std::move(out));
}

Result<void> read_orders(const Args& args, ServeOptions& out) {
  for (const auto& [name, to] : {std::pair{OptionName("remove-node"), &out.remove_node},
                                 std::pair{OptionName("transfer-leader"), &out.transfer_leader}}) {
    const auto text = args.value(name);
    if (!text) continue;
    TRY_ASSIGN(*to, parse_number<std::int32_t>(fmt::format("--{}", name), *text, 0, INT32_MAX));
  }
  if (out.remove_node && out.transfer_leader)
    return fail(Errc::kUsage, "--remove-node and --transfer-leader cannot be used together");
  return {};
}

/// --rack overrides broker.rack.
Result<void> read_rack(const Args& args, ServeOptions& out) {
  if (const auto flag = args.value("rack")) out.broker.configs["broker.rack"] = *flag;
  const auto rack = out.broker.configs.find("broker.rack");
  if (rack == out.broker.configs.end()) return {};
  if (rack->second.size() > INT16_MAX)
    return fail(Errc::kUsage, "the rack name is longer than 32767 bytes");
  if (out.cluster) out.cluster->rack = rack->second;
  return {};
}

/// This node has to be one of them.
Result<void> check_member(const ServeOptions& options) {
  if (!options.cluster) return {};
  const std::int32_t me = options.broker.node_id;
  if (std::ranges::find(options.cluster->peers, me, &quorum::Member::id) !=
      options.cluster->peers.end())
    return {};
  return fail(Errc::kUsage, fmt::format("--peers does not list this node (id {})", me),
              {"add it, or correct --node-id"});
}

}  // namespace

Result<ServeOptions> read_serve_options(const Args& args, const std::string& dir) {
  ServeOptions out;
  out.dir = dir;
  if (!args.words().empty())
    return fail(Errc::kUsage, fmt::format("unexpected '{}'", args.words().front()));
  TRY_ASSIGN(out.cluster, read_cluster_options(args));
  TRY(read_orders(args, out));
  out.force = args.has("force");
  if (out.force && !out.remove_node) return fail(Errc::kUsage, "--force needs --remove-node");
  out.leave_cluster = args.has("leave-cluster");
  if (out.leave_cluster && out.cluster)
    return fail(Errc::kUsage, "--leave-cluster cannot be used with --peers or --join");
  if (out.remove_node || out.transfer_leader || out.leave_cluster) return out;
  TRY(read_configs(args, out));
  TRY(read_rack(args, out));
  if (const auto text = args.value("node-id")) {
    TRY_ASSIGN(out.broker.node_id, parse_number<std::int32_t>("--node-id", *text, 0, INT32_MAX));
  }
  if (args.has("join"))
    out.cluster->peers.push_back({out.broker.node_id, *out.cluster->listen, {}});
  TRY(check_member(out));
  for (const auto& [name, to] : {std::pair{OptionName("metrics"), &out.broker.metrics},
                                 std::pair{OptionName("health"), &out.broker.health}}) {
    const auto text = args.value(name);
    if (!text) continue;
    TRY_ASSIGN(*to, net::parse_address(*text));
  }
  if (const auto text = args.value("ready-fd")) {
    TRY_ASSIGN(out.ready_fd, parse_number<int>("--ready-fd", *text, 0, 1 << 20));
    if (::fcntl(*out.ready_fd, F_GETFD) < 0)
      return fail(Errc::kUsage,
                  fmt::format("--ready-fd {}: the file descriptor is not open", *text));
  }
  out.print_address = args.has("print-address");
  out.stdin_eof_exits = args.has("stdin-eof-exits");
  return out;
}

}  // namespace spool

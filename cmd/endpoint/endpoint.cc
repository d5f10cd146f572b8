#include "endpoint/endpoint.h"

#include <algorithm>
#include <filesystem>
#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/directory/directory_backend.h"
#include "backend/directory/job_finder.h"
#include "backend/directory/node_view.h"
#include "backend/kafka/kafka_backend.h"
#include "backend/kafka/replicated_job.h"
#include "backend/resume/resume_file.h"
#include "backend/transactional_id.h"
#include "base/shell_words.h"
#include "client/config/credentials.h"
#include "client/config/java_config.h"
#include "client/config/secrets.h"
#include "endpoint/offset_reset.h"
#include "engine/sinks/dry_run/printing_producer.h"
#include "format/schema/avro.h"
#include "format/schema/protobuf.h"
#include "format/values.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

std::optional<std::string> default_settings_file() {
  if (const auto file = environment("SPOOL_CONFIG")) return file;
  if (const auto config = environment("XDG_CONFIG_HOME")) return *config + "/spool/config";
  if (const auto home = environment("HOME")) return *home + "/.config/spool/config";
  return std::nullopt;
}

/// Beside the default log directory, because a Kafka broker rejects other folders inside one.
std::string cluster_undo_dir() {
  if (const auto state = environment("XDG_STATE_HOME")) return *state + "/spool-undo";
  if (const auto home = environment("HOME")) return *home + "/.local/state/spool-undo";
  return {};
}

Result<void> read_settings_file(const std::optional<std::string>& given,
                                const std::optional<std::string>& profile, remote::Settings& out) {
  const auto path = given ? given : default_settings_file();
  if (!path) {
    if (!profile) return {};
    return fail(Errc::kUsage, "a profile needs a config file",
                {"give --command-config, or set SPOOL_CONFIG"});
  }
  const auto text = remote::read_config_once(*path);
  const bool may_lack = !given && !profile && !environment("SPOOL_CONFIG");
  if (!text && text.error().code == Errc::kNotFound && may_lack) return {};
  if (!text) return fail(Errc::kUsage, text.error().message());
  return remote::read_settings(*text, *path, profile, out);
}

bool names_schema(const Args& args) {
  return args.has("key-schema") || args.has("value-schema") || args.has("to-value-schema") ||
         args.has("lookup");
}

Result<NativeClient> read_native_client() {
  const std::string value = environment("SPOOL_NATIVE_CLIENT").value_or("auto");
  if (value == "auto") return NativeClient::kAuto;
  if (value == "minimal") return NativeClient::kMinimal;
  if (value == "off") return NativeClient::kOff;
  return fail(Errc::kUsage,
              fmt::format("SPOOL_NATIVE_CLIENT must be auto, minimal or off, not '{}'", value));
}

/// Adds -X and --connect-to, and expands placeholders.
Result<remote::Settings> complete_settings(const Args& args, remote::Settings settings,
                                           const std::vector<std::string>& properties,
                                           OptionName servers_option, bool uses_registry) {
  for (const std::string& text : properties) {
    TRY_ASSIGN(auto property, remote::parse_property(text));
    settings.set(std::move(property.first), std::move(property.second));
  }
  // The first route that matches counts, so those of the command line go in front.
  if (auto routes = args.list("connect-to"); !routes.empty()) {
    if (const std::string* const more = settings.find("connect.to")) routes.push_back(*more);
    settings.set("connect.to", fmt::format("{}", fmt::join(routes, ",")));
  }
  TRY(remote::expand_placeholders(settings, [&](std::string_view name) {
    if (name == "bootstrap.servers") return !args.has(servers_option);
    if (schema::is_registry_property(name)) return uses_registry;
    return !name.starts_with("confluent.");  // skipped as Java-only
  }));
  return settings;
}

/// The config file, then the environment, then -X.
Result<remote::Settings> read_client_settings(const Args& args, bool uses_registry) {
  remote::Settings settings;
  const bool overridden = args.has("profile") || args.has("dir") || args.has("bootstrap-server");
  const auto profile = overridden ? args.value("profile") : environment("SPOOL_PROFILE");
  auto read = read_settings_file(args.value("command-config"), profile, settings);
  if (!read && profile && !overridden) read.error().context += " (SPOOL_PROFILE is set)";
  TRY(read);
  // The environment beats the default config file, but not one that the command line names.
  const bool named =
      args.has("profile") || (args.has("command-config") && !settings.servers.empty());
  if (const auto set = environment("SPOOL_BOOTSTRAP_SERVER"); set && !named)
    settings.servers = *set;
  return complete_settings(args, std::move(settings), args.list("property"), "bootstrap-server",
                           uses_registry);
}

/// For --to-profile or --to-command-config.
Result<remote::Settings> read_target_settings(const Args& args, const Endpoint& source,
                                              bool uses_registry) {
  const auto file = args.value("to-command-config");
  remote::Settings own;
  TRY(read_settings_file(file ? file : args.value("command-config"), args.value("to-profile"),
                         own));
  // -X belongs to the source, if that is a cluster.
  const auto properties = source.cluster ? std::vector<std::string>() : args.list("property");
  return complete_settings(args, std::move(own), properties, "to-bootstrap-server", uses_registry);
}

std::string registry_url_of(const remote::Settings& settings) {
  const std::string* const url = settings.find("schema.registry.url");
  return url != nullptr ? *url : std::string();
}

Result<Endpoint> endpoint_from(const Args& args, remote::Settings given,
                               const std::optional<std::string>& servers) {
  Endpoint out;
  remote::Settings& settings = out.cluster.emplace(std::move(given));
  out.engine.verbose = args.has("verbose");
  if (const auto text = args.value("timeout")) {
    TRY_ASSIGN(out.engine.timeout_ms, args.named("timeout", parse_duration_ms(*text)));
  }
  TRY_ASSIGN(out.read_committed,
             remote::resolve_read_committed(settings, args.value("isolation-level")));
  if (servers) settings.servers = *servers;
  if (settings.servers.empty())
    return fail(Errc::kUsage, "no broker address",
                {"give -b HOST:PORT, or set bootstrap.servers in the config file"});
  TRY(remote::resolve_servers(settings));
  // Not from a file, which is often a consumer's and says nothing about this command's targets.
  for (const std::string& text : args.list("property"))
    if (const auto property = remote::parse_property(text);
        property && property->first == "allow.auto.create.topics")
      out.may_create_targets = !remote::is_false(property->second);
  auto translated = remote::translate_java_config(settings);
  if (!translated) return fail(settings.locate(translated.error()));
  if (const auto named = remote::check_protocol_is_named(settings); !named)
    return fail(settings.locate(named.error()));
  settings = std::move(translated->settings);
  if (!translated->skipped.empty())
    console().detail("skipping Java-only properties: " + translated->skipped);
  for (const std::string& warning : translated->warnings)
    console().advice(warning);
  out.partitioner = remote::configured_partitioner(settings).value_or(out.partitioner);
  // Java's `none` is librdkafka's `error`.
  if (const std::string* const reset = settings.find("auto.offset.reset")) {
    const std::string policy = remote::lower(*reset);
    if (policy == "smallest" || policy == "beginning" || policy == "earliest")
      settings.set("auto.offset.reset", "earliest");
    else if (policy == "largest" || policy == "end" || policy == "latest")
      settings.set("auto.offset.reset", "latest");
    else if (policy == "none" || policy == "error")
      settings.set("auto.offset.reset", "error");
    else if (reset_duration_ms(policy))
      settings.set("auto.offset.reset", policy);
    else
      return fail(Errc::kUsage, fmt::format("property auto.offset.reset must be earliest, latest, "
                                            "none or like by_duration:PT1H, not '{}'",
                                            *reset));
  }
  return out;
}

/// Returns how many there were.
std::size_t erase_registry_properties(remote::Settings& settings) {
  return std::erase_if(settings.properties,
                       [](const auto& p) { return schema::is_registry_property(p.first); });
}

Result<Endpoint> directory_endpoint(const Args& args) {
  TRY_ASSIGN(EngineContext engine, read_engine_context(args));
  if (!args.has("dir"))
    engine.on_created = [dir = engine.dir](const std::string& topic) {
      remote::Settings unused;
      const bool brokers = read_settings_file({}, {}, unused) && !unused.servers.empty();
      const std::string text = fmt::format("created topic '{}' in the directory '{}'", topic, dir);
      if (!brokers) return console().routine(text);
      console().event(text,
                      {"for the config file's cluster, give -b " + shell_word(unused.servers)});
    };
  return Endpoint{engine, std::nullopt, args.value("isolation-level") != "read_uncommitted"};
}

/// With a schema, the client properties also configure the registry, even for a directory.
Result<Endpoint> schema_endpoint(const Args& args, bool on_cluster, bool writing) {
  TRY_ASSIGN(remote::Settings settings, read_client_settings(args, names_schema(args)));
  schema::SerdeOptions schemas{.key_schema = args.value("key-schema"),
                               .value_schema = args.value("value-schema"),
                               .registry_url = args.value("schema-registry"),
                               .properties = settings.properties,
                               .writing = writing,
                               .register_schemas = args.has("register"),
                               .subject = args.value("subject")};
  if (schemas.subject == "") return fail(Errc::kUsage, "--subject needs a name, not ''");
  if (const auto id = args.value("schema-id")) {
    TRY_ASSIGN(const std::int64_t n, read_number("schema-id", *id, 0, INT32_MAX));
    schemas.schema_id = static_cast<std::uint32_t>(n);
  }
  const std::size_t used = erase_registry_properties(settings);
  const auto servers = args.value("bootstrap-server");
  const bool only_registry =
      used > 0 && settings.properties.empty() && settings.servers.empty() && !servers;
  TRY_ASSIGN(Endpoint out, on_cluster && !only_registry
                               ? endpoint_from(args, std::move(settings), servers)
                               : directory_endpoint(args));
  out.schemas = schemas;
  schemas.key_schema.reset();
  schemas.value_schema = args.value("to-value-schema");
  schemas.value_option = "--to-value-schema";
  schemas.writing = true;
  out.result_schemas = std::move(schemas);
  return out;
}

/// Errc::kUsage for an option that no schema could use.
Result<> read_protobuf_options(const Args& args) {
  const auto is_file = [&](OptionName option) {
    const std::string schema = args.value(option).value_or("");
    return schema.ends_with(".proto") || schema.find(".proto:") != std::string::npos;
  };
  const auto may_be_protobuf = [&](OptionName option) {
    return args.has(option) && !args.value(option).value_or("").ends_with(".avsc");
  };
  if (args.has("proto-names") && !may_be_protobuf("key-schema") && !may_be_protobuf("value-schema"))
    return fail(
        Errc::kUsage,
        "--proto-names needs a Protobuf schema or registry in --value-schema or --key-schema");
  const std::vector<std::string> import_dirs = args.list("proto-path");
  for (const std::string& dir : import_dirs) {
    if (!is_file("key-schema") && !is_file("value-schema") && !is_file("to-value-schema"))
      return fail(Errc::kUsage, "--proto-path needs a .proto file as a schema");
    if (std::error_code ignored; !std::filesystem::is_directory(dir, ignored))
      return fail(Errc::kUsage, fmt::format("--proto-path: '{}' is not a directory", dir));
  }
  if (args.has("to-value-schema") && may_be_protobuf("value-schema"))
    schema::accept_quoted_avro_longs();
  schema::configure_protobuf({.import_dirs = import_dirs,
                              .declared_names = args.has("proto-names"),
                              .reporter = console()});
  return {};
}

/// The default config file's way into a node's cluster; nullopt if it has no TLS or login.
Result<std::optional<remote::Settings>> configured_login(const std::string& servers) {
  remote::Settings settings;
  TRY(read_settings_file({}, {}, settings));
  // The other properties would change what a command on a directory does.
  std::erase_if(settings.properties, [](const auto& property) {
    constexpr auto kPrefixes = std::to_array<std::string_view>(
        {"security.", "ssl.", "sasl.", "enable.ssl.", "enable.sasl.", "connect.to",
         "config.providers", "transactional.id"});
    return std::ranges::none_of(kPrefixes,
                                [&](std::string_view p) { return property.first.starts_with(p); });
  });
  if (settings.properties.empty()) return std::nullopt;
  TRY(remote::expand_placeholders(settings, [](std::string_view /*name*/) { return true; }));
  if (settings.servers.empty()) settings.servers = servers;
  TRY(remote::resolve_servers(settings));
  TRY_ASSIGN(auto translated, remote::translate_java_config(settings));
  TRY(remote::check_protocol_is_named(settings));
  return std::optional(std::move(translated.settings));
}

/// Settings that were seen to reach the node's cluster.
Result<remote::Settings> settings_for_node(const NodeView& node, const NodeNeeds& needs,
                                           const EngineContext& engine) {
  remote::Settings anonymous;
  for (const net::Address& broker : node.brokers)
    anonymous.servers += (anonymous.servers.empty() ? "" : ",") + net::format_address(broker);
  const auto admitted = check_anonymous_access(node, needs);
  if (admitted) return anonymous;
  if (admitted.error().code == Errc::kConflict) return fail(admitted.error());
  Endpoint probe{engine};
  probe.reporter = Reporter();
  TRY_ASSIGN(probe.cluster, configured_login(anonymous.servers));
  if (!probe.cluster)
    return fail(Errc::kDenied,
                fmt::format("the cluster admits no client without a login or TLS ({})",
                            admitted.error().message()));
  TRY_ASSIGN(const auto backend, probe.open(Intent::kRead));
  TRY_ASSIGN(const std::string id, backend->cluster_id());
  if (id != node.cluster_id) return fail(Errc::kDenied, "the config file is for another cluster");
  return *probe.cluster;
}

LocalNode local_node(const EngineContext& engine) {
  const Store::Options options = store_options(engine);
  return {engine.dir, options, std::bind_front(find_checkpoint_on_node, options, engine.dir),
          std::bind_front(locate_current_on_node, options, engine.dir)};
}

/// Such a job stays with its coordinator, which can tell an outdated resume file. So does one that
/// has lost that file with its machine.
bool has_committed_on_cluster(const EngineContext& engine, const ResumeOptions* job) {
  if (job == nullptr) return false;
  if (const auto state = ResumeFile::read(posix_fs(), job->path, job->kind).value_or(std::nullopt))
    return !state->transactional_id.empty() && has_used_transactional_id(*state);
  const auto store = Store::open(store_options(engine), engine.dir);
  return store && has_record_of_cluster_job(**store, *job);
}

/// A job without a resume file looks for its checkpoint in a topic that this node may lack.
NodeNeeds with_checkpoint_search(NodeNeeds needs) {
  const ResumeOptions* const job = needs.resume;
  if (job != nullptr && job->is_users &&
      !ResumeFile::read(posix_fs(), job->path, job->kind).value_or(std::nullopt))
    needs.read.insert(kJobsTopic);
  return needs;
}

}  // namespace

std::vector<std::string> profiles_in(const std::optional<std::string>& file) {
  const auto path = file ? file : default_settings_file();
  std::error_code ignored;
  // Reading a pipe could block the shell that asks.
  if (!path || !std::filesystem::is_regular_file(*path, ignored)) return {};
  return remote::profile_names(remote::read_config_once(*path).value_or(""));
}

Result<void> Endpoint::follow_leaders(const NodeNeeds& needs) {
  if (cluster || engine.fs != nullptr) return {};
  const auto use = [this](remote::Settings settings) -> Result<void> {
    engine.reporter.detail(
        fmt::format("using the cluster of '{}' at {}", engine.dir, settings.servers));
    cluster = std::move(settings);
    through_node = true;
    return {};
  };
  if (const auto others = view_stopped_node(posix_fs(), engine.dir, needs)) {
    auto settings = settings_for_node(*others, needs, engine);
    if (settings) return use(std::move(*settings));
    engine.reporter.advice(fmt::format("cannot use the other nodes in place of '{}': {}",
                                       engine.dir, settings.error().summary()));
  }
  const auto node = view_node(posix_fs(), engine.dir, with_checkpoint_search(needs));
  if (!node) return {};
  const bool alone = !node->shared || (needs.prefers_directory && node->obstacle.empty());
  if (alone && !has_committed_on_cluster(engine, needs.resume)) return {};
  auto settings = settings_for_node(*node, needs, engine);
  if (!settings && node->obstacle.empty()) return {};
  if (!settings)
    return fail(Errc::kConflict,
                fmt::format("the node of '{}' needs its cluster, because {}; nothing was stored",
                            engine.dir, node->obstacle),
                {settings.error().message(),
                 fmt::format("put a login into '{}', or use -b with --command-config",
                             default_settings_file().value_or("$SPOOL_CONFIG"))});
  return use(std::move(*settings));
}

Result<std::unique_ptr<Backend>> Endpoint::open(Intent mode) const {
  if (cluster) {
    TRY_ASSIGN(const NativeClient native, read_native_client());
    remote::Client::Options client;
    client.settings = *cluster;
    client.reporter = reporter.value_or(engine.reporter);
    client.on_outage = on_outage;
    client.log = engine.verbose;
    client.transport = engine.transport;
    client.give_up = [] { return pending_signal() != 0; };
    if (engine.timeout_ms) client.reach_ms = *engine.timeout_ms;
    if (on_outage) client.write_patience_ms = client.reach_ms;
    auto backend = std::make_unique<KafkaBackend>(std::move(client), native,
                                                  environment("TMPDIR").value_or("/tmp"),
                                                  cluster_undo_dir(), engine.timeout_ms);
    if (through_node) backend->node = std::make_shared<LocalNode>(local_node(engine));
    backend->may_create_targets = may_create_targets;
    return backend;
  }
  const Store::Options options = store_options(engine);
  auto store = mode == Intent::kRead || engine.dry_run
                   ? Store::open(options, engine.dir)
                   : Store::open_for_writing(options, engine.dir, mode == Intent::kCreate);
  if (!store && store.error().code == Errc::kNotFound && engine.dry_run && mode == Intent::kCreate)
    return uncreated_directory();
  if (!store) return fail(explain_open_error(store.error(), engine.dir));
  if (mode == Intent::kRead) warn_if_node_stopped((*store)->env());
  return std::make_unique<DirectoryBackend>(std::move(*store), options, engine.verbose);
}

Result<bool> asks_for_cluster(std::string_view command, const Args& args) {
  OptionName by;
  for (const OptionName name : OptionNames{"profile", "command-config", "bootstrap-server"})
    if (args.has(name)) by = name;
  if (command == "serve") {
    if (by.empty() && !args.has("property")) return false;
    return fail(Errc::kUsage,
                fmt::format("{} is a client option", args.typed(by.empty() ? "property" : by)),
                {"configure serve with -c or --properties"});
  }
  const bool cluster_property =
      !std::ranges::all_of(args.list("property"), [](std::string_view text) {
        return schema::is_registry_property(text.substr(0, text.find('=')));
      });
  const auto directory = [&]() -> Result<bool> {
    if (!args.has("property") || names_schema(args) || names_target_cluster(args)) return false;
    return fail(Errc::kUsage, "schema registry properties require --value-schema or --key-schema");
  };
  if (args.has("dir")) {
    // How the target is reached, then.
    if (names_target_cluster(args) && by != "bootstrap-server") return false;
    if (names_schema(args) && by != "bootstrap-server") by = {};
    if (by.empty() && cluster_property) by = OptionName("property");
    if (by.empty()) return directory();
    return fail(Errc::kUsage,
                fmt::format("{} selects a directory and {} is for a cluster", args.typed("dir"),
                            args.typed(by)),
                {"give only one"});
  }
  if (!by.empty()) return true;
  std::vector<std::string_view> set;
  for (const char* const name : {"SPOOL_DIR", "SPOOL_BOOTSTRAP_SERVER", "SPOOL_PROFILE"})
    if (environment(name)) set.emplace_back(name);
  if (set.size() > 1)
    return fail(Errc::kUsage, fmt::format("{} and {} are both set", set[0], set[1]),
                {"give -d or -b, or unset one"});
  if (!set.empty() && set[0] != "SPOOL_DIR") return true;
  if (cluster_property && !names_target_cluster(args))
    return fail(Errc::kUsage, fmt::format("{} applies only to a cluster", args.typed("property")),
                {"give -b HOST:PORT"});
  return directory();
}

Result<Endpoint> read_endpoint(std::string_view command, const Args& args) {
  TRY_ASSIGN(const bool on_cluster, asks_for_cluster(command, args));
  TRY(read_protobuf_options(args));
  if (args.has("connect-to") && !on_cluster && !names_target_cluster(args))
    return fail(Errc::kUsage, "--connect-to applies only to a cluster", {"give -b HOST:PORT"});
  if (names_schema(args)) return schema_endpoint(args, on_cluster, command == "produce");
  if (on_cluster) return cluster_endpoint(args, args.value("bootstrap-server"));
  return directory_endpoint(args);
}

Result<Endpoint> cluster_endpoint(const Args& args, const std::optional<std::string>& servers) {
  TRY_ASSIGN(remote::Settings settings, read_client_settings(args, names_schema(args)));
  if (names_schema(args)) erase_registry_properties(settings);
  return endpoint_from(args, std::move(settings), servers);
}

bool names_target_cluster(const Args& args) {
  return args.has("to-bootstrap-server") || args.has("to-profile") || args.has("to-command-config");
}

Result<Endpoint> target_cluster_endpoint(const Args& args, const Endpoint& source) {
  const auto servers = args.value("to-bootstrap-server");
  auto file = args.value("to-command-config");
  if (!file && !args.has("to-profile")) {
    auto out = cluster_endpoint(args, servers);
    if (!source.cluster) return out;
    const Hints own_properties{
        "give the target its own client properties with --to-profile NAME or "
        "--to-command-config FILE",
        "for a target without TLS and login, add --to-command-config /dev/null"};
    // The source has accepted the same properties, so a refused one does not suit the target.
    if (!out && !out.error().subject.empty())
      return fail(Errc::kUsage, out.error().at("the target").summary(), own_properties);
    if (!out || !remote::lends_credentials(*source.cluster, *out->cluster)) return out;
    return fail(Errc::kUsage,
                fmt::format("the source's credentials are not sent to '{}'", out->cluster->servers),
                own_properties);
  }
  if (!source.cluster && !names_schema(args))
    for (const OptionName name : OptionNames{"profile", "command-config"})
      if (args.has(name) && (file || name == "profile"))
        return fail(Errc::kUsage, fmt::format("--{} is not used, because the source is a directory "
                                              "and the target has its own properties",
                                              name));
  TRY_ASSIGN(remote::Settings own, read_target_settings(args, source, names_schema(args)));
  schema::SerdeOptions results;
  if (!registry_url_of(own).empty() && !args.has("schema-registry")) {
    results = source.result_schemas;
    results.properties = own.properties;
  }
  erase_registry_properties(own);
  if (!servers && own.servers.empty())
    return fail(Errc::kUsage, "the target's properties have no bootstrap.servers",
                {"add that, or give --to-bootstrap-server HOST:PORT"});
  TRY_ASSIGN(Endpoint out, endpoint_from(args, std::move(own), servers));
  out.result_schemas = std::move(results);
  return out;
}

std::unique_ptr<schema::CopiedIds> watch_copied_ids(const Args& args, const Endpoint& source) {
  if (!args.has("to-command-config") && !args.has("to-profile")) return nullptr;
  // A registry's secrets are looked up only if there are two, and a copy does not depend on them.
  const auto url = args.value("schema-registry");
  const auto from = read_client_settings(args, false);
  const auto to = read_target_settings(args, source, false);
  if (!from || !to || url.value_or(registry_url_of(*from)).empty() || registry_url_of(*to).empty())
    return nullptr;
  const auto registry =
      [](const Result<remote::Settings>& settings,
         const std::optional<std::string>& given) -> Result<schema::SerdeOptions> {
    if (!settings) return fail(settings.error());
    return schema::SerdeOptions{.registry_url = given, .properties = settings->properties};
  };
  return schema::CopiedIds::between(registry(read_client_settings(args, true), url),
                                    registry(read_target_settings(args, source, true), {}),
                                    source.engine.reporter);
}

int print_properties() {
  const auto text = remote::describe_properties();
  if (!text) return report_error(text.error());
  return print_out(*text);
}

int report_failure(std::string_view command, const Error& error) {
  if (error.code == Errc::kCancelled && pending_signal() != 0) die_of(pending_signal());
  return error.code == Errc::kUsage ? usage_error(command, error) : report_error(error);
}

bool needs_librdkafka(const Backend& backend) {
  const auto* const cluster = dynamic_cast<const KafkaBackend*>(&backend);
  return cluster != nullptr && !cluster->capabilities().native();
}

}  // namespace spool

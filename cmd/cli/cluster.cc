#include "cli/cluster.h"

#include <algorithm>

#include <fmt/format.h>

#include "cli/values.h"
#include "io/fs.h"
#include "io/posix_fs.h"

namespace spool {

namespace {

constexpr std::size_t kSettingsBytesMax = std::size_t{1} << 20;

std::optional<std::string> default_settings_file() {
  if (const auto file = environment("SPOOL_CONFIG")) return file;
  if (const auto config = environment("XDG_CONFIG_HOME")) return *config + "/spool/config";
  if (const auto home = environment("HOME")) return *home + "/.config/spool/config";
  return std::nullopt;
}

Result<void> read_settings_file(const Args& args, remote::Settings& out) {
  const auto given = args.value("command-config");
  const auto profile = args.value("profile");
  const auto path = given ? given : default_settings_file();
  if (!path) {
    if (!profile) return {};
    return fail(Errc::kUsage, "no file has profiles: give --command-config, or set SPOOL_CONFIG");
  }
  const auto text = read_file(posix_fs(), *path, kSettingsBytesMax);
  const bool may_lack = !given && !profile && !environment("SPOOL_CONFIG");
  if (!text && text.error().code == Errc::kNotFound && may_lack) return {};
  if (!text) return fail(Errc::kUsage, text.error().message());
  return remote::read_settings(*text, *path, profile, out);
}

}  // namespace

Result<bool> asks_for_cluster(std::string_view command, const Args& args) {
  std::string_view by;
  for (const std::string_view name : {"profile", "command-config", "bootstrap-server"})
    if (args.has(name)) by = name;
  if (command == "serve") {
    if (by.empty() && !args.has("property")) return false;
    return fail(Errc::kUsage,
                fmt::format("serve puts a directory on the network: --{} is not for it",
                            by.empty() ? "property" : by));
  }
  if (args.has("dir")) {
    // How the target is reached, then.
    if (args.has("to-bootstrap-server") && by != "bootstrap-server") return false;
    if (by.empty() && args.has("property")) by = "property";
    if (by.empty()) return false;
    return fail(Errc::kUsage,
                fmt::format("--dir is a directory, and --{} a cluster's: give one", by));
  }
  if (!by.empty()) return true;
  if (environment("SPOOL_BOOTSTRAP_SERVER")) {
    if (!environment("SPOOL_DIR")) return true;
    return fail(Errc::kUsage,
                "SPOOL_DIR and SPOOL_BOOTSTRAP_SERVER are both set: give -d or -b, or unset one");
  }
  if (args.has("property") && !args.has("to-bootstrap-server"))
    return fail(Errc::kUsage, "--property is for a cluster, and none is named: give -b");
  return false;
}

namespace {

/// All but the servers of -b. The environment's count more than those of the file that is read
/// anyway, and less than what the command line names.
Result<ClusterCommon> read_how_to_reach(const Args& args) {
  ClusterCommon out;
  out.common.quiet = args.has("quiet");
  out.common.verbose = args.has("verbose");
  if (const auto text = args.value("timeout")) {
    TRY_ASSIGN(out.common.timeout_ms, parse_duration_ms(*text));
  }
  TRY(read_settings_file(args, out.settings));
  const bool named =
      args.has("profile") || (args.has("command-config") && !out.settings.servers.empty());
  if (const auto set = environment("SPOOL_BOOTSTRAP_SERVER"); set && !named)
    out.settings.servers = *set;
  for (const std::string& text : args.list("property")) {
    TRY_ASSIGN(auto property, remote::parse_property(text));
    out.settings.set(std::move(property.first), std::move(property.second));
  }
  TRY_ASSIGN(out.read_committed,
             remote::resolve_read_committed(out.settings, args.value("isolation-level")));
  return out;
}

}  // namespace

Result<ClusterCommon> read_target_cluster(const Args& args, const std::string& servers) {
  TRY_ASSIGN(ClusterCommon out, read_how_to_reach(args));
  out.settings.servers = servers;
  TRY(remote::resolve_servers(out.settings));
  return out;
}

Result<ClusterCommon> read_cluster_common(const Args& args) {
  TRY_ASSIGN(ClusterCommon out, read_how_to_reach(args));
  if (const auto servers = args.value("bootstrap-server")) out.settings.servers = *servers;
  if (out.settings.servers.empty())
    return fail(Errc::kUsage, "no cluster: give -b HOST:PORT, or bootstrap.servers in the profile");
  TRY(remote::resolve_servers(out.settings));
  return out;
}

remote::Client::Options ClusterCommon::client() const {
  remote::Client::Options out;
  out.settings = settings;
  out.tell = [quiet = common.quiet](const std::string& text) {
    if (!quiet) say(text);
  };
  out.log = common.verbose;
  out.give_up = [] { return pending_signal() != 0; };
  if (common.timeout_ms) out.reach_ms = *common.timeout_ms;
  return out;
}

Result<void> refuse_on_cluster(
    const Args& args,
    std::initializer_list<std::pair<std::string_view, std::string_view>> options) {
  for (const auto& [name, instead] : options)
    if (args.has(name))
      return fail(Errc::kUsage,
                  fmt::format("--{} is for directories, not for a cluster: {}", name, instead));
  return {};
}

int print_properties() {
  const auto text = remote::describe_properties();
  if (!text) return report_error(text.error());
  return print_out(*text);
}

}  // namespace spool

#include "broker/metadata/cluster_id.h"

#include <string_view>

#include <fmt/format.h>

#include "base/properties.h"
#include "io/atomic_file.h"

namespace spool::broker {

namespace {

constexpr std::string_view kClusterIdHeader = "spool cluster-id 1\n";

/// Empty if Kafka has not formatted the directory, or its file is unreadable.
std::string kafka_cluster_id(const LogEnv& env) {
  const std::string path = join_path(env.root, "meta.properties");
  if (const auto lines = parse_properties(read_file(env.fs, path).value_or(""), path))
    for (const PropertyLine& line : *lines)
      if (line.name == "cluster.id") return line.value.value_or("");
  return {};
}

Result<std::string> create_cluster_id(const LogEnv& env, const std::string& path) {
  // Versions without the file derive the id like this, so an upgrade does not change it.
  TRY_ASSIGN(const FileStat root, env.fs.stat(env.root));
  std::string id = fmt::format("spool-{:x}-{:x}", root.device, root.inode);
  const auto written =
      replace_file(env.fs, path, with_checksum(fmt::format("{}{}\n", kClusterIdHeader, id)),
                   env.file_mode, Durability::kSynced);
  // The broker must start on a full disk. The next start derives the same id and tries again.
  if (!written) env.reporter.event("cannot save the cluster id: " + written.error().message());
  return id;
}

}  // namespace

Result<std::string> standalone_cluster_id(const LogEnv& env) {
  if (std::string id = kafka_cluster_id(env); !id.empty()) return id;
  const std::string path = join_path(env.root, "spool.cluster-id");
  const auto text = read_file(env.fs, path);
  if (!text && text.error().code == Errc::kNotFound) return create_cluster_id(env, path);
  if (!text) return fail(text.error());
  const auto body = version_1_body(*text, "cluster-id", path);
  if (!body && body.error().code == Errc::kUnsupported) return fail(body.error());
  if (!body || body->size() < 2)
    return fail(Errc::kCorrupt, fmt::format("'{}' is damaged", path),
                {"restore it, or delete it to get a new cluster id"});
  return std::string(body->substr(0, body->size() - 1));
}

}  // namespace spool::broker

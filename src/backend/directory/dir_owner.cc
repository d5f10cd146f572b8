#include "backend/directory/dir_owner.h"

#include <fmt/format.h>

#include "backend/directory/local_server.h"
#include "backend/directory/server_options.h"
#include "base/properties.h"
#include "protocol/messages/metadata.h"

namespace spool {

Result<std::string> owner_of(const LogEnv& env) {
  const auto lock = env.fs.open(join_path(env.root, ".lock"), OpenMode::kRead, 0);
  if (!lock && lock.error().code == Errc::kNotFound) return std::string("none");
  if (!lock) return fail(lock.error());
  TRY_ASSIGN(const auto holder, (*lock)->lock_holder(LockKind::kShared, 0, 0));
  if (!holder) return std::string("none");
  return holder->pid > 0 ? fmt::format("broker {}", holder->pid) : std::string("server");
}

std::string property(const std::string& text, std::string_view name) {
  if (const auto lines = parse_properties(text, "meta.properties"))
    for (const PropertyLine& line : *lines)
      if (line.name == name) return line.value.value_or(line.raw);
  return {};
}

std::string cluster_of(const LogEnv& env) {
  const auto owner = owner_of(env);
  if (!owner || *owner == "none") return {};
  if (*owner != "server") {
    const auto properties = read_file(env.fs, join_path(env.root, "meta.properties"));
    return properties ? property(*properties, "cluster.id") : std::string();
  }
  const auto server = client::connect_local(env.fs, env.root, server_options());
  if (!server || *server == nullptr) return {};
  const auto told = (*server)->call<kafka::MetadataResponse>(kafka::MetadataRequest());
  return told ? std::string(told->cluster_id.value_or("")) : std::string();
}

}  // namespace spool

#pragma once
/// The directory or cluster that a command line names. This is the only part of cmd/ that knows
/// both backends.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "backend/backend.h"
#include "backend/node_needs.h"
#include "base/place_name.h"
#include "cli/console.h"
#include "cli/context.h"
#include "client/config/settings.h"
#include "format/schema/copied_ids.h"
#include "format/schema/serde.h"
#include "store/partitioner.h"

namespace spool {

/// What a command does to a directory; a cluster decides that for each request.
enum class Intent : std::uint8_t { kRead, kWrite, kCreate };

struct Endpoint {
  EngineContext engine{console()};  ///< without a directory for a cluster
  std::optional<remote::Settings> cluster = {};
  bool read_committed = true;  ///< by --isolation-level, else by the client properties
  PartitionerKind partitioner = PartitionerKind::kMurmur2;  ///< by the client properties
  schema::SerdeOptions schemas = {};
  schema::SerdeOptions result_schemas = {};  ///< for --to-value-schema
  // For a cluster; see remote::ClientOptions. By default both go to stderr.
  std::optional<Reporter> reporter = {};
  std::function<void(const std::string&)> on_outage = {};
  bool through_node = false;       ///< `cluster` is that of the node whose directory was named
  bool may_create_targets = true;  ///< on a cluster

  /// Turns the directory of a running cluster node into its cluster, if the command involves other
  /// nodes. Fails if the node cannot do the work alone, and the cluster does not admit this user.
  [[nodiscard]] Result<void> follow_leaders(const NodeNeeds& needs);
  [[nodiscard]] Result<std::unique_ptr<Backend>> open(Intent mode) const;
  [[nodiscard]] PlaceName place() const {
    return cluster ? PlaceName::of_cluster(cluster->servers) : PlaceName::of_directory(engine.dir);
  }
};

/// Whether the options or the environment name a cluster. Errc::kUsage if that is ambiguous.
[[nodiscard]] Result<bool> asks_for_cluster(std::string_view command, const Args& args);
/// Reads the options, the environment and the client config file. Errc::kUsage.
[[nodiscard]] Result<Endpoint> read_endpoint(std::string_view command, const Args& args);
/// The cluster at `servers`, or else the one that the client properties name.
[[nodiscard]] Result<Endpoint> cluster_endpoint(const Args& args,
                                                const std::optional<std::string>& servers);
/// The profiles of that config file, or of the default one; none if it cannot be read.
[[nodiscard]] std::vector<std::string> profiles_in(const std::optional<std::string>& file);

/// The cluster that replay writes to. --to-profile or --to-command-config give it properties of
/// its own; otherwise it has those of the source, which must not include credentials. It has
/// `result_schemas` only if the results are for a registry of its own.
[[nodiscard]] Result<Endpoint> target_cluster_endpoint(const Args& args, const Endpoint& source);
/// Null unless the source and the target of a replay have different schema registries.
[[nodiscard]] std::unique_ptr<schema::CopiedIds> watch_copied_ids(const Args& args,
                                                                  const Endpoint& source);
[[nodiscard]] bool names_target_cluster(const Args& args);
/// `-X list`. Returns the exit status.
[[nodiscard]] int print_properties();

/// Reports an error and returns its exit status. A usage error also points to the help, and an
/// operation that a signal cancelled ends the process by that signal.
[[nodiscard]] int report_failure(std::string_view command, const Error& error);

/// Whether this is a cluster that the native client cannot connect to.
[[nodiscard]] bool needs_librdkafka(const Backend& backend);

}  // namespace spool

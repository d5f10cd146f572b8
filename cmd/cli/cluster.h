#pragma once
/// The commands on a Kafka cluster instead of a directory: who asks for one, and how it is reached.

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/context.h"
#include "cli/options.h"
#include "remote/client.h"

namespace spool {

/// Whether the options or the environment name a cluster. Errc::kUsage where they name a directory
/// too, or say how to reach a cluster and not which.
[[nodiscard]] Result<bool> asks_for_cluster(std::string_view command, const Args& args);

/// The common options, for a cluster.
struct ClusterCommon {
  Common common;  ///< without a directory
  remote::Settings settings;
  bool read_committed = true;  ///< by --isolation-level, else by the properties

  [[nodiscard]] remote::Client::Options client() const;
};
/// Reads the file of settings, too. Errc::kUsage.
[[nodiscard]] Result<ClusterCommon> read_cluster_common(const Args& args);
/// For the cluster that --to-bootstrap-server names: as the other one, or the only one, is reached.
[[nodiscard]] Result<ClusterCommon> read_target_cluster(const Args& args,
                                                        const std::string& servers);

/// Errc::kUsage for the first of these options that was given; each with what to do instead.
[[nodiscard]] Result<void> refuse_on_cluster(
    const Args& args, std::initializer_list<std::pair<std::string_view, std::string_view>> options);

/// The command `name` on a cluster. Its exit status.
[[nodiscard]] int run_on_cluster(std::string_view name, const Args& args);

/// Prints the properties of librdkafka: `-X list`.
[[nodiscard]] int print_properties();

[[nodiscard]] int run_cluster_consume(const Args& args);
[[nodiscard]] int run_cluster_replay(const Args& args);

}  // namespace spool

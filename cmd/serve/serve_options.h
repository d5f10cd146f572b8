#pragma once
/// What `spool serve` was told, on its command line and in a file of Kafka's server.properties.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/broker.h"
#include "broker/replication/cluster_options.h"
#include "cli/options.h"

namespace spool {

struct ServeOptions {
  std::string dir;
  broker::BrokerOptions broker;
  std::optional<broker::ClusterOptions> cluster;  ///< none: there is this server only
  /// Orders for the cluster, from a command that serves nothing.
  std::optional<std::int32_t> remove_node;
  std::optional<std::int32_t> transfer_leader;
  std::optional<int> ready_fd;
  bool force = false;  ///< of remove_node
  bool leave_cluster = false;
  bool print_address = false;
  bool stdin_eof_exits = false;
  /// What was said and does nothing here, a sentence each.
  std::vector<std::string> notes;
};

/// The command line wins over the file. `dir` is the log directory, unless it is only the default
/// and the file names another.
/// Errc::kUsage, with the file and the line where that is what is wrong. Of several errors in the
/// configs it prints all but the last, which it returns.
[[nodiscard]] Result<ServeOptions> read_serve_options(const Args& args, const std::string& dir);

}  // namespace spool

#pragma once
/// Users, ACLs and quotas in the config table. The controller does not interpret them; it orders
/// updates by compare-and-set on a revision. spool-formats(5) lists the records.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replication/controller/config_records.h"

namespace spool::cluster {

struct SecurityUpdate {
  /// A node sends one update at a time, so its last id identifies a retry.
  NodeId node = kNobody;
  Uuid id;
  std::int64_t revision = 0;  ///< from which the update was computed
  bool seal = false;          ///< see security_sealed()
  ConfigUpdates records;

  static void fields(auto& io, auto& m) { io(m.node, m.id, m.revision, m.seal, m.records); }
};

/// The number of updates so far.
[[nodiscard]] std::int64_t security_revision(const Image& image);
/// Whether a client has changed the state. From then on nothing is imported from the directory of
/// a new node, because that could bring back what was deleted.
[[nodiscard]] bool security_sealed(const Image& image);
[[nodiscard]] std::map<std::string, std::string> security_records(const Image& image);

/// The records to commit, or nullopt if another update came first.
[[nodiscard]] std::optional<std::vector<Change::Config>> security_update_records(
    const Image& image, const SecurityUpdate& update);

}  // namespace spool::cluster

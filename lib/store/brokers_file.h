#pragma once
/// `spool.brokers`: the nodes of a cluster as one of them last knew them, for the commands on its
/// directory. spool-formats(5) has the format.

#include <map>
#include <optional>
#include <string>

#include "base/uuid.h"
#include "io/fs.h"

namespace spool {

inline constexpr const char* kBrokersFile = "spool.brokers";

struct BrokersFile {
  struct Node {
    std::string host;
    std::uint16_t port = 0;
    std::string protocol;
    Uuid directory;
    bool fenced = false;
  };

  std::string cluster_id;
  std::int32_t self = -1;     ///< is among `nodes`
  std::int32_t replicas = 1;  ///< of a new topic
  std::map<std::int32_t, Node> nodes = {};

  /// The ID of this node's directory; zero if nothing is known.
  [[nodiscard]] Uuid own_directory() const {
    return nodes.contains(self) ? nodes.at(self).directory : Uuid();
  }
  [[nodiscard]] std::string text(const std::string& root) const;
  /// nullopt if it is missing or damaged, or was written under another path: a copy of a node's
  /// directory must not write to the live cluster.
  [[nodiscard]] static std::optional<BrokersFile> read(Fs& fs, const std::string& root);
};

}  // namespace spool

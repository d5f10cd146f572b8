#pragma once
/// What a command uses of a cluster, so that it is known beforehand whether one node can serve it.

#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace spool {

struct ResumeOptions;

struct NodeNeeds {
  std::set<std::string> written = {};  ///< topics, and patterns of --to
  std::set<std::string> read = {};
  bool writes_any = false;  ///< topic, so that all count
  bool reads_any = false;
  bool groups = false;
  bool transactions = false;
  /// The command has an option that works better, or only, on the directory.
  bool prefers_directory = false;
  std::optional<std::int32_t> partition = {};  ///< the only one that is written
  bool reads_leaders = false;                  ///< a follower will not do for the topics in `read`
  const ResumeOptions* resume = nullptr;       ///< of the job that writes
};

}  // namespace spool

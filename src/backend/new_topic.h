#pragma once
/// How a missing target is created from the topics whose records it will get.

#include <span>
#include <vector>

#include "store/store.h"

namespace spool {

struct TopicSpec {
  std::int32_t partitions = 1;
  TopicConfig config;
  /// Larger values of max.message.bytes, which are tried first: a cluster's policy may refuse them.
  std::vector<std::size_t> preferred_limits = {};
  bool is_state = false;  ///< It holds the state of a program, which needs no old tombstones.
};

/// Returns the config of a topic that a command creates without -b. The topic keeps its records,
/// whatever a broker's log.retention.ms says, and its tombstones until a limit is set.
[[nodiscard]] TopicConfig local_topic_config(std::string_view name, TopicSpec spec);

/// What the target's records have in common with those of its sources.
struct Likeness {
  bool contents = false;    ///< they are copies, so every config of the first source suits them
  bool partitions = false;  ///< they may keep their partition
  bool timestamps = false;  ///< they keep their timestamps, and must not expire on arrival
  bool batches = false;     ///< they are copied with their batches, timestamp type included
  /// Several of them may now share a key, and compaction would keep only the last.
  bool shares_keys = false;
  bool default_keeps_all = false;  ///< as in a directory, so that they need no retention.ms
};

/// Whether a creation has failed for the topic's configs, a policy or an ACL.
[[nodiscard]] inline bool refuses_topic(const Error& error) {
  return error.code == Errc::kInvalid || error.code == Errc::kUsage || error.code == Errc::kDenied;
}

[[nodiscard]] Result<TopicSpec> topic_like(std::span<const TopicInfo> sources, Likeness likeness);

}  // namespace spool

#pragma once
/// Says where a job stores its results, its state and its dead letters.

#include <optional>
#include <set>
#include <string>

#include "backend/target_pattern.h"
#include "base/result.h"
#include "record/compress.h"

namespace spool {

struct TargetOptions {
  std::optional<std::string> to;        ///< the topic that gets what the commands print, or a copy
  std::set<std::string> other_outputs;  ///< for the results that name them
  std::set<std::string> to_patterns;    ///< each --to with a `*`; `to` may be one of them
  std::optional<std::string> to_file;   ///< the pattern of the paths
  std::optional<std::string> to_table;
  std::string database;         ///< of `to_table`; may have a password, so never quote it
  bool to_may_be_time = false;  ///< --to was probably meant as --until
  std::optional<Codec> codec;   ///< -z, for `to` or the target of a replay
  std::optional<int> level;
  std::optional<std::string> state;  ///< a topic
  std::optional<std::string> dead_letter;

  /// Whether the records go to a table or to files, which also keep the positions.
  [[nodiscard]] bool has_store() const { return to_file || to_table; }
  /// The option whose positions override those of the group, for messages.
  [[nodiscard]] std::string_view positions_flag() const {
    return to_file ? "--to-file" : to_table ? "--to-table" : "--offsets-from";
  }
  /// Each --to, whether it is a topic or a pattern.
  [[nodiscard]] std::set<std::string> targets() const {
    std::set<std::string> out = other_outputs;
    out.insert(to_patterns.begin(), to_patterns.end());
    if (to) out.insert(*to);
    return out;
  }
  /// The targets, and the topics of --state and --dead-letter.
  [[nodiscard]] std::set<std::string> written() const {
    std::set<std::string> out = targets();
    for (const auto& topic : {state, dead_letter})
      if (topic) out.insert(*topic);
    return out;
  }
  /// The --to with a `*` that covers the topic, or null.
  [[nodiscard]] const std::string* pattern_for(std::string_view topic) const {
    for (const std::string& pattern : to_patterns)
      if (target_covers(pattern, topic)) return &pattern;
    return nullptr;
  }
};

/// For a --to that is a time or an offset.
[[nodiscard]] inline Error time_as_target() {
  return {.code = Errc::kUsage,
          .context = "--to names the topic that gets the records",
          .hints = {"to end a range, use --until"}};
}

}  // namespace spool

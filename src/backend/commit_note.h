#pragma once
/// What consume notes about its job in the metadata of each commit, as words of the form
/// `spool.NAME=VALUE`. Any client can write metadata, so invalid values are ignored.

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "group/offset_store.h"

namespace spool {

inline constexpr std::string_view kCrashesWord = "spool.crashes=";

/// The rest of the first word that has this prefix; empty if there is none.
[[nodiscard]] std::string_view metadata_value(std::string_view metadata, std::string_view prefix);

struct CommitNote {
  std::set<std::string> targets = {};
  std::optional<std::string> dead_letter = {};
  std::optional<std::string> state = {};
  std::optional<TimestampMs> time = {};  ///< OffsetFetch does not return the time of a commit

  [[nodiscard]] static CommitNote parse(std::string_view metadata);
  /// That of the topic's partition with the latest commit.
  [[nodiscard]] static CommitNote newest(const GroupRecord& group, const std::string& topic);
  /// `mark` is a further word, or empty.
  [[nodiscard]] std::string text(std::string_view mark = {}) const;
  /// The targets and the dead-letter topic.
  [[nodiscard]] std::set<std::string> outputs() const;
  [[nodiscard]] bool writes(const std::string& topic) const {
    return targets.contains(topic) || topic == dead_letter || topic == state;
  }
};

/// For a broker that refuses the metadata's size: only the state topic and the crash count. The
/// metadata of other applications stays as it is.
[[nodiscard]] std::string essential_metadata(const std::string& metadata);

}  // namespace spool

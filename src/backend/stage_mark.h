#pragma once
/// The words with which a commit of consume names what it belongs to, beside its CommitNote: its
/// group, and its topics by their IDs. Any client can write metadata, so invalid values are
/// ignored.

#include <map>

#include "backend/commit_note.h"

namespace spool {

/// A rebuild is under way, and the group must not run. The value lists the groups of its command.
inline constexpr std::string_view kRebuildWord = "spool.rebuild=";
/// This is the directory of --keep of an unfinished rebuild.
inline constexpr std::string_view kKeepWord = "spool.keep=";
/// A rebuild has made this commit, and the stage has not committed since.
inline constexpr std::string_view kRestartWord = "spool.restart=";
/// A rebuild has emptied the topic of this reader, which has no target. It needs a reset to run.
/// The value is the time, in Unix milliseconds, from which it has not read the records, or 0.
inline constexpr std::string_view kHeldWord = "spool.held=";
/// This is the first offset that the job has read in the partition. spool 0.12 has saved none.
inline constexpr std::string_view kFirstWord = "spool.first=";

struct StageMark {
  /// Names with their IDs. An ID is empty where it is not available, and for a pattern's topics.
  using Topics = std::map<std::string, std::string>;

  std::string group = {};  ///< This is hash_of() the group that ran. A copy keeps it.
  Topics inputs = {};      ///< Former inputs stay until a rebuild. spool 0.12 has saved none.
  /// These are the targets, the state, and the topics that results have named for a pattern. The
  /// pattern itself stands for all that match it.
  Topics outputs = {};
  /// Only a reset sets this, to the offset up to which runs have stored results. The user has then
  /// chosen the position, so the next run may differ from the last one.
  std::optional<Offset> reached = {};
  std::optional<Offset> first = {};  ///< This is the value of kFirstWord.
  std::string selection = {};        ///< This is a hash of the run's ranges and filters.

  [[nodiscard]] static StageMark parse(std::string_view metadata);
  [[nodiscard]] static std::string hash_of(std::string_view group);
  [[nodiscard]] static std::string short_id(const std::optional<Uuid>& id);
  /// Returns `metadata`, followed by the words.
  [[nodiscard]] std::string added_to(std::string metadata) const;
  /// Adds an output that matches `pattern`.
  void add_matching(const std::string& topic, const std::string& pattern);
  /// Adds the outputs that an earlier commit has for the patterns among `targets`.
  void inherit(std::string_view metadata, const std::set<std::string>& targets);
};

/// Returns whether `topics` knows the name by another ID.
[[nodiscard]] bool has_other_id(const StageMark::Topics& topics, const std::string& name,
                                const std::string& id);
[[nodiscard]] inline bool is_restart(std::string_view metadata) {
  return !metadata_value(metadata, kRestartWord).empty();
}
[[nodiscard]] inline bool is_held(std::string_view metadata) {
  return !metadata_value(metadata, kHeldWord).empty();
}
/// Fails with Errc::kConflict if the metadata has kRebuildWord.
[[nodiscard]] Result<void> check_not_rebuilding(std::string_view group, std::string_view metadata);
/// Fails with Errc::kConflict if the metadata has kHeldWord.
[[nodiscard]] Result<void> check_not_held(std::string_view group, std::string_view topic,
                                          std::string_view metadata);
/// `groups` has the options -g. The command only prints a plan.
[[nodiscard]] std::string rebuild_command(std::string_view groups, std::string_view keep = {});
[[nodiscard]] std::string rebuild_hint(std::string_view group);
[[nodiscard]] std::string restore_hint(std::string_view topic);
/// Goes before a hint that deletes `topic`, in which other writers may have records.
[[nodiscard]] std::string copy_hint(std::string_view topic);
/// Returns a hint that begins with `purpose`, and whose command accepts a change of the stage.
[[nodiscard]] std::string accept_hint(std::string_view purpose, std::string_view group);

}  // namespace spool

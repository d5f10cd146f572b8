#pragma once
/// What a resume file says about its job beside the checkpoints. Unlike the keys of printed advice,
/// with which they share a line, these facts decide what a run does.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace spool {

struct SavedFact {
  enum class Kind : std::uint8_t {
    kNumbered,  ///< a refused record has a number like any other
    kRefused,   ///< a record was left out, for another reason than the next two
    kRefusedKeyless,
    kRefusedSize,    ///< of at least `value` bytes
    kDeadLettering,  ///< a dead letter may have been sent beyond the checkpoint
    kSeenRestore,    ///< the job has checked its topic since the restore with the ID `value`
    kForgotTarget,   ///< by --skip-doubtful, and the command has yet to learn of it
    kDuringFrom,     ///< this and the next: the bounds of --during, in milliseconds
    kDuringBefore,
    kCursorTies,    ///< records have shared a value of --cursor-from
    kToldOfTies,    ///< and the user was warned that the command may skip such records
    kRanOnNode,     ///< the job has replicated its checkpoints from the node with the ID `value`
    kRecordRules,   ///< the version of the rules that place and number the job's records
    kProgram,       ///< a hash of the job's latest program, or of having none
    kSelection,     ///< a hash of the options of a replay or a cursor job that choose its records
    kLettersEnd,    ///< the log ends of a replay's dead-letter topic add up to at least `value`
    kWentBack,      ///< a replay has taken a backup's checkpoint, and has yet to check its letters
    kToldOfDelete,  ///< the user was warned of what --after delete does not keep
  };
  Kind kind;
  std::uint64_t value = 0;

  auto operator<=>(const SavedFact&) const = default;
  [[nodiscard]] std::string word() const;
  /// nullopt for a key of advice.
  [[nodiscard]] static std::optional<SavedFact> parse(std::string_view word);
  /// Whether only older releases have a use for the word.
  [[nodiscard]] static bool is_obsolete(std::string_view word);
};

}  // namespace spool

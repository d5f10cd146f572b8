#pragma once
/// The facts that a --resume file keeps about its job, apart from its checkpoints. A run saves one
/// with ResumeFile::remember(), and later runs act on it. Each fact is one word in the file, on the
/// same line as the keys of advice that was already printed.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace spool {

struct SavedFact {
  /// The file has a word for each kind, and not its number.
  enum class Kind : std::uint8_t {
    /// A record that the topic refused has a number (an offset in its file) like any other.
    kNumbered,
    kRefused,         ///< The job left out a refused record, for another reason than the next two.
    kRefusedKeyless,  ///< It left out a record that the topic refused for having no key.
    kRefusedSize,     ///< It left out a refused record of at least `value` bytes.
    kDeadLettering,   ///< A dead letter may have been sent beyond the checkpoint.
    kSeenRestore,     ///< The job has checked its topic since the restore with the ID `value`.
    /// --skip-doubtful has accepted a new topic ID for the target, and the command has yet to learn
    /// of that.
    kForgotTarget,
    kDuringFrom,    ///< `value` is the start of replay's --during, in milliseconds.
    kDuringBefore,  ///< `value` is its end.
    kCursorTies,    ///< Several records have had the same value of --cursor-from.
    kWarnedOfTies,  ///< The user was warned that the command may skip such records.
    kRanOnNode,     ///< The job has replicated its checkpoints from the node with the ID `value`.
    kRecordRules,   ///< `value` is the version of the rules that partition and number the records.
    kProgram,       ///< `value` is a hash of the job's latest program, or of having none.
    kSelection,  ///< `value` is a hash of the options that select a replay's or a cursor's records.
    kDeadLettersEnd,  ///< The log end offsets of a replay's dead-letter topic add up to `value` or
                      ///< more.
    /// A replay has adopted a backup's checkpoint, and has yet to check its dead-letter topic.
    kWentBack,
    kWarnedOfDelete,  ///< The user was warned of what --after delete does not keep.
  };
  Kind kind;
  std::uint64_t value = 0;  ///< It is saved only for the kinds that mention it.

  auto operator<=>(const SavedFact&) const = default;
  /// Returns the word for the file, such as "numbered" or "node:3".
  [[nodiscard]] std::string word() const;
  /// Returns nullopt if the word is not a fact, as for a key of advice.
  [[nodiscard]] static std::optional<SavedFact> parse(std::string_view word);
  /// Returns whether only older releases have a use for the word, so that it can be dropped.
  [[nodiscard]] static bool is_obsolete(std::string_view word);
};

}  // namespace spool

#pragma once
/// The facts that a --resume file keeps about its job, apart from its checkpoints. A run saves one
/// with ResumeFile::remember(), and later runs act on it. Each fact is one word in the file. The
/// same line also has other words, which record the advice that was already printed.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace spool {

struct SavedFact {
  /// Each comment says what is true of a job that has the fact. The file names a kind by a word, so
  /// the enumerators' numbers may change.
  enum class Kind : std::uint8_t {
    /// The job gives refused records a number too, when it numbers a file's records. Releases up to
    /// 0.4.0 did not, and a run that finishes their interrupted run must do as they did.
    kNumbered,
    kRefused,         ///< The job left out a refused record that had a key and was not too large.
    kRefusedKeyless,  ///< The job left out a refused record that had no key and was not too large.
    /// The job left out a record as too large. `value` is its size, rounded down to a power of two.
    kRefusedSize,
    kDeadLettering,  ///< A dead letter may have been sent beyond the checkpoint.
    /// The job has already checked for losses from the backup restore whose ID is `value`.
    kSeenRestore,
    /// The job has dropped what it knew of its target, because the topic has a new ID and
    /// --skip-doubtful accepted that. The next ResumeFile::open() removes the fact, and tells the
    /// command that the target may lack records.
    kForgotTarget,
    kDuringFrom,    ///< `value` is the start of replay's --during, in milliseconds.
    kDuringBefore,  ///< `value` is the end of replay's --during, in milliseconds.
    kCursorTies,    ///< The job has seen several records with the same value of --cursor-from.
    /// The user was warned that the command of --cursor-from may skip records with equal values.
    kWarnedOfTies,
    /// The job has run on the cluster node whose ID is `value`. That node can thus tell when
    /// another has taken the job over.
    kRanOnNode,
    /// The job partitions and numbers its records by version `value` of spool's rules.
    kRecordRules,
    kProgram,    ///< `value` is a hash of the job's latest program, or of having none.
    kSelection,  ///< `value` is a hash of the options that select a replay's or a cursor's records.
    /// `value` is a lower bound for the sum of the log end offsets of a replay's dead-letter topic.
    kDeadLettersEnd,
    /// A replay went back to a backup's checkpoint, and has yet to check its dead-letter topic.
    kWentBack,
    /// The user was warned that --after delete loses whatever a filter or program leaves out.
    kWarnedOfDelete,
  };
  Kind kind;
  std::uint64_t value = 0;  ///< It is saved only for the kinds that mention it.

  auto operator<=>(const SavedFact&) const = default;
  /// Returns the word for the file, such as "numbered" or "node:3".
  [[nodiscard]] std::string word() const;
  /// Parses a word(). Returns nullopt for any other word, such as one that records printed advice.
  [[nodiscard]] static std::optional<SavedFact> parse(std::string_view word);
  /// Returns whether only older releases have a use for the word, so that it can be dropped.
  [[nodiscard]] static bool is_obsolete(std::string_view word);
};

}  // namespace spool

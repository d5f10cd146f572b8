#pragma once
/// The reasons why `produce --after` keeps a loaded file instead of deleting or moving it. Each
/// says that the topic may lack some of the file's text. The code that parses, filters or stores
/// records raises a reason. Each file keeps only its strictest reason, which --after checks in the
/// end.

#include <cstdint>
#include <string_view>

#include "base/reporter.h"

namespace spool {

/// In the comments below, "it" is the loaded file.
///
/// Resume files store these numbers, so they must not change. Released versions reject a number
/// above 15, so a further reason must be saved separately, as kNoData is. Each value needs a
/// KeepReasonRow in keep_reason.cc.
enum class KeepReason : std::uint8_t {
  kNone = 0,
  kHeaderOnly = 1,         ///< It has only a CSV header. A later data row clears this.
  kSkippedRecord = 2,      ///< A bad record was skipped.
  kPartialDeadLetter = 3,  ///< A dead letter is incomplete, or a JSON array has no end.
  kGuessedForm = 4,        ///< spool had to guess at its CSV header or its quoting.
  kDroppedField = 5,       ///< --json has left out a field of an input record.
  kEncoding = 6,           ///< It seems to have the wrong encoding.
  kExpired = 7,            ///< A record is older than the topic's retention.
  kUnreadByProgram = 8,    ///< The user's program did not read all of it.
  kSkippedDoubtful = 9,    ///< --skip-doubtful may have left out records.
  kSplitRecord = 10,       ///< A record was stored in two parts.
  kOlderRelease = 11,      ///< An older release loaded it, and saved no proof that all is stored.
  /// The user's command failed on it, but the run went on without a dead letter.
  kVanishedFailure = 12,
  kMistypedFilter = 13,  ///< --where or --jq seemed to be mistyped.
  kOversized = 14,       ///< Its load exceeded the topic's retention.bytes.
  kSeveral = 15,         ///< Two reasons that stricter() has merged into a permanent one.
  /// It gave no records, and none of its input had a field or pattern that --where or --jq needs.
  /// Later text can clear this reason, so it is saved separately, as TrackedFile::lacks_data.
  kNoData = 16,
  kLast = kNoData,
};

/// The properties of one KeepReason.
struct KeepReasonRow {
  /// What must happen before --after may remove the file. A later rank is stricter.
  enum class Rank : std::uint8_t {
    kNone,
    kUntilRow,        ///< A data row must follow the header.
    kUntilRetained,   ///< The topic's retention.ms must cover the file's records.
    kUntilItFits,     ///< The topic's retention.bytes must cover the file's records.
    kUntilConfirmed,  ///< The user must confirm the header with --skip-lines.
    /// --after may move the file, but not delete it. The missing text was left out by the user's
    /// own options, such as --on-bad skip.
    kUntilMoved,
    kPermanent,  ///< --after never removes the file.
  };
  KeepReason keep_reason;
  Rank rank;
  Level level;              ///< The level of the message which says that the file stays.
  std::string_view reason;  ///< This text completes "the file stays, because".
};

/// Returns the rank and the message of a reason.
[[nodiscard]] const KeepReasonRow& row_of(KeepReason keep_reason);
/// Merges two reasons of one file. Returns the one with the higher rank, or `first` on a tie.
///
/// kUntilMoved with kUntilRetained, kUntilItFits or kUntilConfirmed gives kSeveral instead.
/// Otherwise --after move would accept the file, although the lower rank forbids that.
[[nodiscard]] KeepReason stricter(KeepReason first, KeepReason second);
/// Returns whether --after move accepts a file despite this reason. It is false for kNone.
[[nodiscard]] inline bool allows_move(KeepReason keep_reason) {
  return row_of(keep_reason).rank == KeepReasonRow::Rank::kUntilMoved;
}

}  // namespace spool

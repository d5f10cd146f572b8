#pragma once
/// The reasons why `produce --after` keeps a loaded file instead of deleting or moving it. Each
/// says that the topic may lack some of the file's text. The code that parses, filters or stores
/// records raises a reason, the file's TrackedFile keeps the strictest, and FileDisposal obeys it.

#include <cstdint>
#include <string_view>

#include "base/reporter.h"

namespace spool {

/// Resume files have these numbers, so they must not change. Readers of those files accept at most
/// 15, so a further reason must be saved separately, as kNoData is. Each value needs a row in
/// keep_reason.cc.
enum class KeepReason : std::uint8_t {
  kNone = 0,
  kHeaderOnly = 1,         ///< All its text was skipped as a header. A later row clears this.
  kSkippedRecord = 2,      ///< A bad record was skipped.
  kPartialDeadLetter = 3,  ///< A dead letter lacks a part of its record, or a JSON array its end.
  kGuessedForm = 4,        ///< spool had to guess at its header or its quotes.
  kDroppedField = 5,       ///< -J has left out a field.
  kEncoding = 6,           ///< It seems to have the wrong encoding.
  kExpired = 7,            ///< A record is older than the topic's retention.
  kUnreadByProgram = 8,    ///< The user's program did not read all of it.
  kSkippedDoubtful = 9,    ///< --skip-doubtful may have left out records.
  kSplitRecord = 10,       ///< A record was stored in two parts.
  kOlderRelease = 11,      ///< An older release loaded it, and saved no proof that all is stored.
  kVanishedFailure = 12,   ///< The user's command failed on it, but no record was dead-lettered.
  kMistypedFilter = 13,    ///< --where or --jq seemed to be mistyped.
  kOversized = 14,         ///< Its load exceeded the topic's retention.bytes.
  kSeveral = 15,           ///< It has a reason that --after move accepts, and one that it does not.
  /// It gave no records, and lacks what --where or --jq needs. Later text can clear this, so it is
  /// saved separately, as TrackedFile::lacks_data.
  kNoData = 16,
  kLast = kNoData,
};

/// The properties of one KeepReason.
struct KeepReasonRow {
  /// Says what lets the file go. Ranks are compared by their order: a later one is stricter.
  enum class Rank : std::uint8_t {
    kNone,
    kUntilRow,        ///< A row must follow the header.
    kUntilRetained,   ///< The topic's retention.ms must cover the file's records.
    kUntilItFits,     ///< The topic's retention.bytes must cover them.
    kUntilConfirmed,  ///< The user must confirm the header with --skip-lines.
    /// The user's options asked to leave out what is missing. --after move accepts the file, but
    /// --after delete does not.
    kUntilMoved,
    kPermanent,  ///< --after never removes the file.
  };
  KeepReason keep_reason;
  Rank rank;
  Level level;              ///< The level of the message which says that the file stays.
  std::string_view reason;  ///< This text completes "the file stays, because".
};

[[nodiscard]] const KeepReasonRow& row_of(KeepReason keep_reason);
/// Returns the one reason that stands for both: the one with the higher rank, or `first` if their
/// ranks are equal. If the higher rank is kUntilMoved and the lower one is above kUntilRow, it
/// returns kSeveral, because --after move would otherwise overlook the lower one.
[[nodiscard]] KeepReason stricter(KeepReason first, KeepReason second);
/// Returns whether --after move accepts a file despite this reason. It is false for kNone.
[[nodiscard]] inline bool allows_move(KeepReason keep_reason) {
  return row_of(keep_reason).rank == KeepReasonRow::Rank::kUntilMoved;
}

}  // namespace spool

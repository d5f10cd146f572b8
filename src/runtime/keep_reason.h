#pragma once
/// The reasons for --after to keep a file. A new one needs a value here and a row in
/// keep_reason.cc.

#include <cstdint>
#include <string_view>

#include "base/reporter.h"

namespace spool {

/// Why a file's records may not have all that its text says. The numbers are saved.
enum class KeepReason : std::uint8_t {
  kNone = 0,
  kHeaderOnly = 1,  ///< later text can clear it
  kSkippedRecord = 2,
  kPartialDeadLetter = 3,
  kGuessedForm = 4,
  kDroppedField = 5,
  kEncoding = 6,
  kExpired = 7,
  kUnreadByProgram = 8,
  kSkippedDoubtful = 9,
  kSplitRecord = 10,
  kOlderRelease = 11,
  kVanishedFailure = 12,
  kMistypedFilter = 13,
  kOversized = 14,
  kSeveral = 15,  ///< one that --after move accepts, and one that it does not
  kNoData = 16,   ///< later text can clear it, so it is kept apart: TrackedFile::lacks_data
  kLast = kNoData,
};

struct KeepReasonRow {
  /// A higher one is harder to clear.
  enum class Rank : std::uint8_t {
    kNone,
    kUntilRow,
    kUntilRetained,
    kUntilRoom,
    kUntilConfirmed,
    kUntilMoved,  ///< the user has asked for what is missing, so --after move takes the file
    kForGood,
  };
  KeepReason doubt;
  Rank rank;
  Level level;              ///< of the message that the file stays
  std::string_view reason;  ///< completes "the file stays, because"
};

[[nodiscard]] const KeepReasonRow& row_of(KeepReason doubt);
/// The one doubt that stands for both. Of two equal ranks, `first`.
[[nodiscard]] KeepReason harder(KeepReason first, KeepReason second);
[[nodiscard]] inline bool allows_move(KeepReason doubt) {
  return row_of(doubt).rank == KeepReasonRow::Rank::kUntilMoved;
}

}  // namespace spool

#include "runtime/keep_reason.h"

#include <algorithm>
#include <array>

namespace spool {
namespace {

using KeepRank = KeepReasonRow::Rank;

constexpr auto kKeepReasonRows = std::to_array<KeepReasonRow>({
    {KeepReason::kNone, KeepRank::kNone, Level::kWarning, ""},
    {KeepReason::kHeaderOnly, KeepRank::kUntilRow, Level::kRoutine,
     "its text was skipped as a header, and no row was stored"},
    {KeepReason::kSkippedRecord, KeepRank::kUntilMoved, Level::kEvent, "a bad record was skipped"},
    {KeepReason::kPartialDeadLetter, KeepRank::kPermanent, Level::kWarning,
     "a dead letter does not have all of a bad record, or a JSON array has no end"},
    {KeepReason::kGuessedForm, KeepRank::kUntilConfirmed, Level::kWarning,
     "of a warning about its header or its quotes"},
    {KeepReason::kDroppedField, KeepRank::kPermanent, Level::kWarning,
     "-J has left out a field of it"},
    {KeepReason::kEncoding, KeepRank::kPermanent, Level::kWarning,
     "of a warning about its encoding"},
    {KeepReason::kExpired, KeepRank::kUntilRetained, Level::kWarning,
     "a record of it is older than the topic's retention"},
    {KeepReason::kUnreadByProgram, KeepRank::kPermanent, Level::kWarning,
     "the program did not read all of it"},
    {KeepReason::kSkippedDoubtful, KeepRank::kPermanent, Level::kWarning,
     "--skip-doubtful may have left out records of it"},
    {KeepReason::kSplitRecord, KeepRank::kPermanent, Level::kWarning,
     "a record of it was stored in two parts"},
    {KeepReason::kOlderRelease, KeepRank::kPermanent, Level::kWarning,
     "an older release of spool loaded it, and kept no proof that all of it is stored"},
    {KeepReason::kVanishedFailure, KeepRank::kPermanent, Level::kWarning,
     "a stage or a batch of the command failed on it, and no record was set aside"},
    {KeepReason::kMistypedFilter, KeepRank::kUntilMoved, Level::kWarning,
     "--where or --jq looked mistyped when it was loaded: a field or variable was missing, "
     "capture() did not match, or text was compared with a number"},
    {KeepReason::kOversized, KeepRank::kUntilItFits, Level::kWarning,
     "its load exceeded the topic's retention.bytes, so its records may be deleted"},
    {KeepReason::kSeveral, KeepRank::kPermanent, Level::kWarning,
     "a record of it was skipped or filtered in doubt, and there was a warning about its header, "
     "its quotes or the topic's retention"},
    {KeepReason::kNoData, KeepRank::kUntilMoved, Level::kWarning,
     "it gave no data when it was loaded, and none of its records had a field or a pattern that "
     "--where or --jq needed"},
});

static_assert(
    [] {
      for (std::size_t i = 0; i <= static_cast<std::size_t>(KeepReason::kLast); ++i)
        if (kKeepReasonRows.at(i).keep_reason != static_cast<KeepReason>(i)) return false;
      return true;
    }(),
    "each KeepReason needs its row, in order");

/// Released versions reject a resume file in which an input file has a greater number.
constexpr int kSavedKeepReasonMax = 15;

constexpr bool is_safe_to_save(const KeepReasonRow& row) {
  const bool is_saved_separately = row.keep_reason == KeepReason::kNoData;
  return is_saved_separately || static_cast<int>(row.keep_reason) <= kSavedKeepReasonMax;
}
static_assert(std::ranges::all_of(kKeepReasonRows, is_safe_to_save),
              "a further KeepReason must be saved separately, as kNoData is");

}  // namespace

const KeepReasonRow& row_of(KeepReason keep_reason) {
  return kKeepReasonRows.at(static_cast<std::size_t>(keep_reason));
}

KeepReason stricter(KeepReason first, KeepReason second) {
  const auto [low, high] = std::minmax(row_of(first).rank, row_of(second).rank);
  // Otherwise --after move would overlook the lower one.
  if (high == KeepRank::kUntilMoved && low > KeepRank::kUntilRow && low < high)
    return KeepReason::kSeveral;
  return row_of(first).rank == high ? first : second;
}

}  // namespace spool

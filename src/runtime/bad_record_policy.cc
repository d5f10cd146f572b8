#include "runtime/bad_record_policy.h"

namespace spool {

BadRecordPolicy::Action BadRecordPolicy::action(RecordFault fault) const {
  const Action unless_skipped = dead_letter ? Action::kDeadLetter : Action::kStop;
  switch (fault) {
    case RecordFault::kUndecodable:
      return skip_undecodable ? Action::kSkip : unless_skipped;
    case RecordFault::kCommand:
      return unless_skipped;
    case RecordFault::kUntestable:
    case RecordFault::kUnprintable:
      // A search must get through a topic of mixed values, and the topic still has the record.
      if (!reads_text && (dead_letter ? strict : searches)) return Action::kSkip;
      break;
    case RecordFault::kRefused:
      if (!reads_text) return unless_skipped;
      break;
    case RecordFault::kMalformed:
    case RecordFault::kTransform:
      break;
  }
  return on_bad_skip ? Action::kSkip : unless_skipped;
}

std::string_view BadRecordPolicy::skip_hint(RecordFault fault) const {
  if (!stops(fault) || fault == RecordFault::kCommand) return {};
  if (fault == RecordFault::kUndecodable)
    return strict ? "" : "--skip-undecodable skips such records";
  if (fault == RecordFault::kRefused)
    return reads_text ? "--on-bad skip leaves such results out" : "";
  if (!reads_text)
    return strict ? "--on-bad skip in place of --strict leaves out such records"
                  : "--on-bad skip leaves out such records";
  return "fix the cause and run the command again, or leave out bad records with --on-bad skip";
}

}  // namespace spool

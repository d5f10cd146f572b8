#include "engine/sources/files/text_ending.h"

namespace spool {

bool needs_finish_check(const TextEnding& end) {
  if (end.immutable) return false;
  const bool follows_without_tail = end.follow && !end.has_tail;
  return end.whole || (end.settles && !end.resumed && !follows_without_tail);
}

TextState decide_text_state(const TextEnding& end, bool finished) {
  if (end.immutable) return TextState::kComplete;
  if (end.whole) return finished ? TextState::kComplete : TextState::kOpen;
  // A sender may delete a broken upload, and send it again.
  if (finished) return end.deleted && end.has_tail ? TextState::kAbandoned : TextState::kClosed;
  if (end.resumed || (end.deleted && end.settles)) return TextState::kOpen;
  return TextState::kCheckRotation;
}

TailPlan plan_tail(const TextEnding& end, TextState state, const TextTail& tail) {
  using Action = TailPlan::Action;
  // The end of such a text is the same for every run, so it need not be saved first.
  if (state == TextState::kComplete || end.resumed) return {Action::kLoad, tail.bytes};
  if (state == TextState::kClosed)
    return {tail.bytes > 0 || tail.discarding ? Action::kSaveAndLoad : Action::kLoad, tail.bytes};
  if (tail.idle && tail.line_bytes > 0) return {Action::kSaveAndLoad, tail.line_bytes};
  return {};
}

}  // namespace spool

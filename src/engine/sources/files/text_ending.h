#pragma once
/// Decides what `spool produce` with --resume or -f does with the tail of a file: the text after
/// its last complete record, such as a line without a newline. The tail becomes a record once the
/// writer cannot extend it, and is held back until then.
///
/// Nothing here does I/O. The caller, FileLoader, takes three steps, and makes only the system
/// calls that the previous answer requires:
/// 1. needs_finish_check(): must it find out whether the writer has finished?
/// 2. decide_text_state(): can more text follow?
/// 3. plan_tail(): how much of the tail is loaded now?

#include <cstddef>
#include <cstdint>

namespace spool {

/// What the loader knows when it reaches the end of the text.
struct TextEnding {
  bool follow = false;  ///< -f is given.
  /// The file can count as finished, because of an option such as --settle or --complete, or
  /// because it is a table whose last row has no newline.
  bool settles = false;
  bool whole = false;      ///< The whole file is one record (--whole).
  bool immutable = false;  ///< The file is compressed, or was finished before the read began.
  /// An earlier run has ended a record here, and saved that in a checkpoint. This run must do the
  /// same.
  bool resumed = false;
  bool has_tail = false;
  bool deleted = false;  ///< The file is still open, but was deleted or moved out of sight.
};

/// Returns whether the caller must find out, with check_settle_status(), if the writer has finished
/// the file. The first case that applies decides:
/// - `immutable`: no.
/// - `whole`: yes.
/// - `resumed`, or `follow` without a tail: no.
/// - Otherwise: only with `settles`.
[[nodiscard]] bool needs_finish_check(const TextEnding& end);

enum class TextState : std::uint8_t {
  kOpen,       ///< The writer may extend the tail.
  kClosed,     ///< The tail ends here, but a later run may find more text.
  kComplete,   ///< The text ends here for every run: it is immutable, or `whole` and finished.
  kAbandoned,  ///< The finished file was deleted, as a broken upload is. Its tail is not loaded.
  /// The caller must use kClosed if the file was rotated and its writer has left, or else kOpen.
  kCheckRotation,
};
/// Returns whether more text can follow the tail. `finished` is the result of the check that
/// needs_finish_check() asked for, or false if it asked for none.
[[nodiscard]] TextState decide_text_state(const TextEnding& end, bool finished);

/// The buffered tail.
struct TextTail {
  std::size_t bytes = 0;
  std::size_t line_bytes = 0;  ///< This many are in the complete lines of a multi-line record.
  /// The tail is part of a record that is being discarded.
  bool discarding = false;
  bool idle = false;  ///< The writer has paused long enough to end a multi-line record.
};
struct TailPlan {
  enum class Action : std::uint8_t {
    kLeave,
    kLoad,
    kSaveAndLoad,  ///< A checkpoint first saves where the record ends, so that a rerun agrees.
  };
  Action action = Action::kLeave;
  std::size_t bytes = 0;  ///< This many bytes of the tail are loaded.
};
/// Returns how much of the tail to load. `state` must be kOpen, kClosed or kComplete.
/// - With kComplete, or with `end.resumed`, all of the tail is loaded.
/// - Otherwise, with kClosed, a checkpoint saves the tail's end, and then all of it is loaded.
/// - With kOpen, the tail is left for later. Only if it is `idle`, its complete lines are loaded as
///   a record, again after a checkpoint.
[[nodiscard]] TailPlan plan_tail(const TextEnding& end, TextState state, const TextTail& tail);

}  // namespace spool

#pragma once
/// Decides what `spool produce` with --resume or -f does with the tail of a file: the text after
/// its last complete record, such as a line without a newline. The tail becomes a record once the
/// writer cannot extend it, and is held back until then.
///
/// Nothing here does I/O. FileLoader::finish_text calls the functions in their order below, and
/// between them makes only the system calls that the previous answer requires.

#include <cstddef>
#include <cstdint>

namespace spool {

/// What the loader knows when it reaches the end of the text.
struct TextEnding {
  bool follow = false;     ///< -f is given.
  bool settles = false;    ///< A file can count as finished, as with --settle or --complete.
  bool whole = false;      ///< The whole file is one record (-w).
  bool immutable = false;  ///< The file is compressed, or was finished before the read began.
  bool resumed = false;    ///< A checkpoint already says that a record ends here.
  bool has_tail = false;
  bool deleted = false;
};

/// Returns whether the caller must ask check_settle_status() if the writer has finished the file.
/// That is never needed for an immutable file, and otherwise always with `whole`. With `settles`,
/// it is needed unless the end is `resumed`, or -f has found no tail.
[[nodiscard]] bool needs_finish_check(const TextEnding& end);

enum class TextState : std::uint8_t {
  kOpen,       ///< The writer may extend the tail.
  kClosed,     ///< The tail ends here, but a later run may find more text.
  kComplete,   ///< The text ends here for every run: it is immutable, or `whole` and finished.
  kAbandoned,  ///< The finished file was deleted, as a broken upload is. Its tail is not loaded.
  kCheckRotation,  ///< It becomes kClosed if the writer left after a rotation, or else kOpen.
};
/// Returns whether the text can go on. `finished` is the result of that check, or false without
/// one.
[[nodiscard]] TextState decide_text_state(const TextEnding& end, bool finished);

/// The buffered tail.
struct TextTail {
  std::size_t bytes = 0;
  std::size_t line_bytes = 0;  ///< This many are in the complete lines of a multi-line record.
  bool discarding = false;     ///< The framer is within a record that it discards.
  bool idle = false;           ///< The writer has paused long enough to end a multi-line record.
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
/// Returns how much of the tail to load. `state` must be kOpen, kClosed or kComplete. All of it is
/// loaded if the text is closed, complete or `resumed`, and only kClosed needs a save first. Of an
/// open text, only the complete lines of an `idle` record are saved and loaded.
[[nodiscard]] TailPlan plan_tail(const TextEnding& end, TextState state, const TextTail& tail);

}  // namespace spool

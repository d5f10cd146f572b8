#pragma once
/// Decides what happens to the tail of a file: the text after its last complete record. The tail
/// becomes a record once the writer cannot extend it, and is held back until then.
///
/// Nothing here does I/O. FileLoader::finish_text calls the functions in their order below, and
/// between them makes only the system calls that the previous answer requires.

#include <cstddef>
#include <cstdint>

namespace spool {

/// What the loader knows when it reaches the end of the text.
struct TextEnding {
  bool follow = false;     ///< -f
  bool settles = false;    ///< --settle
  bool whole = false;      ///< the whole file is one record
  bool immutable = false;  ///< it is compressed, or was finished before the read began
  bool resumed = false;    ///< a checkpoint already says that a record ends here
  bool has_tail = false;
  bool deleted = false;
};

/// Whether to check that the writer has finished the file; see judge_finish().
[[nodiscard]] bool needs_finish_check(const TextEnding& end);

enum class TextState : std::uint8_t {
  kOpen,           ///< the writer may extend the tail
  kClosed,         ///< the tail ends here, but a later run may find more text
  kComplete,       ///< the text ends here for every run
  kAbandoned,      ///< deleted within a record, which is not loaded
  kCheckRotation,  ///< kClosed if the writer has left it after a rotation, otherwise kOpen
};
/// `finished`: the result of that check, or false if none was needed.
[[nodiscard]] TextState decide_text_state(const TextEnding& end, bool finished);

/// The buffered tail.
struct TextTail {
  std::size_t bytes = 0;
  std::size_t line_bytes = 0;  ///< in the complete lines of a multi-line record
  bool discarding = false;     ///< the framer is within a record that it discards
  bool idle = false;           ///< the writer has paused long enough to end a multi-line record
};
struct TailPlan {
  enum class Action : std::uint8_t {
    kLeave,
    kLoad,
    kSaveAndLoad,  ///< first save where the record ends, so that a rerun ends it there too
  };
  Action action = Action::kLeave;
  std::size_t bytes = 0;  ///< to load
};
/// `state` is kOpen, kClosed or kComplete.
[[nodiscard]] TailPlan plan_tail(const TextEnding& end, TextState state, const TextTail& tail);

}  // namespace spool

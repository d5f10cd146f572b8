#pragma once
/// Decides whether the writer of an input file has finished, for `spool produce` with --settle,
/// --complete, --whole or --transaction. A file is finished when no process has it open for
/// writing, and it has not changed for the settling time (FileOptions::settle_ms).
///
/// The modification time is never trusted, because a sender sets it. On a local file system,
/// the time of the last change is the file's ctime. Elsewhere it is when spool first saw this
/// version, by its own clock.

#include <cstdint>

#include "engine/sources/files/file_text.h"

namespace spool {

/// When a file last changed. The times are milliseconds since 1970, because --resume saves them.
struct LastChange {
  std::int64_t stamped_ms = 0;  ///< This is the ctime, or `seen_ms` if that is earlier.
  std::int64_t seen_ms = 0;     ///< spool first saw this version of the file at this time.

  /// Returns the times for a version that is seen now for the first time.
  [[nodiscard]] static LastChange of(const FileVersion& version);
  /// Returns how long it is until `ms` have passed since `stamped_ms`, or 0 if they have. The
  /// result is at most `ms`, even if the clock was set back.
  [[nodiscard]] std::int64_t until_idle(std::int64_t ms) const;
};

struct SettleStatus {
  enum class State : std::uint8_t {
    kFinished,
    kRecent,  ///< The file has changed within the settling time.
    kOpen,    ///< A process has it open for writing.
  };
  State state = State::kFinished;
  std::int64_t wait_ms = 0;  ///< With kRecent, the caller should ask again after this long.
  /// The kernel would not tell of writers, so time alone has decided.
  bool writers_unseen = false;

  [[nodiscard]] bool finished() const { return state == State::kFinished; }
};

/// Returns the status of the file. It tests the time first, so a recently changed file is kRecent
/// even if it is open. It is also kRecent if it no longer matches `version`, that of the last scan.
[[nodiscard]] SettleStatus check_settle_status(const OpenFile& file, const FileVersion& version,
                                               const LastChange& change, std::int64_t settle_ms);

}  // namespace spool

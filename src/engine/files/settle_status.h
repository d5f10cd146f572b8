#pragma once
/// When a file is finished, for --settle, --complete, -w and --transaction: no process has it open
/// for writing, and spool has seen no change for the settling time.
///
/// The modification time is never trusted, because a sender sets it. On a local file system,
/// the time of the last change is the file's ctime. Elsewhere it is when spool first saw this
/// version, by its own clock.

#include <cstdint>

#include "engine/files/file_text.h"

namespace spool {

/// Both are milliseconds since 1970, because they outlast a run.
struct LastChange {
  std::int64_t stamped_ms = 0;  ///< the ctime, or `seen_ms` if that is earlier
  std::int64_t seen_ms = 0;

  /// Of a version that is seen for the first time.
  [[nodiscard]] static LastChange of(const FileVersion& version);
  /// By the ctime: how long it is until the file has been idle for `ms`; 0 if it has.
  [[nodiscard]] std::int64_t until_idle(std::int64_t ms) const;
};

struct SettleStatus {
  enum class State : std::uint8_t {
    kFinished,
    kRecent,  ///< it has changed less than the settling time ago
    kOpen,    ///< a process has it open for writing
  };
  State state = State::kFinished;
  std::int64_t wait_ms = 0;     ///< with kRecent: until the settling time is over
  bool writers_unseen = false;  ///< so time alone has decided

  [[nodiscard]] bool finished() const { return state == State::kFinished; }
};

/// `version` is that of the last look.
[[nodiscard]] SettleStatus judge_finish(const OpenFile& file, const FileVersion& version,
                                        const LastChange& change, std::int64_t settle_ms);

}  // namespace spool

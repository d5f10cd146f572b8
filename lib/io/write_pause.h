#pragma once
/// Asks the writers of a log directory, a broker included, to pause before their next append.
///
/// A range of `spool.locks` has one byte for each millisecond of the wall clock. A pause locks the
/// bytes of the near future, and a writer waits while the byte of the present is locked. So a pause
/// expires even if its process is suspended. It is only a request: the caller must check for itself
/// that nothing was written.

#include <memory>
#include <string>

#include "io/fs.h"

namespace spool {

inline constexpr int kWritePauseMs = 500;

/// Lasts until its destruction, and at most kWritePauseMs. Needs no write permission.
class WritePause {
 public:
  WritePause(Fs& fs, const std::string& root);
  [[nodiscard]] bool expired() const;

 private:
  std::unique_ptr<File> locks_;
  std::int64_t until_ms_;
};

/// Whether this thread is to call wait_out_pause(): at most once in a millisecond.
[[nodiscard]] bool pause_check_due();
void wait_out_pause(File& locks);

}  // namespace spool

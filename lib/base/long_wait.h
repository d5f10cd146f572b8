#pragma once
/// Tells the user what a command is waiting for, once the wait has lasted for a while.

#include <cstdint>
#include <string>

namespace spool {

/// Lives as long as the wait. Thread-safe.
class LongWait {
 public:
  /// `what` completes the sentence "waiting for".
  explicit LongWait(std::string what);
  ~LongWait();
  LongWait(const LongWait&) = delete;
  LongWait& operator=(const LongWait&) = delete;

  /// Until this is called, nothing is reported. `report` is called on another thread.
  static void report_by(void (*report)(const std::string& message));

 private:
  std::uint64_t id_ = 0;
};

}  // namespace spool

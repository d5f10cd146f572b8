#pragma once
/// Ends a scan's session as soon as another session waits for one of its locks. An ALTER TABLE that
/// waits for the scan would make all of the application's statements on that table wait too.
///
/// The scan may be stuck in a commit or a write to stdout, so a thread watches, through a second
/// connection. It connects only once the scan has lasted for a moment.

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

#include "engine/databases/database.h"

namespace spool {

class LockWatch {
 public:
  /// The scan's transaction has `application_name`, and no other one does.
  LockWatch(std::string url, std::string application_name);
  /// Waits for the thread. It may be waiting for the scan's connection in a pool, so first end the
  /// transaction, unless stop() has returned false.
  ~LockWatch();
  LockWatch(const LockWatch&) = delete;
  LockWatch& operator=(const LockWatch&) = delete;

  [[nodiscard]] bool has_given_way() const { return state_ == State::kGaveWay; }
  /// Returns false if the scan has given way. Otherwise it no longer will.
  bool stop();

 private:
  enum class State : std::uint8_t { kWatching, kStopped, kGaveWay };

  void watch();
  [[nodiscard]] Result<void> look(Database& db);

  const std::string url_;
  const std::string application_name_;
  std::atomic<State> state_{State::kWatching};
  std::mutex mutex_;  ///< It is held to leave State::kWatching.
  std::condition_variable stopped_;
  std::thread thread_;
};

}  // namespace spool

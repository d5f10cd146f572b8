#pragma once
/// Stores a writer's records some time after they were appended.

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>

namespace spool::api {

class Linger {
 public:
  /// `flush` runs on a thread of this object, and is called again soon if it returns false.
  Linger(std::chrono::milliseconds delay, std::function<bool()> flush);
  ~Linger();
  Linger(const Linger&) = delete;
  Linger& operator=(const Linger&) = delete;

  /// `flush` does not run while this is held.
  [[nodiscard]] std::unique_lock<std::mutex> hold() { return std::unique_lock(mutex_); }
  /// Requires hold().
  void note_record();

 private:
  void run();

  const std::chrono::milliseconds delay_;
  const std::function<bool()> flush_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<std::chrono::steady_clock::time_point> due_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace spool::api

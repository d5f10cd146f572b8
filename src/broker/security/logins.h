#pragma once
/// Bounds what clients can cost before they have logged in: connections, hashing and logging.
///
/// Passwords are hashed on a separate thread, where client addresses take turns.

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>

namespace spool::broker {

/// Thread-safe.
class Logins {
 public:
  static constexpr std::size_t kPendingMax = 1024;
  using Ticket = std::uint64_t;
  using Task = std::function<void()>;

  ~Logins() { stop(); }

  /// Registers a connection that has yet to log in; beyond kPendingMax, another one is evicted.
  /// `evict` closes the connection, and is called from any thread.
  [[nodiscard]] Ticket add(const std::string& host, Task evict);
  void remove(const std::string& host, Ticket ticket);
  /// Evicts the oldest pending connection of the host that has the most. False if there is none.
  bool evict_one();
  /// Limits the rate of log lines for failed logins.
  [[nodiscard]] bool may_log(std::int64_t now_ms);

  /// Runs `task` on the hashing thread, which starts on first use. The queues take turns. Each
  /// connection has one task at most and cancels it on closing, which bounds the backlog.
  void hash(const std::string& queue, Ticket ticket, Task task);
  void cancel(const std::string& queue, Ticket ticket);
  /// Waits for the running task and drops the others.
  void stop();

 private:
  using Queues = std::map<std::string, std::map<Ticket, Task>>;  ///< none is empty
  static Task take(Queues& queues, const std::string& name, Ticket ticket);
  void work();

  std::mutex mutex_;  ///< guards all below
  std::condition_variable changed_;
  Ticket last_ticket_ = 0;
  Queues pending_;
  std::size_t pending_count_ = 0;
  std::int64_t log_window_end_ms_ = 0;
  std::size_t failures_in_window_ = 0;
  Queues hashes_;
  bool stopped_ = false;
  std::thread thread_;
};

}  // namespace spool::broker

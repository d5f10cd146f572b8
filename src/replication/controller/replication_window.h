#pragma once
/// Back-pressure for producers: bounds the bytes that a leader appends beyond its high watermarks.
///
/// A leader appends to the page cache, while followers fetch and sync, so an unchecked producer
/// outruns healthy followers until they drop out of the ISR. All partitions with the same ISR share
/// one window. The bound therefore does not grow with the number of partitions or producers, and a
/// stalled follower delays only the partitions that have it in their ISR. A window shrinks when
/// replication is slow, so that a full one drains well within replica.lag.time.max.ms.

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "replication/controller/image.h"

namespace spool::cluster {

/// Thread-safe. Must be owned by a shared_ptr.
class ReplicationWindows : public std::enable_shared_from_this<ReplicationWindows> {
 public:
  static constexpr std::int64_t kMinBytes = std::int64_t{1} << 20;
  static constexpr std::int64_t kInitialBytes = std::int64_t{2} << 20;
  static constexpr std::int64_t kMaxBytes = std::int64_t{32} << 20;

  using Isr = std::vector<NodeId>;  ///< sorted
  struct Batch {
    Isr isr;  ///< empty: the batch does not wait for followers
    std::int64_t bytes = 0;
  };
  /// Occupies space in a window until its last copy is destroyed.
  using Reservation = std::shared_ptr<void>;
  /// One for each batch of a request, in order.
  using Reservations = std::vector<Reservation>;
  /// Runs in the thread that frees space, possibly under a partition's lock: it must not block.
  using Granted = std::function<void(Reservations)>;

  /// `lag_ms` is replica.lag.time.max.ms; `now_ms` is a monotonic clock.
  ReplicationWindows(std::int64_t lag_ms, std::function<std::int64_t()> now_ms);

  /// Returns nullopt if one of the windows is full. Any free space admits a request of any size.
  [[nodiscard]] std::optional<Reservations> try_reserve(const std::vector<Batch>& batches);
  /// Queues a request. Each window serves its requests in arrival order.
  void reserve(std::vector<Batch> batches, Granted granted);
  /// Drops the queued requests, for shutdown.
  void cancel_all();

 private:
  struct Window {
    std::int64_t used = 0;
    std::int64_t limit = kInitialBytes;
    [[nodiscard]] bool full() const { return used >= limit; }
  };
  struct Request {
    std::vector<Batch> batches;
    std::set<const Window*> awaited;  ///< windows in which it has not had its turn yet
    Granted granted;
  };
  [[nodiscard]] Reservations occupy(const std::vector<Batch>& batches);
  void release(Window& window, std::int64_t bytes, std::int64_t since_ms);
  void grant(std::unique_lock<std::mutex> lock);

  const std::int64_t target_ms_;  ///< how long a batch should take to replicate at most
  const std::function<std::int64_t()> now_ms_;
  std::mutex mutex_;
  std::map<Isr, Window> windows_;  ///< never erased: requests and reservations point into it
  std::list<Request> queue_;
};

}  // namespace spool::cluster

#include "replication/controller/replication_window.h"

#include <algorithm>
#include <utility>

namespace spool::cluster {

ReplicationWindows::ReplicationWindows(std::int64_t lag_ms, std::function<std::int64_t()> now_ms)
    : target_ms_(std::min<std::int64_t>(lag_ms / 4, 1000)), now_ms_(std::move(now_ms)) {}

std::optional<ReplicationWindows::Reservations> ReplicationWindows::try_reserve(
    const std::vector<Batch>& batches) {
  const std::lock_guard lock(mutex_);
  for (const Batch& batch : batches)
    if (windows_[batch.isr].full()) return std::nullopt;
  return occupy(batches);
}

void ReplicationWindows::reserve(std::vector<Batch> batches, Granted granted) {
  std::unique_lock lock(mutex_);
  std::set<const Window*> awaited;
  for (const Batch& batch : batches)
    awaited.insert(&windows_[batch.isr]);
  queue_.push_back({std::move(batches), std::move(awaited), std::move(granted)});
  grant(std::move(lock));
}

void ReplicationWindows::cancel_all() {
  std::list<Request> dropped;  // destroyed after the lock is released
  const std::lock_guard lock(mutex_);
  dropped.swap(queue_);
}

/// Needs the mutex.
ReplicationWindows::Reservations ReplicationWindows::occupy(const std::vector<Batch>& batches) {
  Reservations out(batches.size());
  const std::int64_t now = now_ms_();
  for (std::size_t i = 0; i < batches.size(); ++i) {
    if (batches[i].isr.empty()) continue;
    Window& window = windows_[batches[i].isr];
    const std::int64_t bytes = batches[i].bytes;
    window.used += bytes;
    out[i] = Reservation(&window, [self = shared_from_this(), bytes, now](Window* occupied) {
      self->release(*occupied, bytes, now);
    });
  }
  return out;
}

void ReplicationWindows::release(Window& window, std::int64_t bytes, std::int64_t since_ms) {
  std::unique_lock lock(mutex_);
  // A window's worth of slow batches halves the limit. Fast ones raise it only while it is in use.
  const std::int64_t took_ms = now_ms_() - since_ms;
  if (took_ms > target_ms_) {
    window.limit = std::max(window.limit - bytes / 2, kMinBytes);
  } else if (took_ms < target_ms_ / 2 && window.used >= window.limit / 2) {
    window.limit = std::min(window.limit + bytes, kMaxBytes);
  }
  window.used -= bytes;
  if (!window.full()) grant(std::move(lock));
}

/// A request keeps its turn in one window while it waits for another. If it needed space in all of
/// them at the same moment, producers that each fill one window could starve it.
void ReplicationWindows::grant(std::unique_lock<std::mutex> lock) {
  std::vector<std::pair<Granted, Reservations>> ready;
  for (auto request = queue_.begin(); request != queue_.end();) {
    std::erase_if(request->awaited, [](const Window* window) { return !window->full(); });
    if (request->awaited.empty()) {
      ready.emplace_back(std::move(request->granted), occupy(request->batches));
      request = queue_.erase(request);
    } else {
      ++request;
    }
  }
  lock.unlock();
  for (auto& [granted, reservations] : ready)
    granted(std::move(reservations));
}

}  // namespace spool::cluster

#pragma once
/// Requests that wait on a partition. Its mutex guards the lists; callbacks run without it.

#include <algorithm>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "record/batch.h"

namespace spool::broker {

/// Fetches that wait for records. Destroying a callback cancels its wait.
class WaitingFetches {
 public:
  void add(const std::shared_ptr<std::function<void()>>& wake) {
    std::erase_if(fetches_, [](const auto& fetch) { return fetch.expired(); });
    fetches_.push_back(wake);
  }
  /// Releases `lock`, then wakes each fetch once.
  void wake_all(std::unique_lock<std::mutex> lock) {
    const auto fetches = std::exchange(fetches_, {});
    lock.unlock();
    for (const auto& fetch : fetches)
      if (const auto wake = fetch.lock()) (*wake)();
  }

 private:
  std::vector<std::weak_ptr<std::function<void()>>> fetches_;
};

/// Requests that wait for the log to be synced or replicated up to an offset, in arrival order.
class PendingAcks {
 public:
  struct Ack {
    Offset upto;
    std::function<void(bool ok)> done;
  };
  void add(Ack ack) { acks_.push_back(std::move(ack)); }
  [[nodiscard]] bool empty() const { return acks_.empty(); }
  [[nodiscard]] bool any_beyond(Offset end) const {
    return std::ranges::any_of(acks_, [&](const Ack& a) { return a.upto > end; });
  }
  [[nodiscard]] std::vector<Ack> take_all() { return std::exchange(acks_, {}); }
  [[nodiscard]] std::vector<Ack> take_upto(Offset end) {
    const auto due = std::stable_partition(acks_.begin(), acks_.end(),
                                           [&](const Ack& a) { return a.upto > end; });
    std::vector<Ack> out(std::make_move_iterator(due), std::make_move_iterator(acks_.end()));
    acks_.erase(due, acks_.end());
    return out;
  }

 private:
  std::vector<Ack> acks_;
};

}  // namespace spool::broker

#pragma once
/// Work in pieces by several threads, each of which does all of a piece: takes it in its turn,
/// works on it beside the others, and gives it on in the order of taking.
///
/// A piece that went from thread to thread would go from one core's cache to the other's, which can
/// take longer than all the rest.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

#include "backend/signals.h"

namespace spool {

class Relay {
 public:
  /// Each hand is one thread's. Of all together one call at a time, in order:
  ///   bool take()    the next piece; false: there is none, and none is looked for again
  ///   bool give()    false: nothing after it is given, whatever was taken
  /// and side by side:
  ///   void make()    between the two
  /// `hands` has pointers. The first is the caller's, and no thread starts unless it gets a piece.
  void run(const auto& hands) {
    std::int64_t turn = 0;
    if (!take(*hands[0], turn)) return;
    std::vector<std::thread> threads;
    for (std::size_t i = 1; i < hands.size(); ++i) {
      try {
        threads.emplace_back([this, &hand = *hands[i]] {
          const NudgedThread nudged;  // so that a blocked write cannot outlast a signal
          work(hand);
        });
      } catch (const std::system_error&) {
        break;  // fewer threads do the same work
      }
    }
    hands[0]->make();
    if (give(*hands[0], turn)) work(*hands[0]);
    for (std::thread& thread : threads)
      thread.join();
  }

 private:
  static constexpr int kLooks = 4000;  ///< 0.1 to 0.2 ms

  template <class Hand>
  void work(Hand& hand) {
    std::int64_t turn = 0;
    while (take(hand, turn)) {
      hand.make();
      if (!give(hand, turn)) return;
    }
  }
  /// Whether `done` became true soon: pieces are short, and a processor that has gone to sleep
  /// takes as long to wake as a piece takes.
  [[nodiscard]] static bool soon(auto done) {
    for (int i = 0; i < kLooks; ++i) {
      if (done()) return true;
#if defined(__x86_64__)
      __builtin_ia32_pause();
#endif
    }
    return false;
  }
  template <class Hand>
  [[nodiscard]] bool take(Hand& hand, std::int64_t& turn) {
    std::unique_lock guard(take_mutex_, std::defer_lock);
    if (!soon([&] { return guard.try_lock(); })) guard.lock();
    if (!more_ || !hand.take()) return more_ = false;
    turn = taken_++;
    return true;
  }
  template <class Hand>
  [[nodiscard]] bool give(Hand& hand, std::int64_t turn) {
    (void)soon([&] { return given_ == turn || ended_; });
    std::unique_lock guard(give_mutex_);
    turn_.wait(guard, [&] { return given_ == turn || ended_; });
    if (ended_) return false;
    guard.unlock();  // it is our turn until given_ says otherwise
    const bool good = hand.give();
    guard.lock();
    ended_ = !good;
    ++given_;
    turn_.notify_all();
    return good;
  }

  std::mutex take_mutex_;  ///< guards the next two, and take() of the hands
  std::int64_t taken_ = 0;
  bool more_ = true;

  std::mutex give_mutex_;  ///< guards all below
  std::condition_variable turn_;
  std::atomic<std::int64_t> given_ = 0;  ///< written under the mutex, as ended_
  std::atomic<bool> ended_ = false;
};

}  // namespace spool

#pragma once
/// Work in pieces by several threads, each of which does all of a piece: takes it in its turn,
/// works on it beside the others, and gives it on in the order of taking.
///
/// A piece that went from thread to thread would go from one core's cache to the other's, which can
/// take longer than all the rest.

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "backend/signals.h"

namespace spool {

class Relay {
 public:
  /// A hand holds one piece. Of all together one call at a time, in order:
  ///   bool take()    the next piece; false: there is none, and none is looked for again
  ///   bool give()    false: nothing after it is given, whatever was taken
  /// and side by side:
  ///   void make()    between the two
  /// `hands` has pointers. The first is the caller's, and no thread starts unless it gets a piece.
  /// The last `spares` of them get no thread. A thread that is early goes on with one of those and
  /// leaves its piece for another thread to give, so that the slowest core does not set the pace.
  void run(const auto& hands, std::size_t spares = 0) {
    const std::size_t thread_count = hands.size() - spares;
    for (std::size_t i = thread_count; i < hands.size(); ++i)
      spare_.push_back(i);
    spins_ = spares == 0;
    std::int64_t turn = 0;
    if (!take(*hands[0], turn)) return;
    std::vector<std::thread> threads;
    for (std::size_t i = 1; i < thread_count; ++i) {
      try {
        threads.emplace_back([this, &hands, i] {
          const NudgedThread nudged;  // so that a blocked write cannot outlast a signal
          work(hands, i);
        });
      } catch (const std::system_error&) {
        break;  // fewer threads do the same work
      }
    }
    hands[0]->make();
    if (std::size_t own = 0; give(hands, own, turn)) work(hands, own);
    for (std::thread& thread : threads)
      thread.join();
  }

 private:
  static constexpr int kLooks = 4000;  ///< 0.1 to 0.2 ms

  void work(const auto& hands, std::size_t own) {
    std::int64_t turn = 0;
    while (take(*hands[own], turn)) {
      hands[own]->make();
      if (!give(hands, own, turn)) return;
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
  /// Leaves the index of an empty hand in `own`.
  [[nodiscard]] bool give(const auto& hands, std::size_t& own, std::int64_t turn) {
    if (spins_) (void)soon([&] { return given_ == turn || ended_; });
    std::unique_lock guard(give_mutex_);
    turn_.wait(guard, [&] { return given_ == turn || ended_ || !spare_.empty(); });
    if (ended_) return false;
    if (given_ != turn) {
      made_.emplace(turn, std::exchange(own, spare_.back()));
      spare_.pop_back();
      return true;
    }
    for (;;) {
      guard.unlock();  // it is our turn until given_ says otherwise
      const bool good = hands[own]->give();
      guard.lock();
      ended_ = !good;
      const auto next = made_.extract(++given_);
      turn_.notify_all();
      if (!good || !next) return good;
      spare_.push_back(std::exchange(own, next.mapped()));
    }
  }

  bool spins_ = true;  ///< before it sleeps for its turn to give

  std::mutex take_mutex_;  ///< guards the next two, and take() of the hands
  std::int64_t taken_ = 0;
  bool more_ = true;

  std::mutex give_mutex_;  ///< guards all below
  std::condition_variable turn_;
  std::atomic<std::int64_t> given_ = 0;  ///< written under the mutex, as ended_
  std::atomic<bool> ended_ = false;
  std::vector<std::size_t> spare_;            ///< empty hands without a thread
  std::map<std::int64_t, std::size_t> made_;  ///< by turn, hands that were left to be given
};

}  // namespace spool

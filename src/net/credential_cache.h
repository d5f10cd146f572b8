#pragma once
/// Credentials that expire, shared by all threads of a process. One thread at a time fetches. The
/// others use the current credentials if they are still valid, and otherwise wait for its result.

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>

#include "base/clock.h"
#include "base/result.h"

namespace spool::net {

/// The times are by the system clock, which unlike the steady one runs on while a laptop sleeps.
template <class Secret>
struct Lease {
  Secret secret{};
  std::int64_t fetched_ms = 0;
  std::int64_t renew_ms = 0;
  std::int64_t expires_ms = 0;
};

template <class Key, class Secret>
class CredentialCache {
 public:
  /// Its argument says since when, by the steady clock, nothing valid has been cached, so that the
  /// retries of all callers can share one deadline. It is null while the old secret is still valid.
  using Fetch = std::function<Result<Lease<Secret>>(std::optional<std::int64_t> needed_since_ms)>;

  /// Never destroyed, because other threads may log in while the process exits.
  static CredentialCache& shared() {
    static auto* const cache = new CredentialCache;
    return *cache;
  }

  /// If a renewal fails, the old secret is used until it expires. Errc::kCancelled once `give_up`,
  /// which may be empty, is true.
  Result<Lease<Secret>> get(const Key& key, const std::function<bool()>& give_up,
                            const Fetch& fetch) {
    std::unique_lock lock(mutex_);
    Entry& entry = entries_[key];
    Lease<Secret>& lease = entry.lease;
    for (const std::int64_t failures = entry.failures;;) {
      const std::int64_t now = SystemClock().now().value();
      const auto good_until = [&](std::int64_t end) {
        return now >= lease.fetched_ms && now < end;
      };
      if (good_until(entry.fetching ? lease.expires_ms : lease.renew_ms)) return lease;
      if (entry.failures != failures) return fail(entry.failure);
      if (!entry.fetching) {
        if (now >= lease.expires_ms && !entry.needed_since_ms) entry.needed_since_ms = steady_ms();
        break;
      }
      fetched_.wait_for(lock, std::chrono::milliseconds(20));
      lock.unlock();
      if (give_up && give_up()) return fail(Errc::kCancelled, "interrupted");
      lock.lock();
    }
    entry.fetching = true;
    const auto needed_since_ms = entry.needed_since_ms;
    lock.unlock();
    Result<Lease<Secret>> fetched = fetch(needed_since_ms);
    lock.lock();
    entry.fetching = false;
    fetched_.notify_all();
    if (fetched) {
      entry.needed_since_ms.reset();
      return lease = *fetched;
    }
    if (fetched.error().code == Errc::kCancelled) return fetched;
    if (const std::int64_t now = SystemClock().now().value(); now < lease.expires_ms) {
      lease.renew_ms = now + std::min((lease.expires_ms - now) / 2, kRenewAgainMs);
      return lease;
    }
    ++entry.failures;
    entry.failure = fetched.error();
    return fetched;
  }

  /// After a server has refused the secret: the next one is fetched anew.
  void forget(const Key& key, const Secret& refused) {
    const std::lock_guard guard(mutex_);
    if (Lease<Secret>& lease = entries_[key].lease; lease.secret == refused) lease = {};
  }

 private:
  static constexpr std::int64_t kRenewAgainMs = 10'000;

  struct Entry {
    Lease<Secret> lease;
    bool fetching = false;
    std::optional<std::int64_t> needed_since_ms;
    std::int64_t failures = 0;
    Error failure;
  };

  std::mutex mutex_;
  std::condition_variable fetched_;
  std::map<Key, Entry> entries_;
};

}  // namespace spool::net

#include "client/cluster/bootstrap.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>

#include "client/cluster/retry.h"

namespace spool::remote {
namespace {

using Opened = Result<std::unique_ptr<client::Connection>>;

/// Few, because a broker that expects another security protocol also disconnects.
constexpr int kHandshakeRetries = 4;
constexpr std::int64_t kHandshakeBackoffMs = 40;
constexpr std::chrono::milliseconds kHeadStart{300};

struct Attempt {
  /// The winner's connection keeps asking its own.
  std::shared_ptr<std::atomic<bool>> beaten = std::make_shared<std::atomic<bool>>(false);
  std::optional<Opened> result;

  [[nodiscard]] bool decides() const {
    return result && (*result || result->error().code == Errc::kCancelled);
  }
};

Opened open_patiently(const net::Address& address, const client::Connection::Options& options) {
  for (int tries = 0;; ++tries) {
    auto opened = client::Connection::open(address, options);
    if (opened || opened.error().cause != Cause::kDisconnected || tries == kHandshakeRetries)
      return opened;
    TRY(back_off(kHandshakeBackoffMs, options.give_up));
  }
}

/// Leaves a result in each attempt that was made and not beaten.
void race(const std::vector<net::Address>& addresses, const client::Connection::Options& options,
          std::vector<Attempt>& attempts) {
  std::mutex mutex;
  std::condition_variable ended;
  std::size_t running = 0;
  std::vector<std::jthread> threads;
  std::unique_lock guard(mutex);
  const auto decided = [&] { return std::ranges::any_of(attempts, &Attempt::decides); };
  const auto idle = [&] { return running == 0 || decided(); };
  for (std::size_t i = 0; i < addresses.size() && !decided(); ++i) {
    client::Connection::Options own = options;
    own.give_up = [beaten = attempts[i].beaten, ask = options.give_up] {
      return *beaten || (ask && ask());
    };
    threads.emplace_back([&, i, own = std::move(own)] {
      auto opened = open_patiently(addresses[i], own);
      const std::lock_guard own_guard(mutex);
      if (!*attempts[i].beaten) attempts[i].result = std::move(opened);
      --running;
      ended.notify_one();
    });
    ++running;
    ended.wait_for(guard, kHeadStart, idle);
  }
  ended.wait(guard, idle);
  for (const Attempt& attempt : attempts)
    *attempt.beaten = !attempt.result;
}

}  // namespace

bool same_address(const net::Address& a, const net::Address& b) {
  return a.host == b.host && a.port == b.port;
}

Opened connect_first(std::vector<net::Address> addresses,
                     const client::Connection::Options& options) {
  static std::mutex memory_mutex;
  static std::vector<net::Address> answered;  // the latest last
  for (auto at = addresses.begin(); at != addresses.end(); ++at)
    addresses.erase(std::remove_if(at + 1, addresses.end(), std::bind_front(same_address, *at)),
                    addresses.end());
  std::vector<Attempt> attempts(addresses.size());
  const bool races = addresses.size() > 1 && options.transport == nullptr;
  if (races) {
    std::unique_lock guard(memory_mutex);
    for (const net::Address& address : answered)
      std::ranges::stable_partition(addresses, std::bind_front(same_address, address));
    guard.unlock();
    race(addresses, options, attempts);
  }
  Error error{Errc::kUnreachable, 0, "there is no server to ask"};
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    auto& result = attempts[i].result;
    if (!races) result = open_patiently(addresses[i], options);
    if (races && result && *result) {
      const std::lock_guard guard(memory_mutex);
      std::erase_if(answered, std::bind_front(same_address, addresses[i]));
      answered.push_back(addresses[i]);
    }
    if (attempts[i].decides()) return std::move(*result);
    if (result && error.code != Errc::kLoginRefused) error = result->error();
  }
  return fail(std::move(error));
}

}  // namespace spool::remote

#include "net/credential_cache.h"

#include <atomic>
#include <future>
#include <string>
#include <thread>

#include <gtest/gtest.h>

namespace spool::net {
namespace {

using TextCache = CredentialCache<int, std::string>;

TextCache::Fetch leases(const std::string& secret, std::int64_t renew_in, std::int64_t expires_in) {
  return [=](auto) {
    const std::int64_t now = SystemClock().now().value();
    return Lease<std::string>{secret, now, now + renew_in, now + expires_in};
  };
}

Result<Lease<std::string>> refuses(std::optional<std::int64_t> /*needed_since_ms*/) {
  return fail(Errc::kLoginRefused, "refused");
}

constexpr std::int64_t kHourMs = 3'600'000;

TEST(CredentialCache, KeepsASecretUntilItIsDueOrRefused) {
  TextCache cache;
  EXPECT_EQ(cache.get(1, {}, leases("due", 0, kHourMs))->secret, "due");
  EXPECT_EQ(cache.get(1, {}, leases("kept", kHourMs, kHourMs))->secret, "kept");
  cache.forget(1, "due");
  EXPECT_EQ(cache.get(1, {}, leases("unused", 0, 0))->secret, "kept");
  cache.forget(1, "kept");
  EXPECT_EQ(cache.get(1, {}, refuses).error().code, Errc::kLoginRefused);
}

TEST(CredentialCache, UsesAValidSecretWhileRenewalFails) {
  TextCache cache;
  ASSERT_TRUE(cache.get(1, {}, leases("valid", 0, kHourMs)));
  const auto renewed = cache.get(1, {}, [](auto since) {
    EXPECT_FALSE(since);
    return refuses(since);
  });
  EXPECT_EQ(renewed->secret, "valid");
  ASSERT_TRUE(cache.get(2, {}, leases("expired", 0, 0)));
  EXPECT_FALSE(cache.get(2, {}, refuses));
}

TEST(CredentialCacheThreads, CallersShareOneFetchAndItsFailure) {
  TextCache cache;
  std::promise<void> fetching;
  std::atomic<bool> waiting = false;
  std::thread first([&] {
    EXPECT_FALSE(cache.get(1, {}, [&](auto since) {
      fetching.set_value();
      waiting.wait(false);
      return refuses(since);
    }));
  });
  fetching.get_future().wait();
  const auto unused = leases("unused", kHourMs, kHourMs);
  EXPECT_EQ(cache.get(1, [] { return true; }, unused).error().code, Errc::kCancelled);
  const auto release = [&] {
    waiting = true;
    waiting.notify_one();
    return false;
  };
  EXPECT_EQ(cache.get(1, release, unused).error().code, Errc::kLoginRefused);
  first.join();
}

}  // namespace
}  // namespace spool::net

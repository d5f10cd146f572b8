#include "security/quotas.h"

#include <cmath>
#include <vector>

#include <gtest/gtest.h>

namespace spool::security {
namespace {

TEST(Quotas, MostSpecificEntityWins) {
  const std::vector<QuotaEntity> order = {{"u", "c"}, {"u", ""}, {"u", {}}, {"", "c"},
                                          {"", ""},   {"", {}},  {{}, "c"}, {{}, ""}};
  State::Quotas quotas;
  double rate = 0;
  for (const QuotaEntity& entity : order)
    quotas[entity] = {{"producer_byte_rate", ++rate}, {"consumer_byte_rate", 99}};
  rate = 0;
  for (const QuotaEntity& entity : order) {
    const ClientQuota quota =
        find_quota(quotas, kProducerByteRate, "u", "c").value_or(ClientQuota{});
    EXPECT_EQ(quota.bytes_per_second, ++rate);
    EXPECT_EQ(quota.group.user == "u", entity.user.has_value());
    EXPECT_EQ(quota.group.client_id_hash.has_value(), entity.client_id.has_value());
    quotas[entity].erase("producer_byte_rate");
  }
  EXPECT_FALSE(find_quota(quotas, kProducerByteRate, "u", "c"));
}

TEST(Quotas, RatesArePositiveIntegers) {
  for (const double rate : {0.0, -1.0, 1.5, 1e19, std::nan("")})
    EXPECT_FALSE(validate_quota(kConsumerByteRate, rate)) << rate;
  EXPECT_TRUE(validate_quota(kConsumerByteRate, 1));
  EXPECT_FALSE(validate_quota("request_percentage", 1));
}

TEST(Quotas, ThrottlesAfterABurst) {
  QuotaMeters meters(11, 1000);
  const ClientQuota quota{{}, 1000};
  EXPECT_EQ(meters.record(quota, 0, 0).fetch_bytes_max, 11000);
  EXPECT_EQ(meters.record(quota, 10000, 0).throttle_ms, 0);
  EXPECT_EQ(meters.record(quota, 30000, 0).throttle_ms, 30000);
  EXPECT_EQ(meters.record(quota, 0, 20000).unserved_ms, 10000);
  EXPECT_EQ(meters.record(quota, 10000, 30000).throttle_ms, 0);
}

TEST(Quotas, HoldsTheRateOverTime) {
  QuotaMeters meters(11, 1000);
  double bytes = 0;
  for (std::int64_t now_ms = 0; now_ms < 1000000; bytes += 100)
    now_ms += 1 + meters.record({{}, 1000}, 100, now_ms).throttle_ms;
  EXPECT_NEAR(bytes / 1000, 1000, 200);
}

TEST(Quotas, SurplusClientIdsShareAMeter) {
  QuotaMeters meters(11, 1000);
  std::size_t id = 0;
  const auto burst = [&](std::int64_t now_ms) {
    return meters.record({{{}, "u", ++id}, 1}, 10, now_ms).throttle_ms;
  };
  while (id <= QuotaMeters::kGroupsMax)
    ASSERT_EQ(burst(0), 0);
  EXPECT_GT(burst(0), 0);
  EXPECT_EQ(burst(60000), 0);
  EXPECT_EQ(burst(60000), 0);
}

}  // namespace
}  // namespace spool::security

#include "security/quotas.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/printable.h"

namespace spool::security {
namespace {

constexpr std::int64_t kMeterSweepMs = 10000;
/// A tiny quota can throttle for weeks, but an unused meter is not kept that long.
constexpr std::int64_t kThrottleMemoryMs = 600000;

std::int32_t saturated_count(double value) {
  return static_cast<std::int32_t>(std::round(std::clamp(value, 0.0, double{INT32_MAX})));
}

}  // namespace

Result<void> validate_quota(std::string_view key, std::optional<double> value) {
  if (key != kProducerByteRate && key != kConsumerByteRate) {
    // Tools remove every key that they do not set.
    if (!value && (key == "request_percentage" || key == "controller_mutation_rate")) return {};
    return fail(Errc::kUsage,
                fmt::format("the quota '{}' is not supported; use {} or {}",
                            printable(key.substr(0, 100)), kProducerByteRate, kConsumerByteRate));
  }
  if (!value || (*value >= 1 && *value <= 0x1p63 && std::floor(*value) == *value)) return {};
  return fail(Errc::kUsage,
              fmt::format("{} must be a positive 64-bit integer, not {}", key, *value));
}

std::optional<ClientQuota> find_quota(const State::Quotas& quotas, std::string_view key,
                                      std::string_view user, std::string_view client_id) {
  using Candidates = std::array<std::optional<std::string_view>, 3>;
  QuotaEntity entity;
  for (const auto& by_user : Candidates{user, "", std::nullopt}) {
    entity.user = by_user;
    for (const auto& by_client : Candidates{client_id, "", std::nullopt}) {
      entity.client_id = by_client;
      const auto values = quotas.find(entity);
      if (values == quotas.end()) continue;
      const auto rate = values->second.find(key);
      if (rate == values->second.end()) continue;
      ClientQuota out{{key}, rate->second};
      if (by_user) out.group.user = user;
      if (by_client) out.group.client_id_hash = std::hash<std::string_view>{}(client_id);
      return out;
    }
  }
  return std::nullopt;
}

void QuotaMeters::expire(Meter& meter, std::int64_t now_ms) const {
  std::erase_if(meter.windows,
                [&](const Window& w) { return now_ms - w.last_ms >= windows_ * window_ms_; });
}

QuotaMeters::Meter& QuotaMeters::meter_of(ClientQuota::Group group, std::int64_t now_ms) {
  if (now_ms >= next_sweep_ms_) {
    next_sweep_ms_ = now_ms + kMeterSweepMs;
    for (auto at = meters_.begin(); at != meters_.end();) {
      expire(at->second, now_ms);
      const bool unused = at->second.windows.empty() && at->second.throttled_until_ms <= now_ms;
      at = unused ? meters_.erase(at) : std::next(at);
    }
  }
  if (meters_.size() >= kGroupsMax && group.client_id_hash && !meters_.contains(group))
    group.client_id_hash = 0;
  return meters_[std::move(group)];
}

QuotaMeters::Usage QuotaMeters::record(const ClientQuota& quota, std::int64_t bytes,
                                       std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  Meter& meter = meter_of(quota.group, now_ms);
  expire(meter, now_ms);
  const double rate = quota.bytes_per_second;
  if (std::exchange(meter.bytes_per_second, rate) != rate) meter.throttled_until_ms = 0;
  std::vector<Window>& windows = meter.windows;
  if (bytes > 0) {
    if (windows.empty() || now_ms - windows.back().start_ms >= window_ms_)
      windows.push_back({now_ms, now_ms, 0});
    windows.back().last_ms = now_ms;
    windows.back().bytes += bytes;
  }
  // Windows before the first request count as empty, which allows a burst.
  std::int64_t elapsed_ms = windows.empty() ? 0 : now_ms - windows.front().start_ms;
  elapsed_ms += std::max<std::int64_t>(windows_ - 1 - elapsed_ms / window_ms_, 0) * window_ms_;
  double excess = -rate * static_cast<double>(elapsed_ms) / 1000;
  for (const Window& w : windows)
    excess += static_cast<double>(w.bytes);

  const Usage usage{saturated_count(excess / rate * 1000),
                    saturated_count(static_cast<double>(meter.throttled_until_ms - now_ms)),
                    saturated_count(std::max(-excess, 0.0) + rate)};
  if (bytes > 0 && usage.throttle_ms > usage.unserved_ms)
    meter.throttled_until_ms =
        now_ms + std::min<std::int64_t>(usage.throttle_ms, kThrottleMemoryMs);
  return usage;
}

}  // namespace spool::security

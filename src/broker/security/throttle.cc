#include "broker/security/throttle.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/context.h"
#include "broker/security/identity.h"
#include "broker/security/security_service.h"
#include "security/quotas.h"

namespace spool::broker {
namespace {

/// Well below request.timeout.ms: the client has not been told about this delay.
constexpr std::int32_t kQuotaDelayMsMax = 5000;
constexpr std::int64_t kMuteCheckMs = 500;

std::optional<security::ClientQuota> quota_of(const Context& context) {
  const bool produce = context.header.api_key == kafka::ApiKey::kProduce;
  if (!produce && context.header.api_key != kafka::ApiKey::kFetch) return std::nullopt;
  const SecurityService& service = context.broker.security();
  if (!service.has_quotas() || context.identity->trusted) return std::nullopt;
  const std::string_view principal = context.identity->principal;
  return security::find_quota(service.last_state()->quotas(),
                              produce ? security::kProducerByteRate : security::kConsumerByteRate,
                              principal.substr(principal.find(':') + 1), *context.client_id);
}

security::QuotaMeters::Usage charge_quota(const Context& context, std::int64_t bytes) {
  const auto quota = quota_of(context);
  if (!quota) return {.fetch_bytes_max = INT32_MAX};
  const auto usage = context.broker.security().quota_meters().record(
      *quota, bytes, context.connection->loop().now_ms());
  if (bytes > 0 && usage.throttle_ms > 0) mute(context, usage.throttle_ms);
  return usage;
}

struct MutedConnection {
  Context context;
  std::optional<security::ClientQuota> quota;
  std::int64_t until_ms;
  std::function<void()> then;

  void wait() const {
    net::Loop& loop = context.connection->loop();
    loop.after(std::min(until_ms - loop.now_ms(), kMuteCheckMs), *this);
  }
  void operator()() const {
    net::Connection& connection = *context.connection;
    if (connection.closed()) return;
    if (connection.loop().now_ms() < until_ms && !context.broker.ends() &&
        quota_of(context) == quota)
      return wait();
    if (then) then();
    connection.release();
  }
};

}  // namespace

std::int32_t throttle_request(Context& context, std::size_t bytes) {
  const bool produce = context.header.api_key == kafka::ApiKey::kProduce;
  const auto usage = charge_quota(context, produce ? static_cast<std::int64_t>(bytes) : 0);
  if (produce) context.throttle_ms = usage.throttle_ms;
  return std::min(usage.unserved_ms, kQuotaDelayMsMax);
}

void mute(const Context& context, std::int32_t ms, std::function<void()> then) {
  context.connection->hold();
  MutedConnection{context, quota_of(context), context.connection->loop().now_ms() + ms,
                  std::move(then)}
      .wait();
}

std::int64_t fetch_quota_bytes(const Context& context) {
  return charge_quota(context, 0).fetch_bytes_max;
}

std::int32_t throttle_fetch(const Context& context, std::int64_t bytes) {
  return bytes > 0 ? charge_quota(context, bytes).throttle_ms : 0;
}

}  // namespace spool::broker

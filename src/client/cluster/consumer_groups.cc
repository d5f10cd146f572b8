#include "client/cluster/consumer_groups.h"

#include <cstdint>

#include <fmt/format.h>

#include "client/cluster/retry.h"
#include "client/cluster/servers.h"
#include "kafka/messages/coordinator.h"

namespace spool::remote {

Result<std::optional<client::ToldGroup>> describe_consumer_group(const ClientOptions& options,
                                                                 const std::string& group) {
  constexpr std::int16_t kSingleKeyVersion = 3;
  TRY_ASSIGN(auto connecting, own_connections(options, "describing a consumer group"));
  connecting.timeout_ms = options.reach_ms;
  return with_retries(options, [&]() -> Result<std::optional<client::ToldGroup>> {
    TRY_ASSIGN(const auto any, connect_any(options.settings, connecting));
    kafka::FindCoordinatorRequest request;
    request.key = group;
    TRY(any->send(request, kSingleKeyVersion));
    TRY_ASSIGN(const auto found, any->receive<kafka::FindCoordinatorResponse>());
    if (found.error_code != kafka::ErrorCode::kNone)
      return fail(kafka::error_of(found.error_code, fmt::format("group '{}'", group)));
    const net::Address address{std::string(found.host), static_cast<std::uint16_t>(found.port)};
    TRY_ASSIGN(const auto coordinator, client::Connection::open(address, connecting));
    const auto groups = client::describe_consumer_groups(*coordinator, {group});
    if (!groups && groups.error().code == Errc::kConflict)  // NOT_COORDINATOR
      return fail(Errc::kUnreachable, groups.error().message());
    TRY(groups);
    return groups->empty() ? std::nullopt : std::optional(groups->front());
  });
}

}  // namespace spool::remote

#include "backend/kafka/client_choice.h"

#include <fmt/format.h>

#include "client/cluster/servers.h"

namespace spool {

std::string native_obstacle(const remote::Settings& settings, NativeClient mode) {
  if (mode == NativeClient::kOff) return "SPOOL_NATIVE_CLIENT is off";
  if (const auto property = remote::unsupported_security(settings))
    return fmt::format("spool's native client does not support the property '{}'", *property);
  return {};
}

ClientChoice choose_client(ClientRole role, const remote::Settings& settings, NativeClient mode,
                           const SendNeeds& needs) {
  const auto librdkafka = [](std::string reason) {
    return ClientChoice{ClientKind::kLibrdkafka, std::move(reason)};
  };
  if (std::string obstacle = native_obstacle(settings, mode); !obstacle.empty())
    return librdkafka(std::move(obstacle));
  if (needs.no_acknowledgements) return librdkafka("--acks is 0");
  std::string others = remote::librdkafka_only_properties(
      settings,
      role == ClientRole::kSend ? remote::PropertyRole::kProduce : remote::PropertyRole::kFetch);
  if (needs.traces_refusal) return {.ignored = std::move(others)};
  if (mode == NativeClient::kMinimal) return librdkafka("SPOOL_NATIVE_CLIENT is minimal");
  if (!others.empty()) return librdkafka("the native client does not support " + others);
  return {};
}

}  // namespace spool

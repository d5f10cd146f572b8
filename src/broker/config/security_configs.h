#pragma once
/// Listener and security configs in the admin API. They are fixed at start-up.

#include <string>
#include <string_view>
#include <vector>

#include "protocol/messages/configs.h"
#include "security/config.h"

namespace spool::broker {

/// Every supported config, and those set for a single listener. Secrets have no value. The result
/// borrows from `config`.
[[nodiscard]] std::vector<kafka::DescribeConfigsResponse::Config> describe_security_configs(
    const security::SecurityConfig& config, bool authorizer, bool synonyms, bool documentation);

/// Kafka rereads a listener's keystore or truststore when its location is set to the current path.
/// Returns the listener that setting `name` to `value` reloads, or an empty string if `name` is not
/// such a config. Errc::kUsage for another path or a listener without TLS.
[[nodiscard]] Result<std::string> listener_to_reload(
    const std::vector<security::ListenerConfig>& listeners, std::string_view name,
    std::string_view value);

}  // namespace spool::broker

#pragma once
/// The properties of SASL OAUTHBEARER and MSK IAM, in Java's and librdkafka's spelling.

#include <optional>

#include "client/config/settings.h"
#include "client/login.h"

namespace spool::remote {

/// Adds librdkafka's properties for what Java's login classes and sasl.jaas.config say, and checks
/// the result. Errc::kUsage names what is missing or unsupported, but no secret.
[[nodiscard]] Result<void> translate_oauth(Settings& settings);

/// From translated settings. Null if they name no source of tokens that spool has, which leaves the
/// login to librdkafka. Errc::kUsage.
[[nodiscard]] Result<std::optional<client::TokenLogin>> read_token_login(const Settings& settings);

}  // namespace spool::remote

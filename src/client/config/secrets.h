#pragma once
/// Keeps secrets off disk and out of messages: properties from pipes, and Kafka's config providers.

#include <functional>

#include "client/config/settings.h"

namespace spool::remote {

/// The prefix of the properties in which expand_placeholders() keeps the token command's
/// environment variables.
inline constexpr std::string_view kTokenCommandVariable = "sasl.oauthbearer.env.";

/// The contents of a properties file or pipe. Each path is read once per process, because a pipe
/// would be empty the second time.
[[nodiscard]] Result<std::string> read_config_once(const std::string& path);

/// Replaces the placeholders of the providers that `config.providers` declares in the `needed`
/// properties, and removes the declarations. Errc::kUsage names what is missing, and the line.
[[nodiscard]] Result<void> expand_placeholders(Settings& settings,
                                               const std::function<bool(std::string_view)>& needed);

/// A log line of librdkafka without what follows `password=`, `secret = ` and the like.
[[nodiscard]] std::string redact_secrets(std::string line);

}  // namespace spool::remote

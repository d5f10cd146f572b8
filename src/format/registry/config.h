#pragma once
/// How to reach a schema registry, from the properties of Java, librdkafka and kcat clients.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/config/settings.h"
#include "client/token_source.h"
#include "net/http_client.h"

namespace spool::registry {

struct Server {
  std::string url;  ///< without credentials or a final slash, so it can be printed
  std::string user;
  std::string password;
};

struct Config {
  std::vector<Server> servers;  ///< empty if no registry is configured
  std::vector<std::string> headers;
  std::optional<client::TokenSource> bearer;  ///< for the Authorization header
  net::HttpOptions http;
  int retries = 3;
  int retry_wait_ms = 250;
  int retry_wait_max_ms = 5'000;
  bool normalize = false;
};

/// Whether the property says how to reach a registry.
[[nodiscard]] bool is_client_property(std::string_view name);

/// `urls` takes precedence over schema.registry.url. Errc::kUsage names an unsupported or malformed
/// property, but never its value.
[[nodiscard]] Result<Config> read_config(const std::optional<std::string>& urls,
                                         const remote::Properties& properties);

}  // namespace spool::registry

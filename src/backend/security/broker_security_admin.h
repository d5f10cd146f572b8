#pragma once
/// Users, ACLs and quotas through Kafka's admin APIs.

#include <functional>
#include <memory>
#include <string>

#include "backend/security_admin.h"
#include "client/connection.h"
#include "remote/client.h"

namespace spool {

using BrokerConnector = std::function<Result<std::unique_ptr<client::Connection>>()>;

/// Connects on first use and again after a disconnect; a failure of `connect` is final. Of
/// `options`, only reach_ms, give_up and tell are used.
[[nodiscard]] std::unique_ptr<SecurityAdmin> broker_security_admin(BrokerConnector connect,
                                                                   remote::Client::Options options);

}  // namespace spool

#pragma once
/// Users, ACLs and quotas through Kafka's admin APIs.

#include <memory>

#include "backend/security_admin.h"
#include "client/cluster/admin_channel.h"

namespace spool {

[[nodiscard]] std::unique_ptr<SecurityAdmin> broker_security_admin(remote::AdminChannel channel);

}  // namespace spool

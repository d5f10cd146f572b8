#pragma once
/// Whether what a broker says about its cluster is current.

#include "client/connection.h"
#include "protocol/messages/cluster.h"

namespace spool::client {

/// Errc::kUnreachable if the broker says that it has no quorum or has not joined its cluster. A
/// broker that does not answer the request passes.
[[nodiscard]] inline Result<void> require_quorum(Connection& broker) {
  const auto reply = broker.call<kafka::DescribeClusterResponse>(kafka::DescribeClusterRequest());
  if (!reply || reply->error_code != kafka::ErrorCode::kBrokerNotAvailable) return {};
  return fail(Errc::kUnreachable,
              std::string(reply->error_message.value_or("the broker is not available")));
}

}  // namespace spool::client

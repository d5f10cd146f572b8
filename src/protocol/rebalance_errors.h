#pragma once
/// The answers to a commit that a change of the group explains.

#include "protocol/errors.h"

namespace spool::kafka {

/// The member may commit again later, unless its next heartbeat says that it has lost its place.
[[nodiscard]] constexpr bool means_rebalance(ErrorCode code) {
  return code == ErrorCode::kIllegalGeneration || code == ErrorCode::kUnknownMemberId ||
         code == ErrorCode::kRebalanceInProgress || code == ErrorCode::kStaleMemberEpoch ||
         code == ErrorCode::kFencedMemberEpoch || code == ErrorCode::kFencedInstanceId;
}

}  // namespace spool::kafka

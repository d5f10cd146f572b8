#include "protocol/messages/consumer_protocol.h"
#include "protocol/messages/coordinator.h"
#include "protocol/messages/group_admin.h"
#include "protocol/messages/groups.h"
#include "protocol/messages/offsets.h"
#include "wire/support/cases.h"

namespace spool::wire {

std::vector<Case> group_cases() {
  return {SPOOL_CASE(ConsumerProtocolSubscription),
          SPOOL_CASE(ConsumerProtocolAssignment),
          SPOOL_CASES(FindCoordinator),
          SPOOL_CASES(JoinGroup),
          SPOOL_CASES(SyncGroup),
          SPOOL_CASES(Heartbeat),
          SPOOL_CASES(LeaveGroup),
          SPOOL_CASES(DescribeGroups),
          SPOOL_CASES(ListGroups),
          SPOOL_CASES(DeleteGroups),
          SPOOL_CASES(OffsetCommit),
          SPOOL_CASES(OffsetFetch),
          SPOOL_CASES(OffsetDelete)};
}

}  // namespace spool::wire

#include "protocol/messages/groups.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::JoinGroupRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::JoinGroupResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::SyncGroupRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::SyncGroupResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::HeartbeatRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::HeartbeatResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::LeaveGroupRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::LeaveGroupResponse)

#include "protocol/messages/group_admin.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::DescribeGroupsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeGroupsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::ListGroupsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ListGroupsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DeleteGroupsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DeleteGroupsResponse)

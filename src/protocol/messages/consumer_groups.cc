#include "protocol/messages/consumer_groups.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::ConsumerGroupHeartbeatRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ConsumerGroupHeartbeatResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::ConsumerGroupDescribeRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ConsumerGroupDescribeResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::ShareGroupHeartbeatRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ShareGroupHeartbeatResponse)

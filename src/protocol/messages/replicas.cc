#include "protocol/messages/replicas.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::ElectLeadersRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ElectLeadersResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::AlterPartitionReassignmentsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::AlterPartitionReassignmentsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::ListPartitionReassignmentsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ListPartitionReassignmentsResponse)

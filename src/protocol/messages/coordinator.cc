#include "protocol/messages/coordinator.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::FindCoordinatorRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::FindCoordinatorResponse)

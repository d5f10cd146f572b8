#include "protocol/messages/list_offsets.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::ListOffsetsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ListOffsetsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::OffsetForLeaderEpochRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::OffsetForLeaderEpochResponse)

#include "protocol/messages/offsets.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::OffsetCommitRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::OffsetCommitResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::OffsetFetchRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::OffsetFetchResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::OffsetDeleteRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::OffsetDeleteResponse)

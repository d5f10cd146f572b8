#include "protocol/messages/topics.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::CreateTopicsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::CreateTopicsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DeleteTopicsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DeleteTopicsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::CreatePartitionsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::CreatePartitionsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DeleteRecordsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DeleteRecordsResponse)

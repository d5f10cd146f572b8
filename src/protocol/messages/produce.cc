#include "protocol/messages/produce.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::ProduceRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ProduceResponse)

#include "protocol/messages/metadata.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::MetadataRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::MetadataResponse)

#include "protocol/messages/api_versions.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::ApiVersionsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ApiVersionsResponse)

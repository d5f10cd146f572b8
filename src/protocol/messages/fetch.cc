#include "protocol/messages/fetch.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::FetchRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::FetchResponse)

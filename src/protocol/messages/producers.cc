#include "protocol/messages/producers.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::InitProducerIdRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::InitProducerIdResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeProducersRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeProducersResponse)

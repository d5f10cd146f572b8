#include "protocol/messages/configs.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::DescribeConfigsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeConfigsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::AlterConfigsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::AlterConfigsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::IncrementalAlterConfigsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::IncrementalAlterConfigsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::ListConfigResourcesRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ListConfigResourcesResponse)

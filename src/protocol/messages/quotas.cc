#include "protocol/messages/quotas.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::DescribeClientQuotasRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeClientQuotasResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::AlterClientQuotasRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::AlterClientQuotasResponse)

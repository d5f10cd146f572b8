#include "protocol/messages/txn_admin.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::ListTransactionsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::ListTransactionsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeTransactionsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeTransactionsResponse)

#include "protocol/messages/acls.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::DescribeAclsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeAclsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::CreateAclsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::CreateAclsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DeleteAclsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DeleteAclsResponse)

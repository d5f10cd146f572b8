#include "protocol/messages/cluster.h"

#include "protocol/wire/instantiate.h"

SPOOL_WIRE_MESSAGE(spool::kafka::DescribeClusterRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeClusterResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeQuorumRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeQuorumResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::UpdateFeaturesRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::UpdateFeaturesResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeLogDirsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeLogDirsResponse)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeTopicPartitionsRequest)
SPOOL_WIRE_MESSAGE(spool::kafka::DescribeTopicPartitionsResponse)

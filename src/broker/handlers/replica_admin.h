#pragma once
/// What an administrator wants of replicas, where there are several nodes: leaders are elected, and
/// partitions moved, by the controller.

#include "broker/context.h"
#include "kafka/messages/replicas.h"

namespace spool::broker {

void elect_in_cluster(const Context& context, const kafka::ElectLeadersRequest& request);
void reassign_in_cluster(const Context& context,
                         const kafka::AlterPartitionReassignmentsRequest& request);
void list_moves(const Context& context, const kafka::ListPartitionReassignmentsRequest& request);

}  // namespace spool::broker

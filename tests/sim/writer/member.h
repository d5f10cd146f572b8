#pragma once
/// The command's group membership, in place of librdkafka's. It calls the group directly, so only
/// the coordinator's absence delays it, and no fault of the network.

#include "client/cluster/group_membership.h"
#include "group.h"

namespace spool::sim {

[[nodiscard]] std::unique_ptr<remote::GroupMembership> make_member(World& world, Group& group,
                                                                   std::string group_name);

}  // namespace spool::sim

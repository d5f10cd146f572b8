#pragma once
/// One schedule of the simulated cluster. The seed chooses the topic's configs, the producers and a
/// subset of the faults, because a schedule with all of them rarely gets far.
///
/// history.h has the rules that hold after every step. Once the faults end, all replicas must get
/// in sync, with intact logs and no open transaction.

#include "world.h"

namespace spool::sim {

void run_replicas(World& world);

}  // namespace spool::sim

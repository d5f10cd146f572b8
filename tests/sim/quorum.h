#pragma once
/// One schedule of the real consensus.c and libraft. A quorum grows from one member to at most
/// five, while members are killed, cut off, slowed down, removed and given empty disks.
///
/// It keeps the contracts of Engine: links lose messages but keep their order, disk jobs run in
/// order, and a vote is on disk at once. It requires that
///
///  - a term has one leader, and an index and a term identify one entry;
///  - all members apply the same entries, once each;
///  - a snapshot has the term, the members and the state of its index;
///  - a member acknowledges only entries that it has, in a term that is on its disk;
///  - a leader changes the members only after it has committed an entry of its term;
///
/// and once the faults end, that all nodes become voters and apply a new entry.

#include "world.h"

namespace spool::sim {

void run_quorum(World& world);

}  // namespace spool::sim

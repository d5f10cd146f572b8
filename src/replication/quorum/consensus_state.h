#pragma once
/* What consensus.c and consensus_leader.c share. */

#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/quorum/consensus.h"
#include "replication/quorum/followers.h"
#include "replication/quorum/members.h"
#include "replication/quorum/terms.h"

/* Requests of the library stay linked in it until it has applied or forgotten them, and with an
 * own raft_io their callbacks never come. */
struct proposal {
  struct raft_apply request;
  struct proposal* next;
};

struct consensus {
  struct consensus_host host;
  struct raft raft;
  struct raft_io io;
  struct raft_fsm fsm;
  struct raft_change change;
  struct raft_transfer transfer;
  const struct consensus_options* start; /* while it starts */
  raft_io_tick_cb tick;
  raft_io_recv_cb receive;

  uint64_t term;
  uint64_t vote;
  int promised;          /* both are on disk */
  uint64_t heard_leader; /* when a leader's message came last */

  struct terms terms; /* of what the log holds */
  struct members members;
  uint64_t read_term; /* of the snapshot that was read last */
  uint64_t read_index;
  int storing; /* a snapshot is; 2: one that came from elsewhere */
  struct followers followers;
  struct proposal* proposals;
  struct proposal** proposals_end;
};

static inline void* checked(void* memory) {
  if (memory != NULL) return memory;
  fputs("spool: out of memory\n", stderr);
  abort();
}

static inline void* copy(const void* data, size_t size) {
  void* out = checked(raft_malloc(size < 8 ? 8 : size));
  if (size > 0) memcpy(out, data, size);
  return out;
}

/* Gives back the requests that the library has let go. */
void consensus_settle(struct consensus* c);

#include "replication/quorum/followers.h"

#include <stdio.h>
#include <stdlib.h>

void followers_note(struct followers* f, uint64_t id, uint64_t term, uint64_t stored) {
  unsigned i = 0;
  while (i < f->count && f->all[i].id != id)
    ++i;
  if (i == f->count) {
    f->all = realloc(f->all, (f->count + 1) * sizeof *f->all);
    if (f->all == NULL) {
      fputs("spool: out of memory\n", stderr);
      abort();
    }
    f->all[f->count++] = (struct follower){.id = id};
  }
  if (f->all[i].term != term) f->all[i] = (struct follower){.id = id, .term = term};
  f->all[i].stored = stored;
}

uint64_t followers_next(struct followers* f, uint64_t term, uint64_t committed) {
  for (unsigned i = 0; i < f->count; ++i) {
    struct follower* one = &f->all[i];
    if (one->term != term || one->stored < committed || one->told >= committed) continue;
    one->told = committed;
    return one->id;
  }
  return 0;
}

void followers_free(struct followers* f) {
  free(f->all);
}

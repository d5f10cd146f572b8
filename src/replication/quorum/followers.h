#pragma once
/* How far those who follow a leader have stored its log, and what they were told of it. */

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct follower {
  uint64_t id;
  uint64_t term;   /* in which the rest was true */
  uint64_t stored; /* up to this index */
  uint64_t told;   /* that all up to this one is committed */
};

struct followers {
  struct follower* all; /* owned */
  unsigned count;
};

void followers_note(struct followers* f, uint64_t id, uint64_t term, uint64_t stored);
/* Somebody who has stored all that is committed, and is to be told now that it is; 0: nobody. */
uint64_t followers_next(struct followers* f, uint64_t term, uint64_t committed);
void followers_free(struct followers* f);

#ifdef __cplusplus
}
#endif

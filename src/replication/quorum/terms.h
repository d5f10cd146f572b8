#pragma once
/* The term of each entry of a log, kept as runs: terms change rarely. */

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct terms {
  struct term_run {
    uint64_t first; /* from this index on */
    uint64_t term;
  }* runs; /* ascending; owned */
  size_t count;
  size_t capacity;
  uint64_t next; /* index behind the last entry */
};

/* 0 when it is not known. */
uint64_t terms_at(const struct terms* t, uint64_t index);
/* The entry at t->next. */
void terms_append(struct terms* t, uint64_t term);
/* Forgets the entries from `index` on. */
void terms_truncate(struct terms* t, uint64_t index);
/* The only entry that is known: the last one of a snapshot. */
void terms_restart(struct terms* t, uint64_t index, uint64_t term);
void terms_free(struct terms* t);

#ifdef __cplusplus
}
#endif

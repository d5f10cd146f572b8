#include "replication/quorum/terms.h"

#include <stdio.h>
#include <stdlib.h>

uint64_t terms_at(const struct terms* t, uint64_t index) {
  if (index >= t->next) return 0;
  for (size_t i = t->count; i > 0; --i)
    if (t->runs[i - 1].first <= index) return t->runs[i - 1].term;
  return 0;
}

void terms_append(struct terms* t, uint64_t term) {
  if (t->count == 0 || t->runs[t->count - 1].term != term) {
    if (t->count == t->capacity) {
      t->capacity = t->capacity * 2 + 16;
      t->runs = realloc(t->runs, t->capacity * sizeof *t->runs);
      if (t->runs == NULL) {
        fputs("spool: out of memory\n", stderr);
        abort();
      }
    }
    t->runs[t->count++] = (struct term_run){t->next, term};
  }
  ++t->next;
}

void terms_truncate(struct terms* t, uint64_t index) {
  while (t->count > 0 && t->runs[t->count - 1].first >= index)
    --t->count;
  if (t->next > index) t->next = index;
}

void terms_restart(struct terms* t, uint64_t index, uint64_t term) {
  t->count = 0;
  t->next = index;
  terms_append(t, term);
}

void terms_free(struct terms* t) {
  free(t->runs);
}

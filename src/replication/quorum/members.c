#include "replication/quorum/members.h"

#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void* needed(void* memory) {
  if (memory != NULL) return memory;
  fputs("spool: out of memory\n", stderr);
  abort();
}

int members_fit(const void* data, size_t size) {
  const unsigned char* at = data;
  const unsigned char* end = at + size;
  uint64_t count = 0;
  if (size < 9 || size % 8 != 0 || *at++ != 1) return 0;
  for (int i = 0; i < 8; ++i)
    count |= (uint64_t)*at++ << (8 * i);
  if (count == 0 || count > size / 11) return 0;
  for (uint64_t i = 0; i < count; ++i) {
    if (end - at < 8) return 0;
    at += 8;
    const unsigned char* stop = memchr(at, 0, (size_t)(end - at));
    if (stop == NULL || end - stop < 2 || stop[1] > RAFT_SPARE) return 0;
    at = stop + 2;
  }
  struct raft_configuration members;
  const struct raft_buffer buffer = {(void*)(uintptr_t)data, size};
  if (raft_configuration_decode(&buffer, &members) != 0) return 0;
  raft_configuration_close(&members);
  return 1;
}

void members_note(struct members* m, uint64_t index, const void* data, size_t size) {
  members_truncate(m, index);
  if (m->count == m->capacity) {
    m->capacity = m->capacity * 2 + 4;
    m->entries = needed(realloc(m->entries, m->capacity * sizeof *m->entries));
  }
  void* copy = needed(malloc(size));
  memcpy(copy, data, size);
  m->entries[m->count++] = (struct members_entry){index, copy, size};
}

void members_truncate(struct members* m, uint64_t index) {
  while (m->count > 0 && m->entries[m->count - 1].index >= index)
    free(m->entries[--m->count].data);
}

const struct members_entry* members_at(const struct members* m, uint64_t index) {
  for (size_t i = m->count; i > 0; --i)
    if (m->entries[i - 1].index <= index) return &m->entries[i - 1];
  return NULL;
}

static struct raft_configuration decoded(const struct members_entry* e) {
  const struct raft_buffer buffer = {e->data, e->size};
  struct raft_configuration out;
  if (raft_configuration_decode(&buffer, &out) != 0) needed(NULL);
  return out;
}

void members_mend(struct members* m, struct raft* raft) {
  const struct members_entry* now = members_at(m, raft_last_applied(raft));
  if (now == NULL) return;
  if (raft->configuration_committed_index < now->index) {
    raft_configuration_close(&raft->configuration_committed);
    raft->configuration_committed = decoded(now);
    raft->configuration_committed_index = now->index;
    if (raft->configuration_uncommitted_index == 0 && raft_state(raft) == RAFT_FOLLOWER) {
      raft_configuration_close(&raft->configuration);
      raft->configuration = decoded(now);
    }
  }
  if (raft->configuration_uncommitted_index <= now->index)
    raft->configuration_uncommitted_index = 0;
  const size_t old = (size_t)(now - m->entries);
  for (size_t i = 0; i < old; ++i)
    free(m->entries[i].data);
  m->count -= old;
  memmove(m->entries, m->entries + old, m->count * sizeof *m->entries);
}

const struct raft_server* members_find(const struct raft_configuration* members, uint64_t id) {
  for (unsigned i = 0; i < members->n; ++i)
    if (members->servers[i].id == id) return &members->servers[i];
  return NULL;
}

int members_sole_voter(const struct raft_configuration* members, uint64_t id) {
  const struct raft_server* self = members_find(members, id);
  if (self == NULL || self->role != RAFT_VOTER || members->n == 1) return 0;
  for (unsigned i = 0; i < members->n; ++i)
    if (members->servers[i].id != id && members->servers[i].role == RAFT_VOTER) return 0;
  return 1;
}

void members_free(struct members* m) {
  members_truncate(m, 0);
  free(m->entries);
}

#pragma once
/* The changes of members in a log. The library tells itself of them one by one, after all that is
 * committed was applied: of several at once it takes note of the last one only, and a snapshot that
 * it takes meanwhile has members of the past. */

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct raft;

struct raft_configuration;
struct raft_server;

struct members {
  struct members_entry {
    uint64_t index;
    void* data; /* owned; in the library's form */
    size_t size;
  }* entries; /* ascending; owned */
  size_t count;
  size_t capacity;
};

/* Whether they can be given to the library, which reads them without looking where they end. */
int members_fit(const void* data, size_t size);
/* Replaces what stood there and behind it. */
void members_note(struct members* m, uint64_t index, const void* data, size_t size);
/* Forgets changes from `index` on. */
void members_truncate(struct members* m, uint64_t index);
/* Those that count at `index`; NULL when they are not known. */
const struct members_entry* members_at(const struct members* m, uint64_t index);
/* Makes the library know what it has applied, and forgets what came before. */
void members_mend(struct members* m, struct raft* raft);
void members_free(struct members* m);

/* NULL when there is none. */
const struct raft_server* members_find(const struct raft_configuration* members, uint64_t id);
/* Whether this member alone decides, and others may have what it wrote. */
int members_sole_voter(const struct raft_configuration* members, uint64_t id);

#ifdef __cplusplus
}
#endif

#pragma once
/* Consensus, by libraft, in plain C: its own header is no C++, and nobody else includes it.
 *
 * One thread calls all of this, and gets all callbacks, each within one of its own calls. Nothing
 * here may be called from a callback. Pointers are borrowed for the call unless said otherwise.
 * Members have 64-bit ids here; indexes and terms begin at 1. */

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum consensus_entry_type {
  CONSENSUS_COMMAND = 1,
  CONSENSUS_BARRIER = 2,
  CONSENSUS_MEMBERS = 3 /* data: all members, in the library's form */
};

struct consensus_entry {
  uint64_t term;
  int type;
  const void* data;
  size_t size;
};

struct consensus_snapshot {
  uint64_t index; /* of the last entry in it */
  uint64_t term;
  uint64_t members_index; /* of the entry that made the members */
  const void* members;
  size_t members_size;
  const void* state;
  size_t state_size;
};

enum consensus_message_type {
  CONSENSUS_APPEND = 1,
  CONSENSUS_APPENDED = 2,
  CONSENSUS_VOTE = 3,
  CONSENSUS_VOTED = 4,
  CONSENSUS_INSTALL = 5,
  CONSENSUS_TAKE_OVER = 6
};

struct consensus_message {
  int type;
  uint64_t term;
  uint64_t index;      /* before the entries; else the last one of the log or snapshot */
  uint64_t index_term; /* of that entry; not in answers */
  uint64_t other;      /* append: committed; appended: refused; install: that of the members */
  int yes;             /* vote: also against a living leader; voted: granted */
  int trial;           /* vote, voted: only whether it would be granted */
  unsigned entry_count;
  const struct consensus_entry* entries;
  struct consensus_snapshot snapshot; /* install: members and state */
};

/* What the consensus needs from outside. */
struct consensus_host {
  void* self;
  /* Milliseconds that never go back. */
  uint64_t (*now)(void* self);
  /* On disk when it returns. */
  void (*promise)(void* self, uint64_t term, uint64_t vote);
  void (*send)(void* self, uint64_t to, const char* address,
               const struct consensus_message* message);
  /* Puts entries behind those that are there. They stay valid until consensus_appended(request),
   * which follows when they are on disk, in the order of these calls, and never from within one. */
  void (*append)(void* self, const struct consensus_entry* entries, unsigned count, void* request);
  /* Drops the entries from `index` on; an append may follow at once. */
  void (*truncate)(void* self, uint64_t index);
  /* Stores a snapshot, valid until consensus_snapshot_stored(request). `installed`: it came from
   * elsewhere, and nothing of the log counts any more; else `keep` entries before its end stay. */
  void (*store_snapshot)(void* self, const struct consensus_snapshot* snapshot, int installed,
                         unsigned keep, void* request);
  /* Reads the last one that was stored, for consensus_snapshot_read(request). */
  void (*read_snapshot)(void* self, void* request);
  void (*apply)(void* self, uint64_t index, const void* command, size_t size);
  /* The state; valid until the next call. */
  const void* (*take_snapshot)(void* self, size_t* size);
  void (*restore)(void* self, const void* state, size_t size);
};

struct consensus_options {
  uint64_t id;
  const char* address;
  unsigned election_ms;
  unsigned heartbeat_ms;
  unsigned snapshot_after;
  unsigned keep_behind;
  /* What the files hold. */
  uint64_t term;
  uint64_t vote;
  const struct consensus_snapshot* snapshot; /* or NULL */
  uint64_t first;                            /* index of entries[0], or of the next one */
  const struct consensus_entry* entries;
  size_t entry_count;
};

enum consensus_role { CONSENSUS_VOTER, CONSENSUS_STANDBY, CONSENSUS_SPARE };

struct consensus_member {
  uint64_t id;
  const char* address;
  enum consensus_role role;
};

struct consensus_status {
  int leads;
  uint64_t leader; /* 0: not known */
  uint64_t term;
  uint64_t last; /* index of the last entry, on disk or not */
  uint64_t applied;
  uint64_t members_index; /* of the last members that are committed */
  int changing;           /* a change of the members, or of the leader, is under way */
  int committed_in_term;  /* a leader may change the members only then */
  int alone;              /* nobody else is a member: no timer is needed */
};

struct consensus;

/* Restores the snapshot, and applies what is known to be committed. The caller ends the process
 * when it gives NULL: the files are not what the library has written. */
struct consensus* consensus_start(const struct consensus_host* host,
                                  const struct consensus_options* options);
/* Nothing that was requested may be under way. */
void consensus_stop(struct consensus* c);

/* The time at which consensus_tick() must be called next. */
uint64_t consensus_deadline(const struct consensus* c);
void consensus_tick(struct consensus* c);

void consensus_appended(struct consensus* c, void* request);
/* Not `stored`, which only one that was not installed may be: it is taken again later. */
void consensus_snapshot_stored(struct consensus* c, void* request, int stored);
/* NULL: there is none any more. */
void consensus_snapshot_read(struct consensus* c, void* request,
                             const struct consensus_snapshot* snapshot);

enum consensus_received {
  CONSENSUS_TAKEN,
  CONSENSUS_LATER,    /* a snapshot of ours is being stored: give it again when it is */
  CONSENSUS_INVALID,  /* breaks the rules of the protocol: nothing was done */
  CONSENSUS_CONFLICT, /* contradicts what is committed here: this node must not go on */
};
enum consensus_received consensus_receive(struct consensus* c, uint64_t from, const char* address,
                                          const struct consensus_message* message);
/* The process of that member is dead: if it led, this node stands for election at once. */
void consensus_leader_died(struct consensus* c, uint64_t leader);

/* Starts a new term without a leader, so that the next one probes all logs again. */
void consensus_step_down(struct consensus* c);

/* 0, or the reason why nothing was done. */
const char* consensus_propose(struct consensus* c, const void* command, size_t size,
                              uint64_t* index);
const char* consensus_add(struct consensus* c, uint64_t id, const char* address);
/* To make a voter takes until it has caught up. */
const char* consensus_assign(struct consensus* c, uint64_t id, enum consensus_role role);
/* For its own ID the leader only transfers the leadership: ask its successor again. */
const char* consensus_remove(struct consensus* c, uint64_t id);
const char* consensus_transfer(struct consensus* c, uint64_t id); /* 0: to whom it fits best */

void consensus_get_status(const struct consensus* c, struct consensus_status* status);
/* The members as this node acts on them, committed or not. 0 when there is no such one. */
int consensus_get_member(const struct consensus* c, unsigned n, struct consensus_member* member);

/* One voter, as data of a CONSENSUS_MEMBERS entry; the caller frees it. */
void* consensus_first_members(uint64_t id, const char* address, size_t* size);

#ifdef __cplusplus
}
#endif

/* What only the leader does, proposals and changes of members, and the status of a member. */

#include "replication/quorum/consensus_state.h"

static int committed_in_term(const struct consensus* c) {
  return terms_at(&c->terms, raft_commit_index(&c->raft)) == raft_current_term(&c->raft);
}

static const char* not_now(const struct consensus* c, int change) {
  if (c->raft.state != RAFT_LEADER) return "this node is not the quorum leader";
  if (c->raft.leader_state.transferee != 0) return "a leadership transfer is in progress";
  if (change &&
      (c->raft.configuration_uncommitted_index != 0 || c->raft.leader_state.promotee_id != 0))
    return "another membership change is in progress";
  return nullptr;
}

/* A former leader's uncommitted change of members could otherwise win with a disjoint majority. */
static const char* cannot_change(const struct consensus* c) {
  const char* problem = not_now(c, 1);
  if (problem == nullptr && !committed_in_term(c))
    return "the leader has committed nothing in its term";
  return problem;
}

const char* consensus_propose(struct consensus* c, const void* command, size_t size,
                              uint64_t* index) {
  const char* problem = not_now(c, 0);
  if (problem != nullptr) return problem;
  const struct raft_buffer buffer = {copy(command, size), size};
  struct proposal* p = checked(calloc(1, sizeof *p));
  const int rv = raft_apply(&c->raft, &p->request, &buffer, 1, nullptr);
  if (rv != 0) {
    raft_free(buffer.base);
    free(p);
    return raft_strerror(rv);
  }
  *index = p->request.index;
  *c->proposals_end = p;
  c->proposals_end = &p->next;
  consensus_settle(c);
  return nullptr;
}

static const char* outcome(struct consensus* c, int rv) {
  consensus_settle(c);
  return rv == 0 ? nullptr : raft_strerror(rv);
}

const char* consensus_add(struct consensus* c, uint64_t id, const char* address) {
  const char* problem = cannot_change(c);
  if (problem != nullptr) return problem;
  return outcome(c, raft_add(&c->raft, &c->change, id, address, nullptr));
}

const char* consensus_assign(struct consensus* c, uint64_t id, enum consensus_role role) {
  const int roles[] = {RAFT_VOTER, RAFT_STANDBY, RAFT_SPARE};
  const char* problem = cannot_change(c);
  if (problem != nullptr) return problem;
  return outcome(c, raft_assign(&c->raft, &c->change, id, roles[role], nullptr));
}

const char* consensus_remove(struct consensus* c, uint64_t id) {
  const char* problem = cannot_change(c);
  if (problem != nullptr) return problem;
  if (members_find(&c->raft.configuration, id) == nullptr) return "no such member";
  /* The library lets a member neither vote nor stand once it has appended its own removal. If it
   * lost the leadership before the commit, the others could lack a majority for good. */
  if (id == c->raft.id) return consensus_transfer(c, 0);
  return outcome(c, raft_remove(&c->raft, &c->change, id, nullptr));
}

const char* consensus_transfer(struct consensus* c, uint64_t id) {
  const char* problem = not_now(c, 0);
  if (problem != nullptr) return problem;
  return outcome(c, raft_transfer(&c->raft, &c->transfer, id, nullptr));
}

void consensus_get_status(const struct consensus* c, struct consensus_status* status) {
  struct raft* r = (struct raft*)(uintptr_t)&c->raft; /* it only looks */
  raft_id leader = 0;
  const char* address = nullptr;
  raft_leader(r, &leader, &address);
  status->leads = raft_state(r) == RAFT_LEADER;
  status->leader = leader;
  status->term = raft_current_term(r);
  status->last = raft_last_index(r);
  status->applied = raft_last_applied(r);
  status->members_index = r->configuration_committed_index;
  status->changing =
      r->configuration_uncommitted_index != 0 || (status->leads && not_now(c, 1) != nullptr);
  status->committed_in_term = committed_in_term(c);
  status->alone = r->configuration.n == 1 && status->leads;
}

int consensus_get_member(const struct consensus* c, unsigned n, struct consensus_member* member) {
  if (n >= c->raft.configuration.n) return 0;
  const struct raft_server* s = &c->raft.configuration.servers[n];
  member->id = s->id;
  member->address = s->address;
  member->role = s->role == RAFT_VOTER     ? CONSENSUS_VOTER
                 : s->role == RAFT_STANDBY ? CONSENSUS_STANDBY
                                           : CONSENSUS_SPARE;
  return 1;
}

void* consensus_first_members(uint64_t id, const char* address, size_t* size) {
  struct raft_configuration members;
  struct raft_buffer out = {nullptr, 0};
  raft_configuration_init(&members);
  if (raft_configuration_add(&members, id, address, RAFT_VOTER) != 0 ||
      raft_configuration_encode(&members, &out) != 0)
    checked(nullptr);
  raft_configuration_close(&members);
  *size = out.len;
  return out.base;
}

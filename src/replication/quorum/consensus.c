#include "replication/quorum/consensus.h"

#include <sys/random.h>

#include "replication/quorum/consensus_state.h"

#if RAFT_VERSION_NUMBER < 2201
#error "libraft before 0.22.1 loses committed entries"
#endif

struct append {
  struct raft_io_append* request;
  struct consensus_entry entries[];
};

struct store {
  struct raft_io_snapshot_put* request;
  struct raft_buffer members;
};

static struct consensus* of(struct raft_io* io) {
  return io->impl;
}

/* --- raft_io: what the library asks for */

/* The library tells term and vote one after the other, mostly both: one write will do, before
 * anything that relies on it. */
static void keep_promise(struct consensus* c) {
  if (c->promised) return;
  c->promised = 1;
  c->host.promise(c->host.self, c->term, c->vote);
}

static int io_init(struct raft_io* io, raft_id id, const char* address) {
  (void)io, (void)id, (void)address;
  return 0;
}

static void io_close(struct raft_io* io, raft_io_close_cb done) {
  done(io);
}

static int io_load(struct raft_io* io, raft_term* term, raft_id* vote,
                   struct raft_snapshot** snapshot, raft_index* first, struct raft_entry** entries,
                   size_t* count) {
  struct consensus* c = of(io);
  const struct consensus_options* from = c->start;
  *term = c->term;
  *vote = c->vote;
  *snapshot = NULL;
  if (from->snapshot != NULL) {
    const struct consensus_snapshot* s = from->snapshot;
    const struct raft_buffer members = {(void*)(uintptr_t)s->members, s->members_size};
    struct raft_snapshot* out = checked(raft_calloc(1, sizeof *out));
    out->index = s->index;
    out->term = s->term;
    out->configuration_index = s->members_index;
    if (raft_configuration_decode(&members, &out->configuration) != 0) return RAFT_MALFORMED;
    out->bufs = checked(raft_malloc(sizeof *out->bufs));
    out->n_bufs = 1;
    out->bufs[0].base = copy(s->state, s->state_size);
    out->bufs[0].len = s->state_size;
    *snapshot = out;
    terms_restart(&c->terms, s->index, s->term);
    members_note(&c->members, s->members_index, s->members, s->members_size);
  }
  *first = from->first;
  *count = from->entry_count;
  *entries = NULL;
  if (from->entry_count == 0) {
    if (*snapshot == NULL) c->terms.next = from->first;
    return 0;
  }
  c->terms.count = 0;
  c->terms.next = from->first;
  *entries = checked(raft_calloc(from->entry_count, sizeof **entries));
  for (size_t i = 0; i < from->entry_count; ++i) {
    struct raft_entry* e = &(*entries)[i];
    e->term = from->entries[i].term;
    e->type = (enum raft_entry_type)from->entries[i].type;
    e->buf.len = from->entries[i].size;
    e->buf.base = e->batch = copy(from->entries[i].data, from->entries[i].size);
    terms_append(&c->terms, e->term);
    const struct members_entry* before = members_at(&c->members, UINT64_MAX);
    if (e->type == RAFT_CHANGE && (before == NULL || before->index < from->first + i))
      members_note(&c->members, from->first + i, e->buf.base, e->buf.len);
  }
  return 0;
}

static int io_start(struct raft_io* io, unsigned ms, raft_io_tick_cb tick,
                    raft_io_recv_cb receive) {
  (void)ms;
  of(io)->tick = tick;
  of(io)->receive = receive;
  return 0;
}

static int io_bootstrap(struct raft_io* io, const struct raft_configuration* members) {
  (void)io, (void)members;
  return RAFT_CANTBOOTSTRAP; /* the files are made by their owner */
}

static int io_set_term(struct raft_io* io, raft_term term) {
  of(io)->term = term;
  of(io)->vote = 0;
  of(io)->promised = 0;
  return 0;
}

static int io_set_vote(struct raft_io* io, raft_id vote) {
  of(io)->vote = vote;
  of(io)->promised = 0;
  keep_promise(of(io));
  return 0;
}

static int io_append(struct raft_io* io, struct raft_io_append* request,
                     const struct raft_entry* entries, unsigned count, raft_io_append_cb done) {
  struct consensus* c = of(io);
  struct append* a = checked(malloc(sizeof *a + count * sizeof *a->entries));
  keep_promise(c);
  request->cb = done;
  a->request = request;
  for (unsigned i = 0; i < count; ++i) {
    a->entries[i] = (struct consensus_entry){entries[i].term, (int)entries[i].type,
                                             entries[i].buf.base, entries[i].buf.len};
    if (entries[i].type == RAFT_CHANGE)
      members_note(&c->members, c->terms.next, entries[i].buf.base, entries[i].buf.len);
    terms_append(&c->terms, entries[i].term);
  }
  c->host.append(c->host.self, a->entries, count, a);
  return 0;
}

/* Is asked before every append, also when nothing is there to be cut. */
static int io_truncate(struct raft_io* io, raft_index index) {
  struct consensus* c = of(io);
  keep_promise(c);
  if (index >= c->terms.next) return 0;
  terms_truncate(&c->terms, index);
  members_truncate(&c->members, index);
  c->host.truncate(c->host.self, index);
  return 0;
}

static int io_snapshot_put(struct raft_io* io, unsigned keep, struct raft_io_snapshot_put* request,
                           const struct raft_snapshot* snapshot, raft_io_snapshot_put_cb done) {
  struct consensus* c = of(io);
  struct store* s = checked(malloc(sizeof *s));
  /* Only what came from elsewhere is ahead of the log. */
  const int installed = keep == 0;
  keep_promise(c);
  request->cb = done;
  s->request = request;
  if (raft_configuration_encode(&snapshot->configuration, &s->members) != 0) checked(NULL);
  uint64_t members_index = snapshot->configuration_index;
  const struct members_entry* members = members_at(&c->members, snapshot->index);
  if (installed) {
    members_note(&c->members, members_index, s->members.base, s->members.len);
  } else if (members != NULL && members->index > members_index) {
    raft_free(s->members.base);
    s->members = (struct raft_buffer){copy(members->data, members->size), members->size};
    members_index = members->index;
  }
  const struct consensus_snapshot out = {
      .index = snapshot->index,
      .term = snapshot->term,
      .members_index = members_index,
      .members = s->members.base,
      .members_size = s->members.len,
      .state = snapshot->bufs[0].base,
      .state_size = snapshot->bufs[0].len,
  };
  if (installed) terms_restart(&c->terms, snapshot->index, snapshot->term);
  c->storing = installed ? 2 : 1;
  c->host.store_snapshot(c->host.self, &out, installed, keep, s);
  return 0;
}

static int io_snapshot_get(struct raft_io* io, struct raft_io_snapshot_get* request,
                           raft_io_snapshot_get_cb done) {
  struct consensus* c = of(io);
  keep_promise(c);
  request->cb = done;
  c->host.read_snapshot(c->host.self, request);
  return 0;
}

static raft_time io_time(struct raft_io* io) {
  return of(io)->host.now(of(io)->host.self);
}

static int io_random(struct raft_io* io, int min, int max) {
  (void)io;
  uint32_t bits = 0;
  if (max <= min || getrandom(&bits, sizeof bits, 0) < 0) return min;
  return min + (int)(bits % (uint32_t)(max - min));
}

static int io_send(struct raft_io* io, struct raft_io_send* request, const struct raft_message* m,
                   raft_io_send_cb done) {
  struct consensus* c = of(io);
  struct consensus_message out = {.type = (int)m->type};
  struct consensus_entry* entries = NULL;
  struct raft_buffer members = {NULL, 0};
  keep_promise(c);
  switch (m->type) {
    case RAFT_APPEND_ENTRIES: {
      const struct raft_append_entries* a = &m->append_entries;
      out.term = a->term;
      out.index = a->prev_log_index;
      out.index_term = a->prev_log_term;
      out.other = a->leader_commit;
      out.entry_count = a->n_entries;
      if (a->n_entries > 0) entries = checked(malloc(a->n_entries * sizeof *entries));
      for (unsigned i = 0; i < a->n_entries; ++i)
        entries[i] = (struct consensus_entry){a->entries[i].term, (int)a->entries[i].type,
                                              a->entries[i].buf.base, a->entries[i].buf.len};
      out.entries = entries;
      break;
    }
    case RAFT_APPEND_ENTRIES_RESULT:
      out.term = m->append_entries_result.term;
      out.index = m->append_entries_result.last_log_index;
      out.other = m->append_entries_result.rejected;
      break;
    case RAFT_REQUEST_VOTE:
      out.term = m->request_vote.term;
      out.index = m->request_vote.last_log_index;
      out.index_term = m->request_vote.last_log_term;
      out.yes = m->request_vote.disrupt_leader;
      out.trial = m->request_vote.pre_vote;
      break;
    case RAFT_REQUEST_VOTE_RESULT:
      out.term = m->request_vote_result.term;
      out.yes = m->request_vote_result.vote_granted;
      out.trial = m->request_vote_result.pre_vote;
      /* The library echoes the term of a pre-vote, so a candidate would never learn a higher one.
       */
      if (!out.yes && c->term > out.term) out.term = c->term;
      break;
    case RAFT_INSTALL_SNAPSHOT: {
      const struct raft_install_snapshot* s = &m->install_snapshot;
      if (raft_configuration_encode(&s->conf, &members) != 0) checked(NULL);
      out.term = s->term;
      out.index = s->last_index;
      /* The library takes the index from the snapshot that was read, but keeps the term of the one
       * that it had in mind. */
      out.index_term = s->last_index == c->read_index ? c->read_term : s->last_term;
      out.other = s->conf_index;
      out.snapshot.members = members.base;
      out.snapshot.members_size = members.len;
      out.snapshot.state = s->data.base;
      out.snapshot.state_size = s->data.len;
      break;
    }
    case RAFT_TIMEOUT_NOW:
      out.term = m->timeout_now.term;
      out.index = m->timeout_now.last_log_index;
      out.index_term = m->timeout_now.last_log_term;
      break;
  }
  c->host.send(c->host.self, m->server_id, m->server_address, &out);
  free(entries);
  if (members.base != NULL) raft_free(members.base);
  done(request, 0); /* it was copied */
  return 0;
}

/* --- raft_fsm: the state machine */

static int fsm_apply(struct raft_fsm* fsm, const struct raft_buffer* command, void** result) {
  struct consensus* c = fsm->data;
  *result = NULL;
  /* The library counts it as applied when this returns. */
  c->host.apply(c->host.self, c->raft.last_applied + 1, command->base, command->len);
  return 0;
}

static int fsm_snapshot(struct raft_fsm* fsm, struct raft_buffer* buffers[], unsigned* count) {
  struct consensus* c = fsm->data;
  size_t size = 0;
  const void* state = c->host.take_snapshot(c->host.self, &size);
  *buffers = checked(raft_malloc(sizeof **buffers));
  (*buffers)[0].base = copy(state, size);
  (*buffers)[0].len = size;
  *count = 1;
  return 0;
}

static int fsm_restore(struct raft_fsm* fsm, struct raft_buffer* state) {
  struct consensus* c = fsm->data;
  c->host.restore(c->host.self, state->base, state->len);
  raft_free(state->base);
  return 0;
}

/* --- life */

/* A sole voter elects itself without a new term. What it sent to a spare before a crash, and did
 * not write itself, would then share its term with another entry at its index. It must also vote
 * for itself, or it would elect a second leader: a spare whose promotion it has lost. */
static int renew_term(struct consensus* c, const struct consensus_options* options) {
  struct raft_configuration members;
  struct raft_buffer last = {NULL, 0};
  if (options->snapshot != NULL)
    last = (struct raft_buffer){(void*)(uintptr_t)options->snapshot->members,
                                options->snapshot->members_size};
  for (size_t i = 0; i < options->entry_count; ++i)
    if (options->entries[i].type == CONSENSUS_MEMBERS &&
        (options->snapshot == NULL || options->first + i > options->snapshot->members_index))
      last = (struct raft_buffer){(void*)(uintptr_t)options->entries[i].data,
                                  options->entries[i].size};
  if (last.base == NULL) return 0;
  if (raft_configuration_decode(&last, &members) != 0) return RAFT_MALFORMED;
  if (members_sole_voter(&members, options->id)) {
    ++c->term;
    c->vote = options->id;
    c->host.promise(c->host.self, c->term, c->vote);
  }
  raft_configuration_close(&members);
  return 0;
}

struct consensus* consensus_start(const struct consensus_host* host,
                                  const struct consensus_options* options) {
  struct consensus* c = checked(calloc(1, sizeof *c));
  c->host = *host;
  c->start = options;
  c->term = options->term;
  c->vote = options->vote;
  c->promised = 1;
  c->proposals_end = &c->proposals;
  c->io = (struct raft_io){
      .version = 2,
      .capacity = 65535, /* no limit but the disk's */
      .impl = c,
      .init = io_init,
      .close = io_close,
      .load = io_load,
      .start = io_start,
      .bootstrap = io_bootstrap,
      .recover = io_bootstrap,
      .set_term = io_set_term,
      .set_vote = io_set_vote,
      .send = io_send,
      .append = io_append,
      .truncate = io_truncate,
      .snapshot_put = io_snapshot_put,
      .snapshot_get = io_snapshot_get,
      .time = io_time,
      .random = io_random,
  };
  c->fsm = (struct raft_fsm){.version = 1,
                             .data = c,
                             .apply = fsm_apply,
                             .snapshot = fsm_snapshot,
                             .restore = fsm_restore};
  if (renew_term(c, options) != 0 ||
      raft_init(&c->raft, &c->io, &c->fsm, options->id, options->address) != 0) {
    free(c);
    return NULL;
  }
  raft_set_election_timeout(&c->raft, options->election_ms);
  raft_set_heartbeat_timeout(&c->raft, options->heartbeat_ms);
  raft_set_snapshot_threshold(&c->raft, options->snapshot_after);
  raft_set_snapshot_trailing(&c->raft, options->keep_behind);
  raft_set_max_inflight_entries(&c->raft, 1024);
  raft_set_pre_vote(&c->raft, true);
  const int problem = raft_start(&c->raft);
  c->start = NULL;
  if (problem != 0) {
    raft_close(&c->raft, NULL);
    terms_free(&c->terms);
    members_free(&c->members);
    free(c);
    return NULL;
  }
  keep_promise(c);
  return c;
}

/* The library says it with the next heartbeat, and nobody acts by what was agreed on until then. */
static void tell_committed(struct consensus* c) {
  if (raft_state(&c->raft) != RAFT_LEADER) return;
  struct consensus_message m = {.type = CONSENSUS_APPEND, .term = raft_current_term(&c->raft)};
  m.index = m.other = raft_commit_index(&c->raft);
  m.index_term = terms_at(&c->terms, m.index);
  if (m.index_term == 0) return;
  for (uint64_t id; (id = followers_next(&c->followers, m.term, m.other)) != 0;) {
    const struct raft_server* to = members_find(&c->raft.configuration, id);
    if (to != NULL) c->host.send(c->host.self, id, to->address, &m);
  }
}

void consensus_settle(struct consensus* c) {
  keep_promise(c);
  tell_committed(c);
  members_mend(&c->members, &c->raft);
  while (c->proposals != NULL && (raft_state(&c->raft) != RAFT_LEADER ||
                                  c->proposals->request.index <= raft_last_applied(&c->raft))) {
    struct proposal* p = c->proposals;
    c->proposals = p->next;
    if (c->proposals == NULL) c->proposals_end = &c->proposals;
    free(p);
  }
}

void consensus_stop(struct consensus* c) {
  raft_close(&c->raft, NULL);
  while (c->proposals != NULL) {
    struct proposal* p = c->proposals;
    c->proposals = p->next;
    free(p);
  }
  terms_free(&c->terms);
  members_free(&c->members);
  followers_free(&c->followers);
  free(c);
}

uint64_t consensus_deadline(const struct consensus* c) {
  return raft_timeout(&c->raft);
}

/* As if somebody with a shorter log and a higher term had asked for a vote. */
static void raise_term(struct consensus* c) {
  struct raft_message m = {
      .type = RAFT_REQUEST_VOTE, .server_id = UINT64_MAX, .server_address = ""};
  m.request_vote = (struct raft_request_vote){.version = 2,
                                              .term = raft_current_term(&c->raft) + 1,
                                              .candidate_id = UINT64_MAX,
                                              .disrupt_leader = true};
  c->receive(&c->io, &m);
}

void consensus_tick(struct consensus* c) {
  /* See renew_term(): it also becomes the leader so when the last other voter was removed. */
  if (raft_state(&c->raft) == RAFT_FOLLOWER &&
      members_sole_voter(&c->raft.configuration, c->raft.id) &&
      c->host.now(c->host.self) >= raft_timeout(&c->raft)) {
    raise_term(c);
    c->raft.voted_for = c->raft.id;
    io_set_vote(&c->io, c->raft.id);
  }
  /* A candidate that was not elected would stand again and again, each time in a new term. One that
   * lacks entries then keeps the others from standing, for ever: it has to ask first again. */
  if (raft_state(&c->raft) == RAFT_CANDIDATE && c->host.now(c->host.self) >= raft_timeout(&c->raft))
    c->raft.candidate_state.in_pre_vote = true;
  c->tick(&c->io);
  consensus_settle(c);
}

void consensus_appended(struct consensus* c, void* request) {
  struct append* a = request;
  a->request->cb(a->request, 0);
  free(a);
  consensus_settle(c);
}

void consensus_snapshot_stored(struct consensus* c, void* request, int stored) {
  struct store* s = request;
  c->storing = 0;
  s->request->cb(s->request, stored ? 0 : RAFT_NOSPACE);
  raft_free(s->members.base);
  free(s);
  consensus_settle(c);
}

void consensus_snapshot_read(struct consensus* c, void* request,
                             const struct consensus_snapshot* snapshot) {
  struct raft_io_snapshot_get* get = request;
  struct raft_snapshot* out = NULL;
  if (snapshot != NULL) {
    const struct raft_buffer members = {(void*)(uintptr_t)snapshot->members,
                                        snapshot->members_size};
    out = checked(raft_calloc(1, sizeof *out));
    out->index = c->read_index = snapshot->index;
    out->term = c->read_term = snapshot->term;
    out->configuration_index = snapshot->members_index;
    if (raft_configuration_decode(&members, &out->configuration) != 0) checked(NULL);
    out->bufs = checked(raft_malloc(sizeof *out->bufs));
    out->n_bufs = 1;
    out->bufs[0].base = copy(snapshot->state, snapshot->state_size);
    out->bufs[0].len = snapshot->state_size;
  }
  get->cb(get, out, out == NULL ? RAFT_NOTFOUND : 0);
  consensus_settle(c);
}

/* --- messages */

static enum consensus_received check_entries(const struct consensus* c,
                                             const struct consensus_message* m) {
  /* A leader of the past may differ from what was committed after it: the library refuses it. */
  const uint64_t committed =
      m->term < raft_current_term(&c->raft) ? 0 : raft_commit_index(&c->raft);
  uint64_t term = m->index_term;
  if ((m->index == 0) != (m->index_term == 0) || m->index_term > m->term) return CONSENSUS_INVALID;
  if (m->index <= committed && terms_at(&c->terms, m->index) != 0 &&
      terms_at(&c->terms, m->index) != m->index_term)
    return CONSENSUS_CONFLICT;
  for (unsigned i = 0; i < m->entry_count; ++i) {
    const struct consensus_entry* e = &m->entries[i];
    const uint64_t index = m->index + 1 + i;
    if (e->term < term || e->term == 0 || e->term > m->term || e->type < CONSENSUS_COMMAND ||
        e->type > CONSENSUS_MEMBERS ||
        (e->type == CONSENSUS_MEMBERS && !members_fit(e->data, e->size)))
      return CONSENSUS_INVALID;
    term = e->term;
    if (index <= committed && terms_at(&c->terms, index) != 0 && terms_at(&c->terms, index) != term)
      return CONSENSUS_CONFLICT;
  }
  return CONSENSUS_TAKEN;
}

static void receive_entries(struct consensus* c, struct raft_message* m,
                            const struct consensus_message* from, unsigned begin, unsigned end) {
  struct raft_append_entries* a = &m->append_entries;
  size_t size = 0;
  /* The library would take back what is committed behind the last entry of a late message, and then
   * store a snapshot of now as one of then: what came between would be applied twice. */
  const int late = from->index + end < raft_commit_index(&c->raft);
  *a = (struct raft_append_entries){
      .term = from->term,
      .prev_log_index = from->index + begin,
      .prev_log_term = begin == 0 ? from->index_term : from->entries[begin - 1].term,
      .leader_commit = late ? 0 : from->other,
      .n_entries = end - begin};
  if (end > begin) {
    for (unsigned i = begin; i < end; ++i)
      size += (from->entries[i].size + 7) / 8 * 8;
    char* batch = checked(raft_malloc(size + 8)); /* one for all of them */
    char* at = batch;
    a->entries = checked(raft_calloc(end - begin, sizeof *a->entries));
    for (unsigned i = begin; i < end; ++i) {
      const struct consensus_entry* e = &from->entries[i];
      a->entries[i - begin] =
          (struct raft_entry){e->term, (enum raft_entry_type)e->type, {at, e->size}, batch};
      if (e->size > 0) memcpy(at, e->data, e->size);
      at += (e->size + 7) / 8 * 8;
    }
  }
  c->receive(&c->io, m);
}

/* A member must vote whatever its own log says about its role, because it may have missed the entry
 * that made it a voter (Ongaro's dissertation, 4.1). The library refuses unless it is a voter, and
 * only a voter ever forgets a silent leader. */
static void receive_vote_request(struct consensus* c, struct raft_message* m) {
  struct raft_server* self =
      (struct raft_server*)(uintptr_t)members_find(&c->raft.configuration, c->raft.id);
  if (self == NULL || self->role == RAFT_VOTER) {
    c->receive(&c->io, m);
    return;
  }
  if (c->host.now(c->host.self) - c->heard_leader >= c->raft.election_timeout)
    m->request_vote.disrupt_leader = true;
  const int role = self->role;
  self->role = RAFT_VOTER;
  c->receive(&c->io, m);
  self->role = role;
}

enum consensus_received consensus_receive(struct consensus* c, uint64_t from, const char* address,
                                          const struct consensus_message* in) {
  struct raft_message m = {
      .type = (enum raft_message_type)in->type, .server_id = from, .server_address = address};
  if (in->term == 0 || from == 0) return CONSENSUS_INVALID;
  if ((in->type == CONSENSUS_APPEND || in->type == CONSENSUS_INSTALL) &&
      in->term >= raft_current_term(&c->raft))
    c->heard_leader = c->host.now(c->host.self);
  switch (in->type) {
    case CONSENSUS_APPEND: {
      const enum consensus_received fits = check_entries(c, in);
      if (fits != CONSENSUS_TAKEN) return fits;
      /* There is one leader in a term: it does not hear itself. */
      if (in->term == raft_current_term(&c->raft) && raft_state(&c->raft) == RAFT_LEADER)
        return CONSENSUS_INVALID;
      /* A change of members must come first in its message: the library notes it under the index of
       * the first entry, would not know it again when it is committed, and would refuse all changes
       * after it. */
      unsigned begin = 0;
      for (unsigned i = 1; i < in->entry_count; ++i) {
        if (in->entries[i].type != CONSENSUS_MEMBERS) continue;
        receive_entries(c, &m, in, begin, i);
        begin = i;
      }
      receive_entries(c, &m, in, begin, in->entry_count);
      break;
    }
    case CONSENSUS_APPENDED:
      m.append_entries_result = (struct raft_append_entries_result){.version = 2,
                                                                    .term = in->term,
                                                                    .rejected = in->other,
                                                                    .last_log_index = in->index,
                                                                    .features = 1,
                                                                    .capacity = 65535};
      c->receive(&c->io, &m);
      if (in->other == 0 && in->term == raft_current_term(&c->raft))
        followers_note(&c->followers, from, in->term, in->index);
      break;
    case CONSENSUS_VOTE:
      m.request_vote = (struct raft_request_vote){.version = 2,
                                                  .term = in->term,
                                                  .candidate_id = from,
                                                  .last_log_index = in->index,
                                                  .last_log_term = in->index_term,
                                                  .disrupt_leader = in->yes != 0,
                                                  .pre_vote = in->trial != 0};
      receive_vote_request(c, &m);
      break;
    case CONSENSUS_VOTED:
      /* The library would look into the state of a candidate. */
      if (raft_state(&c->raft) != RAFT_CANDIDATE) break;
      m.request_vote_result = (struct raft_request_vote_result){.version = 2,
                                                                .term = in->term,
                                                                .vote_granted = in->yes != 0,
                                                                .pre_vote = in->trial != 0,
                                                                .features = 1,
                                                                .capacity = 65535};
      c->receive(&c->io, &m);
      break;
    case CONSENSUS_INSTALL: {
      if (in->index == 0 || in->index_term == 0 || in->index_term > in->term ||
          in->other > in->index || !members_fit(in->snapshot.members, in->snapshot.members_size))
        return CONSENSUS_INVALID;
      /* The library would acknowledge a stale one in the current term, with an uninitialised index.
       * If the sender has been re-elected since, it would count entries as stored. */
      if (in->term < raft_current_term(&c->raft)) break;
      /* The library follows a null pointer when one arrives while it stores its own, and leaks one
       * that arrives while it installs another. */
      if (c->storing == 1) return CONSENSUS_LATER;
      if (c->storing == 2) break;
      if (in->term == raft_current_term(&c->raft) && raft_state(&c->raft) == RAFT_LEADER)
        return CONSENSUS_INVALID;
      const struct raft_buffer members = {(void*)(uintptr_t)in->snapshot.members,
                                          in->snapshot.members_size};
      m.install_snapshot = (struct raft_install_snapshot){.term = in->term,
                                                          .last_index = in->index,
                                                          .last_term = in->index_term,
                                                          .conf_index = in->other};
      if (raft_configuration_decode(&members, &m.install_snapshot.conf) != 0)
        return CONSENSUS_INVALID;
      m.install_snapshot.data.base = copy(in->snapshot.state, in->snapshot.state_size);
      m.install_snapshot.data.len = in->snapshot.state_size;
      c->receive(&c->io, &m);
      break;
    }
    case CONSENSUS_TAKE_OVER:
      /* A sole voter would lead in the same term; consensus_tick() elects it in a new one. */
      if (members_sole_voter(&c->raft.configuration, c->raft.id)) break;
      m.timeout_now = (struct raft_timeout_now){
          .term = in->term, .last_log_index = in->index, .last_log_term = in->index_term};
      c->receive(&c->io, &m);
      break;
    default:
      return CONSENSUS_INVALID;
  }
  consensus_settle(c);
  return CONSENSUS_TAKEN;
}

void consensus_leader_died(struct consensus* c, uint64_t leader) {
  raft_id known = 0;
  const char* address = NULL;
  raft_leader(&c->raft, &known, &address);
  if (raft_state(&c->raft) != RAFT_FOLLOWER || known != leader || leader == 0) return;
  /* As if it had handed over with its last breath. */
  const uint64_t last = raft_last_index(&c->raft);
  const struct consensus_message m = {.type = CONSENSUS_TAKE_OVER,
                                      .term = raft_current_term(&c->raft),
                                      .index = last,
                                      .index_term = terms_at(&c->terms, last)};
  consensus_receive(c, leader, "", &m);
}

void consensus_step_down(struct consensus* c) {
  raise_term(c);
  consensus_settle(c);
}

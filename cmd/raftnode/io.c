/*
 * io: libraft's storage and network, watched.
 *
 * What libraft does not do by itself is done here: any error of the disk ends
 * the process (nothing is retried into silence; a full disk is waited for),
 * messages on their way to a peer are counted and bounded, long ones are sent in
 * parts, the time a write takes is measured, and where the log ends is noted
 * (last.c).
 */

#include <sys/statvfs.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "guard.h"
#include "raftnode.h"

#define SLOW_NS		INT64_C(100000000)
#define PART_BYTES	(UINT64_C(4) << 20)	/* of entries in a message */
#define FEATURE_FULL	0x8000		/* see log_full(); libraft ignores it */

static struct raft_io real;	/* libraft's own functions */
static raft_io_recv_cb real_recv;
static raft_io_tick_cb real_tick;
static struct node_io_hooks above;
static bool appended;		/* since the start */
static bool outdated;		/* the message that libraft is answering */

static struct node *
node_of(struct raft_io *io)
{
	return ((struct raft *)io->data)->data;
}

static int
checked(struct raft_io *io, int rv, const char *what)
{
	struct node *n = node_of(io);

	if (rv == 0 || n->closing)
		return rv;
	log_error("disk_error op=%s error=\"%s\"", what, raft_strerror(rv));
	node_die(EX_IOERR, "the disk failed");
}

static int
io_set_term(struct raft_io *io, raft_term term)
{
	int rv = checked(io, real.set_term(io, term), "set_term");

	if (rv == 0)
		last_voted(term, 0);
	return rv;
}

static int
io_set_vote(struct raft_io *io, raft_id id)
{
	int rv = checked(io, real.set_vote(io, id), "set_vote");

	if (rv == 0)
		last_voted(raft_current_term(&node_of(io)->raft), id);
	return rv;
}

int
node_io_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
    struct raft_snapshot **snapshot, raft_index *start,
    struct raft_entry *entries[], size_t *cnt)
{
	int rv = real.load(io, term, voted_for, snapshot, start, entries, cnt);

	if (rv != 0)
		return rv;
	/* Either may be the end of the log. */
	if (*snapshot != NULL)
		join_stored(node_of(io), (*snapshot)->term, (*snapshot)->index);
	if (*cnt > 0)
		join_stored(node_of(io), (*entries)[*cnt - 1].term,
		    *start + *cnt - 1);
	return 0;
}

const struct raft_configuration *
node_io_members(const struct raft_snapshot *s, const struct raft_entry *entries,
    size_t cnt, struct raft_configuration *room)
{
	while (cnt > 0 && entries[cnt - 1].type != RAFT_CHANGE)
		cnt--;
	if (cnt > 0 && raft_configuration_decode(&entries[cnt - 1].buf, room) == 0)
		return room;
	raft_configuration_init(room);
	return s == NULL ? NULL : &s->configuration;
}

/*
 * libraft lets a lone voter lead again in its old term.  Its learners may have
 * entries that it had sent but not stored, and would take new ones for those.
 */
static bool
needs_term(const struct node *n, const struct raft_configuration *conf)
{
	if (conf == NULL || conf->n == 1 || node_voters(conf) != 1)
		return false;
	for (unsigned int i = 0; i < conf->n; i++)
		if (conf->servers[i].id == n->raft.id)
			return conf->servers[i].role == RAFT_VOTER;
	return false;
}

static int
io_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
    struct raft_snapshot **snapshot, raft_index *start,
    struct raft_entry *entries[], size_t *cnt)
{
	int rv = node_io_load(io, term, voted_for, snapshot, start, entries, cnt);
	struct raft_configuration room;
	raft_term last_term = 0;
	raft_index last = 0;

	if (rv != 0)
		return rv;
	if (*cnt > 0) {
		last = *start + *cnt - 1;
		last_term = (*entries)[*cnt - 1].term;
	}
	if (*snapshot != NULL && (*snapshot)->index > last) {
		last = (*snapshot)->index;
		last_term = (*snapshot)->term;
	}
	last_whole(node_of(io), last);
	last_remembers(node_of(io), *term, *voted_for);
	compare_loaded(*snapshot, *start, *entries, *cnt);
	node_of(io)->loaded_index = last;
	if (*term < node_of(io)->added_term) {
		*term = node_of(io)->added_term;
		*voted_for = 0;
		rv = io_set_term(io, *term);
	}
	if (needs_term(node_of(io), node_io_members(*snapshot, *entries, *cnt,
	    &room)) || *term < last_term) {
		/* recover accepts a node that has lost its term. */
		*term = (*term < last_term ? last_term : *term) + 1;
		*voted_for = 0;
		rv = io_set_term(io, *term);
	}
	raft_configuration_close(&room);
	return rv;
}

static int
io_truncate(struct raft_io *io, raft_index index)
{
	if (index <= last_committed())
		node_die(EX_DATAERR, LAST_FORGOTTEN);
	if (last_shorten(index - 1) == -1)
		return checked(io, RAFT_IOERR, "truncate");
	return checked(io, real.truncate(io, index), "truncate");
}

static int
io_snapshot_put(struct raft_io *io, unsigned int trailing,
    struct raft_io_snapshot_put *req, const struct raft_snapshot *snapshot,
    raft_io_snapshot_put_cb cb)
{
	if (!above.put(trailing, req, snapshot, cb))
		node_put(node_of(io), trailing, req, snapshot, cb);
	return 0;
}

/* Of a snapshot; libraft stores one at a time. */
static struct {
	struct raft_io *io;
	raft_io_snapshot_put_cb cb;
	bool busy;
} storing;

/* libraft itself would go on as if nobody had asked for it. */
static void
on_stored(struct raft_io_snapshot_put *req, int status)
{
	storing.busy = false;
	storing.cb(req, checked(storing.io, status, "snapshot_put"));
}

void
node_put(struct node *n, unsigned int trailing,
    struct raft_io_snapshot_put *req, const struct raft_snapshot *snapshot,
    raft_io_snapshot_put_cb cb)
{
	/* Without any entries behind it, it takes the place of the log. */
	int rv = trailing == 0 && last_shorten(snapshot->index) == -1 ?
	    RAFT_IOERR : 0;

	storing.io = &n->io;
	storing.cb = cb;
	storing.busy = true;
	if (rv == 0)
		rv = real.snapshot_put(&n->io, trailing, req, snapshot,
		    on_stored);
	(void)checked(&n->io, rv, "snapshot_put");
}

static struct {
	struct raft_io *io;
	raft_io_snapshot_get_cb cb;	/* the same for all requests */
} getting;

/* After an error libraft would free memory that it never had. */
static void
on_got(struct raft_io_snapshot_get *req, struct raft_snapshot *snapshot,
    int status)
{
	getting.cb(req, snapshot, checked(getting.io, status, "snapshot_get"));
}

static int
io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req,
    raft_io_snapshot_get_cb cb)
{
	getting.io = io;
	getting.cb = cb;
	return real.snapshot_get(io, req, on_got);
}

struct append {
	struct raft_io_append mine;
	struct raft_io_append *req;
	raft_io_append_cb cb;
	struct node *node;
	int64_t begin_ns;
};

static void
on_appended(struct raft_io_append *mine, int status)
{
	struct append *a = mine->data;
	struct node *n = a->node;
	int64_t now = mono_now().ns, took = now - a->begin_ns;

	if (status != 0 && !n->closing) {
		log_error("disk_error op=append error=\"%s\"",
		    raft_strerror(status));
		node_die(EX_IOERR, "the disk failed");
	}
	n->writing--;
	n->writing_ns = now;
	n->latency_ns[n->latency_cnt++ % LATENCIES] = took;
	if (took > SLOW_NS && now - n->slow_told_ns > 1000000000) {
		n->slow_told_ns = now;
		log_warn("slow_disk ms=%lld", (long long)took / 1000000);
	}
	a->cb(a->req, status);
	if (status == 0)
		last_stored(n->raft.last_stored, node_commit(n));
	free(a);
}

static int
io_append(struct raft_io *io, struct raft_io_append *req,
    const struct raft_entry entries[], unsigned int cnt, raft_io_append_cb cb)
{
	struct append *a = calloc(1, sizeof(*a));
	int rv;

	if (a == NULL)
		node_die(EX_OSERR, "out of memory");
	*a = (struct append){ .req = req, .cb = cb, .node = node_of(io),
	    .begin_ns = mono_now().ns };
	a->mine.data = a;
	appended = true;
	rv = checked(io, real.append(io, &a->mine, entries, cnt, on_appended),
	    "append");
	if (rv != 0)
		free(a);
	else if (a->node->writing++ == 0)
		a->node->writing_ns = a->begin_ns;
	return rv;
}

struct sending {
	struct raft_io_send *req;	/* NULL: libraft has it back */
	raft_io_send_cb cb;
	struct peer *peer;
	uint64_t first;		/* entry in it; 0: none */
	unsigned int parts;	/* on their way */
	STAILQ_ENTRY(sending) entry;
};

struct part {
	struct raft_io_send mine;
	struct sending *of;
	struct raft_entry entries[];	/* copies; their data follows */
};

/* Messages that were not sent: told on the next turn, as if they had been. */
static STAILQ_HEAD(sending_list, sending) dropped = STAILQ_HEAD_INITIALIZER(dropped);

/* A new one takes the place of the one that has been silent for longest. */
static struct peer *
peer_of(struct node *n, uint64_t id)
{
	struct peer *p = n->peers, *spare = p;

	for (; p < n->peers + CLUSTER_NODES_MAX && spare->id != 0; p++) {
		if (p->id == id)
			return p;
		if (p->id == 0 || p->heard_ns < spare->heard_ns)
			spare = p;
	}
	spare->id = id;
	spare->heard_ns = 0;
	return spare;
}

static void
sent(struct sending *s, int status)
{
	s->peer->sending--;
	if (s->peer->first == s->first)
		s->peer->first = 0;
	if (status != 0 && s->first != 0)
		s->peer->away = true;
	if (s->req != NULL)
		s->cb(s->req, status);
	free(s);
}

static void
on_sent(struct raft_io_send *mine, int status)
{
	struct part *p = mine->data;
	struct sending *s = p->of;

	free(p);
	if (--s->parts == 0)
		sent(s, status);
}

static struct part *
part_new(const struct raft_entry *entries, unsigned int cnt)
{
	size_t len = sizeof(struct part) + cnt * sizeof(*entries);
	unsigned char *data;
	struct part *p;

	for (unsigned int i = 0; i < cnt; i++)
		len += entries[i].buf.len;
	if ((p = malloc(len)) == NULL)
		return NULL;
	data = (unsigned char *)&p->entries[cnt];
	for (unsigned int i = 0; i < cnt; i++) {
		p->entries[i] = entries[i];
		p->entries[i].buf.base = data;
		if (entries[i].buf.len > 0)
			memcpy(data, entries[i].buf.base, entries[i].buf.len);
		data += entries[i].buf.len;
	}
	return p;
}

static int
send_part(struct node *n, struct sending *s, const struct raft_message *message)
{
	struct raft_message m = *message;
	struct raft_append_entries *a = &m.append_entries;
	struct part *p = m.type == RAFT_APPEND_ENTRIES ?
	    part_new(a->entries, a->n_entries) : part_new(NULL, 0);
	int rv;

	if (p == NULL)
		return RAFT_NOMEM;
	if (m.type == RAFT_APPEND_ENTRIES)
		a->entries = p->entries;
	p->mine.data = p;
	p->of = s;
	if ((rv = real.send(&n->io, &p->mine, &m, on_sent)) == 0)
		s->parts++;
	else
		free(p);
	return rv;
}

/* A change of members begins a part, for nodes without guard_entries(). */
static unsigned int
part_length(const struct raft_entry *entries, unsigned int cnt)
{
	uint64_t len = 0;

	for (unsigned int i = 0; i < cnt; i++) {
		len += entries[i].buf.len;
		if (i > 0 && (len > PART_BYTES || entries[i].type == RAFT_CHANGE))
			return i;
	}
	return cnt;
}

/*
 * The change that leaves one voter waits until that voter has stored it.  If only
 * the demoted node had it after a crash, that node would neither stand for
 * election nor vote for the shorter log.  It is sent again, as after a loss.
 */
static unsigned int
ready_cnt(const struct raft *r, const struct raft_append_entries *a)
{
	raft_index change = r->configuration_uncommitted_index;

	if (change <= r->last_stored || node_voters(&r->configuration) != 1 ||
	    change <= a->prev_log_index || change > a->prev_log_index + a->n_entries)
		return a->n_entries;
	return (unsigned int)(change - a->prev_log_index - 1);
}

/*
 * libraft limits the number of entries in a message, but not their length, and a
 * node refuses a message that is too long.  So the entries leave in several
 * messages, each of which follows the one before.
 *
 * To a node that it is not sure of, libraft sends the same entries with each
 * heartbeat.  Those that are still on their way need not go again.  Nor are they
 * copied again and again for a node that is down: it must answer a heartbeat first.
 */
static void
send_parts(struct node *n, struct sending *s, struct raft_message *m)
{
	struct raft_append_entries *a = &m->append_entries;
	unsigned int left = ready_cnt(&n->raft, a);

	if (s->peer->away || s->peer->first == a->prev_log_index + 1)
		left = 0;
	if (left > 0)
		s->first = s->peer->first = a->prev_log_index + 1;
	do {
		a->n_entries = part_length(a->entries, left);
		if (send_part(n, s, m) != 0 || a->n_entries == 0)
			return;
		a->prev_log_index += a->n_entries;
		a->prev_log_term = a->entries[a->n_entries - 1].term;
		a->entries += a->n_entries;
		left -= a->n_entries;
	} while (left > 0);
}

/*
 * libraft also counts too little room while large writes use up segments faster
 * than a slow disk makes new ones.  A disk that was full counts as full until libraft
 * has made a segment, which it tries only every 5 seconds.
 */
static bool
log_full(const struct node *n)
{
	static bool full;
	struct statvfs v;

	full = n->io.capacity < n->raft.capacity_threshold && (full || n->no_room ||
	    statvfs(n->log_dir, &v) == -1 || (v.f_files > 0 && v.f_favail == 0) ||
	    (uint64_t)v.f_bavail * v.f_frsize < NODE_SEGMENT);
	return full;
}

static int
io_send(struct raft_io *io, struct raft_io_send *req,
    const struct raft_message *message, raft_io_send_cb cb)
{
	struct node *n = node_of(io);
	struct sending *s = calloc(1, sizeof(*s));
	struct raft_message m = *message;
	bool known = guard_snapshot(&n->raft, &m);

	if (s == NULL)
		node_die(EX_OSERR, "out of memory");
	if (!known)
		log_warn("snapshot_not_sent index=%llu why=term_unknown",
		    m.install_snapshot.last_index);
	s->req = req;
	s->cb = cb;
	s->peer = peer_of(n, message->server_id);
	s->peer->sending++;
	if (m.type == RAFT_APPEND_ENTRIES_RESULT && outdated) {
		/* It tells the term, and nothing else. */
		m.append_entries_result.rejected = 0;
		m.append_entries_result.last_log_index = 0;
	}
	if (m.type == RAFT_APPEND_ENTRIES_RESULT && above.fetching())
		guard_missing(&m.append_entries_result);
	if (m.type == RAFT_APPEND_ENTRIES_RESULT && log_full(n))
		m.append_entries_result.features |= FEATURE_FULL;
	if (m.type == RAFT_REQUEST_VOTE_RESULT)
		guard_refusal(&n->raft, &m.request_vote_result);
	if (s->peer->sending <= NODE_SEND_MAX && known) {
		if (m.type == RAFT_APPEND_ENTRIES)
			send_parts(n, s, &m);
		else
			(void)send_part(n, s, &m);
	}
	/*
	 * The parts have copies, because entries must not leave the log while
	 * they are lent to us.  libraft would free those from one segment twice,
	 * and it could not store one that a later leader brings back.
	 */
	if (m.type == RAFT_APPEND_ENTRIES) {
		s->req = NULL;
		cb(req, 0);
	}
	/* libraft would take an error for its own end. */
	if (s->parts == 0)
		STAILQ_INSERT_TAIL(&dropped, s, entry);
	return 0;
}

void
node_io_turn(struct node *n)
{
	struct sending *s;

	/*
	 * If libraft found no room at its start, it looks again only when it gets
	 * entries.  It would never get any while a majority reports no room.
	 */
	if (!appended && !n->no_room && n->io.capacity == 0)
		n->io.capacity = NODE_SEGMENT / 1024;
	(void)log_full(n);	/* a leader must notice it, too */
	while ((s = STAILQ_FIRST(&dropped)) != NULL) {
		STAILQ_REMOVE_HEAD(&dropped, entry);
		sent(s, RAFT_NOCONNECTION);
	}
}

void
node_heard(struct node *n, uint64_t id)
{
	struct peer *p = peer_of(n, id);

	p->heard_ns = mono_now().ns;
	p->away = false;
}

bool
node_forgot(const struct node *n, uint64_t id)
{
	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		if (n->peers[i].id == id)
			return n->peers[i].forgot;
	return false;
}

bool
node_full(const struct node *n, uint64_t id)
{
	if (id == n->o.id)
		return log_full(n);
	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		if (n->peers[i].id == id)
			return n->peers[i].full;
	return false;
}

/*
 * libraft still counts the entries that a node has lost.  Only a rejection shows
 * the loss: a node that accepts an old heartbeat reports less than it has, too.
 */
static void
note_result(struct node *n, uint64_t id, const struct raft_append_entries_result *r)
{
	struct peer *p = peer_of(n, id);
	raft_index match;

	p->forgot = (p->forgot || r->rejected != 0) &&
	    raft_match_index(&n->raft, id, &match) == 0 &&
	    r->last_log_index < match;
	p->full = (r->features & FEATURE_FULL) != 0;
}

static void
give(struct node *n, struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES_RESULT) {
		guard_beyond(&n->raft, &message->append_entries_result);
		note_result(n, message->server_id, &message->append_entries_result);
	}
	if (guard_conflict(&n->raft, message))
		node_die(EX_DATAERR, LAST_FORGOTTEN);
	join_hear(n, message);
	guard_entries(&n->raft, message, n->writing > 0 || storing.busy);
	outdated = guard_outdated(&n->raft, message);
	guard_give(&n->raft, message, real_recv);
	outdated = false;
	guard_elected(&n->raft);
}

void
node_give_header(struct node *n, const struct raft_message *message)
{
	struct raft_message m = *message;

	m.append_entries.entries = NULL;
	m.append_entries.n_entries = 0;
	give(n, &m);
}

void
node_give(struct node *n, struct raft_message *message)
{
	if (guard_commit_first(&n->raft, message))
		node_give_header(n, message);
	give(n, message);
}

static void
on_tick(struct raft_io *io)
{
	guard_tick(io->data, real_tick);
}

static int
io_start(struct raft_io *io, unsigned int msecs, raft_io_tick_cb tick,
    raft_io_recv_cb recv)
{
	int rv;

	/* Nobody calls it but us: libraft's own reader is not used. */
	real_recv = recv;
	real_tick = tick;
	node_of(io)->loaded = true;
	rv = real.start(io, msecs, on_tick, recv);
	if (io->capacity == 0)
		node_of(io)->no_room = true;	/* node_disk_check() looks again */
	return rv;
}

void
node_io_wrap(struct node *n, const struct node_io_hooks *hooks)
{
	above = *hooks;
	real = n->io;
	n->io.set_term = io_set_term;
	n->io.set_vote = io_set_vote;
	n->io.load = io_load;
	n->io.truncate = io_truncate;
	n->io.snapshot_put = io_snapshot_put;
	n->io.snapshot_get = io_snapshot_get;
	n->io.append = io_append;
	n->io.send = io_send;
	n->io.start = io_start;
}

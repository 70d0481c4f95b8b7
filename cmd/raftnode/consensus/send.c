/*
 * send: libraft's messages on their way out.  They are corrected, counted and bounded
 * for each peer, and long ones are sent in parts.
 */

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define PART_BYTES	(UINT64_C(4) << 20)	/* of entries in a message */
#define SENDING_MAX	128			/* messages on their way to a peer */
#define SENDING_BYTES	(UINT64_C(16) << 20)	/* of entries in them */

struct sending {
	struct raft_io_send *req;	/* NULL: libraft has it back */
	raft_io_send_cb cb;
	struct peer *peer;
	bool has_entries;
	unsigned int parts;	/* on their way */
	STAILQ_ENTRY(sending) entry;
};

struct part {
	struct raft_io_send mine;
	struct sending *of;
	size_t data_len;
	struct raft_entry entries[];	/* copies; their data follows */
};

static void
sent(struct sending *s, int status)
{
	assert(s->parts == 0 && s->peer->sending > 0);
	s->peer->sending--;
	if (status != 0 && s->has_entries) {
		s->peer->away = true;
		flight_forget(&s->peer->flight);
	}
	if (s->req != NULL)
		s->cb(s->req, status);
	raft_free(s);
}

static void
on_sent(struct raft_io_send *mine, int status)
{
	struct part *p = mine->data;
	struct sending *s = p->of;

	s->peer->sending_bytes -= p->data_len;
	free(p);
	if (--s->parts == 0)
		sent(s, status);
}

static struct part *
part_new(const struct raft_entry *entries, unsigned int cnt)
{
	size_t len = sizeof(struct part) + cnt * sizeof(*entries);
	size_t data_len = 0;
	unsigned char *data;
	struct part *p;

	for (unsigned int i = 0; i < cnt; i++)
		data_len += entries[i].buf.len;
	if ((p = malloc(len + data_len)) == NULL)
		return NULL;
	p->data_len = data_len;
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
send_part(struct consensus *c, struct sending *s, const struct raft_message *message)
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
	rv = c->real.send(c->host.disk.io, &p->mine, &m, on_sent);
	if (rv != 0) {
		free(p);
		return rv;
	}
	s->parts++;
	s->peer->sending_bytes += p->data_len;
	return 0;
}

/* How many entries the queue has room for; the last one may stick out. */
static unsigned int
fitting_cnt(const struct peer *peer, const struct raft_append_entries *a)
{
	size_t len = peer->sending_bytes;
	unsigned int cnt = 0;

	while (cnt < a->n_entries && len < SENDING_BYTES)
		len += a->entries[cnt++].buf.len;
	return cnt;
}

/* A change of members begins a part. */
static unsigned int
part_length(const struct consensus *c, const struct raft_entry *entries,
    unsigned int cnt)
{
	uint64_t len = 0;

	for (unsigned int i = 0; i < cnt; i++) {
		len += entries[i].buf.len;
		if (i > 0 && (len > PART_BYTES || (entries[i].type == RAFT_CHANGE &&
		    cures(c, FAULT_OLD_CHANGE_INDEX))))
			return i;
	}
	return cnt;
}

/*
 * The change that leaves one voter waits until that voter has stored it.  It is sent
 * again, as after a loss.
 */
static unsigned int
ready_cnt(const struct raft *r, const struct raft_append_entries *a)
{
	raft_index change = r->configuration_uncommitted_index;

	if (change <= r->last_stored || members_voters(&r->configuration) != 1 ||
	    change <= a->prev_log_index || change > a->prev_log_index + a->n_entries)
		return a->n_entries;
	return (unsigned int)(change - a->prev_log_index - 1);
}

/*
 * libraft limits the number of entries in a message, but not their length, and a
 * node refuses a message that is too long.  So the entries leave in several
 * messages, each of which follows the one before.
 *
 * Entries are not copied again and again for a node that is down: it must
 * answer a heartbeat first.
 */
static void
send_parts(struct consensus *c, struct sending *s, struct raft_message *m)
{
	struct raft_append_entries *a = &m->append_entries;
	raft_index match = 0;
	unsigned int left;

	(void)raft_match_index(&c->raft, m->server_id, &match);
	if (cures(c, FAULT_LONE_DEMOTION))
		a->n_entries = ready_cnt(&c->raft, a);
	if (s->peer->away)
		a->n_entries = 0;
	if (cures(c, FAULT_SENT_AGAIN))
		flight_trim(&s->peer->flight, a, match);
	a->n_entries = fitting_cnt(s->peer, a);
	flight_add(&s->peer->flight, a);
	left = a->n_entries;
	s->has_entries = left > 0;
	do {
		a->n_entries = part_length(c, a->entries, left);
		if (send_part(c, s, m) != 0 || a->n_entries == 0)
			return;
		a->prev_log_index += a->n_entries;
		a->prev_log_term = a->entries[a->n_entries - 1].term;
		a->entries += a->n_entries;
		left -= a->n_entries;
	} while (left > 0);
}

static void
correct_result(struct consensus *c, struct raft_append_entries_result *r)
{
	/* It tells the term, and nothing else. */
	if (cures(c, FAULT_OUTDATED) && c->give.outdated)
		r->rejected = r->last_log_index = 0;
	/* With an index that the leader did not ask about, it counts as an old one. */
	if (cures(c, FAULT_OFFERED_AGAIN) && c->fetch.step != FETCH_IDLE &&
	    r->rejected > 0)
		r->rejected++;
	if (store_full(c))
		r->features |= FEATURE_FULL;
	if (c->fetch.step != FETCH_IDLE)
		r->features |= FEATURE_FETCHING;
}

/* False: the message must not be sent. */
static bool
correct(struct consensus *c, struct raft_message *m)
{
	struct raft_request_vote_result *v = &m->request_vote_result;

	if (m->type == RAFT_APPEND_ENTRIES_RESULT)
		correct_result(c, &m->append_entries_result);
	if (cures(c, FAULT_REFUSAL_TERM) && m->type == RAFT_REQUEST_VOTE_RESULT &&
	    !v->vote_granted && v->term < raft_current_term(&c->raft))
		v->term = raft_current_term(&c->raft);
	if (m->type != RAFT_INSTALL_SNAPSHOT || guard_snapshot(c, m))
		return true;
	log_warn("snapshot_not_sent index=%llu why=term_unknown",
	    m->install_snapshot.last_index);
	return false;
}

static int
io_send(struct raft_io *io, struct raft_io_send *req,
    const struct raft_message *message, raft_io_send_cb cb)
{
	struct consensus *c = consensus_of(io);
	struct sending *s = raft_calloc(1, sizeof(*s));
	struct raft_message m = *message;

	*s = (struct sending){ .req = req, .cb = cb,
	    .peer = members_peer(c, m.server_id) };
	if (++s->peer->sending <= SENDING_MAX && correct(c, &m)) {
		if (m.type == RAFT_APPEND_ENTRIES)
			send_parts(c, s, &m);
		else
			(void)send_part(c, s, &m);
	}
	/* The parts have copies. */
	if (cures(c, FAULT_LENT_ENTRIES) && m.type == RAFT_APPEND_ENTRIES) {
		s->req = NULL;
		cb(req, 0);
	}
	/* libraft would take an error for its own end, so it hears on the next turn. */
	if (s->parts == 0)
		STAILQ_INSERT_TAIL(&c->send.dropped, s, entry);
	return 0;
}

void
send_turn(struct consensus *c)
{
	struct sending *s;

	while ((s = STAILQ_FIRST(&c->send.dropped)) != NULL) {
		STAILQ_REMOVE_HEAD(&c->send.dropped, entry);
		sent(s, RAFT_NOCONNECTION);
	}
}

void
send_wrap(struct consensus *c, struct raft_io *io)
{
	STAILQ_INIT(&c->send.dropped);
	io->send = io_send;
}

/*
 * operation: begin and end the operations of clients.
 *
 * A client has one operation open at a time.  Half of the clients stay with one
 * replica, and half use any.  A client that does not know the outcome of a
 * write continues as another process.
 */

#include <sys/param.h>

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "inside.h"
#include "lib/base/array.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define GRACE_NS	(500 * NUM_NS_PER_MS)

struct session {
	unsigned int node;		/* 0: any */
	bool busy;
	uint32_t process;
};

/* Return a free client of that replica (0: of any), or else a new one. */
static uint32_t
take_session(struct run *r, unsigned int node)
{
	struct clients *clients = &r->clients;

	for (uint32_t i = 0; i < r->seen.sessions_cnt; i++)
		if (!clients->sessions[i].busy &&
		    clients->sessions[i].node == node)
			return i;
	if (array_room(&clients->sessions, r->seen.sessions_cnt,
	    &clients->sessions_cap, sizeof(*clients->sessions)) == -1)
		err(EX_OSERR, NULL);
	clients->sessions[r->seen.sessions_cnt] = (struct session){
	    .node = node, .process = clients->processes++ };
	return r->seen.sessions_cnt++;
}

void
operation_end(struct run *r, struct rec *c, enum abd_outcome outcome,
    uint8_t reason)
{
	struct session *session = &r->clients.sessions[c->session];
	int64_t since;

	load_done(r, c);
	since = load_listening_since(r);
	/* We listen beyond the timeout only to hear why an operation failed. */
	if (outcome == ABD_OK &&
	    c->end - MAX(c->start, since) > r->o->timeout_ns) {
		outcome = c->put ? ABD_UNKNOWN : ABD_REFUSED;
		reason = REGWIRE_TIMEOUT;
	}
	c->outcome = (uint8_t)outcome;
	c->reason = reason;
	r->open--;
	session->busy = false;
	if (outcome == ABD_UNKNOWN)
		session->process = r->clients.processes++;
}

/* Without a connection nothing has been sent: that is a refusal. */
void
operation_send(struct run *r, struct rec *c, const struct buf *value,
    const uint64_t *context)
{
	struct conn *conn = &r->net.conns[c->node];
	char text[24];
	struct regwire_msg m = { .type = c->put ? REGWIRE_PUT : REGWIRE_GET,
	    .id = (uint64_t)(c - r->seen.recs) + 1, .level = c->level,
	    .wait_ms = (uint32_t)(r->o->timeout_ns / NUM_NS_PER_MS) };

	c->process = r->clients.sessions[c->session].process;
	r->clients.sessions[c->session].busy = true;
	r->open++;
	if (conn->fd == -1)
		net_connect(&r->net, c->node);
	c->start = run_now(r);
	if (conn->fd == -1) {
		operation_end(r, c, ABD_REFUSED, REGWIRE_NO_REASON);
		return;
	}
	m.key = (const unsigned char *)r->seen.keys[c->key].stored;
	m.key_len = strlen(r->seen.keys[c->key].stored);
	if (c->put)
		c->value = (uint32_t)m.id;
	if (value != NULL) {
		m.value = value->data;
		m.value_len = value->len;
	} else if (c->put) {
		(void)snprintf(text, sizeof(text), "v%" PRIu64, m.id);
		m.value = (const unsigned char *)text;
		m.value_len = strlen(text);
	}
	if (context != NULL) {
		m.has_context = true;
		memcpy(m.context, context, sizeof(m.context));
	}
	conn_put(conn, &m);
	if (conn_flush(conn) == -1)
		conn_close(conn);
}

void
operation_begin(struct run *r, struct rec *c)
{
	c->session = take_session(r, c->roaming ? 0 : c->node);
	operation_send(r, c, NULL, NULL);
}

void
operation_abandon(struct run *r, unsigned int node)
{
	for (size_t i = r->clients.first_open; i < r->seen.recs_cnt; i++) {
		struct rec *c = &r->seen.recs[i];

		/* The replica may have carried out an unanswered write. */
		if (!c->done && c->node == node)
			operation_end(r, c, c->put ? ABD_UNKNOWN : ABD_REFUSED,
			    REGWIRE_NO_REASON);
	}
}

void
operation_expire(struct run *r, int64_t now)
{
	int64_t since = load_listening_since(r);
	bool all = true;

	for (size_t i = r->clients.first_open; i < r->seen.recs_cnt; i++) {
		struct rec *c = &r->seen.recs[i];

		if (!c->done &&
		    now - MAX(c->start, since) > r->o->timeout_ns + GRACE_NS)
			operation_end(r, c, c->put ? ABD_UNKNOWN : ABD_REFUSED,
			    REGWIRE_TIMEOUT);
		all &= c->done;
		if (all)
			r->clients.first_open = i + 1;
	}
}

/*
 * conn: a client's connection.  Requests are read while there is room for their
 * answers; answers leave in the order of the requests, written once a turn of
 * the loop.  Limits slow down one connection, never others: while its answers
 * are large, it has few requests at a time.  Only a client that stopped reading
 * is hung up on, and only when there is no room for the answers of others.
 */

#include <sys/socket.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "serve.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"
#include "lib/service/log.h"

#define KEEP_SIZE	((size_t)262144) /* an empty buffer of more is freed */
#define OUT_SLOW	(UINT64_C(1) << 20)	/* unwritten: read no more */
#define OUT_SHORT	1024U	/* an answer this short always has room */
#define STALLED_NS	INT64_C(10000000000)

/* --- slots --------------------------------------------------------------- */

struct slot *
slot_new(struct conn *c)
{
	struct slot *s = node_alloc(sizeof(*s));

	s->conn = c;
	s->soon = true;
	s->resp3 = c->resp3;
	STAILQ_INSERT_TAIL(&c->slots, s, entry);
	c->slots_cnt++;
	c->soon_cnt++;
	return s;
}

static void
not_soon(struct slot *s)
{
	s->conn->soon_cnt -= s->soon;
	s->soon = false;
}

void
slot_waits(struct slot *s, void (*abandon)(struct slot *), void *waits)
{
	s->abandon = abandon;
	s->waits = waits;
	not_soon(s);
}

static void
mark_dirty(struct conn *c)
{
	if (!c->dirty && !c->closing) {
		c->dirty = true;
		TAILQ_INSERT_TAIL(&c->node->dirty, c, dirty_entry);
	}
}

static void
put(struct buf *b, const void *data, size_t len)
{
	node_must(buf_put(b, data, len));
}

/* An answer of this connection, if there is room for it. */
static void
put_answer(const struct slot *s, struct buf *b, const void *data, size_t len)
{
	struct conn *c = s->conn;
	size_t at = b->len;

	c->answer_len -= c->answer_len / 4;
	if (len > c->answer_len)
		c->answer_len = len;
	if (len > OUT_SHORT && c->node->out_bytes + len > NODE_OUT_ALL) {
		data = s->write ?
		    "-UNKNOWN too many answers are unread; perhaps done\r\n" :
		    "-BUSY too many answers are unread\r\n";
		len = strlen(data);
	}
	put(b, data, len);
	if (s->resp3)
		b->len = at + resp_convert_to_v3(b->data + at, len);
	c->node->out_bytes += b->len - at;
}

/* What is answered at the head of the line leaves. */
static void
advance(struct conn *c)
{
	struct slot *s;

	while ((s = STAILQ_FIRST(&c->slots)) != NULL && s->done) {
		STAILQ_REMOVE_HEAD(&c->slots, entry);
		c->slots_cnt--;
		c->held -= s->reply.len;
		put(&c->out, s->reply.data, s->reply.len);
		buf_release(&s->reply);
		free(s);
	}
	mark_dirty(c);
}

/* A detached slot has its reply, and takes the last place in the line. */
static void
attach_slot(struct slot *s)
{
	struct conn *c = s->conn;
	struct slot *label = slot_new(c);

	node_must(buf_printf(&label->reply, SLOT_RESULT "%" PRIu64 "\r\n",
	    s->ticket));
	not_soon(label);
	label->done = true;
	c->held += label->reply.len;
	c->node->out_bytes += label->reply.len;
	STAILQ_REMOVE(&c->detached, s, slot, entry);
	STAILQ_INSERT_TAIL(&c->slots, s, entry);
	advance(c);
}

void
slot_reply(struct slot *s, const void *data, size_t len)
{
	struct resp_arg reply = { data, len };
	struct conn *c;

	if (s == NULL)
		return;
	if (s->answered != NULL)
		s->answered(s, &reply);
	if ((c = s->conn) == NULL) {
		free(s);
		return;
	}
	not_soon(s);
	if (c->delayed == s)
		c->delayed = NULL;
	if (s->ticket != 0)
		attach_slot(s);
	if (s == STAILQ_FIRST(&c->slots)) {
		STAILQ_REMOVE_HEAD(&c->slots, entry);
		c->slots_cnt--;
		put_answer(s, &c->out, reply.data, reply.len);
		free(s);
		advance(c);
		return;
	}
	s->done = true;
	put_answer(s, &s->reply, reply.data, reply.len);
	c->held += s->reply.len;
}

struct slot *
slot_detach(struct slot *s, uint64_t ticket)
{
	struct slot *later = node_alloc(sizeof(*later));

	later->conn = s->conn;
	later->write = s->write;
	later->ticket = ticket;
	STAILQ_INSERT_TAIL(&s->conn->detached, later, entry);
	s->conn->slots_cnt++;
	slot_reply(s, SLOT_LATER, strlen(SLOT_LATER));
	return later;
}

void
slot_error(struct slot *s, const char *text)
{
	struct buf b = { 0 };

	node_must(buf_printf(&b, "-%s\r\n", text));
	slot_reply(s, b.data, b.len);
	buf_release(&b);
}

void
conn_reply(struct conn *c, const void *data, size_t len)
{
	slot_reply(slot_new(c), data, len);
}

void
conn_send(struct conn *c, struct buf *reply)
{
	conn_reply(c, reply->data, reply->len);
	buf_release(reply);
}

void
conn_text(struct conn *c, const char *text)
{
	conn_reply(c, text, strlen(text));
}

void
conn_bulk(struct conn *c, const void *data, size_t len)
{
	struct buf b = { 0 };

	node_must(resp_bulk(&b, data, len));
	conn_send(c, &b);
}

void
conn_error(struct conn *c, const char *text)
{
	c->multi.spoiled |= c->multi.open;
	slot_error(slot_new(c), text);
}

/* --- writing ------------------------------------------------------------- */

static void
on_drained(void *arg)
{
	struct conn *c = arg;

	c->node->out_bytes -= c->writing;
	c->writing = 0;
	mark_dirty(c);
}

static void
flush(struct conn *c)
{
	c->dirty = false;
	TAILQ_REMOVE(&c->node->dirty, c, dirty_entry);
	if (c->closing || c->writing > 0)
		return;
	if (!stream_write(c->stream, c->out.data, c->out.len)) {
		conn_close(c);
		return;
	}
	c->writing = stream_unsent(c->stream);
	c->node->out_bytes = c->node->out_bytes - c->out.len + c->writing;
	c->out.len = 0;
	if (c->out.cap > KEEP_SIZE)
		buf_release(&c->out);
	if (c->ending && c->slots_cnt == 0 && c->writing == 0)
		conn_close(c);
}

static void
conn_free(struct conn *c)
{
	buf_release(&c->in);
	buf_release(&c->out);
	free(c);
}

void
conn_flush_all(struct node *n)
{
	struct conn *c, *next;

	while ((c = TAILQ_FIRST(&n->dirty)) != NULL)
		flush(c);
	/* Here no caller uses them any more. */
	for (c = TAILQ_FIRST(&n->closed); c != NULL; c = next) {
		next = TAILQ_NEXT(c, dirty_entry);
		conn_free(c);
	}
	TAILQ_INIT(&n->closed);
}

/* Clients that have taken nothing for long, when others need the room. */
void
conn_sweep(struct node *n)
{
	int64_t now = mono_now().ns;
	struct conn *c, *next;
	size_t unread;

	for (c = LIST_FIRST(&n->conns); c != NULL; c = next) {
		next = LIST_NEXT(c, entry);
		unread = c->out.len + stream_unsent(c->stream);
		if (unread != c->unread || unread <= OUT_SLOW || c->peer) {
			c->unread = unread;
			c->took_ns = now;
		} else if (now - c->took_ns > STALLED_NS &&
		    n->out_bytes > NODE_OUT_ALL / 2) {
			log_warn("client_closed id=%llu why=unread_replies",
			    (unsigned long long)c->id);
			conn_close(c);
		}
	}
}

/* --- reading ------------------------------------------------------------- */

static bool
at_limit(const struct conn *c)
{
	return c->slots_cnt >= NODE_SLOTS_MAX ||
	    c->held + c->soon_cnt * c->answer_len >= NODE_OUT_MAX ||
	    c->out.len + c->writing > OUT_SLOW;
}

static bool
must_stop(const struct conn *c)
{
	return at_limit(c) || c->paused || c->delayed != NULL ||
	    c->node->entry_full || c->node->closing || c->node->job_starves ||
	    (c->node->leaving && !c->peer);
}

static void
stop(struct conn *c)
{
	if (c->stopped)
		return;
	c->stopped = true;
	c->stopped_ms = c->node->polled_ms;
	TAILQ_INSERT_TAIL(&c->node->stopped, c, stopped_entry);
	stream_pause(c->stream, true);
}

/*
 * A connection does not count if only its own client holds it up, by reading no
 * answers or by waiting for an event: that may last for ever.
 */
int64_t
conn_unread_since_ms(const struct node *n)
{
	const struct conn *c;

	TAILQ_FOREACH(c, &n->stopped, stopped_entry)
		if (c->soon_cnt > 0 || !at_limit(c))
			return c->stopped_ms;
	return n->polled_ms;
}

/* Run what has come, until it is used up or the answers have no room. */
static void
consume(struct conn *c)
{
	size_t used = 0, len;

	while (!c->closing && !c->ending && used < c->in.len) {
		if (must_stop(c)) {
			stop(c);
			break;
		}
		len = c->node->take_request(c, c->in.data + used,
		    c->in.len - used);
		if (len == 0)
			break;
		used += len;
	}
	if (c->closing)
		return;
	if (c->role != ROLE_STRANGER)
		stream_trust(c->stream);
	buf_drop(&c->in, used);
	if (c->in.len == 0 && c->in.cap > KEEP_SIZE)
		buf_release(&c->in);
}

/* Nobody will ask for what is waited for. */
static void
abandon_all(struct conn *c)
{
	struct slot *s = STAILQ_FIRST(&c->slots);
	void (*abandon)(struct slot *);

	while (s != NULL) {
		if ((abandon = s->abandon) == NULL) {
			s = STAILQ_NEXT(s, entry);
			continue;
		}
		s->abandon = NULL;
		abandon(s);		/* frees it, and perhaps others */
		s = STAILQ_FIRST(&c->slots);
	}
}

/* Half closed: answers may still be on their way out. */
static void
on_ended(void *arg, bool half)
{
	struct conn *c = arg;

	if (!half) {
		conn_close(c);
		return;
	}
	c->ending = true;
	abandon_all(c);
	mark_dirty(c);
}

static void
on_read(void *arg, const unsigned char *data, size_t len)
{
	struct conn *c = arg;

	/*
	 * The client may have asked another node by now, even for the opposite.
	 */
	if (node_hung(c->node) && stream_abandoned(c->stream)) {
		log_warn("client_closed id=%llu why=too_late",
		    (unsigned long long)c->id);
		conn_close(c);
	} else if (buf_put(&c->in, data, len) == -1) {
		conn_close(c);
	} else {
		consume(c);
	}
}

bool
conn_resume_all(struct node *n)
{
	struct conn *c, *next;
	bool any = false;

	for (c = TAILQ_FIRST(&n->stopped); c != NULL; c = next) {
		next = TAILQ_NEXT(c, stopped_entry);
		if (must_stop(c))
			continue;
		TAILQ_REMOVE(&n->stopped, c, stopped_entry);
		c->stopped = false;
		consume(c);
		if (!c->stopped && !c->closing && !c->ending)
			stream_pause(c->stream, false);
		any = true;
	}
	return any;
}

/* --- beginning and end --------------------------------------------------- */

struct conn *
conn_new(struct node *n, struct stream *s, bool peer)
{
	static const struct stream_owner owner = { on_read, on_ended,
	    on_drained };
	struct conn *c = node_alloc(sizeof(*c));

	c->node = n;
	c->stream = s;
	c->peer = peer;
	c->role = ROLE_ADMIN;
	c->id = ++n->next_conn;
	c->answer_len = FSM_VALUE_MAX;	/* until it is known */
	STAILQ_INIT(&c->slots);
	STAILQ_INIT(&c->detached);
	LIST_INSERT_HEAD(&n->conns, c, entry);
	n->conns_cnt++;
	stream_own(s, &owner, c);
	return c;
}

static void
refuse(struct stream *s, const char *text)
{
	/* A fresh socket takes this much at once; TLS is not ready for it. */
	(void)stream_write(s, text, strlen(text));
	stream_close(s);
}

/* Not logged: refused clients try again many times a second. */
bool
conn_admit(const struct node *n, struct stream *s)
{
	if (n->conns_cnt < n->conns_max ||
	    stream_evict(STREAM_CLIENT, "too_many"))
		return true;
	refuse(s, "-BUSY too many connections\r\n");
	return false;
}

void
conn_accept(struct node *n, int listener, bool tcp)
{
	struct sock_peer who = { 0 };
	bool stranger = tcp && node_needs_password(n);
	int fd, i;

	for (i = 0; i < 64 && (fd = sock_accept(listener)) != -1; i++) {
		struct stream *s = stream_open(fd, STREAM_CLIENT, tcp,
		    stranger);

		if (tcp ? sock_tcp_expect_client(fd) == -1 :
		    sock_check(fd, false, &who) == -1) {
			log_warn("client_refused uid=%ju",
			    (uintmax_t)who.uid);
			refuse(s, "-NOPERM this node serves its own user\r\n");
		} else if (conn_admit(n, s)) {
			struct conn *c = conn_new(n, s, false);
			socklen_t len = sizeof(c->called);

			c->needs_password = stranger;
			if (stranger)
				c->role = ROLE_STRANGER;
			if (tcp)
				(void)getsockname(fd,
				    (struct sockaddr *)&c->called, &len);
		}
	}
}

void
conn_close(struct conn *c)
{
	struct slot *s;

	if (c->closing)
		return;
	c->closing = true;
	buf_release(&c->multi.txn.body);
	if (c->dirty) {
		c->dirty = false;
		TAILQ_REMOVE(&c->node->dirty, c, dirty_entry);
	}
	if (c->stopped) {
		c->stopped = false;
		TAILQ_REMOVE(&c->node->stopped, c, stopped_entry);
	}
	LIST_REMOVE(c, entry);
	c->node->conns_cnt--;
	c->node->out_bytes -= c->out.len + c->writing;
	STAILQ_CONCAT(&c->slots, &c->detached);
	/* Whoever has an open slot will answer it, and it frees itself then. */
	while ((s = STAILQ_FIRST(&c->slots)) != NULL) {
		STAILQ_REMOVE_HEAD(&c->slots, entry);
		if (s->done) {
			c->node->out_bytes -= s->reply.len;
			buf_release(&s->reply);
			free(s);
			continue;
		}
		s->conn = NULL;
		if (s->abandon != NULL)
			s->abandon(s);
	}
	stream_close(c->stream);
	TAILQ_INSERT_TAIL(&c->node->closed, c, dirty_entry);
}

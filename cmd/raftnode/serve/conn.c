/*
 * conn: a client's connection.  Requests are read while there is room
 * for their answers; answers leave in the order of the requests, written once
 * a turn of the loop.  Limits slow down one connection, never others: while its
 * answers are large, it has few requests at a time.  Only a client that stopped
 * reading is hung up on, and only when there is no room for the answers of others.
 */

#include <sys/socket.h>

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "lib/sock.h"
#include "serve.h"

#define READ_SIZE	65536
#define KEEP_SIZE	((size_t)262144)	/* an empty buffer of more is freed */
#define OUT_SLOW	(UINT64_C(1) << 20)	/* unwritten: read no more */
#define OUT_SHORT	1024U		/* always has room: what became of a write */
#define STALLED_NS	INT64_C(10000000000)

static void	read_on(struct conn *c);

/* --- slots --------------------------------------------------------------- */

struct slot *
slot_new(struct conn *c)
{
	struct slot *s = calloc(1, sizeof(*s));

	if (s == NULL)
		node_die(EX_OSERR, "out of memory");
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
	if (buf_put(b, data, len) == -1)
		node_die(EX_OSERR, "out of memory");
}

/* An answer of this connection, if there is room for it. */
static void
put_answer(const struct slot *s, struct buf *b, const void *data, size_t len)
{
	static const char full[] = "-BUSY too many answers are unread\r\n";
	struct conn *c = s->conn;
	size_t at = b->len;

	c->answer_len -= c->answer_len / 4;
	if (len > c->answer_len)
		c->answer_len = len;
	if (len > OUT_SHORT && c->node->out_bytes + len > NODE_OUT_ALL) {
		data = full;
		len = sizeof(full) - 1;
	}
	put(b, data, len);
	if (s->resp3)
		b->len = at + resp_upgrade(b->data + at, len);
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

void
slot_error(struct slot *s, const char *text)
{
	struct buf b = { 0 };

	if (buf_printf(&b, "-%s\r\n", text) == -1)
		node_die(EX_OSERR, "out of memory");
	slot_reply(s, b.data, b.len);
	buf_release(&b);
}

void
conn_reply(struct conn *c, const void *data, size_t len)
{
	slot_reply(slot_new(c), data, len);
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

	if (resp_bulk(&b, data, len) == -1)
		node_die(EX_OSERR, "out of memory");
	conn_reply(c, b.data, b.len);
	buf_release(&b);
}

void
conn_error(struct conn *c, const char *text)
{
	c->multi.spoiled |= c->multi.open;
	slot_error(slot_new(c), text);
}

/* --- writing ------------------------------------------------------------- */

static void
on_written(uv_write_t *w, int status)
{
	struct conn *c = w->data;

	c->write_busy = false;
	c->node->out_bytes -= c->writing.len;
	c->writing.len = 0;
	if (status != 0)
		conn_close(c);
	else
		mark_dirty(c);
}

static void
flush(struct conn *c)
{
	uv_buf_t b;
	struct buf swap;
	int n;

	c->dirty = false;
	TAILQ_REMOVE(&c->node->dirty, c, dirty_entry);
	if (c->closing || c->write_busy)
		return;
	if (c->out.len > 0) {
		b = uv_buf_init((char *)c->out.data, (unsigned int)c->out.len);
		n = uv_try_write((uv_stream_t *)c->pipe, &b, 1);
		if (n < 0 && n != UV_EAGAIN) {
			conn_close(c);
			return;
		}
		if (n > 0) {
			buf_drop(&c->out, (size_t)n);
			c->node->out_bytes -= (size_t)n;
		}
	}
	if (c->out.len > 0) {
		swap = c->writing;
		c->writing = c->out;
		c->out = swap;
		b = uv_buf_init((char *)c->writing.data,
		    (unsigned int)c->writing.len);
		c->write.data = c;
		c->write_busy = true;
		if (uv_write(&c->write, (uv_stream_t *)c->pipe, &b, 1,
		    on_written) != 0) {
			c->write_busy = false;
			conn_close(c);
		}
		return;
	}
	if (c->out.cap > KEEP_SIZE)
		buf_release(&c->out);
	if (c->ending && c->slots_cnt == 0)
		conn_close(c);
}

void
conn_flush_all(struct node *n)
{
	struct conn *c;

	while ((c = TAILQ_FIRST(&n->dirty)) != NULL)
		flush(c);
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
		unread = c->out.len +
		    uv_stream_get_write_queue_size((uv_stream_t *)c->pipe);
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
	    c->out.len + c->writing.len > OUT_SLOW;
}

static bool
must_stop(const struct conn *c)
{
	return at_limit(c) || c->paused || c->node->entry_full || c->node->closing ||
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
	if (c->reading)
		(void)uv_read_stop((uv_stream_t *)c->pipe);
	c->reading = false;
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
	static struct resp_request r;
	size_t used = 0;
	char text[128];
	int rc;

	while (!c->closing && !c->ending && used < c->in.len) {
		if (must_stop(c)) {
			stop(c);
			break;
		}
		rc = resp_read(c->in.data + used, c->in.len - used,
		    FSM_VALUE_MAX + FSM_KEY_MAX, &r);
		if (rc == 0)
			break;
		if (rc == -1) {
			(void)snprintf(text, sizeof(text),
			    "ERR Protocol error: %s", r.why);
			conn_error(c, text);
			c->ending = true;
			mark_dirty(c);
			break;
		}
		used += r.used;
		if (r.argc == 0)
			continue;
		c->node->commands++;
		if (r.argc > NODE_ARGS_MAX && !c->peer)
			conn_error(c, "TOOBIG too many arguments");
		else
			c->node->command(c, r.argv, r.argc);
	}
	if (c->closing)
		return;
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

static void
on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *b)
{
	struct conn *c = h->data;

	(void)suggested;
	if (buf_reserve(&c->in, READ_SIZE) == -1) {
		*b = uv_buf_init(NULL, 0);
		return;
	}
	*b = uv_buf_init((char *)c->in.data + c->in.len, READ_SIZE);
}

/*
 * This process hung, and whoever sent this did not wait for it: he may have asked
 * another node, and by now even the opposite.  Over TCP, a client that has gone
 * looks like one that only says no more.
 */
static bool
too_late(const struct conn *c)
{
	struct sockaddr_storage own = { 0 };
	socklen_t len = sizeof(own);
	struct pollfd p = { .events = POLLRDHUP };

	if (!node_hung(c->node) ||
	    uv_fileno((uv_handle_t *)c->pipe, &p.fd) != 0 ||
	    getsockname(p.fd, (struct sockaddr *)&own, &len) == -1 ||
	    poll(&p, 1, 0) != 1)
		return false;
	return own.ss_family != AF_UNIX || (p.revents & POLLHUP) != 0;
}

static void
on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *b)
{
	struct conn *c = stream->data;

	(void)b;
	if (n == 0)
		return;
	if (n < 0) {
		/* Half closed: answers may still be on their way out. */
		if (n == UV_EOF && c->slots_cnt > 0) {
			(void)uv_read_stop(stream);
			c->reading = false;
			c->ending = true;
			abandon_all(c);
			mark_dirty(c);
			return;
		}
		if (n == UV_EOF && c->out.len + c->writing.len > 0) {
			(void)uv_read_stop(stream);
			c->reading = false;
			c->ending = true;
			mark_dirty(c);
			return;
		}
		conn_close(c);
		return;
	}
	if (too_late(c)) {
		log_warn("client_closed id=%llu why=too_late",
		    (unsigned long long)c->id);
		conn_close(c);
		return;
	}
	c->in.len += (size_t)n;
	consume(c);
}

static void
read_on(struct conn *c)
{
	if (c->reading || c->closing || c->ending)
		return;
	if (uv_read_start((uv_stream_t *)c->pipe, on_alloc, on_read) != 0)
		conn_close(c);
	else
		c->reading = true;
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
		if (!c->stopped)
			read_on(c);
		any = true;
	}
	return any;
}

/* --- beginning and end --------------------------------------------------- */

struct conn *
conn_new(struct node *n, uv_pipe_t *pipe, bool peer)
{
	struct conn *c = calloc(1, sizeof(*c));

	if (c == NULL)
		node_die(EX_OSERR, "out of memory");
	c->node = n;
	c->pipe = pipe;
	c->peer = peer;
	c->id = ++n->next_conn;
	c->answer_len = FSM_VALUE_MAX;	/* until it is known */
	pipe->data = c;
	STAILQ_INIT(&c->slots);
	LIST_INSERT_HEAD(&n->conns, c, entry);
	n->conns_cnt++;
	read_on(c);
	return c;
}

static void
refuse(int fd, const char *text)
{
	/* A fresh socket takes this much at once. */
	(void)!write(fd, text, strlen(text));
}

/* Not logged: refused clients try again many times a second. */
bool
conn_admit(const struct node *n, int fd)
{
	if (n->conns_cnt < n->conns_max)
		return true;
	refuse(fd, "-BUSY too many connections\r\n");
	return false;
}

void
conn_accept(struct node *n, int listener, bool tcp)
{
	struct sock_peer who = { 0 };
	uv_pipe_t *pipe;
	struct conn *c;
	int fd, i;

	for (i = 0; i < 64 && (fd = sock_accept(listener)) != -1; i++) {
		/* Over TCP, who has been told to listen lets in anybody. */
		if (tcp ? sock_tcp_accepted(fd) == -1 :
		    sock_check(fd, false, &who) == -1) {
			log_warn("client_refused uid=%ju",
			    (uintmax_t)who.uid);
			refuse(fd, "-NOPERM this node serves its own user\r\n");
			(void)close(fd);
			continue;
		}
		if (!conn_admit(n, fd)) {
			(void)close(fd);
			continue;
		}
		if ((pipe = malloc(sizeof(*pipe))) == NULL ||
		    uv_pipe_init(n->loop, pipe, 0) != 0)
			node_die(EX_OSERR, "out of memory");
		if (uv_pipe_open(pipe, fd) != 0) {
			uv_close((uv_handle_t *)pipe, (uv_close_cb)free);
			(void)close(fd);
			continue;
		}
		c = conn_new(n, pipe, false);
		c->stranger = tcp && n->password[0] != '\0';
		if (tcp)
			(void)getsockname(fd, (struct sockaddr *)&c->called,
			    &(socklen_t){ sizeof(c->called) });
	}
}

static void
on_closed(uv_handle_t *h)
{
	struct conn *c = h->data;

	buf_release(&c->in);
	buf_release(&c->out);
	buf_release(&c->writing);
	free(c->pipe);
	free(c);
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
	c->node->out_bytes -= c->out.len;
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
	uv_close((uv_handle_t *)c->pipe, on_closed);
}

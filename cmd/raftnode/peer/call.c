/*
 * call: connections to other nodes: one is made, greets, asks, hears answers in
 * the order of its questions, and hangs up.  Requests on their way to the
 * leader (serve/forward.c), the questions of consensus (ask.c) and the
 * state for a node that is far behind (copy.c) go this way.  The first message
 * tells who calls and what for: the hello of raft-wire(5).
 *
 * With --links a node is reached through DIR/nME/to/nK; else at its address of
 * TCP, if it has one, or through DIR/nK/raft.  A socket of TCP is treated as
 * one that is connected from the beginning: what is written waits for that, and
 * libuv's pipes are as good for it as its TCP handles.
 */

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/sock.h"
#include "inside.h"

#define READ_SIZE	65536
#define ANSWER_MAX	(UINT64_C(256) << 20)

struct line {
	uv_pipe_t pipe;		/* must be first */
	uint64_t to;
	bool connected;		/* the hello has left */
};

/* --- connecting ---------------------------------------------------------- */

static struct {
	uint64_t id;
	uint64_t members;	/* the list that this node had then */
	char address[CLUSTER_ADDRESS_MAX];
} learnt[CLUSTER_NODES_MAX];

void
call_learn(const struct peers *p, uint64_t id, const char *address)
{
	static size_t oldest;
	struct consensus_members m;
	size_t i = 0;

	consensus_members(p->consensus, false, &m);
	while (i < CLUSTER_NODES_MAX && learnt[i].id != id)
		i++;
	if (i == CLUSTER_NODES_MAX)
		i = oldest++ % CLUSTER_NODES_MAX;
	learnt[i].id = id;
	learnt[i].members = m.index;
	(void)strlcpy(learnt[i].address, address, sizeof(learnt[i].address));
}

/*
 * As the log has it, or else the cluster file, or else the node itself said.  Its
 * own word comes first until the members change here: the log may still have the
 * address of a former member with that number.  For the same reason the file comes
 * before the log of a node that is joining.
 */
static const char *
address_of(const struct peers *p, const struct consensus_members *m, uint64_t id)
{
	struct consensus_status s;
	const char *said = "", *filed = NULL;
	size_t i;

	for (i = 0; i < CLUSTER_NODES_MAX; i++) {
		if (learnt[i].id != id)
			continue;
		said = learnt[i].address;
		if (learnt[i].members == m->index)
			return said;
	}
	for (i = 0; i < p->disk->cluster.voters_cnt; i++)
		if (p->disk->cluster.voters[i] == id)
			filed = p->disk->cluster.addresses[i];
	consensus_status(p->consensus, &s);
	if (filed != NULL && s.joining)
		return filed;
	for (i = 0; i < m->cnt; i++)
		if (m->list[i].id == id)
			return m->list[i].address;
	return filed != NULL ? filed : said;
}

static int
connect_to(const struct peers *p, uint64_t to)
{
	struct consensus_members m;
	const char *address;
	char path[PATH_MAX];
	int len;

	consensus_members(p->consensus, false, &m);
	address = address_of(p, &m, to);
	if (!p->links && strncmp(address, "tcp:", 4) == 0)
		return sock_tcp_connect(address);
	if (p->links && to != p->disk->id)
		len = snprintf(path, sizeof(path), "%s/n%" PRIu64 "/to/n%"
		    PRIu64, p->disk->dir, p->disk->id, to);
	else
		len = snprintf(path, sizeof(path), "%s/n%" PRIu64 "/raft",
		    p->disk->dir, to);
	return len >= (int)sizeof(path) ? -1 : sock_connect(path);
}

struct parcel {
	uv_write_t write;
	unsigned char data[];
};

static void
on_parcel(uv_write_t *w, int status)
{
	/* After a failure the next one fails, too, or the reader. */
	if (status == 0)
		((struct line *)w->handle)->connected = true;
	free(w->data);
}

/* Queue a copy. */
static bool
post(uv_pipe_t *pipe, const void *data, size_t len)
{
	struct parcel *p = malloc(sizeof(*p) + len);
	uv_buf_t b;

	if (p == NULL)
		node_die(EX_OSERR, "out of memory");
	memcpy(p->data, data, len);
	p->write.data = p;
	b = uv_buf_init((char *)p->data, (unsigned int)len);
	if (uv_write(&p->write, (uv_stream_t *)pipe, &b, 1, on_parcel) == 0)
		return true;
	free(p);
	return false;
}

uv_pipe_t *
call_connect(struct peers *p, uint64_t to, enum hello_kind kind)
{
	/* A node that asks itself, for a client, is somebody else. */
	struct hello h = { p->disk->cluster.name, p->disk->id == to ?
	    to % CLUSTER_ID_MAX + 1 : p->disk->id, to, kind };
	unsigned char hello[HELLO_LEN];
	int fd = connect_to(p, to);
	struct line *line;
	uv_pipe_t *pipe;

	if (fd == -1)
		return NULL;
	if ((line = calloc(1, sizeof(*line))) == NULL ||
	    uv_pipe_init(p->loop, &line->pipe, 0) != 0)
		node_die(EX_OSERR, "out of memory");
	line->to = to;
	pipe = &line->pipe;
	hello_write(&h, hello);
	if (uv_pipe_open(pipe, fd) != 0)
		(void)close(fd);
	else if (post(pipe, hello, sizeof(hello)))
		return pipe;
	uv_close((uv_handle_t *)pipe, (uv_close_cb)free);
	return NULL;
}

uint64_t
call_callee(const uv_stream_t *pipe)
{
	return ((const struct line *)pipe)->to;
}

/* --- asking -------------------------------------------------------------- */

static void
on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *b)
{
	struct call *c = h->data;

	(void)suggested;
	if (buf_reserve(&c->in, READ_SIZE) == -1)
		*b = uv_buf_init(NULL, 0);
	else
		*b = uv_buf_init((char *)c->in.data + c->in.len, READ_SIZE);
}

static void
broken(struct call *c, const char *why)
{
	call_end(c);
	c->ended(c, why);
}

static void
on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *b)
{
	struct call *c = stream->data;
	size_t used = 0, one;
	int rc;

	(void)b;
	if (nread == 0)
		return;
	if (nread < 0) {
		broken(c, "the connection is lost");
		return;
	}
	c->in.len += (size_t)nread;
	c->heard_ns = mono_now().ns;
	while ((rc = resp_frame(c->in.data + used, c->in.len - used,
	    &one)) == 1) {
		c->answer(c, c->in.data + used, one);
		if ((uv_stream_t *)c->pipe != stream)
			return;		/* it was the last one */
		used += one;
	}
	buf_drop(&c->in, used);
	if (rc == -1 || c->in.len > ANSWER_MAX)
		broken(c, "not an answer");
}

bool
call_begin(struct call *c, struct peers *p, uint64_t to)
{
	if ((c->pipe = call_connect(p, to, HELLO_ASK)) == NULL)
		return false;
	c->peers = p;
	c->to = to;
	c->pipe->data = c;
	if (uv_read_start((uv_stream_t *)c->pipe, on_alloc, on_read) == 0)
		return true;
	call_end(c);
	return false;
}

bool
call_connected(const struct call *c)
{
	return ((const struct line *)c->pipe)->connected;
}

int64_t
call_number(const unsigned char *data, size_t len)
{
	char text[24] = "";

	if (data[0] != ':' || len > sizeof(text))
		return ANSWER_UNKNOWN;
	memcpy(text, data + 1, len - 1);
	return strtoll(text, NULL, 10);
}

size_t
call_unsent(const struct call *c)
{
	return uv_stream_get_write_queue_size((uv_stream_t *)c->pipe);
}

bool
call_send(struct call *c, const struct buf *questions)
{
	return post(c->pipe, questions->data, questions->len);
}

bool
call_ask(struct call *c, const char *word, uint64_t first, uint64_t second)
{
	struct buf b = { 0 };
	char text[2][24];
	bool sent;

	(void)snprintf(text[0], sizeof(text[0]), "%" PRIu64, first);
	(void)snprintf(text[1], sizeof(text[1]), "%" PRIu64, second);
	if (resp_array(&b, 3) == -1 || resp_bulk(&b, word, strlen(word)) == -1 ||
	    resp_bulk(&b, text[0], strlen(text[0])) == -1 ||
	    resp_bulk(&b, text[1], strlen(text[1])) == -1)
		node_die(EX_OSERR, "out of memory");
	sent = call_send(c, &b);
	buf_release(&b);
	return sent;
}

void
call_end(struct call *c)
{
	if (c->pipe != NULL)
		uv_close((uv_handle_t *)c->pipe, (uv_close_cb)free);
	c->pipe = NULL;
	buf_release(&c->in);
}

/*
 * call: connections to other nodes: one is made, greets, asks, hears answers in
 * the order of its questions, and hangs up.  Requests on their way to the
 * leader (forward.c), its question whether it still leads (confirm.c) and the
 * state for a node that is far behind (fetch.c) go this way.  The first message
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
#include "raftnode.h"

#define READ_SIZE	65536

/* --- connecting ---------------------------------------------------------- */

static struct {
	uint64_t id;
	raft_index members;	/* the list that this node had then */
	char address[CLUSTER_ADDRESS_MAX];
} learnt[CLUSTER_NODES_MAX];

static raft_index
members_index(const struct raft *r)
{
	return r->configuration_uncommitted_index != 0 ?
	    r->configuration_uncommitted_index : r->configuration_committed_index;
}

void
call_learn(const struct node *n, uint64_t id, const char *address)
{
	static size_t oldest;
	size_t i = 0;

	while (i < CLUSTER_NODES_MAX && learnt[i].id != id)
		i++;
	if (i == CLUSTER_NODES_MAX)
		i = oldest++ % CLUSTER_NODES_MAX;
	learnt[i].id = id;
	learnt[i].members = members_index(&n->raft);
	(void)strlcpy(learnt[i].address, address, sizeof(learnt[i].address));
}

/*
 * As the log has it, or else the cluster file, or else the node itself said.  Its
 * own word comes first until the members change here: the log may still have the
 * address of a former member with that number.  For the same reason the file comes
 * before the log of a node that is joining.
 */
static const char *
address_of(const struct node *n, uint64_t id)
{
	const struct raft_configuration *conf = &n->raft.configuration;
	const char *said = "", *filed = NULL;
	size_t i;

	for (i = 0; i < CLUSTER_NODES_MAX; i++) {
		if (learnt[i].id != id)
			continue;
		said = learnt[i].address;
		if (learnt[i].members == members_index(&n->raft))
			return said;
	}
	for (i = 0; i < n->cluster.voters_cnt; i++)
		if (n->cluster.voters[i] == id)
			filed = n->cluster.addresses[i];
	if (filed != NULL && join_pending())
		return filed;
	for (i = 0; i < conf->n; i++)
		if (conf->servers[i].id == id)
			return conf->servers[i].address;
	return filed != NULL ? filed : said;
}

static int
connect_to(const struct node *n, uint64_t to)
{
	const char *address = address_of(n, to);
	char path[PATH_MAX];
	int len;

	if (!n->o.links && strncmp(address, "tcp:", 4) == 0)
		return sock_tcp_connect(address);
	if (n->o.links && to != n->o.id)
		len = snprintf(path, sizeof(path), "%s/n%" PRIu64 "/to/n%"
		    PRIu64, n->o.dir, n->o.id, to);
	else
		len = snprintf(path, sizeof(path), "%s/n%" PRIu64 "/raft",
		    n->o.dir, to);
	return len >= (int)sizeof(path) ? -1 : sock_connect(path);
}

struct parcel {
	uv_write_t write;
	unsigned char data[];
};

static void
on_parcel(uv_write_t *w, int status)
{
	(void)status;		/* the next one fails, too, or the reader */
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
call_connect(struct node *n, uint64_t to, enum hello_kind kind)
{
	/* A node that asks itself, for a client, is somebody else. */
	struct hello h = { n->cluster.name, n->o.id == to ?
	    to % CLUSTER_ID_MAX + 1 : n->o.id, to, kind };
	unsigned char hello[HELLO_LEN];
	int fd = connect_to(n, to);
	uv_pipe_t *pipe;

	if (fd == -1)
		return NULL;
	if ((pipe = raft_malloc(sizeof(*pipe))) == NULL ||
	    uv_pipe_init(n->loop, pipe, 0) != 0)
		node_die(EX_OSERR, "out of memory");
	hello_write(&h, hello);
	if (uv_pipe_open(pipe, fd) != 0)
		(void)close(fd);
	else if (post(pipe, hello, sizeof(hello)))
		return pipe;
	uv_close((uv_handle_t *)pipe, (uv_close_cb)raft_free);
	return NULL;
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
	if (rc == -1 || c->in.len > CALL_ANSWER_MAX)
		broken(c, "not an answer");
}

bool
call_begin(struct call *c, struct node *n, uint64_t to)
{
	if ((c->pipe = call_connect(n, to, HELLO_ASK)) == NULL)
		return false;
	c->node = n;
	c->to = to;
	c->pipe->data = c;
	if (uv_read_start((uv_stream_t *)c->pipe, on_alloc, on_read) == 0)
		return true;
	call_end(c);
	return false;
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
		uv_close((uv_handle_t *)c->pipe, (uv_close_cb)raft_free);
	c->pipe = NULL;
	buf_release(&c->in);
}

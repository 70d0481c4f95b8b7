/*
 * call: connections to other nodes: one is made, greets, asks, hears answers in
 * the order of its questions, and hangs up.  Requests on their way to the
 * leader (serve/forward.c), the questions of consensus (peer_query.c) and the
 * state for a node that is far behind (snapshot_transfer.c) go this way.  The
 * first message tells who calls and what for: the hello of raft-wire(5).
 *
 * With --links a node is reached through DIR/nME/to/nK; else at its address of
 * TCP, if it has one, or through DIR/nK/raft.
 */

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"
#include "lib/raft/dns_cache.h"

#define ANSWER_MAX	(UINT64_C(256) << 20)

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

	consensus_get_members(p->consensus, false, &m);
	while (i < CLUSTER_NODES_MAX && learnt[i].id != id)
		i++;
	if (i == CLUSTER_NODES_MAX)
		i = oldest++ % CLUSTER_NODES_MAX;
	learnt[i].id = id;
	learnt[i].members = m.index;
	(void)strlcpy(learnt[i].address, address, sizeof(learnt[i].address));
}

/*
 * As the log has it, or else the cluster file, or else the node itself said.
 * Its own word comes first until the members change here: the log may still
 * have the address of a former member with that number.  For the same reason
 * the file comes before the log of a node that is joining.
 */
static const char *
address_of(const struct peers *p, const struct consensus_members *m,
    uint64_t id)
{
	struct consensus_status s;
	const char *said = "", *has_file = NULL;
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
			has_file = p->disk->cluster.addresses[i];
	consensus_get_status(p->consensus, &s);
	if (has_file != NULL && s.joining)
		return has_file;
	for (i = 0; i < m->cnt; i++)
		if (m->list[i].id == id)
			return m->list[i].address;
	return has_file != NULL ? has_file : said;
}

void
call_find_address(const struct peers *p, uint64_t id,
    char address[CLUSTER_ADDRESS_MAX])
{
	struct consensus_members members;

	consensus_get_members(p->consensus, false, &members);
	(void)strlcpy(address, address_of(p, &members, id),
	    CLUSTER_ADDRESS_MAX);
}

/* Returns whether the route leads over TCP. */
static bool
find_route(const struct peers *p, uint64_t to, enum hello_kind kind,
    struct route *route)
{
	route->to = to;
	route->kind = kind;
	call_find_address(p, to, route->address);
	return !p->links && strncmp(route->address, "tcp:", 4) == 0;
}

static void
make_hello(const struct peers *p, const struct route *route,
    unsigned char bytes[HELLO_LEN])
{
	struct hello hello = { p->disk->cluster.name, p->disk->id, route->to,
	    route->kind };

	/* A node that asks itself, for a client, is somebody else. */
	if (hello.from == hello.to)
		hello.from = hello.to % CLUSTER_ID_MAX + 1;
	hello_write(&hello, bytes);
}

/* Returns NULL if the call has failed at once. */
static struct stream *
connect_by_tcp(const struct peers *p, const struct route *route)
{
	struct stream *stream = stream_dial(route->address);
	unsigned char hello[HELLO_LEN];

	make_hello(p, route, hello);
	if (stream != NULL)
		(void)stream_write(stream, hello, sizeof(hello));
	return stream;
}

/* Returns a socket, or -1. */
static int
connect_by_path(const struct peers *p, const struct route *route)
{
	unsigned char hello[HELLO_LEN];
	char path[PATH_MAX];
	int fd, len;

	if (p->links && route->to != p->disk->id)
		len = snprintf(path, sizeof(path), "%s/n%" PRIu64 "/to/n%"
		    PRIu64, p->disk->dir, p->disk->id, route->to);
	else
		len = snprintf(path, sizeof(path), "%s/n%" PRIu64 "/raft",
		    p->disk->dir, route->to);
	if (len >= (int)sizeof(path))
		return -1;
	fd = sock_connect(path);
	make_hello(p, route, hello);
	if (fd != -1 && write(fd, hello, sizeof(hello)) != sizeof(hello)) {
		(void)close(fd);
		return -1;
	}
	return fd;
}

static void
prepare_standby(const struct peers *p, const struct route *route)
{
	struct stream *stream;

	if (standby_keep(route))
		return;
	stream = connect_by_tcp(p, route);
	if (stream != NULL)
		standby_add(route, stream);
}

void
call_sweep(const struct peers *p)
{
	struct consensus_members members;
	struct route route;

	consensus_get_members(p->consensus, false, &members);
	for (size_t i = 0; i < members.cnt; i++) {
		const struct consensus_member *member = &members.list[i];

		if (!find_route(p, member->id, HELLO_ASK, &route))
			continue;
		dns_cache_keep_fresh(route.address);
		if (route.to == p->disk->id || member->role != CONSENSUS_VOTER)
			continue;
		prepare_standby(p, &route);
		route.kind = HELLO_RAFT;
		if (!bridge_exists(route.to))
			prepare_standby(p, &route);
	}
	standby_close_unwanted();
}

int
call_raft(const struct peers *p, uint64_t to)
{
	struct stream *stream;
	struct route route;

	if (!find_route(p, to, HELLO_RAFT, &route))
		return connect_by_path(p, &route);
	stream = standby_take(&route);
	if (stream == NULL)
		stream = connect_by_tcp(p, &route);
	if (stream == NULL)
		return -1;
	return bridge_open(stream, to);
}

static struct stream *
connect_for_questions(const struct peers *p, uint64_t to, bool urgent)
{
	struct stream *stream = NULL;
	struct route route;

	if (!find_route(p, to, HELLO_ASK, &route)) {
		int fd = connect_by_path(p, &route);

		if (fd == -1)
			return NULL;
		return stream_open(fd, STREAM_CALL, false, false);
	}
	if (urgent)
		stream = standby_take(&route);
	if (stream == NULL)
		return connect_by_tcp(p, &route);
	prepare_standby(p, &route);
	return stream;
}

/* --- asking -------------------------------------------------------------- */

static void
broken(struct call *c, const char *why)
{
	call_end(c);
	c->ended(c, why);
}

static void
on_ended(void *arg, bool half)
{
	(void)half;
	broken(arg, "the connection is lost");
}

static void
on_read(void *arg, const unsigned char *data, size_t len)
{
	struct call *c = arg;
	const struct stream *stream = c->stream;
	size_t used = 0, one;
	int rc;

	if (buf_put(&c->in, data, len) == -1) {
		broken(c, "out of memory");
		return;
	}
	c->heard_ns = mono_now().ns;
	while ((rc = resp_measure_reply(c->in.data + used, c->in.len - used,
	    &one)) == 1) {
		c->answer(c, c->in.data + used, one);
		if (c->stream != stream)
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
	static const struct stream_owner owner = { on_read, on_ended, NULL };

	c->stream = connect_for_questions(p, to, c->urgent);
	if (c->stream == NULL)
		return false;
	c->peers = p;
	c->to = to;
	stream_own(c->stream, &owner, c);
	return true;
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

/* After a failure, the answers that have come are still read. */
void
call_send(struct call *c, const struct buf *questions)
{
	(void)stream_write(c->stream, questions->data, questions->len);
}

void
call_ask(struct call *c, const char *word, uint64_t first, uint64_t second)
{
	struct buf b = { 0 };
	char text[2][24];

	(void)snprintf(text[0], sizeof(text[0]), "%" PRIu64, first);
	(void)snprintf(text[1], sizeof(text[1]), "%" PRIu64, second);
	if (resp_array(&b, 3) == -1 ||
	    resp_bulk(&b, word, strlen(word)) == -1 ||
	    resp_bulk(&b, text[0], strlen(text[0])) == -1 ||
	    resp_bulk(&b, text[1], strlen(text[1])) == -1)
		node_die(EX_OSERR, "out of memory");
	call_send(c, &b);
	buf_release(&b);
}

void
call_end(struct call *c)
{
	if (c->stream != NULL)
		stream_close(c->stream);
	c->stream = NULL;
	buf_release(&c->in);
}

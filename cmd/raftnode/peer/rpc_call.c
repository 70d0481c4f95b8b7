/*
 * rpc_call: open connections to other nodes, send requests, and read the
 * answers in order.  Forwarded requests, the questions of consensus/ and
 * snapshot transfers all use calls.  Each begins with the hello of
 * raft-wire(5), which names the caller and the purpose.
 *
 * With --links, a node is reached through DIR/nME/to/nK.  Otherwise it is
 * reached at its TCP address if it has one, or else through DIR/nK/raft.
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
	uint64_t members;	/* The index of our member list at that time. */
	char address[CLUSTER_ADDRESS_MAX];
} announced[CLUSTER_NODES_MAX];

void
call_remember_address(const struct peers *peers, uint64_t id,
    const char *address)
{
	static size_t oldest;
	struct consensus_members members;
	size_t i = 0;

	consensus_get_members(peers->consensus, false, &members);
	while (i < CLUSTER_NODES_MAX && announced[i].id != id)
		i++;
	if (i == CLUSTER_NODES_MAX)
		i = oldest++ % CLUSTER_NODES_MAX;
	announced[i].id = id;
	announced[i].members = members.index;
	(void)strlcpy(announced[i].address, address,
	    sizeof(announced[i].address));
}

/*
 * Prefer the address in the log, then the cluster file, then an announcement.
 * But the log may still have a former member with the same id.  So an
 * announcement wins until the members change, and a joining node prefers the
 * file to its log.
 */
static const char *
choose_address(const struct peers *peers,
    const struct consensus_members *members, uint64_t id)
{
	struct consensus_status status;
	const char *from_node = "", *from_file = NULL;
	size_t i;

	for (i = 0; i < CLUSTER_NODES_MAX; i++) {
		if (announced[i].id != id)
			continue;
		from_node = announced[i].address;
		if (announced[i].members == members->index)
			return from_node;
	}
	for (i = 0; i < peers->disk->cluster.voters_cnt; i++)
		if (peers->disk->cluster.voters[i] == id)
			from_file = peers->disk->cluster.addresses[i];
	consensus_get_status(peers->consensus, &status);
	if (from_file != NULL && status.joining)
		return from_file;
	for (i = 0; i < members->cnt; i++)
		if (members->list[i].id == id)
			return members->list[i].address;
	return from_file != NULL ? from_file : from_node;
}

void
call_find_address(const struct peers *peers, uint64_t id,
    char address[CLUSTER_ADDRESS_MAX])
{
	struct consensus_members members;

	consensus_get_members(peers->consensus, false, &members);
	(void)strlcpy(address, choose_address(peers, &members, id),
	    CLUSTER_ADDRESS_MAX);
}

/* Returns whether the route leads over TCP. */
static bool
find_route(const struct peers *peers, uint64_t to, enum hello_kind kind,
    struct route *route)
{
	route->to = to;
	route->kind = kind;
	call_find_address(peers, to, route->address);
	return !peers->links && strncmp(route->address, "tcp:", 4) == 0;
}

static void
make_hello(const struct peers *peers, const struct route *route,
    unsigned char bytes[HELLO_LEN])
{
	struct hello hello = { peers->disk->cluster.name, peers->disk->id,
	    route->to, route->kind };

	/* A hello from a node to itself is invalid, so use another id. */
	if (hello.from == hello.to)
		hello.from = hello.to % CLUSTER_ID_MAX + 1;
	hello_encode(&hello, bytes);
}

/* Returns NULL if the call has failed at once. */
static struct stream *
connect_by_tcp(const struct peers *peers, const struct route *route)
{
	struct stream *stream = stream_dial(route->address);
	unsigned char hello[HELLO_LEN];

	make_hello(peers, route, hello);
	if (stream != NULL)
		(void)stream_write(stream, hello, sizeof(hello));
	return stream;
}

/* Returns a socket, or -1. */
static int
connect_by_unix_socket(const struct peers *peers, const struct route *route)
{
	unsigned char hello[HELLO_LEN];
	char path[PATH_MAX];
	int fd, len;

	if (peers->links && route->to != peers->disk->id)
		len = snprintf(path, sizeof(path), "%s/n%" PRIu64 "/to/n%"
		    PRIu64, peers->disk->dir, peers->disk->id, route->to);
	else
		len = snprintf(path, sizeof(path), "%s/n%" PRIu64 "/raft",
		    peers->disk->dir, route->to);
	if (len >= (int)sizeof(path))
		return -1;
	fd = sock_connect(path);
	make_hello(peers, route, hello);
	if (fd != -1 && write(fd, hello, sizeof(hello)) != sizeof(hello)) {
		(void)close(fd);
		return -1;
	}
	return fd;
}

static void
ensure_standby_connection(const struct peers *peers, const struct route *route)
{
	struct stream *stream;

	if (standby_mark_wanted(route))
		return;
	stream = connect_by_tcp(peers, route);
	if (stream != NULL)
		standby_add(route, stream);
}

void
call_preconnect_to_voters(const struct peers *peers)
{
	struct consensus_members members;
	struct route route;

	consensus_get_members(peers->consensus, false, &members);
	for (size_t i = 0; i < members.cnt; i++) {
		const struct consensus_member *member = &members.list[i];

		if (!find_route(peers, member->id, HELLO_ASK, &route))
			continue;
		dns_cache_keep_fresh(route.address);
		if (route.to == peers->disk->id ||
		    member->role != CONSENSUS_VOTER)
			continue;
		ensure_standby_connection(peers, &route);
		route.kind = HELLO_RAFT;
		if (!bridge_exists(route.to))
			ensure_standby_connection(peers, &route);
	}
	standby_close_unwanted();
}

int
call_open_raft_socket(const struct peers *peers, uint64_t to)
{
	struct stream *stream;
	struct route route;

	if (!find_route(peers, to, HELLO_RAFT, &route))
		return connect_by_unix_socket(peers, &route);
	stream = standby_take(&route);
	if (stream == NULL)
		stream = connect_by_tcp(peers, &route);
	if (stream == NULL)
		return -1;
	return bridge_open(stream, to);
}

static struct stream *
open_rpc_stream(const struct peers *peers, uint64_t to, bool urgent)
{
	struct stream *stream = NULL;
	struct route route;

	if (!find_route(peers, to, HELLO_ASK, &route)) {
		int fd = connect_by_unix_socket(peers, &route);

		if (fd == -1)
			return NULL;
		return stream_open(fd, STREAM_CALL, false, false);
	}
	if (urgent)
		stream = standby_take(&route);
	if (stream == NULL)
		return connect_by_tcp(peers, &route);
	ensure_standby_connection(peers, &route);
	return stream;
}

/* --- asking -------------------------------------------------------------- */

static void
fail_call(struct call *call, const char *why)
{
	call_close(call);
	call->ended(call, why);
}

static void
on_connection_lost(void *arg, bool half_closed)
{
	(void)half_closed;
	fail_call(arg, "the connection is lost");
}

static void
deliver_complete_answers(void *arg, const unsigned char *data, size_t len)
{
	struct call *call = arg;
	const struct stream *stream = call->stream;
	size_t used = 0, answer_len;
	int rc;

	if (buf_put(&call->in, data, len) == -1) {
		fail_call(call, "out of memory");
		return;
	}
	call->received_ns = mono_now().ns;
	while ((rc = resp_measure_reply(call->in.data + used,
	    call->in.len - used, &answer_len)) == 1) {
		call->answer(call, call->in.data + used, answer_len);
		if (call->stream != stream)
			return;	/* The callback has closed the call. */
		used += answer_len;
	}
	buf_drop(&call->in, used);
	if (rc == -1 || call->in.len > ANSWER_MAX)
		fail_call(call, "not an answer");
}

bool
call_open(struct call *call, struct peers *peers, uint64_t to)
{
	static const struct stream_owner owner = { deliver_complete_answers,
	    on_connection_lost, NULL };

	call->stream = open_rpc_stream(peers, to, call->urgent);
	if (call->stream == NULL)
		return false;
	call->peers = peers;
	call->to = to;
	stream_set_callbacks(call->stream, &owner, call);
	return true;
}

int64_t
call_parse_number(const unsigned char *data, size_t len)
{
	char text[24] = "";

	if (data[0] != ':' || len > sizeof(text))
		return ANSWER_UNKNOWN;
	memcpy(text, data + 1, len - 1);
	return strtoll(text, NULL, 10);
}

/* After a failure, the answers that have come are still read. */
void
call_send(struct call *call, const struct buf *questions)
{
	(void)stream_write(call->stream, questions->data, questions->len);
}

void
call_send_query(struct call *call, const char *word, uint64_t first,
    uint64_t second)
{
	struct buf buf = { 0 };
	char text[2][24];

	(void)snprintf(text[0], sizeof(text[0]), "%" PRIu64, first);
	(void)snprintf(text[1], sizeof(text[1]), "%" PRIu64, second);
	if (resp_array(&buf, 3) == -1 ||
	    resp_bulk(&buf, word, strlen(word)) == -1 ||
	    resp_bulk(&buf, text[0], strlen(text[0])) == -1 ||
	    resp_bulk(&buf, text[1], strlen(text[1])) == -1)
		node_die(EX_OSERR, "out of memory");
	call_send(call, &buf);
	buf_release(&buf);
}

void
call_close(struct call *call)
{
	if (call->stream != NULL)
		stream_close(call->stream);
	call->stream = NULL;
	buf_release(&call->in);
}

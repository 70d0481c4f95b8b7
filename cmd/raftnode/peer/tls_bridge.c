/*
 * tls_bridge: libraft writes its messages to a descriptor itself, where they cannot be
 * encrypted.  So for TCP it gets one of a pair of sockets, and what it writes is passed
 * on to a stream.  When either side ends, both do.
 */

#include <sys/queue.h>
#include <sys/socket.h>

#include <stdlib.h>

#include "inside.h"

struct bridge {
	LIST_ENTRY(bridge) entry;
	struct stream *near, *far;
	uint64_t to;
};

static LIST_HEAD(bridge_set, bridge) bridges = LIST_HEAD_INITIALIZER(bridges);

static void
on_message(void *arg, const unsigned char *data, size_t len)
{
	struct bridge *b = arg;

	(void)stream_write(b->far, data, len);
	stream_pause(b->near, stream_unsent(b->far) > 0);
}

static void
on_drained(void *arg)
{
	stream_pause(((struct bridge *)arg)->near, false);
}

static void
on_ended(void *arg, bool half)
{
	struct bridge *b = arg;

	(void)half;
	stream_close(b->near);
	stream_close(b->far);
	LIST_REMOVE(b, entry);
	free(b);
}

static void
on_answer(void *arg, const unsigned char *data, size_t len)
{
	(void)data;
	(void)len;
	stream_refuse(((struct bridge *)arg)->far, "not a port for nodes");
}

int
bridge_open(struct stream *far, uint64_t to)
{
	static const struct stream_owner near_owner = { on_message, on_ended, NULL },
	    far_owner = { on_answer, on_ended, on_drained };
	struct bridge *b = malloc(sizeof(*b));
	int pair[2];

	if (b == NULL || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK,
	    0, pair) == -1) {
		stream_close(far);
		free(b);
		return -1;
	}
	*b = (struct bridge){ .near = stream_open(pair[0], STREAM_CALL, false, false),
	    .far = far, .to = to };
	stream_own(b->near, &near_owner, b);
	stream_own(far, &far_owner, b);
	LIST_INSERT_HEAD(&bridges, b, entry);
	return pair[1];
}

static struct bridge *
find_bridge(uint64_t to)
{
	struct bridge *b = LIST_FIRST(&bridges);

	while (b != NULL && b->to != to)
		b = LIST_NEXT(b, entry);
	return b;
}

bool
bridge_exists(uint64_t to)
{
	return find_bridge(to) != NULL;
}

void
bridge_hurry(uint64_t to)
{
	struct bridge *b = find_bridge(to);

	if (b != NULL)
		stream_read_now(b->near);
}

/*
 * tls_bridge: libraft writes its messages to a descriptor itself, where they
 * cannot be encrypted.  So for TCP it gets one of a pair of sockets, and what
 * it writes is passed on to a stream.  When either side ends, both do.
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
forward_libraft_output(void *arg, const unsigned char *data, size_t len)
{
	struct bridge *bridge = arg;

	(void)stream_write(bridge->far, data, len);
	stream_pause(bridge->near, stream_count_unsent(bridge->far) > 0);
}

static void
resume_reading_libraft(void *arg)
{
	stream_pause(((struct bridge *)arg)->near, false);
}

static void
close_both_sides(void *arg, bool half_closed)
{
	struct bridge *bridge = arg;

	(void)half_closed;
	stream_close(bridge->near);
	stream_close(bridge->far);
	LIST_REMOVE(bridge, entry);
	free(bridge);
}

static void
on_unexpected_data(void *arg, const unsigned char *data, size_t len)
{
	(void)data;
	(void)len;
	stream_log_and_end(((struct bridge *)arg)->far, "not a port for nodes");
}

int
bridge_open(struct stream *far, uint64_t to)
{
	static const struct stream_owner near_owner = {
		forward_libraft_output, close_both_sides, NULL
	}, far_owner = {
		on_unexpected_data, close_both_sides, resume_reading_libraft
	};
	struct bridge *bridge = malloc(sizeof(*bridge));
	int pair[2];

	if (bridge == NULL ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0,
	    pair) == -1) {
		stream_close(far);
		free(bridge);
		return -1;
	}
	*bridge = (struct bridge){ .near = stream_open(pair[0], STREAM_CALL,
	    false, false), .far = far, .to = to };
	stream_set_callbacks(bridge->near, &near_owner, bridge);
	stream_set_callbacks(far, &far_owner, bridge);
	LIST_INSERT_HEAD(&bridges, bridge, entry);
	return pair[1];
}

static struct bridge *
find_bridge(uint64_t to)
{
	struct bridge *bridge = LIST_FIRST(&bridges);

	while (bridge != NULL && bridge->to != to)
		bridge = LIST_NEXT(bridge, entry);
	return bridge;
}

bool
bridge_exists(uint64_t to)
{
	return find_bridge(to) != NULL;
}

void
bridge_forward_now(uint64_t to)
{
	struct bridge *bridge = find_bridge(to);

	if (bridge != NULL)
		stream_read_now(bridge->near);
}

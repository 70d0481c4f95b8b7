/*
 * standby_connections: connections to other nodes that are made before they are
 * needed.
 *
 * Followers exchange no messages until their leader fails.  A new connection
 * would then cost two round trips for TCP and TLS, once for each direction of
 * the vote and again for the first request to the new leader.
 */

#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>

#include "inside.h"

struct standby {
	LIST_ENTRY(standby) entry;
	struct route route;
	struct stream *stream;
	/* The standby was added or kept since standby_close_unwanted(). */
	bool wanted;
};

static LIST_HEAD(standby_set, standby) standbys;

/* Free the record, and hand its stream over to the caller. */
static struct stream *
remove_standby(struct standby *standby)
{
	struct stream *stream = standby->stream;

	LIST_REMOVE(standby, entry);
	free(standby);
	return stream;
}

static void
close_ended_standby(void *arg, bool half_closed)
{
	(void)half_closed;
	stream_close(remove_standby(arg));
}

static void
refuse_unexpected_data(void *arg, const unsigned char *data, size_t len)
{
	struct standby *standby = arg;

	(void)data;
	(void)len;
	stream_log_and_end(standby->stream, "not a port for nodes");
}

static struct standby *
find_standby(const struct route *route)
{
	struct standby *standby;

	LIST_FOREACH(standby, &standbys, entry)
		if (standby->route.to == route->to &&
		    standby->route.kind == route->kind &&
		    strcmp(standby->route.address, route->address) == 0 &&
		    !stream_has_old_key(standby->stream))
			return standby;
	return NULL;
}

void
standby_add(const struct route *route, struct stream *stream)
{
	static const struct stream_owner owner = { refuse_unexpected_data,
	    close_ended_standby, NULL };
	struct standby *standby = calloc(1, sizeof(*standby));

	if (standby == NULL)
		node_die(EX_OSERR, "out of memory");
	standby->route = *route;
	standby->stream = stream;
	standby->wanted = true;
	LIST_INSERT_HEAD(&standbys, standby, entry);
	stream_set_callbacks(stream, &owner, standby);
}

bool
standby_mark_wanted(const struct route *route)
{
	struct standby *standby = find_standby(route);

	if (standby != NULL)
		standby->wanted = true;
	return standby != NULL;
}

/* Skip a standby that is still connecting: it may be waiting to retransmit. */
struct stream *
standby_take(const struct route *route)
{
	struct standby *standby = find_standby(route);

	if (standby == NULL || !stream_is_connected(standby->stream))
		return NULL;
	return remove_standby(standby);
}

void
standby_close_unwanted(void)
{
	struct standby *standby, *next;

	for (standby = LIST_FIRST(&standbys); standby != NULL; standby = next) {
		next = LIST_NEXT(standby, entry);
		if (standby->wanted)
			standby->wanted = false;
		else
			stream_close(remove_standby(standby));
	}
}

void
standby_close_all(void)
{
	struct standby *standby;

	LIST_FOREACH(standby, &standbys, entry) {
		standby->wanted = false;
	}
	standby_close_unwanted();
}

/*
 * probe: does a server reach the stream's leader, and the leader its majority?
 *
 * Source:  nats-server 2.10.27 and 2.15, jsStreamInfoRequest(), clusterInfo().
 *
 * A leader that is cut off goes on answering for up to 20 seconds, but its
 * answers say when it has last heard each replica.
 */
#ifndef LIB_QUEUE_NATS_WIRE_PROBE_H
#define LIB_QUEUE_NATS_WIRE_PROBE_H

#include <stdatomic.h>

#include "libnats.h"

#define PROBE_ID_MAX	64U

struct probe_plan {
	const char *api, *stream;	/* as in struct jet */
	int64_t wait_ns;		/* for an answer, after the pong */
	atomic_bool quit;		/* Any thread may end all waits. */
};

struct probe {				/* The caller sets only plan and nc. */
	const struct probe_plan *plan;
	natsConnection *nc;		/* It stays the caller's. */
	natsSubscription *answers;
	char inbox[32];
};

enum probe_result {
	PROBE_PASSED,
	PROBE_FAILED,
	PROBE_UNKNOWN,			/* The question may not have arrived. */
};

/*
 * The leader must have heard a majority within contact_ns.  A late answer to an
 * earlier run counts too, so that a slow server passes.
 */
enum probe_result probe_run(struct probe *probe, int64_t contact_ns);
/* The id is "" while there is no connection. */
void	probe_server_id(const struct probe *probe, char id[PROBE_ID_MAX]);
void	probe_release(struct probe *probe);

#endif /* LIB_QUEUE_NATS_WIRE_PROBE_H */

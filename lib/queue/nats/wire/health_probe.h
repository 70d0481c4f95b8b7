/*
 * health_probe: test whether a server reaches the stream's leader, and the
 * leader a majority of the replicas.
 *
 * Source:  nats-server 2.10.27 and 2.15, jsStreamInfoRequest(), clusterInfo().
 *
 * A leader that is cut off goes on answering for up to 20 seconds, but its
 * answers say when it last had contact with each replica.
 */
#ifndef LIB_QUEUE_NATS_WIRE_HEALTH_PROBE_H
#define LIB_QUEUE_NATS_WIRE_HEALTH_PROBE_H

#include <stdatomic.h>

#include "libnats.h"
#include "queue_handle.h"
#include "lib/base/num.h"

#define PROBE_ID_MAX	64U
/* A replica counts as reachable for this long; heartbeats come every second. */
#define PROBE_CONTACT_NS	(5 * NUM_NS_PER_S / 2)

struct probe_plan {
	struct jet *q;
	/* The time limit for an answer, once the server has the request. */
	int64_t wait_ns;
	atomic_bool quit;		/* Any thread sets this to end waits. */
};

struct probe {
	const struct probe_plan *plan;
	natsConnection *handle;		/* The caller owns this connection. */
};

enum probe_result {
	PROBE_PASSED,
	PROBE_FAILED,
	PROBE_UNKNOWN,			/* The request may not have arrived. */
};

/*
 * Probe the server that the queue uses.  A server may limit subscriptions, so
 * the answer comes to the queue's inbox.  A late answer to an earlier probe
 * counts too, so that a slow server passes.
 */
enum probe_result probe_current_server(const struct probe *probe);
/*
 * Call this for each message that arrives.  Return true if it answers a probe.
 */
bool	probe_intercept_answer(struct jet *q, struct received *received);
/*
 * Probe over a spare connection, and leave no subscription on it.  The leader
 * must have had contact with a majority within contact_ns.
 */
enum probe_result probe_other_server(const struct probe *probe,
	    int64_t contact_ns);
/* Get the id of the connected server, or "" while there is none. */
void	probe_get_server_id(const struct probe *probe, char id[PROBE_ID_MAX]);

#endif /* LIB_QUEUE_NATS_WIRE_HEALTH_PROBE_H */

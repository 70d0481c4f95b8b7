/*
 * probe: does a server reach the stream's leader, and the leader its majority?
 *
 * Source:  nats-server 2.10.27 and 2.15, jsStreamInfoRequest(), clusterInfo().
 *
 * A leader that is cut off goes on answering for up to 20 seconds, but its
 * answers say when it has last heard each replica.
 */
#ifndef LIB_QUEUE_NATS_WIRE_HEALTH_PROBE_H
#define LIB_QUEUE_NATS_WIRE_HEALTH_PROBE_H

#include <stdatomic.h>

#include "libnats.h"
#include "queue_handle.h"
#include "lib/base/num.h"

#define PROBE_ID_MAX	64U
/* A leader sends a heartbeat every second. */
#define PROBE_CONTACT_NS	(5 * NUM_NS_PER_S / 2)

struct probe_plan {
	struct jet *q;
	int64_t wait_ns;		/* for an answer, after the pong */
	atomic_bool quit;		/* Any thread may end all waits. */
};

struct probe {
	const struct probe_plan *plan;
	natsConnection *nc;		/* It stays the caller's. */
};

enum probe_result {
	PROBE_PASSED,
	PROBE_FAILED,
	PROBE_UNKNOWN,			/* The question may not have arrived. */
};

/*
 * Probe the line's own connection.  A server may limit its subscriptions, so
 * the answer comes to the queue's inbox.  A late answer to an earlier probe
 * counts too, so that a slow server passes.
 */
enum probe_result probe_line(const struct probe *probe);
/* Show it each message that the line receives; true if m answers a probe. */
bool	probe_note_answer(struct jet *q, struct line_msg *m);
/*
 * Probe a spare connection, and leave no subscription on it.  The leader must
 * have heard a majority within contact_ns.
 */
enum probe_result probe_spare(const struct probe *probe, int64_t contact_ns);
/* The id is "" while there is no connection. */
void	probe_server_id(const struct probe *probe, char id[PROBE_ID_MAX]);

#endif /* LIB_QUEUE_NATS_WIRE_HEALTH_PROBE_H */

/* failover: the thread that probes our server, and picks a healthy one. */

#include "failover.h"

#include <sys/param.h>

#include <string.h>

#include "health_probe.h"
#include "server_list.h"
#include "socket_watchdog.h"
#include "ticker_thread.h"
#include "lib/base/num.h"

/*
 * A step is the time limit of a probe: a tenth of DSQUEUE_TIMEOUT, but within
 * these bounds.
 */
#define STEP_MIN_NS	(NUM_NS_PER_S / 4)
#define STEP_MAX_NS	NUM_NS_PER_S
/* The pause after a probe that has passed. */
#define REST_STEPS	2
/* Longer trouble is not just an election. */
#define LONG_STEPS	15

/* A call counts as stalled after this time; elections take up to 9 seconds. */
#define STALL_NS	(10 * NUM_NS_PER_S)
/* By default, servers close a silent route within this time. */
#define ROUTE_NS	(120 * NUM_NS_PER_S)

struct failover {
	struct jet *q;
	struct jet_ticker ticker;
	struct probe_plan plan;
	struct server_list servers;
	struct probe ours;
	struct mono rest_until;
	/* This is MONO_NEVER while probes pass. */
	struct mono troubled_since;
	struct mono failed_at;		/* When the last failed probe ended. */
	struct mono moved_at;
	/* The server that we left at moved_at. */
	char left_id[PROBE_ID_MAX];
};

static int64_t
get_age_ns(struct mono time)
{
	return mono_now().ns - time.ns;
}

static bool
has_trouble_outlasted_election(const struct failover *failover)
{
	return get_age_ns(failover->troubled_since) >
	    LONG_STEPS * failover->plan.wait_ns;
}

/*
 * Has a call been stalled for long enough to try another server?  If moving
 * does not help the call, the time between two moves doubles.
 */
static bool
has_stalled_call(const struct failover *failover)
{
	struct mono since = { failover->q->calls.stalled_since_ns };

	if (since.ns == 0 || get_age_ns(since) < STALL_NS ||
	    get_age_ns(failover->failed_at) < STALL_NS)
		return false;
	return get_age_ns(failover->moved_at) >=
	    MAX(STALL_NS, get_age_ns(since) / 2);
}

/* A server that misses pings is left to libnats: the link may only be busy. */
static bool
is_our_server_in_trouble(struct failover *failover)
{
	enum probe_result result = probe_current_server(&failover->ours);

	if (result == PROBE_PASSED) {
		server_list_forget_departed(&failover->servers);
		return has_stalled_call(failover);
	}
	failover->failed_at = mono_now();
	return result == PROBE_FAILED;
}

/*
 * Copies of our deliveries may still wait in the routes to the server that we
 * have just left, and would reach us there.  So it is the last choice.
 */
static bool
is_failover_candidate(const struct failover *failover,
    const struct probe *other)
{
	char our_id[PROBE_ID_MAX], other_id[PROBE_ID_MAX];

	probe_get_server_id(&failover->ours, our_id);
	probe_get_server_id(other, other_id);
	/* We have reached our own server again. */
	if (strcmp(other_id, our_id) == 0)
		return false;
	return strcmp(other_id, failover->left_id) != 0 ||
	    get_age_ns(failover->moved_at) > ROUTE_NS ||
	    has_trouble_outlasted_election(failover);
}

/*
 * Connect other to a server that passes a probe, or return false.  The leader
 * must have had contact with a majority since our trouble began; otherwise it
 * may just have been cut off.
 */
static bool
find_healthy_server(struct failover *failover, struct probe *other)
{
	for (size_t i = 0; i < failover->servers.cnt && !failover->plan.quit;
	    i++) {
		struct libnats_target target =
		    server_list_pick_next(&failover->servers);
		int64_t contact_ns;

		*other = (struct probe){ .plan = &failover->plan };
		if (connection_dial_spare(failover->q->connection, target,
		    &other->handle) == -1)
			continue;
		contact_ns =
		    MIN(PROBE_CONTACT_NS, get_age_ns(failover->troubled_since));
		if (is_failover_candidate(failover, other) &&
		    probe_other_server(other, contact_ns) == PROBE_PASSED)
			return true;
		nats.natsConnection_Destroy(other->handle);
	}
	return false;
}

static void
switch_to_server(struct failover *failover, const struct probe *other)
{
	probe_get_server_id(&failover->ours, failover->left_id);
	connection_replace_handle(failover->q->connection, other->handle);
	failover->ours = *other;
	failover->moved_at = mono_now();
	failover->troubled_since = MONO_NEVER;
}

static void
postpone_next_probe(struct failover *failover)
{
	failover->rest_until = mono_after(REST_STEPS * failover->plan.wait_ns);
}

static void
probe_and_fail_over(void *arg)
{
	struct failover *failover = arg;
	struct probe other;

	server_list_add_discovered(&failover->servers, failover->ours.handle);
	/* A lone address may be a load balancer in front of the cluster. */
	if (failover->servers.cnt < 2 && !failover->q->is_clustered)
		return;
	if (!mono_passed(failover->rest_until))
		return;
	failover->troubled_since =
	    pick_earlier(failover->troubled_since, mono_now());
	if (!is_our_server_in_trouble(failover)) {
		failover->troubled_since = MONO_NEVER;
		postpone_next_probe(failover);
	} else if (!find_healthy_server(failover, &other)) {
		if (has_trouble_outlasted_election(failover))
			postpone_next_probe(failover);
	} else if (is_our_server_in_trouble(failover) &&
	    !failover->q->forbids_failover) {
		switch_to_server(failover, &other);
	} else {
		nats.natsConnection_Destroy(other.handle);
	}
}

int
failover_start(struct jet *q, const char *servers)
{
	struct failover *failover = malloc(sizeof(*failover));
	int64_t step_ns = MIN(q->timeout_ns / 10, STEP_MAX_NS);

	if (failover == NULL)
		return -1;
	step_ns = MAX(step_ns, STEP_MIN_NS);
	*failover = (struct failover){
		.q = q,
		.ticker = { .tick = probe_and_fail_over, .arg = failover,
		    .every_ns = step_ns / 2 },
		.plan = { .q = q, .wait_ns = step_ns },
		.ours = { .plan = &failover->plan,
		    .handle = connection_get_handle(q->connection) },
		.troubled_since = MONO_NEVER,
	};
	if (server_list_init(&failover->servers, servers) == 0) {
		server_list_add_discovered(&failover->servers,
		    failover->ours.handle);
		if (jet_ticker_start(&failover->ticker) == 0) {
			q->failover = failover;
			return 0;
		}
	}
	server_list_release(&failover->servers);
	free(failover);
	return fail_with_errno(ENOMEM);
}

bool
failover_intercept_answer(struct jet *q, struct received *received)
{
	return probe_intercept_answer(q, received);
}

void
failover_stop(struct jet *q)
{
	struct failover *failover = q->failover;

	if (failover == NULL)
		return;
	failover->plan.quit = true;
	/* The thread may be stuck in the library. */
	sockets_begin_call(connection_get_sockets(q->connection));
	jet_ticker_stop(&failover->ticker);
	sockets_end_call(connection_get_sockets(q->connection));
	server_list_release(&failover->servers);
	free(failover);
	q->failover = NULL;
}

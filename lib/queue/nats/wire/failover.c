/* failover: see failover.h. */

#include "failover.h"

#include <sys/param.h>

#include <string.h>

#include "health_probe.h"
#include "server_list.h"
#include "socket_watchdog.h"
#include "thread.h"
#include "lib/base/num.h"

/* A step is the time of a probe: a tenth of DSQUEUE_TIMEOUT, within these. */
#define STEP_MIN_NS	(NUM_NS_PER_S / 4)
#define STEP_MAX_NS	NUM_NS_PER_S
#define REST_STEPS	2	/* the pause after a probe that has passed */
#define LONG_STEPS	15	/* From here on, trouble is no mere election. */

/* A leader is replaced within nine seconds. */
#define STALL_NS	(10 * NUM_NS_PER_S)
/* By default, servers close a silent route within this time. */
#define ROUTE_NS	(120 * NUM_NS_PER_S)

struct scout {
	struct jet *q;
	struct jet_ticker ticker;
	struct probe_plan plan;
	struct roster roster;
	struct probe ours;
	struct mono rest_until;
	struct mono troubled_since;	/* MONO_NEVER while all is well */
	struct mono failed_at;		/* the end of the last failed probe */
	struct mono moved_at;
	char left_id[PROBE_ID_MAX];	/* the server that we left then */
};

static int64_t
age_ns(struct mono time)
{
	return mono_now().ns - time.ns;
}

static bool
is_trouble_long(const struct scout *scout)
{
	return age_ns(scout->troubled_since) > LONG_STEPS * scout->plan.wait_ns;
}

/* If moving does not help a call, the time between two moves doubles. */
static bool
has_stalled_call(const struct scout *scout)
{
	struct mono since = { scout->q->calls.stalled_since_ns };

	if (since.ns == 0 || age_ns(since) < STALL_NS ||
	    age_ns(scout->failed_at) < STALL_NS)
		return false;
	return age_ns(scout->moved_at) >= MAX(STALL_NS, age_ns(since) / 2);
}

/* A server that misses pings is left to libnats: the link may only be busy. */
static bool
is_ours_in_trouble(struct scout *scout)
{
	enum probe_result result = probe_line(&scout->ours);

	if (result == PROBE_PASSED) {
		roster_forget_departed(&scout->roster);
		return has_stalled_call(scout);
	}
	scout->failed_at = mono_now();
	return result == PROBE_FAILED;
}

/*
 * Copies of our deliveries may still wait in the routes to the server that we
 * have just left, and would reach us there.  So it is the last choice.
 */
static bool
is_worth_probing(const struct scout *scout, const struct probe *other)
{
	char our_id[PROBE_ID_MAX], other_id[PROBE_ID_MAX];

	probe_server_id(&scout->ours, our_id);
	probe_server_id(other, other_id);
	if (strcmp(other_id, our_id) == 0)	/* It has several addresses. */
		return false;
	return strcmp(other_id, scout->left_id) != 0 ||
	    age_ns(scout->moved_at) > ROUTE_NS || is_trouble_long(scout);
}

/* A leader that was just cut off has heard nobody since our trouble began. */
static bool
find_healthy_server(struct scout *scout, struct probe *other)
{
	for (size_t i = 0; i < scout->roster.cnt && !scout->plan.quit; i++) {
		struct libnats_target target = roster_next(&scout->roster);
		int64_t contact_ns;

		*other = (struct probe){ .plan = &scout->plan };
		if (line_dial(scout->q->line, target, &other->nc) == -1)
			continue;
		contact_ns = MIN(PROBE_CONTACT_NS,
		    age_ns(scout->troubled_since));
		if (is_worth_probing(scout, other) &&
		    probe_spare(other, contact_ns) == PROBE_PASSED)
			return true;
		nats.natsConnection_Destroy(other->nc);
	}
	return false;
}

static void
move_line(struct scout *scout, const struct probe *other)
{
	probe_server_id(&scout->ours, scout->left_id);
	line_replace(scout->q->line, other->nc);
	scout->ours = *other;
	scout->moved_at = mono_now();
	scout->troubled_since = MONO_NEVER;
}

static void
rest(struct scout *scout)
{
	scout->rest_until = mono_after(REST_STEPS * scout->plan.wait_ns);
}

static void
check_server(void *arg)
{
	struct scout *scout = arg;
	struct probe other;

	roster_learn(&scout->roster, scout->ours.nc);
	/* A lone address may be a load balancer in front of the cluster. */
	if (scout->roster.cnt < 2 && !scout->q->is_clustered)
		return;
	if (!mono_passed(scout->rest_until))
		return;
	scout->troubled_since = sooner(scout->troubled_since, mono_now());
	if (!is_ours_in_trouble(scout)) {
		scout->troubled_since = MONO_NEVER;
		rest(scout);
	} else if (!find_healthy_server(scout, &other)) {
		if (is_trouble_long(scout))
			rest(scout);
	} else if (is_ours_in_trouble(scout) && !scout->q->must_stay) {
		move_line(scout, &other);
	} else {
		nats.natsConnection_Destroy(other.nc);
	}
}

int
scout_start(struct jet *q, const char *servers)
{
	struct scout *scout = malloc(sizeof(*scout));
	int64_t step_ns = MIN(q->silence_ns / 10, STEP_MAX_NS);

	if (scout == NULL)
		return -1;
	step_ns = MAX(step_ns, STEP_MIN_NS);
	*scout = (struct scout){
		.q = q,
		.ticker = { .tick = check_server, .arg = scout,
		    .every_ns = step_ns / 2 },
		.plan = { .q = q, .wait_ns = step_ns },
		.ours = { .plan = &scout->plan,
		    .nc = line_connection(q->line) },
		.troubled_since = MONO_NEVER,
	};
	if (roster_init(&scout->roster, servers) == 0) {
		roster_learn(&scout->roster, scout->ours.nc);
		if (jet_ticker_start(&scout->ticker) == 0) {
			q->scout = scout;
			return 0;
		}
	}
	roster_release(&scout->roster);
	free(scout);
	return fail_with(ENOMEM);
}

bool
scout_note_answer(struct jet *q, struct line_msg *m)
{
	return probe_note_answer(q, m);
}

void
scout_stop(struct jet *q)
{
	struct scout *scout = q->scout;

	if (scout == NULL)
		return;
	scout->plan.quit = true;
	/* The thread may be stuck in the library. */
	sockets_enter(line_sockets(q->line));
	jet_ticker_stop(&scout->ticker);
	sockets_leave(line_sockets(q->line));
	roster_release(&scout->roster);
	free(scout);
	q->scout = NULL;
}

/*
 * cluster_clock: what time it is in the cluster, and whether this process has
 * stood still.
 */

#include "serve.h"

#define HUNG_NS		INT64_C(500000000)	/* later than the loop wanted */
#define WAKING_NS	INT64_C(1000000000)	/* and for so long after that */

int64_t
node_clock(const struct node *n)
{
	return n->clock_base + (boot_now_ns() - n->boot_base) / 1000000;
}

bool
node_hung(const struct node *n)
{
	int64_t now = boot_now_ns();

	return now - n->wake_ns > HUNG_NS ||
	    (n->hung_ns != 0 && now - n->hung_ns < WAKING_NS);
}

/*
 * The next sweep or libraft's next tick ends the wait.  uv_backend_timeout() is
 * no help: after any change of a watcher it says 0, and the loop waits all the
 * same.
 */
void
node_waits(struct node *n)
{
	int64_t now = boot_now_ns();
	int64_t ms = (int64_t)uv_timer_get_due_in(&n->sweep_timer);

	if (ms > n->o.heartbeat_ms)
		ms = n->o.heartbeat_ms;
	if (n->wake_ns != 0 && now - n->wake_ns > HUNG_NS) {
		n->hung_ns = now;
		n->hearing_ms = mono_now().ns / 1000000;
	}
	n->wake_ns = now + ms * 1000000;
	/* A new connection is accepted in one turn, and read in the next. */
	n->polled_ms = n->polling_ms;
	n->polling_ms = mono_now().ns / 1000000;
}

/*
 * While this node leads, its own clock is the one that counts.  One that hung
 * may apply what the next leader wrote before it notes that it does not lead
 * any more.
 */
void
node_clock_set(struct node *n)
{
	struct fsm_info info;

	if (consensus_is_serving(n->consensus))
		return;
	fsm_get_info(n->fsm, &info);
	n->clock_base = info.clock_ms;
	n->boot_base = boot_now_ns();
}

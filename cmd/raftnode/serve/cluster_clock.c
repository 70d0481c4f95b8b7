/*
 * cluster_clock: estimate the cluster's time, and detect stalls of this
 * process.
 */

#include "serve.h"

/* The process was stalled if its loop wakes this much too late. */
#define STALL_NS	INT64_C(500000000)
/* It still counts as stalled for this long afterwards. */
#define WAKING_NS	INT64_C(1000000000)

int64_t
node_read_clock(const struct node *node)
{
	return node->clock_base + (boot_now_ns() - node->boot_base) / 1000000;
}

bool
node_was_stalled(const struct node *node)
{
	int64_t now = boot_now_ns();

	return now - node->wake_ns > STALL_NS ||
	    (node->stalled_ns != 0 && now - node->stalled_ns < WAKING_NS);
}

/*
 * The periodic timer or libraft's next tick ends the wait.
 * uv_backend_timeout() cannot predict that: it returns 0 after any change of a
 * watcher.
 */
void
node_update_stall_detection(struct node *node)
{
	int64_t now = boot_now_ns();
	int64_t ms = (int64_t)uv_timer_get_due_in(&node->sweep_timer);

	if (ms > node->options.heartbeat_ms)
		ms = node->options.heartbeat_ms;
	if (node->wake_ns != 0 && now - node->wake_ns > STALL_NS) {
		node->stalled_ns = now;
		node->listening_since_ms = mono_now().ns / 1000000;
	}
	node->wake_ns = now + ms * 1000000;
	/* A new connection is accepted in one turn, and read in the next. */
	node->polled_ms = node->polling_ms;
	node->polling_ms = mono_now().ns / 1000000;
}

/*
 * A serving leader defines the cluster clock.  Any other node follows the log,
 * including a stalled leader that has just been deposed.
 */
void
node_set_clock_from_log(struct node *node)
{
	struct fsm_info info;

	if (consensus_is_serving(node->consensus))
		return;
	fsm_get_info(node->fsm, &info);
	node->clock_base = info.clock_ms;
	node->boot_base = boot_now_ns();
}

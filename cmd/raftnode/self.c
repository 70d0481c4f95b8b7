/*
 * self: what a node knows of itself, for all other files: who leads, what time
 * it is in the cluster, and how the process ends.
 */

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/log.h"
#include "raftnode.h"

#define HUNG_NS		INT64_C(500000000)	/* later than the loop wanted */
#define WAKING_NS	INT64_C(1000000000)	/* and for so long after that */

void
node_die(int status, const char *why)
{
	log_error("stopped why=\"%s\"", why);
	_exit(status);
}

bool
node_is_leader(const struct node *n)
{
	return n->raft.state == RAFT_LEADER;
}

/* libraft goes ahead while it still takes back old entries and stores new ones. */
uint64_t
node_commit(const struct node *n)
{
	uint64_t commit = raft_commit_index(&n->raft);

	return commit < n->raft.last_stored ? commit : n->raft.last_stored;
}

uint64_t
node_applied(struct node *n)
{
	uint64_t applied = raft_last_applied(&n->raft);

	return applied > n->state_applied ? applied : n->state_applied;
}

bool
node_hears(const struct node *n, uint64_t id, int64_t within_ms)
{
	int64_t ms = node_silence_ms(n, id);

	return id == n->o.id || (ms != -1 && ms < within_ms);
}

int64_t
node_silence_ms(const struct node *n, uint64_t id)
{
	size_t i;

	for (i = 0; i < CLUSTER_NODES_MAX; i++)
		if (n->peers[i].id == id && n->peers[i].heard_ns != 0)
			return (mono_now().ns - n->peers[i].heard_ns) /
			    1000000;
	return -1;
}

/*
 * A voter that hears no leader becomes a candidate within this time.  Others
 * stay followers for ever, and so does a learner that has been removed.
 */
uint64_t
node_leader(const struct node *n)
{
	uint64_t id = n->raft.state == RAFT_LEADER ? n->o.id :
	    n->raft.state == RAFT_FOLLOWER ?
	    n->raft.follower_state.current_leader.id : 0;

	return id != 0 && node_hears(n, id, 2 * n->o.election_ms) ? id : 0;
}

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
 * The next sweep or libraft's next tick ends the wait.  uv_backend_timeout() is no
 * help: after any change of a watcher it says 0, and the loop waits all the same.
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
 * While this node leads, its own clock is the one that counts.  One that hung may
 * apply what the next leader wrote before it notes that it does not lead any more.
 */
void
node_clock_set(struct node *n)
{
	struct fsm_info info;

	if (n->serving && node_is_leader(n) &&
	    raft_current_term(&n->raft) == n->serving_term)
		return;
	fsm_info(n->fsm, &info);
	n->clock_base = info.clock_ms;
	n->boot_base = boot_now_ns();
}

/* At the next event; also how a full log of big entries is kept short. */
void
node_snapshot_now(struct node *n)
{
	raft_set_snapshot_threshold(&n->raft, 1);
}

void
node_address(uint64_t id, const char *address, char out[CLUSTER_ADDRESS_MAX])
{
	if (address[0] != '\0')
		(void)strlcpy(out, address, CLUSTER_ADDRESS_MAX);
	else
		(void)snprintf(out, CLUSTER_ADDRESS_MAX, "n%" PRIu64, id);
}

unsigned int
node_voters(const struct raft_configuration *conf)
{
	unsigned int i, n = 0;

	for (i = 0; i < conf->n; i++)
		n += conf->servers[i].role == RAFT_VOTER;
	return n;
}

/*
 * chaos: faults at random, one at a time, each carried out as a line of
 * words.  They are kinds of their own, so that mending them lifts no other.
 */

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "verb.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define CHAOS_MIN_NS	(500 * NUM_NS_PER_MS)
#define CHAOS_MAX_NS	(2 * NUM_NS_PER_S)
#define CHAOS_DEFAULT	(NETCTL_CHAOS_PARTITION | NETCTL_CHAOS_CUT | \
			    NETCTL_CHAOS_ONEWAY | NETCTL_CHAOS_DELAY | \
			    NETCTL_CHAOS_RATE | NETCTL_CHAOS_RESET)
#define CHAOS_OF_NODES	(NETCTL_CHAOS_PAUSE | NETCTL_CHAOS_KILLS)

static int64_t
smaller(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static struct rand_key
chaos_key(const struct net *n, const char *what)
{
	struct rand_key key = rand_from_seed(n->seed);

	key = rand_mix_text(key, "chaos");
	key = rand_mix_number(key, n->ctl->chaos_step);
	return rand_mix_text(key, what);
}

static unsigned int
chaos_kind(const struct net *n)
{
	unsigned int kinds[16] = { NETCTL_CHAOS_CUT }, cnt = 0;

	for (unsigned int bit = 1; bit <= n->ctl->chaos.faults; bit <<= 1)
		if (n->ctl->chaos.faults & bit)
			kinds[cnt++] = bit;
	return kinds[rand_draw_below(chaos_key(n, "kind"),
	    cnt > 0 ? cnt : 1)];
}

static void
obey_for_node(struct net *n, const char *verb, const struct node *node)
{
	char line[2 * NETCTL_NAME_MAX];

	(void)snprintf(line, sizeof(line), "%s %s", verb, node->name);
	(void)n->ctl->run_line(n, line, "chaos", 0);
}

/* Has the user set the node up for these faults of chaos? */
static bool
is_prepared(const struct node *node, unsigned int faults)
{
	if ((faults & NETCTL_CHAOS_POWERCUT) && !node->has_disk)
		return false;
	return !(faults & NETCTL_CHAOS_KILLS) || node->servers_cnt > 0;
}

static void
break_node(struct net *n, struct node *node)
{
	struct chaos *chaos = &n->ctl->chaos;

	/* The repair must not end a pause or a kill of the user's. */
	if (!is_prepared(node, chaos->fault) ||
	    n->traffic->count_processes(n, node) == 0 ||
	    n->traffic->is_paused(n, node)) {
		log_note(n, "chaos", "%s: left as it is", node->name);
		chaos->fault = 0;
		return;
	}
	if (chaos->fault == NETCTL_CHAOS_PAUSE) {
		obey_for_node(n, "pause", node);
		/* The process may be another user's. */
		node->chaos_paused = n->traffic->is_paused(n, node);
		if (node->chaos_paused)
			chaos->idle = false;
		return;
	}
	if (chaos->fault == NETCTL_CHAOS_KILL)
		obey_for_node(n, "kill", node);
	else
		obey_for_node(n, "powercut", node);
	node->chaos_killed = true;
	chaos->idle = false;
	fault_hit_node(n, FAULT_CHAOS, 1);
}

static void
break_links(struct net *n, const struct node *first)
{
	struct control *ctl = n->ctl;
	size_t m = n->nodes_cnt - 1;
	size_t distance = rand_draw_below(chaos_key(n, "b"), m - 1);
	const char *a = first->name;
	const char *b = n->nodes[(first->index + distance) % m + 1]->name;
	char line[128];

	switch (ctl->chaos.fault) {
	case NETCTL_CHAOS_PARTITION:
		(void)snprintf(line, sizeof(line), "partition %s chaos",
		    rand_draw_below(chaos_key(n, "shape"), 3) == 0 && m > 2 ?
		    "bridge" : rand_draw_below(chaos_key(n, "shape"), 3) == 1 ?
		    "one" : "majority");
		break;
	case NETCTL_CHAOS_ONEWAY:
		(void)snprintf(line, sizeof(line), "oneway %s %s chaos", a, b);
		break;
	case NETCTL_CHAOS_DELAY:
		(void)snprintf(line, sizeof(line), "delay %s %s %" PRIu64
		    "ms jitter 5ms chaos", a, b,
		    5 + rand_draw_below(chaos_key(n, "ms"), 196));
		break;
	case NETCTL_CHAOS_RATE:
		(void)snprintf(line, sizeof(line), "rate %s %s %" PRIu64
		    "kbps chaos", a, b,
		    8 + rand_draw_below(chaos_key(n, "kb"), 505));
		break;
	case NETCTL_CHAOS_RESET:
		(void)snprintf(line, sizeof(line), "reset %s %s chaos", a, b);
		break;
	default:
		(void)snprintf(line, sizeof(line), "cut %s %s chaos", a, b);
		break;
	}
	(void)ctl->run_line(n, line, "chaos", 0);
	ctl->chaos.idle = false;
}

static void
chaos_break(struct net *n)
{
	struct chaos *chaos = &n->ctl->chaos;
	size_t drawn = rand_draw_below(chaos_key(n, "a"), n->nodes_cnt - 1);

	chaos->victim = n->nodes[drawn + 1];
	chaos->fault = chaos_kind(n);
	if (chaos->fault & CHAOS_OF_NODES)
		break_node(n, chaos->victim);
	else
		break_links(n, chaos->victim);
}

void
chaos_revive(struct net *n, const struct node *node)
{
	if (node->chaos_killed)
		obey_for_node(n, "restart", node);
}

/* End the last fault, unless the user has taken over its node meanwhile. */
static void
chaos_mend(struct net *n)
{
	const struct chaos *chaos = &n->ctl->chaos;

	if (chaos->fault == 0 || chaos->fault == NETCTL_CHAOS_RESET)
		return;
	if (chaos->fault & NETCTL_CHAOS_KILLS)
		chaos_revive(n, chaos->victim);
	else if (chaos->fault != NETCTL_CHAOS_PAUSE)
		(void)n->ctl->run_line(n, "heal chaos", "chaos", 0);
	else if (chaos->victim->chaos_paused)
		obey_for_node(n, "resume", chaos->victim);
}

/* Some servers exit when they lose their peers, and expect a restart. */
static void
restart_crashed(struct net *n)
{
	for (size_t i = 1; i < n->nodes_cnt; i++)
		if (n->nodes[i]->crashed)
			obey_for_node(n, "restart", n->nodes[i]);
}

const char *
chaos_explain_failure(const struct chaos *chaos)
{
	if (chaos->faults & NETCTL_CHAOS_KILLS)
		return "chaos has broken nothing: it found no running server";
	return "chaos has broken nothing: it found no process that it may "
	    "pause (node n1 pid P)";
}

static void
report_failure(struct net *n)
{
	const struct chaos *chaos = &n->ctl->chaos;
	const char *why = chaos_explain_failure(chaos);

	if (chaos->line_no > 0) {
		net_fail_scenario(n, EX_UNAVAILABLE, chaos->line_no, why);
		return;
	}
	log_note(n, "failed", "failed: %s", why);
	net_warn_background(n, "chaos", why);
}

static void
chaos_fire(struct net *n, void *arg)
{
	struct control *ctl = n->ctl;
	int64_t min = ctl->chaos.min_ns, max = ctl->chaos.max_ns;
	int64_t at;

	(void)arg;
	if (ctl->chaos.timer.at_ns >= ctl->chaos.end_ns) {
		chaos_stop(n, "chaos ended");
		ctl->chaos.failed = ctl->chaos.idle;
		if (ctl->chaos.failed)
			report_failure(n);
		return;
	}
	ctl->chaos_step++;
	if (ctl->chaos.faulty)
		chaos_mend(n);
	else
		chaos_break(n);
	ctl->chaos.faulty = !ctl->chaos.faulty;
	at = ctl->chaos.timer.at_ns + min + (int64_t)(rand_draw_unit(
	    chaos_key(n, "time")) * (double)(max - min));
	timer_arm(&n->loop, &ctl->chaos.timer, smaller(at, ctl->chaos.end_ns));
}

static void
chaos_start(struct net *n, const struct netctl *c, struct answer *a)
{
	struct control *ctl = n->ctl;
	int64_t min = c->time2_ns, max = c->within_ns;
	char time[24], least[24];

	max = max > 0 ? max : CHAOS_MAX_NS;
	if (min == 0)
		min = smaller(max, c->time_ns > CHAOS_MIN_NS ? CHAOS_MIN_NS :
		    c->time_ns / 2);
	min = min > NUM_NS_PER_MS ? min : NUM_NS_PER_MS;
	if (c->time_ns <= min) {
		answer_fail(a, EX_USAGE, "chaos: %s is too short to break "
		    "something after %s",
		    num_format_duration(c->time_ns, time, sizeof(time)),
		    num_format_duration(min, least, sizeof(least)));
		return;
	}
	chaos_stop(n, NULL);
	/* A fault that liveness has kept must not be evidence for this one. */
	if (n->fault_ever[FAULT_CHAOS])
		(void)ctl->run_line(n, "heal chaos", "chaos", 0);
	fault_begin_without_links(n);
	n->fault_ever[FAULT_CHAOS] = true;
	n->fault_effects[FAULT_CHAOS] = 0;
	ctl->chaos.faults = c->faults != 0 ? c->faults : CHAOS_DEFAULT;
	ctl->chaos.faults &= ~n->traffic->chaos_left_out;
	ctl->chaos.min_ns = min;
	ctl->chaos.max_ns = max > min ? max : min;
	ctl->chaos.running = ctl->chaos.idle = true;
	ctl->chaos.faulty = false;
	ctl->chaos.line_no = a->line_no;
	ctl->chaos.end_ns = n->loop.now_ns + c->time_ns;
	ctl->chaos.timer.fire = chaos_fire;
	log_note(n, "chaos", "%s seed %" PRIu64, c->rest, n->seed);
	/* Healthy first. */
	timer_arm(&n->loop, &ctl->chaos.timer, n->loop.now_ns + min);
}

void
chaos_stop(struct net *n, const char *why)
{
	struct control *ctl = n->ctl;
	bool was = ctl->chaos.running;

	timer_disarm(&n->loop, &ctl->chaos.timer);
	ctl->chaos.running = ctl->chaos.failed = false;
	if (was && ctl->chaos.faulty)
		chaos_mend(n);
	ctl->chaos.faulty = false;
	if (was && (ctl->chaos.faults & NETCTL_CHAOS_KILLS))
		restart_crashed(n);
	if (was)
		log_note(n, "chaos", "%s", why != NULL ? why : "chaos stopped");
}

void
chaos_abandon(struct net *n)
{
	n->ctl->chaos.running = false;
	timer_disarm(&n->loop, &n->ctl->chaos.timer);
}

/* Fail the answer if the net cannot have the faults of the line. */
static bool
check_nodes(const struct net *n, const struct netctl *c, struct answer *a)
{
	bool kills = c->faults & NETCTL_CHAOS_KILLS;

	if (n->nodes_cnt < 3 && (!kills || (c->faults & ~CHAOS_OF_NODES))) {
		answer_fail(a, EX_USAGE,
		    "chaos: the net has fewer than two nodes");
		return false;
	}
	for (size_t i = 1; i < n->nodes_cnt; i++)
		if (is_prepared(n->nodes[i], c->faults))
			return true;
	if (c->faults & NETCTL_CHAOS_POWERCUT)
		answer_fail(a, EX_CONFIG, "chaos: powercut needs a node that "
		    "was set up with partsim disk and partsim start");
	else
		answer_fail(a, EX_UNAVAILABLE, "chaos: kill needs a server "
		    "that it can restart; use: partsim start NODE COMMAND");
	return false;
}

void
verb_chaos(struct net *n, const struct netctl *c, struct answer *a)
{
	size_t processes = 0;

	if (c->what == NETCTL_ENDED)
		chaos_stop(n, "chaos stop");
	else if (check_nodes(n, c, a))
		chaos_start(n, c, a);
	answer_result(a, "seed=%" PRIu64, n->seed);
	if (!(c->faults & NETCTL_CHAOS_PAUSE))
		return;
	/* None is no error yet: they may be registered in time. */
	for (size_t i = 1; i < n->nodes_cnt; i++)
		processes += n->traffic->count_processes(n, n->nodes[i]);
	answer_result(a, "processes=%zu", processes);
}

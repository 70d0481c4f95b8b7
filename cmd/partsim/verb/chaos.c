/*
 * chaos: inject and repair random faults, one at a time, by running verbs.
 *
 * Chaos has its own kinds of faults, so a repair never lifts a fault that the
 * user has set.
 */

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "verb.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define CHAOS_MIN_NS	(500 * NUM_NS_PER_MS)
#define CHAOS_MAX_NS	(2 * NUM_NS_PER_S)
#define DELAY_MIN_MS	5
#define DELAY_CHOICES	196	/* The longest delay is 200ms. */
#define RATE_MIN_KBPS	8
#define RATE_CHOICES	505	/* The highest rate is 512kbps. */
#define CHAOS_DEFAULT	(NETCTL_CHAOS_PARTITION | NETCTL_CHAOS_CUT | \
			    NETCTL_CHAOS_ONEWAY | NETCTL_CHAOS_DELAY | \
			    NETCTL_CHAOS_RATE | NETCTL_CHAOS_RESET)
#define CHAOS_OF_NODES	(NETCTL_CHAOS_PAUSE | NETCTL_CHAOS_KILLS)

static int64_t
min_time(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static struct rand_key
step_rand_key(const struct net *net, const char *purpose)
{
	struct rand_key key = rand_from_seed(net->seed);

	key = rand_mix_text(key, "chaos");
	key = rand_mix_number(key, net->ctl->chaos_step);
	return rand_mix_text(key, purpose);
}

static unsigned int
draw_fault_kind(const struct net *net)
{
	unsigned int kinds[16] = { NETCTL_CHAOS_CUT }, cnt = 0;

	for (unsigned int bit = 1; bit <= net->ctl->chaos.faults; bit <<= 1)
		if (net->ctl->chaos.faults & bit)
			kinds[cnt++] = bit;
	return kinds[rand_draw_below(step_rand_key(net, "kind"),
	    cnt > 0 ? cnt : 1)];
}

static void
run_verb_on_node(struct net *net, const char *verb, const struct node *node)
{
	char line[2 * NETCTL_NAME_MAX];

	(void)snprintf(line, sizeof(line), "%s %s", verb, node->name);
	(void)net->ctl->run_line(net, line, "chaos", 0);
}

/* Has the user set the node up for these faults of chaos? */
static bool
node_supports_faults(const struct node *node, unsigned int faults)
{
	if ((faults & NETCTL_CHAOS_POWERCUT) && !node->has_disk)
		return false;
	return !(faults & NETCTL_CHAOS_KILLS) || node->servers_cnt > 0;
}

static void
pause_or_kill_node(struct net *net, struct node *node)
{
	struct chaos *chaos = &net->ctl->chaos;

	/* The repair must not end a pause or a kill of the user's. */
	if (!node_supports_faults(node, chaos->fault) ||
	    net->traffic->count_processes(net, node) == 0 ||
	    net->traffic->is_paused(net, node)) {
		log_note(net, "chaos", "%s: left as it is", node->name);
		chaos->fault = 0;
		return;
	}
	if (chaos->fault == NETCTL_CHAOS_PAUSE) {
		run_verb_on_node(net, "pause", node);
		/* The pause fails if the process belongs to another user. */
		node->chaos_paused = net->traffic->is_paused(net, node);
		if (node->chaos_paused)
			chaos->idle = false;
		return;
	}
	if (chaos->fault == NETCTL_CHAOS_KILL)
		run_verb_on_node(net, "kill", node);
	else
		run_verb_on_node(net, "powercut", node);
	node->chaos_killed = true;
	chaos->idle = false;
	fault_count_node_effects(net, FAULT_CHAOS, 1);
}

static const char *
draw_partition_shape(const struct net *net)
{
	uint64_t drawn = rand_draw_below(step_rand_key(net, "shape"), 3);

	/* A bridge needs three nodes. */
	if (drawn == 0 && net->nodes_cnt - 1 >= 3)
		return "bridge";
	return drawn == 1 ? "one" : "majority";
}

static void
inject_link_fault(struct net *net, const struct node *first)
{
	struct control *ctl = net->ctl;
	size_t known_cnt = net->nodes_cnt - 1;
	size_t distance = rand_draw_below(step_rand_key(net, "b"),
	    known_cnt - 1);
	const char *a = first->name;
	const char *b =
	    net->nodes[(first->index + distance) % known_cnt + 1]->name;
	char line[128];

	switch (ctl->chaos.fault) {
	case NETCTL_CHAOS_PARTITION:
		(void)snprintf(line, sizeof(line), "partition %s chaos",
		    draw_partition_shape(net));
		break;
	case NETCTL_CHAOS_ONEWAY:
		(void)snprintf(line, sizeof(line), "oneway %s %s chaos", a, b);
		break;
	case NETCTL_CHAOS_DELAY:
		(void)snprintf(line, sizeof(line), "delay %s %s %" PRIu64
		    "ms jitter 5ms chaos", a, b, DELAY_MIN_MS +
		    rand_draw_below(step_rand_key(net, "ms"), DELAY_CHOICES));
		break;
	case NETCTL_CHAOS_RATE:
		(void)snprintf(line, sizeof(line),
		    "rate %s %s %" PRIu64 "kbps chaos", a, b, RATE_MIN_KBPS +
		    rand_draw_below(step_rand_key(net, "kb"), RATE_CHOICES));
		break;
	case NETCTL_CHAOS_RESET:
		(void)snprintf(line, sizeof(line), "reset %s %s chaos", a, b);
		break;
	default:
		(void)snprintf(line, sizeof(line), "cut %s %s chaos", a, b);
		break;
	}
	(void)ctl->run_line(net, line, "chaos", 0);
	ctl->chaos.idle = false;
}

static void
inject_fault(struct net *net)
{
	struct chaos *chaos = &net->ctl->chaos;
	size_t drawn = rand_draw_below(step_rand_key(net, "a"),
	    net->nodes_cnt - 1);

	chaos->victim = net->nodes[drawn + 1];
	chaos->fault = draw_fault_kind(net);
	if (chaos->fault & CHAOS_OF_NODES)
		pause_or_kill_node(net, chaos->victim);
	else
		inject_link_fault(net, chaos->victim);
}

void
chaos_restart_if_killed(struct net *net, const struct node *node)
{
	if (node->chaos_killed)
		run_verb_on_node(net, "restart", node);
}

/* End the last fault, unless the user has taken over its node meanwhile. */
static void
repair_fault(struct net *net)
{
	const struct chaos *chaos = &net->ctl->chaos;

	if (chaos->fault == 0 || chaos->fault == NETCTL_CHAOS_RESET)
		return;
	if (chaos->fault & NETCTL_CHAOS_KILLS)
		chaos_restart_if_killed(net, chaos->victim);
	else if (chaos->fault != NETCTL_CHAOS_PAUSE)
		(void)net->ctl->run_line(net, "heal chaos", "chaos", 0);
	else if (chaos->victim->chaos_paused)
		run_verb_on_node(net, "resume", chaos->victim);
}

/* Some servers exit when they lose their peers, and expect a restart. */
static void
restart_crashed(struct net *net)
{
	for (size_t i = 1; i < net->nodes_cnt; i++)
		if (net->nodes[i]->crashed)
			run_verb_on_node(net, "restart", net->nodes[i]);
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
report_nothing_injected(struct net *net)
{
	const struct chaos *chaos = &net->ctl->chaos;
	const char *why = chaos_explain_failure(chaos);

	if (chaos->line_no > 0) {
		net_fail_scenario(net, EX_UNAVAILABLE, chaos->line_no, why);
		return;
	}
	log_note(net, "failed", "failed: %s", why);
	net_warn_background_failure(net, "chaos", why);
}

static void
on_chaos_timer(struct net *net, void *arg)
{
	struct control *ctl = net->ctl;
	int64_t min = ctl->chaos.min_ns, max = ctl->chaos.max_ns;
	int64_t at;

	(void)arg;
	if (ctl->chaos.timer.at_ns >= ctl->chaos.end_ns) {
		chaos_stop(net, "chaos ended");
		ctl->chaos.failed = ctl->chaos.idle;
		if (ctl->chaos.failed)
			report_nothing_injected(net);
		return;
	}
	ctl->chaos_step++;
	if (ctl->chaos.faulty)
		repair_fault(net);
	else
		inject_fault(net);
	ctl->chaos.faulty = !ctl->chaos.faulty;
	at = ctl->chaos.timer.at_ns + min +
	    (int64_t)(rand_draw_unit(step_rand_key(net, "time")) *
	    (double)(max - min));
	timer_arm(&net->loop, &ctl->chaos.timer,
	    min_time(at, ctl->chaos.end_ns));
}

static void
start_chaos(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	struct control *ctl = net->ctl;
	int64_t min = command->time2_ns, max = command->within_ns;
	char time[24], least[24];

	max = max > 0 ? max : CHAOS_MAX_NS;
	if (min == 0)
		min = min_time(max, command->time_ns > CHAOS_MIN_NS ?
		    CHAOS_MIN_NS : command->time_ns / 2);
	min = min > NUM_NS_PER_MS ? min : NUM_NS_PER_MS;
	if (command->time_ns <= min) {
		answer_fail(answer, EX_USAGE, "chaos: %s is too short to break "
		    "something after %s",
		    num_format_duration(command->time_ns, time, sizeof(time)),
		    num_format_duration(min, least, sizeof(least)));
		return;
	}
	chaos_stop(net, NULL);
	/*
	 * "liveness" may have left a fault of an earlier chaos.  Its effects
	 * must not count for this run.
	 */
	if (net->fault_ever[FAULT_CHAOS])
		(void)ctl->run_line(net, "heal chaos", "chaos", 0);
	fault_expire_old_effects(net);
	net->fault_ever[FAULT_CHAOS] = true;
	net->fault_effects[FAULT_CHAOS] = 0;
	ctl->chaos.faults = command->faults != 0 ? command->faults :
	    CHAOS_DEFAULT;
	ctl->chaos.faults &= ~net->traffic->chaos_left_out;
	ctl->chaos.min_ns = min;
	ctl->chaos.max_ns = max > min ? max : min;
	ctl->chaos.running = ctl->chaos.idle = true;
	ctl->chaos.faulty = false;
	ctl->chaos.line_no = answer->line_no;
	ctl->chaos.end_ns = net->loop.now_ns + command->time_ns;
	ctl->chaos.timer.fire = on_chaos_timer;
	log_note(net, "chaos", "%s seed %" PRIu64, command->rest, net->seed);
	/* Chaos begins with a healthy interval. */
	timer_arm(&net->loop, &ctl->chaos.timer, net->loop.now_ns + min);
}

void
chaos_stop(struct net *net, const char *why)
{
	struct control *ctl = net->ctl;
	bool was_running = ctl->chaos.running;

	timer_disarm(&net->loop, &ctl->chaos.timer);
	ctl->chaos.running = ctl->chaos.failed = false;
	if (was_running && ctl->chaos.faulty)
		repair_fault(net);
	ctl->chaos.faulty = false;
	if (was_running && (ctl->chaos.faults & NETCTL_CHAOS_KILLS))
		restart_crashed(net);
	if (was_running)
		log_note(net, "chaos", "%s", why != NULL ? why :
		    "chaos stopped");
}

void
chaos_stop_without_repair(struct net *net)
{
	net->ctl->chaos.running = false;
	timer_disarm(&net->loop, &net->ctl->chaos.timer);
}

/* Fail the answer if the net lacks the nodes that the requested faults need. */
static bool
require_suitable_nodes(const struct net *net, const struct netctl *command,
    struct answer *answer)
{
	bool kills = command->faults & NETCTL_CHAOS_KILLS;

	if (net->nodes_cnt < 3 &&
	    (!kills || (command->faults & ~CHAOS_OF_NODES))) {
		answer_fail(answer, EX_USAGE,
		    "chaos: the net has fewer than two nodes");
		return false;
	}
	for (size_t i = 1; i < net->nodes_cnt; i++)
		if (node_supports_faults(net->nodes[i], command->faults))
			return true;
	if (command->faults & NETCTL_CHAOS_POWERCUT)
		answer_fail(answer, EX_CONFIG,
		    "chaos: powercut needs a node that "
		    "was set up with partsim disk and partsim start");
	else
		answer_fail(answer, EX_UNAVAILABLE,
		    "chaos: kill needs a server "
		    "that it can restart; use: partsim start NODE COMMAND");
	return false;
}

void
verb_chaos(struct net *net, const struct netctl *command, struct answer *answer)
{
	size_t processes = 0;

	if (command->what == NETCTL_ENDED)
		chaos_stop(net, "chaos stop");
	else if (require_suitable_nodes(net, command, answer))
		start_chaos(net, command, answer);
	answer_result(answer, "seed=%" PRIu64, net->seed);
	if (!(command->faults & NETCTL_CHAOS_PAUSE))
		return;
	/* Having no processes is not an error: they can still be registered. */
	for (size_t i = 1; i < net->nodes_cnt; i++)
		processes += net->traffic->count_processes(net, net->nodes[i]);
	answer_result(answer, "processes=%zu", processes);
}

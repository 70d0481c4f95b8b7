/* run: run the experiment on replicas of our own, behind their own partsim. */

#include <sys/param.h>

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "cap-demo.h"
#include "experiment.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define RATE		200.0
#define LOAD_NS		(12 * NUM_NS_PER_S)
#define GRACE_NS	(2 * NUM_NS_PER_S)
#define SLOW_WRITE_MS	300	/* The longest delay of --no-write-back. */

static void
set_defaults(struct options *o)
{
	if (o->rate == 0)
		o->rate = o->no_write_back ? 2 * RATE : RATE;
	if (o->wait_ns == -1)
		o->wait_ns = LOAD_NS;
	if (o->wait_ns < 400 * NUM_NS_PER_MS)
		errx(EX_USAGE, "-W must be at least 400ms");
	if (o->shape == NULL)
		o->shape = "majority";
	if (o->no_write_back && o->replicas < 5)
		o->replicas = 5;	/* three are too few to disagree */
	if (o->replicas < 2)
		errx(EX_USAGE, "-n: a partition needs two replicas");
	if (o->skew_node > o->replicas)
		errx(EX_USAGE, "--skew: there is no n%u", o->skew_node);
	/* A lesson about clocks needs replicas that believe them. */
	if (o->skew_node != 0 && !o->has_max_skew)
		o->max_skew_ms += llabs(o->skew_ms);
}

/*
 * Replicas of the majority come back empty, and the partition moves: they are
 * a majority now with those that had been cut off, and none of them knows what
 * was acknowledged meanwhile.
 */
static void
forget(struct run *r)
{
	char names[DVV_NODES_MAX * 4] = "", name[8];
	unsigned int others = 0, id;

	for (id = 1; id <= r->seen.net.cnt; id++)
		others += r->seen.net.side[id] != MAJORITY;
	for (id = 1; id <= r->seen.net.cnt; id++) {
		if (r->seen.net.side[id] == MAJORITY) {
			if (others >= abd_majority(r->seen.net.cnt))
				continue;
			net_kill_node(&r->net, id);
			net_forget_data(&r->net, id);
			net_start_node(&r->net, r->o, id);
			net_wait_node(&r->net, id);
			r->seen.erased = true;
			others++;
		}
		(void)snprintf(name, sizeof(name), "%sn%u",
		    names[0] != '\0' ? "," : "", id);
		(void)strlcat(names, name, sizeof(names));
	}
	if (!r->seen.erased)		/* one group of all would be no partition */
		return;
	net_set_fault(&r->net, "partition %s mode drop", names);
	r->seen.moved_ns = run_now(r);
	/* If these fail, the first partition is not the reason. */
	for (size_t i = 0; i < r->seen.recs_cnt; i++)
		if (!r->seen.recs[i].done && r->seen.recs[i].phase == DURING &&
		    r->seen.net.side[r->seen.recs[i].node] == MAJORITY)
			r->seen.recs[i].phase = MOVED;
	load_until(r, r->seen.moved_ns + (r->seen.end_ns - r->seen.heal_ns) / 2,
	    MOVED);
}

static void
end_partition(struct run *r)
{
	if (r->o->amnesia)
		forget(r);
	clients_before_heal(r, r->seen.erased ? MOVED : DURING);
}

static void
set_delays(struct run *r)
{
	const struct options *o = r->o;
	int64_t round_trip_ns = 2 * o->delay_ns;

	if (o->delay_ns > 0)
		net_set_fault(&r->net, "delay all all %jdus",
		    (intmax_t)(o->delay_ns / NUM_NS_PER_US));
	/*
	 * Reads must meet half a write for this one to show: what n1 stores is
	 * at n2 long before it reaches the rest, who are a majority without.
	 */
	if (o->no_write_back) {
		net_set_fault(&r->net, "delay n1 n3,n4,n5 %dms oneway",
		    SLOW_WRITE_MS);
		net_set_fault(&r->net, "delay n2 n3,n4,n5 20ms oneway");
		round_trip_ns = MAX(round_trip_ns,
		    SLOW_WRITE_MS * NUM_NS_PER_MS + o->delay_ns);
	}
	/*
	 * If the partition comes before the first message arrives, the run has
	 * no healthy phase to protect, and its verdict asks for a longer one.
	 */
	if (r->seen.cut_ns >= o->delay_ns)
		clients_wait_settled(r, round_trip_ns);
}

int
run_main(struct options *o, char *operands[])
{
	static struct run r;
	char *cut;

	(void)operands;
	set_defaults(o);
	/* What was forgotten must not come back out of the net. */
	if (asprintf(&cut, "%s%s", o->shape, o->amnesia &&
	    strstr(o->shape, "mode") == NULL ? " mode drop" : "") == -1)
		err(EX_OSERR, NULL);
	experiment_begin(&r, o);
	clients_keys(&r);
	net_start(&r.net, o);
	clients_wait_seen(&r);
	set_delays(&r);
	clients_begin(&r);
	experiment_run(&r, cut, end_partition);
	free(cut);
	load_drain(&r, o->timeout_ns + GRACE_NS);
	clients_converge(&r);
	(void)load_every(&r, FINAL, false, o->timeout_ns + GRACE_NS);
	clients_end(&r);
	net_look_changes(&r.net);
	return experiment_end(&r);
}

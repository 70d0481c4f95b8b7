/*
 * experiment: run a load, cut the network in the middle of it, heal it, and
 * report what that cost.  The steps are the same for our own replicas (run.c)
 * and for a store that is not ours (probe.c).
 */

#include <sys/param.h>

#include <err.h>
#include <stdio.h>

#include "lib/exits.h"
#include "run.h"

#define EXTRA_QUARTERS	4	/* of the duration, for nodes to recover */

void
experiment_begin(struct run *r, const struct options *o)
{
	report_check(o);
	net_signals();
	r->o = o;
	r->random = o->seed;
	r->cut_ns = o->wait_ns / 4;
	r->heal_ns = o->wait_ns / 4 * 3;
	r->end_ns = o->wait_ns;
	r->healed_ns = r->converged_ns = -1;
}

/* A phase ended now: those behind it last as long as they should, however
 * late they begin. */
static void
shift(struct run *r, enum phase ended)
{
	int64_t late = run_now(r) - (ended == BEFORE ? r->cut_ns : r->heal_ns);

	if (ended == BEFORE)
		r->cut_ns += late;
	r->heal_ns += late;
	r->end_ns += late;
}

static bool
any_down(struct run *r)
{
	struct available a;

	judge_late(r);
	for (unsigned int l = 0; l < LEVELS; l++) {
		judge_available(r, &a, l);
		if (a.down != 0)
			return true;
	}
	return false;
}

void
experiment_run(struct run *r, const char *cut, void (*last)(struct run *r))
{
	load_until(r, r->cut_ns, BEFORE);
	net_cut(&r->net, cut);
	shift(r, BEFORE);
	load_until(r, r->heal_ns, DURING);
	net_look(&r->net, false);
	if (last != NULL)
		last(r);
	net_heal(&r->net);
	shift(r, DURING);
	r->healed_ns = run_now(r);
	load_until(r, r->end_ns, AFTER);
	/* Under load: without it, a store that is overloaded recovers, too. */
	for (int i = 0; i < EXTRA_QUARTERS && any_down(r); i++) {
		r->end_ns = MAX(r->end_ns, load_listening_since(r)) +
		    r->o->wait_ns / 4;
		load_until(r, r->end_ns, AFTER);
	}
	load_rest(r, r->end_ns, AFTER);
}

int
experiment_end(struct run *r, int (*conclude)(const struct run *r,
    const struct results *res))
{
	static struct results res;

	/* Only now are all answers in that waited for healing. */
	if (r->healed_ns != -1) {
		judge_late(r);
		show_progress(r, r->end_ns);
	}
	show_progress_end();
	/* If the net has ended, the store is not to blame for what followed. */
	net_tell(&r->net, NULL, "status");
	judge(r, &res);
	res.status = res.unwritten != EX_OK ? res.unwritten : conclude(r, &res);
	if (r->o->json)
		show_json(r, &res);
	else if (!r->o->quiet)
		show_text(r, &res);
	if (r->o->report != NULL)
		report_write(r, &res);
	if (signal_caught != 0)		/* the status would be untrue */
		net_die(&r->net);
	if (r->o->json)
		show_json_end(r, &res);
	net_stop(&r->net);
	load_end(r);
	buf_release(&res.judged[REGWIRE_STRONG].text);
	buf_release(&res.judged[REGWIRE_EVENTUAL].text);
	buf_release(&res.plain.text);
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return res.status;
}

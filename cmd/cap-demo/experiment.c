/*
 * experiment: run a load, cut the network in the middle of it, heal it, and
 * report what that cost.  The steps are the same for our own replicas (run.c)
 * and for a store that is not ours (probe.c).
 */

#include "experiment.h"

#include <sys/param.h>

#include <err.h>
#include <stdio.h>
#include <stdlib.h>

#include "lincheck.h"
#include "cmd/cap-demo/base/signals.h"
#include "cmd/cap-demo/record/history.h"
#include "cmd/cap-demo/show/show.h"
#include "lib/base/exits.h"

#define EXTRA_QUARTERS	4	/* of the duration, for nodes to recover */

void
experiment_begin(struct run *r, const struct options *o)
{
	report_check(o);
	net_signals();
	load_init(r, o);
	r->seen.cut_ns = o->wait_ns / 4;
	r->seen.heal_ns = o->wait_ns / 4 * 3;
	r->seen.end_ns = o->wait_ns;
}

/* A phase ended now: those behind it last as long as they should, however
 * late they begin. */
static void
shift(struct run *r, enum phase ended)
{
	int64_t late = run_now(r) -
	    (ended == BEFORE ? r->seen.cut_ns : r->seen.heal_ns);

	if (ended == BEFORE)
		r->seen.cut_ns += late;
	r->seen.heal_ns += late;
	r->seen.end_ns += late;
}

static bool
any_down(struct run *r)
{
	struct available a;

	judge_late(&r->seen);
	for (unsigned int l = 0; l < LEVELS; l++) {
		judge_available(&r->seen, &a, l);
		if (a.down != 0)
			return true;
	}
	return false;
}

void
experiment_run(struct run *r, const char *cut, void (*last)(struct run *r))
{
	load_until(r, r->seen.cut_ns, BEFORE);
	net_cut(&r->net, cut);
	shift(r, BEFORE);
	load_until(r, r->seen.heal_ns, DURING);
	net_look(&r->net, false);
	if (last != NULL)
		last(r);
	net_heal(&r->net);
	shift(r, DURING);
	r->seen.healed_ns = run_now(r);
	load_until(r, r->seen.end_ns, AFTER);
	/* Under load: without it, a store that is overloaded recovers, too. */
	for (int i = 0; i < EXTRA_QUARTERS && any_down(r); i++) {
		r->seen.end_ns = MAX(r->seen.end_ns, load_listening_since(r)) +
		    r->o->wait_ns / 4;
		load_until(r, r->seen.end_ns, AFTER);
	}
	load_rest(r, r->seen.end_ns, AFTER);
}

/* All files are written, so that none of an earlier run stays. */
static int
keep_histories(const struct run *r)
{
	int worst = EX_OK, status;

	if (r->o->prints_history)
		return history_to_stdout(&r->seen);
	for (int i = 0; r->o->history != NULL && i <= OF_ALL; i++)
		if ((status = history_keep(&r->seen, (enum history)i)) != EX_OK)
			worst = status;
	return worst;
}

int
experiment_end(struct run *r)
{
	static struct results res;
	int kept;

	/* Only now are all answers in that waited for healing. */
	if (r->seen.healed_ns != -1) {
		judge_late(&r->seen);
		timeline_draw(r, r->seen.end_ns);
	}
	/* If the net has ended, the store is not to blame for what followed. */
	(void)net_tell(&r->net, "status");
	kept = keep_histories(r);
	lincheck_ask(&r->seen, &res);
	judge(&r->seen, &res);
	if (kept != EX_OK)
		res.status = kept;
	if (r->o->json)
		show_json(&r->seen, &res);
	else if (!r->o->quiet)
		show_text(&r->seen, &res);
	if (r->o->report != NULL)
		report_write(&r->seen, &res);
	signals_check();		/* the status would be untrue */
	if (r->o->json)
		show_json_end(&r->seen, &res);
	net_stop(&r->net);
	recording_release(&r->seen);
	free(res.judged[REGWIRE_STRONG].proof);
	free(res.judged[REGWIRE_EVENTUAL].proof);
	free(res.plain.proof);
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return res.status;
}

/*
 * pacelc: measure, without a partition, how much latency each level pays for a
 * delay between the replicas, and how often its reads are stale.
 */

#include <sys/param.h>

#include <err.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "cap-demo.h"
#include "cmd/cap-demo/load/load.h"
#include "cmd/cap-demo/record/history.h"
#include "cmd/cap-demo/show/show.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/progress.h"

#define RATE		100.0
#define EACH_NS		(3 * NUM_NS_PER_S)

static void
set_defaults(struct options *o)
{
	static const int64_t delays_ms[] = { 0, 5, 10, 20, 50 };

	if (o->rate == 0)
		o->rate = RATE;
	if (o->wait_ns == -1)
		o->wait_ns = EACH_NS;
	if (o->wait_ns < 200 * NUM_NS_PER_MS)
		errx(EX_USAGE, "-W must be at least 200ms");
	if (o->replicas < 3)
		errx(EX_USAGE, "-n: this experiment needs at least 3 replicas");
	o->shape = "none";
	o->level = LEVEL_MIX;
	if (o->delays_cnt == 0)
		for (size_t i = 0; i < 5; i++)
			o->delays_ns[o->delays_cnt++] = delays_ms[i] *
			    NUM_NS_PER_MS;
}

static void
sweep_all(struct run *r, struct sweep *s)
{
	const struct options *o = r->o;
	int64_t previous_ns = 0;
	char buf[24];

	clients_begin(r);
	for (size_t d = 0; d < o->delays_cnt; d++) {
		(void)num_format_duration(o->delays_ns[d], buf, sizeof(buf));
		progress_show("cap-demo: measuring with delay %s, %zu of %zu",
		    buf, d + 1, o->delays_cnt);
		net_set_fault(&r->net, "delay all all %jdus",
		    (intmax_t)(o->delays_ns[d] / NUM_NS_PER_US));
		clients_wait_settled(r, 2 * MAX(previous_ns, o->delays_ns[d]));
		previous_ns = o->delays_ns[d];
		s->first[d] = r->seen.recs_cnt;
		s->from_ns[d] = r->next_due = run_now(r);
		load_until(r, s->from_ns[d] + o->wait_ns, BEFORE);
		load_rest(r, s->from_ns[d] + o->wait_ns, BEFORE);
		load_drain(r, o->timeout_ns + NUM_NS_PER_S);
		s->first[d + 1] = r->seen.recs_cnt;
	}
	progress_erase();
}

static void __attribute__((format(printf, 2, 3)))
doubt(struct sweep *s, const char *format, ...)
{
	char *text = s->doubts[s->doubts_cnt++];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof(*s->doubts), format, ap);
	va_end(ap);
	warnx("%s", text);
}

/* Warn of all that makes the figures less true than they look. */
static void
find_doubts(const struct run *r, struct sweep *s)
{
	size_t unanswered = 0;

	for (size_t i = 0; i < r->seen.recs_cnt; i++)
		unanswered += !rec_answered(&r->seen.recs[i]);
	if (unanswered > 0)
		doubt(s, "%zu of %zu operations were not answered and count in "
		    "no figure; try a longer --timeout or a lower rate (-r)",
		    unanswered, r->seen.recs_cnt);
	if (r->seen.skipped > 0)
		doubt(s, "%zu operations were left out, so the load was lower; "
		    "try a lower rate (-r)", r->seen.skipped);
	if (r->seen.net.changed[0] != '\0')
		doubt(s, "another user of the net changed its faults (\"%s\"), "
		    "so the figures need not belong to these delays",
		    r->seen.net.changed);
}

int
pacelc_main(struct options *o, char *operands[])
{
	static struct run r;
	static struct sweep s;
	unsigned int failed = 0;
	int status = EX_OK;

	(void)operands;
	set_defaults(o);
	report_check(o);
	net_signals();
	load_init(&r, o);
	clients_keys(&r);
	net_start(&r.net, o);
	clients_wait_seen(&r);
	sweep_all(&r, &s);
	clients_converge(&r);
	if (!r.seen.equal_digests)
		errx(EX_UNAVAILABLE, "the replicas did not converge after the "
		    "load ended; -v shows why");
	net_look_changes(&r.net);
	find_doubts(&r, &s);
	failed += r.seen.net.changed[0] != '\0';
	sweep_judge(&r.seen, &s);
	/* A level that has no line has not been measured. */
	for (int row = 0; row < ROWS; row++)
		failed += isnan(s.fits[row].b) && row != READ_TWICE;
	if (o->prints_history)
		status = history_to_stdout(&r.seen);
	if (o->json)
		pacelc_json(o, &s);
	else if (!o->quiet)
		pacelc_text(o, &s);
	if (o->history != NULL)
		status = history_keep(&r.seen, OF_ALL);
	if (o->report != NULL)
		pacelc_report(o, &s, &status);
	net_stop(&r.net);
	clients_end(&r);
	recording_release(&r.seen);
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return status == EX_OK && failed > 0 ? EX_NOVERDICT : status;
}

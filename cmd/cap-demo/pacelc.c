/*
 * pacelc: measure, without a partition, how much latency each level pays for a
 * delay between the replicas, and how often its reads are stale.
 *
 * latency = a + b x delay is fitted by least squares; b is the number of
 * one-way delays that an operation waits for.  The fit uses the tenth
 * percentile, because a busy machine disturbs the fastest operations least.
 */

#include <err.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/num.h"
#include "pacelc.h"

#define RATE		100.0
#define EACH_NS		(3 * NUM_NS_PER_S)

static int
row_of(const struct rec *c)
{
	if (c->level == REGWIRE_EVENTUAL)
		return c->put ? WRITE_EVENTUAL : READ_EVENTUAL;
	return c->put ? WRITE_STRONG : c->rounds > 1 ? READ_TWICE : READ_STRONG;
}

/* --- one delay ----------------------------------------------------------- */

static void
medians(const struct run *r, struct sweep *s, size_t d)
{
	size_t cnt = s->first[d + 1] - s->first[d], n;
	int64_t *took = calloc(cnt + 1, sizeof(*took));

	if (took == NULL)
		err(EX_OSERR, NULL);
	for (int row = 0; row < ROWS; row++) {
		n = 0;
		for (size_t i = s->first[d]; i < s->first[d + 1]; i++) {
			const struct rec *c = &r->recs[i];

			if (judge_answered(c) && !c->suspended &&
			    row_of(c) == row)
				took[n++] = c->end - c->due;
		}
		judge_sort(took, n);
		s->points[d][row].noise = n < 5 ? 0 : fit_noise(took, n);
		s->points[d][row].p10 = n < 5 ? -1 :
		    judge_percentile(took, n, 10);
		s->points[d][row].p50 = n < 5 ? -1 :
		    judge_percentile(took, n, 50);
	}
	free(took);
}

/*
 * PBS: the youngest acknowledged write of the key before the read began, when
 * no other was under way since; did the read, so much later, return it?
 * puts: the writes of the key, by their start.
 */
static void
pbs(const struct run *r, struct sweep *s, size_t d, const struct rec *read,
    const uint32_t *puts, size_t cnt)
{
	const struct rec *w;
	int64_t since;
	size_t lo = 0;
	int step = 0;

	while (lo < cnt) {		/* those that began before it ended */
		size_t mid = lo + (cnt - lo) / 2;

		if (r->recs[puts[mid]].start <= read->end)
			lo = mid + 1;
		else
			cnt = mid;
	}
	if (lo == 0)
		return;
	w = &r->recs[puts[lo - 1]];
	if (!judge_answered(w) || w->end > read->start)
		return;
	since = read->start - w->end;
	while (step < PBS_STEPS && since > pacelc_steps[step] * NUM_NS_PER_MS)
		step++;
	if (step == PBS_STEPS)
		return;
	s->asked[d][step]++;
	s->fresh[d][step] += read->value == (uint32_t)(w - r->recs) + 1;
}

/* Reads of one key at one delay; they and the writes are by their start. */
static void
one_key(const struct run *r, struct sweep *s, size_t d, size_t key,
    const int64_t *age, uint32_t *puts)
{
	size_t cnt = 0;

	for (size_t i = s->first[d]; i < s->first[d + 1]; i++)
		if (r->recs[i].put && r->recs[i].key == key)
			puts[cnt++] = (uint32_t)i;
	for (size_t i = s->first[d]; i < s->first[d + 1]; i++) {
		const struct rec *c = &r->recs[i];

		if (c->key != key || !judge_is_read(r, c))
			continue;
		s->reads[d][c->level]++;
		s->stale[d][c->level] += age[i] > 0;
		if (c->level == REGWIRE_EVENTUAL)
			pbs(r, s, d, c, puts, cnt);
	}
}

static void
staleness(const struct run *r, struct sweep *s, size_t cnt)
{
	int64_t *age = calloc(r->recs_cnt + 1, sizeof(*age));
	unsigned int *behind = calloc(r->recs_cnt + 1, sizeof(*behind));
	uint32_t *puts = calloc(r->recs_cnt + 1, sizeof(*puts));

	if (age == NULL || behind == NULL || puts == NULL)
		err(EX_OSERR, NULL);
	judge_stale(r, age, behind);
	for (size_t d = 0; d < cnt; d++)
		for (size_t k = 0; k < r->keys_cnt; k++)
			if (r->keys[k].class < MIXED_KEYS)
				one_key(r, s, d, k, age, puts);
	free(puts);
	free(age);
	free(behind);
}

static void
fit_row(const struct options *o, struct sweep *s, int row)
{
	struct fit_point p[DELAYS_MAX] = { 0 };
	size_t cnt = 0;

	for (size_t d = 0; d < o->delays_cnt; d++)
		if (s->points[d][row].p10 >= 0)
			p[cnt++] = (struct fit_point){
			    (double)o->delays_ns[d] / 1e9,
			    (double)s->points[d][row].p10 / 1e9,
			    s->points[d][row].noise };
	s->fits[row] = fit_line(p, cnt);
}

/* --- the sweep ----------------------------------------------------------- */

static void
set_defaults(struct options *o)
{
	static const int64_t delays_ms[] = { 0, 5, 10, 20, 50 };

	if (o->rate == 0)
		o->rate = RATE;
	if (o->wait_ns == -1)
		o->wait_ns = EACH_NS;
	if (o->wait_ns < 200 * NUM_NS_PER_MS)
		errx(EX_USAGE, "-W: at least 200ms");
	if (o->replicas < 3)
		errx(EX_USAGE, "-n: at least 3 replicas");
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
	char buf[24];

	clients_begin(r);
	for (size_t d = 0; d < o->delays_cnt; d++) {
		if (isatty(STDERR_FILENO) && !o->quiet)
			warnx("delay %s", num_format_duration(o->delays_ns[d],
			    buf, sizeof(buf)));
		net_set_fault(&r->net, "delay all all %jdus",
		    (intmax_t)(o->delays_ns[d] / NUM_NS_PER_US));
		s->first[d] = r->recs_cnt;
		s->from_ns[d] = r->next_due = run_now(r);
		load_until(r, s->from_ns[d] + o->wait_ns, BEFORE);
		load_rest(r, s->from_ns[d] + o->wait_ns, BEFORE);
		load_drain(r, o->timeout_ns + NUM_NS_PER_S);
		s->first[d + 1] = r->recs_cnt;
	}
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

	for (size_t i = 0; i < r->recs_cnt; i++)
		unanswered += !judge_answered(&r->recs[i]);
	if (unanswered > 0)
		doubt(s, "%zu of %zu operations were not answered and count in "
		    "no figure; try a longer --timeout or a lower rate (-r)",
		    unanswered, r->recs_cnt);
	if (r->skipped > 0)
		doubt(s, "%zu operations were left out, so the load was lower; "
		    "try a lower rate (-r)", r->skipped);
	if (r->net.changed[0] != '\0')
		doubt(s, "another user of the net changed its faults (\"%s\"), "
		    "so the figures need not belong to these delays",
		    r->net.changed);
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
	r.o = o;
	r.random = o->seed;
	r.healed_ns = r.converged_ns = -1;
	clients_keys(&r);
	net_start(&r.net, o);
	clients_wait_seen(&r);
	sweep_all(&r, &s);
	clients_converge(&r);
	if (!r.equal_digests)
		errx(EX_UNAVAILABLE, "the replicas did not become equal after "
		    "the load; -v shows why");
	net_look_changes(&r.net);
	find_doubts(&r, &s);
	failed += r.net.changed[0] != '\0';
	for (size_t d = 0; d < o->delays_cnt; d++)
		medians(&r, &s, d);
	staleness(&r, &s, o->delays_cnt);
	for (int row = 0; row < ROWS; row++) {
		fit_row(o, &s, row);
		/* A level that has no line has not been measured. */
		failed += isnan(s.fits[row].b) && row != READ_TWICE;
	}
	if (o->json) {
		pacelc_json(o, &s);
	} else if (!o->quiet) {
		pacelc_answer(stdout, o, &s, "", "\n");
		printf("\ncap-demo: %u replicas, no partition, %g operations/s, "
		    "seed %ju\n\n", o->replicas, o->rate, (uintmax_t)o->seed);
		pacelc_tables(stdout, o, &s);
	}
	if (o->history != NULL)
		status = history_keep(&r, OF_ALL);
	if (o->report != NULL)
		pacelc_report(o, &s, &status);
	net_stop(&r.net);
	clients_end();
	load_end(&r);
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return status == EX_OK && failed > 0 ? EX_NOVERDICT : status;
}

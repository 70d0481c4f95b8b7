/*
 * sweep: see sweep.h.
 *
 * latency = a + b x delay is fitted by least squares; b is the number of
 * one-way delays that an operation waits for.  The fit uses the tenth
 * percentile, because a busy machine disturbs the fastest operations least.
 */

#include "sweep.h"

#include <err.h>
#include <stdlib.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"

const int64_t sweep_steps[PBS_STEPS] = { 1, 2, 5, 10, 20, 50, 100 };

static int
row_of(const struct rec *c)
{
	if (c->level == REGWIRE_EVENTUAL)
		return c->put ? WRITE_EVENTUAL : READ_EVENTUAL;
	return c->put ? WRITE_STRONG : c->rounds > 1 ? READ_TWICE : READ_STRONG;
}

/* --- one delay ----------------------------------------------------------- */

static void
medians(const struct recording *r, struct sweep *s, size_t d)
{
	size_t cnt = s->first[d + 1] - s->first[d], n;
	int64_t *took = calloc(cnt + 1, sizeof(*took));

	if (took == NULL)
		err(EX_OSERR, NULL);
	for (int row = 0; row < ROWS; row++) {
		n = 0;
		for (size_t i = s->first[d]; i < s->first[d + 1]; i++) {
			const struct rec *c = &r->recs[i];

			if (rec_answered(c) && !c->suspended &&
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
pbs(const struct recording *r, struct sweep *s, size_t d,
    const struct rec *read, const uint32_t *puts, size_t cnt)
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
	if (!rec_answered(w) || w->end > read->start)
		return;
	since = read->start - w->end;
	while (step < PBS_STEPS && since > sweep_steps[step] * NUM_NS_PER_MS)
		step++;
	if (step == PBS_STEPS)
		return;
	s->asked[d][step]++;
	s->fresh[d][step] += read->value == (uint32_t)(w - r->recs) + 1;
}

/* Reads of one key at one delay; they and the writes are by their start. */
static void
one_key(const struct recording *r, struct sweep *s, size_t d, size_t key,
    const int64_t *age, uint32_t *puts)
{
	size_t cnt = 0;

	for (size_t i = s->first[d]; i < s->first[d + 1]; i++)
		if (r->recs[i].put && r->recs[i].key == key)
			puts[cnt++] = (uint32_t)i;
	for (size_t i = s->first[d]; i < s->first[d + 1]; i++) {
		const struct rec *c = &r->recs[i];

		if (c->key != key || !rec_is_read(r, c))
			continue;
		s->reads[d][c->level]++;
		s->stale[d][c->level] += age[i] > 0;
		if (c->level == REGWIRE_EVENTUAL)
			pbs(r, s, d, c, puts, cnt);
	}
}

static void
staleness(const struct recording *r, struct sweep *s, size_t cnt)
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

void
sweep_judge(const struct recording *r, struct sweep *s)
{
	for (size_t d = 0; d < r->o->delays_cnt; d++)
		medians(r, s, d);
	staleness(r, s, r->o->delays_cnt);
	for (int row = 0; row < ROWS; row++)
		fit_row(r->o, s, row);
}

/* judge: count what the records of a run show. */

#include "judge.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/exits.h"

/* --- times --------------------------------------------------------------- */

int64_t
judge_percentile(const int64_t *v, size_t cnt, unsigned int percent)
{
	if (cnt == 0)
		return -1;
	/* The nearest rank: of fewer than 100, p99 is the slowest. */
	return v[percent == 0 ? 0 : (cnt * percent + 99) / 100 - 1];
}

/* --- availability -------------------------------------------------------- */

static void
fill_cell(const struct recording *r, struct cell *cell, enum phase phase,
    enum side side, enum regwire_level level, const int64_t *age,
    const unsigned int *behind)
{
	int64_t *took = calloc(r->recs_cnt + 1, sizeof(*took));
	int64_t *refusal = calloc(r->recs_cnt + 1, sizeof(*took));

	if (took == NULL || refusal == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];

		if (c->phase != phase || c->level != level ||
		    r->net.side[c->node] != side)
			continue;
		cell->tried++;
		if (rec_answered(c)) {
			took[cell->ok++] = c->end - c->due;
			cell->late += c->late;
			cell->reads += rec_is_read(r, c);
			cell->stale += age[i] > 0;
			if (age[i] > cell->stale_max_ns)
				cell->stale_max_ns = age[i];
			if (behind[i] > cell->stale_max_k)
				cell->stale_max_k = behind[i];
		} else if (c->done && c->outcome == ABD_REFUSED) {
			refusal[cell->refused++] = c->end - c->due;
			cell->timed_out += c->reason == REGWIRE_TIMEOUT;
		} else {
			cell->unknown++;
		}
	}
	judge_sort(took, cell->ok);
	judge_sort(refusal, cell->refused);
	cell->p50 = judge_percentile(took, cell->ok, 50);
	cell->p99 = judge_percentile(took, cell->ok, 99);
	cell->refuse50 = judge_percentile(refusal, cell->refused, 50);
	/* While the partition lasted, nobody knew their outcome. */
	cell->ok -= cell->late;
	cell->unknown += cell->late;
	free(took);
	free(refusal);
}

static void
fill_cells(const struct recording *r, struct results *res)
{
	int64_t *age = calloc(r->recs_cnt + 1, sizeof(*age));
	unsigned int *behind = calloc(r->recs_cnt + 1, sizeof(*behind));

	if (age == NULL || behind == NULL)
		err(EX_OSERR, NULL);
	judge_stale(r, age, behind);
	for (enum phase p = BEFORE; p < FINAL; p++)
		for (enum side s = MAJORITY; s < SIDES; s++)
			for (unsigned int l = 0; l < LEVELS; l++)
				fill_cell(r, &res->cells[p][s][l], p, s,
				    (enum regwire_level)l, age, behind);
	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];

		if (c->siblings > res->siblings_max)
			res->siblings_max = c->siblings;
		res->mixed_up[c->level] += rec_mixed_up(r, c) || c->torn;
		if (c->phase == FINAL && rec_is_read(r, c))
			res->ended_stale[c->key] = c->value != 0 && age[i] > 0;
	}
	free(age);
	free(behind);
}

/* --- the fate of writes -------------------------------------------------- */

/* final: was the key read at the end? */
static void
acked_fate(struct fate *f, const struct rec *w, bool final, bool overlapped,
    bool overtaken, bool undone)
{
	/* A strong write of the same time that came out newer overwrote it. */
	overlapped &= w->level == REGWIRE_STRONG;
	f->acked++;
	if (w->current)
		f->current++;
	else if (w->replaced || overlapped)
		f->replaced++;
	else if (!final)
		f->unmeasured++;
	else if (w->read)
		f->lost_read++;
	else
		f->lost_unread++;
	if (w->current || w->replaced || overlapped || !final)
		return;
	f->undone += w->level == REGWIRE_STRONG && undone;
	f->overtaken += overtaken;
}

static void
fill_fates(struct recording *r, struct results *res)
{
	bool *early = calloc(4 * r->recs_cnt + 1, sizeof(*early));
	bool *overlapped, *overtaken, *undone, final[KEYS_MAX] = { false };

	if (early == NULL)
		err(EX_OSERR, NULL);
	overlapped = early + r->recs_cnt;
	overtaken = overlapped + r->recs_cnt;
	undone = overtaken + r->recs_cnt;
	judge_losers(r, overlapped, overtaken);
	judge_undone(r, undone);
	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];

		if (!rec_is_read(r, c))
			continue;
		final[c->key] |= c->phase == FINAL;
		if (c->value == 0)
			continue;
		r->recs[c->value - 1].read = true;
		if (r->healed_ns == -1 || c->start < r->healed_ns)
			early[c->value - 1] = true;
	}
	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *w = &r->recs[i];
		struct fate *f = &res->fates[rec_is_register(r, w) ?
		    r->keys[w->key].class : STRONG_KEYS][w->level];

		if (!w->put || !rec_is_register(r, w))
			continue;
		if (rec_answered(w)) {
			acked_fate(f, w, final[w->key], overlapped[i],
			    overtaken[i], undone[i]);
		} else if (w->done && w->outcome == ABD_REFUSED) {
			f->refused++;
			f->unexpected += w->read || w->current;
		} else {
			f->unknown++;
			f->appeared += w->read || w->current;
			f->revived += (w->read || w->current) && !early[i] &&
			    w->start < r->healed_ns;
		}
	}
	free(early);
}

/* Mark the records that added the elements of this list; the greatest. */
static unsigned int
read_list(const struct recording *r, const char *list, bool *there)
{
	unsigned long v, most = 0;
	char *end;

	for (; *list != '\0'; list = end + (*end == ',')) {
		v = strtoul(list, &end, 10);
		if (end == list)
			break;
		if (v > 0 && v <= r->recs_cnt)
			there[v - 1] = true;
		most = v > most ? v : most;
	}
	return (unsigned int)most;
}

/* What sets and counters hold in the end, against what was acknowledged. */
static void
fill_rmw(const struct recording *r, struct results *res)
{
	bool *there = calloc(r->recs_cnt + 1, sizeof(*there));

	if (there == NULL)
		err(EX_OSERR, NULL);
	for (size_t k = 0; k < r->keys_cnt; k++) {
		bool set = r->keys[k].class == SET_KEYS;
		struct rmw *m = set ? &res->sets[r->keys[k].level] :
		    &res->counters[r->keys[k].level];
		unsigned int most;

		if (r->keys[k].class < REGISTERS)
			continue;
		memset(there, 0, r->recs_cnt * sizeof(*there));
		most = read_list(r, r->final[k] != NULL ? r->final[k] : "",
		    there);
		for (size_t i = 0; i < r->recs_cnt; i++) {
			const struct rec *w = &r->recs[i];

			m->measured |= w->key == k && w->phase == FINAL &&
			    rec_answered(w);
			if (!w->put || w->key != k)
				continue;
			m->acked += rec_answered(w);
			m->present += rec_answered(w) && there[i];
			m->unknown += !rec_answered(w) && !(w->done &&
			    w->outcome == ABD_REFUSED);
		}
		if (!set)		/* it also counts what was unknown */
			m->present = most;
		m->lost = m->acked > m->present ? m->acked - m->present : 0;
	}
	free(there);
}

/* --- sessions ------------------------------------------------------------ */

struct past {				/* of reads, or of writes */
	struct stamp newest;
	uint32_t context[DVV_NODES_MAX + 1];
};

struct memory {				/* of a session, for one key */
	struct past read, written;
};

/* A newer stamp replaces a concurrent write only if the last writer wins. */
static bool
misses(const struct recording *r, const struct rec *c, const struct past *p)
{
	for (unsigned int i = 1; r->o->siblings && i <= r->net.cnt; i++)
		if (c->context[i] < p->context[i])
			return true;
	return stamp_cmp(&c->stamp, &p->newest) < 0;
}

/* RYW, MR: a read misses the session's own past; MW, WFR: a write does. */
static void
one_session_op(const struct recording *r, const struct rec *c, struct memory *m,
    unsigned int session[GUARANTEES][2])
{
	struct past *p = c->put ? &m->written : &m->read;

	session[c->put ? 2 : 0][c->roaming] += misses(r, c, &m->written);
	session[c->put ? 3 : 1][c->roaming] += misses(r, c, &m->read);
	if (stamp_cmp(&c->stamp, &p->newest) > 0)
		p->newest = c->stamp;
	for (unsigned int i = 1; i <= r->net.cnt; i++)
		if (c->context[i] > p->context[i])
			p->context[i] = c->context[i];
}

static void
fill_sessions(const struct recording *r, struct results *res)
{
	struct memory *m = calloc((size_t)r->sessions_cnt * KEYS_MAX + 1,
	    sizeof(*m));

	if (m == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < r->recs_cnt && r->sessions_cnt > 0; i++) {
		const struct rec *c = &r->recs[i];

		if (rec_answered(c) && c->phase != FINAL &&
		    r->keys[c->key].class == EVENTUAL_KEYS)
			one_session_op(r, c,
			    &m[c->session * KEYS_MAX + c->key], res->session);
	}
	free(m);
}

void
judge(struct recording *r, struct results *res)
{
	judge_late(r);
	fill_fates(r, res);
	fill_cells(r, res);
	fill_rmw(r, res);
	fill_sessions(r, res);
	res->bit = facts_bit(&r->net);
	res->converged = r->equal_digests;
	for (unsigned int l = 0; l < LEVELS; l++) {
		judge_available(r, &res->available[l], l);
		res->verdict[l] = judge_verdict(r, res, l);
	}
	res->status = judge_status(r, res);
}

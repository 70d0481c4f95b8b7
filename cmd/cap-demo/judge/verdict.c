/*
 * verdict: did the store stay right, and did it stay available?
 *
 * lincheck answers the first question, and available.c the second.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "judge.h"
#include "lib/base/exits.h"

/* A node that answers no more has crashed, whatever the partition did.  Our own
 * replicas would not become equal then. */
static bool
crashed(const struct recording *r, const struct available *a)
{
	return is_probe(r) && a->gone != 0;
}

/* Replicas that cannot keep up without a partition show nothing about it. */
static bool
overloaded(const struct recording *r, const struct available *a)
{
	return !is_probe(r) && a->base_unanswered > a->base_asked / 4;
}

/* Nodes cannot be expected to agree while a fault of the user hinders them. */
static bool
kept_apart(const struct recording *r, unsigned int level)
{
	return r->differ[level] && r->net.kept[0] != '\0';
}

enum verdict
judge_verdict(const struct recording *r, const struct results *res,
    unsigned int level)
{
	const struct judged *c = &res->judged[level];
	const struct available *a = &res->available[level];
	bool answered = a->stopped == 0;

	if (c->status < 0)
		return NOT_ASKED;
	if (!res->bit || a->asked == 0 || overloaded(r, a) || crashed(r, a) ||
	    a->down != 0 || r->strange_puts[level].cnt > 0 ||
	    facts_leak(&r->net) != NULL || facts_slipped(&r->net) ||
	    facts_lifted(&r->net) || r->net.left_out[0] != '\0' ||
	    kept_apart(r, level) || r->net.changed[0] != '\0' ||
	    r->net.partly || r->net.bypassed ||
	    (answered && (a->dropped || a->unasked != 0)))
		return INCONCLUSIVE;
	if (c->status == 0 && !answered)
		return BEHAVED_CP;
	if (c->status == 1)
		return answered ? BEHAVED_AP : BEHAVED_NEITHER;
	return INCONCLUSIVE;
}

bool
judge_diverged(const struct recording *r, const struct results *res)
{
	bool excused = false;

	for (unsigned int l = 0; l < LEVELS; l++)
		excused |= res->available[l].gone != 0 || kept_apart(r, l);
	return is_probe(r) && r->healed_ns != -1 && !res->converged && !excused;
}

bool
judge_vanished(const struct recording *r)
{
	bool written[KEYS_MAX] = { false }, empty[KEYS_MAX] = { false };
	bool any = false;

	for (size_t i = 0; is_probe(r) && i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];

		if (c->level != REGWIRE_EVENTUAL || !rec_answered(c))
			continue;
		if (c->put)
			written[c->key] = true;
		else if (c->phase == FINAL)
			empty[c->key] = !rec_found(r, c) && !c->torn;
	}
	for (size_t k = 0; k < KEYS_MAX; k++)
		any |= written[k] && empty[k];
	return any && !kept_apart(r, REGWIRE_EVENTUAL);
}

unsigned int
judge_weakly_undone(const struct recording *r, const struct results *res)
{
	const struct fate *strong = &res->fates[STRONG_KEYS][REGWIRE_STRONG];

	if (!r->o->weak_writer)
		return 0;
	return strong->lost_read + strong->lost_unread;
}

/* Were strong operations right only if eventual writes are left aside? */
static bool
was_weakened(const struct recording *r, const struct results *res, int level)
{
	if (level != REGWIRE_STRONG || res->judged[level].status != 0)
		return false;
	return res->plain.status == 1 || judge_weakly_undone(r, res) > 0;
}

/* Did the nodes of a store agree on a value that had been overwritten? */
static bool
agreed_on_stale(const struct recording *r, const struct results *res, int level)
{
	bool any = false;

	for (size_t k = 0; k < r->keys_cnt; k++)
		any |= (int)r->keys[k].level == level && res->ended_stale[k];
	return any && is_probe(r) && !r->differ[level];
}

/* --- in a sentence ------------------------------------------------------- */

static void
add(struct buf *b, const char *text)
{
	if (buf_put_str(b, text) == -1)
		err(EX_OSERR, NULL);
}

/* "n1", "n1 and n3" or "n1, n2 and n3". */
static void
add_nodes(struct buf *b, const struct recording *r, uint32_t set)
{
	int left = __builtin_popcount(set);

	for (unsigned int i = 1; i <= r->net.cnt; i++) {
		if ((set & 1U << i) == 0)
			continue;
		add(b, r->net.names[i]);
		left--;
		add(b, left > 1 ? ", " : left == 1 ? " and " : "");
	}
}

/* "n1 and n2 (minority side)", and so on for each side. */
static void
add_sides(struct buf *b, const struct recording *r, uint32_t set)
{
	for (int s = 0; s < SIDES; s++) {
		uint32_t here = 0;

		for (unsigned int i = 1; i <= r->net.cnt; i++)
			if (r->net.side[i] == (enum side)s)
				here |= set & 1U << i;
		if (here == 0)
			continue;
		add_nodes(b, r, here);
		add(b, " (");
		add(b, side_names[s]);
		add(b, " side)");
		set &= ~here;
		add(b, set != 0 ? " and " : "");
	}
}

/* Why a probe made no partition; the other level may be to blame. */
static void
add_no_base(struct buf *b, const struct recording *r, const struct results *res,
    int level)
{
	const struct available *a = &res->available[level];

	add(b, "no ");
	if (judge_has_base(a)) {
		a = &res->available[LEVELS - 1 - level];
		add(b, level_names[LEVELS - 1 - level]);
		add(b, " ");
	}
	if (a->base_puts == 0) {
		add(b, "put succeeded before the partition");
	} else if (a->no_gets != 0) {
		add(b, "get succeeded before the partition at ");
		add_nodes(b, r, a->no_gets);
	} else {
		add(b, "get returned a value before the partition at ");
		add_nodes(b, r, a->no_values);
	}
}

/* Some options make strong operations fail however light the load is. */
static const char *
advice(const struct recording *r, int level, const char *otherwise)
{
	if (level != REGWIRE_STRONG)
		return otherwise;
	if (r->declined > 0)
		return "replicas refused each other's clocks; try a larger "
		    "--max-skew";
	if (r->o->timeout_ns <= 4 * r->o->delay_ns)
		return "a write takes four times --delay; try a longer "
		    "--timeout";
	return otherwise;
}

static void
add_overload(struct buf *b, const struct recording *r,
    const struct available *a, int level)
{
	unsigned int failed_early = a->base_unanswered - a->base_cut_off;

	if (buf_printf(b, "%u of %u that began before the partition went "
	    "unanswered; %s", a->base_unanswered, a->base_asked,
	    advice(r, level, failed_early > a->base_asked / 4 ?
	    "try a lower rate (-r)" : "try a longer run (-W)")) == -1)
		err(EX_OSERR, NULL);
}

static void
add_kept(struct buf *b, const struct recording *r)
{
	if (r->net.kept[0] != '\0' && buf_printf(b, "; another fault %s",
	    r->net.kept) == -1)
		err(EX_OSERR, NULL);
}

/* Why nothing follows from this level: the first reason that holds. */
static void
add_reason(struct buf *b, const struct recording *r, const struct results *res,
    int level)
{
	const struct available *a = &res->available[level];
	const struct strange *strange = &r->strange_puts[level];

	if (r->healed_ns == -1) {
		add_no_base(b, r, res, level);
	} else if (strange->cnt > 0) {
		if (buf_printf(b, "%zu puts exited with 0 but printed something "
		    "new, such as \"%s\"; a put that fails must exit with "
		    "another status", strange->cnt, strange->text) == -1)
			err(EX_OSERR, NULL);
	} else if (overloaded(r, a)) {
		add_overload(b, r, a, level);
	} else if (a->asked == 0) {
		add(b, "nothing was asked during the partition");
	} else if (crashed(r, a)) {
		add(b, "a key could not be read after the partition at ");
		add_nodes(b, r, a->gone);
	} else if (r->net.partly) {
		add(b, "the partition need not block every connection; give it "
		    "no p or count");
	} else if (r->net.bypassed) {
		add(b, "a direct connection between nodes bypasses the "
		    "partition; see partsim log");
	} else if (facts_lifted(&r->net)) {
		add(b, "another user of the net ended or changed the partition");
	} else if (facts_slipped(&r->net)) {
		add(b, "callers that were gone too soon to be recognised may "
		    "have talked past the partition; give the nodes links or "
		    "source addresses of their own");
	} else if (facts_leak(&r->net) != NULL) {
		add(b, "an unknown caller talked past the partition; tell partsim "
		    "the pid of ");
		add(b, facts_leak(&r->net));
	} else if (!res->bit) {
		add(b, "the partition held up no traffic");
		add_kept(b, r);
	} else if (kept_apart(r, (unsigned int)level)) {
		add(b, "the nodes differ in the end");
		add_kept(b, r);
	} else if (r->net.changed[0] != '\0') {
		/* The log of our own net ends with it. */
		if (buf_printf(b, "another user of the net changed its faults "
		    "during the %s (%s \"%s\"%s)", r->o->job, is_probe(r) ?
		    "see" : "with", r->net.changed, is_probe(r) ?
		    " in partsim log" : "") == -1)
			err(EX_OSERR, NULL);
	} else if (a->down != 0) {
		add_nodes(b, r, a->down);
		add(b, " stopped answering and did not recover after "
		    "healing; ");
		add(b, advice(r, level, "check the store, or try a lower rate "
		    "(-r) or a longer run (-W)"));
	} else if (res->judged[level].status == 2) {
		add(b, "lincheck could not judge the history");
	} else if (r->net.left_out[0] != '\0') {
		add(b, "no --node is on the side of ");
		add(b, r->net.left_out);
	} else if (a->dropped) {
		add(b, "fewer were answered during the partition, but no node "
		    "clearly stopped; try a longer run (-W)");
	} else if (a->unasked != 0) {
		add(b, "too little was asked during the partition at ");
		add_nodes(b, r, a->unasked);
	} else if (was_weakened(r, res, level)) {
		add(b, "no node stopped answering");
	} else {
		add(b, "they stayed right and no node stopped answering, so "
		    "the partition did not show");
	}
}

static void
add_verdict(struct buf *b, const struct recording *r, const struct results *res,
    int level)
{
	const char *name = level == REGWIRE_STRONG ? "Strong operations " :
	    "Eventual operations ";
	const struct judged *c = &res->judged[level];
	const struct available *a = &res->available[level];

	switch (res->verdict[level]) {
	case BEHAVED_CP:
		add(b, name);
		if (was_weakened(r, res, level))
			add(b, "were right only among themselves, and ");
		else
			add(b, "stayed right, but ");
		add_sides(b, r, a->stopped);
		add(b, " stopped answering");
		break;
	case BEHAVED_AP:
		add(b, name);
		add(b, "were answered on every side, but were not always "
		    "right");
		break;
	case BEHAVED_NEITHER:
		add(b, name);
		add(b, "were not always right, and ");
		add_sides(b, r, a->stopped);
		add(b, " stopped answering");
		break;
	case INCONCLUSIVE:
	case NOT_ASKED:
		if (c->status == 1 && r->healed_ns != -1) {
			add(b, name);
			add(b, "were not always right; no verdict on their "
			    "availability: ");
		} else {
			add(b, level == REGWIRE_STRONG ? "No verdict on strong "
			    "operations: " : "No verdict on eventual "
			    "operations: ");
		}
		add_reason(b, r, res, level);
		break;
	}
	add(b, ".");
}

static void
add_weakening(struct buf *b, const struct recording *r,
    const struct results *res)
{
	unsigned int undone = judge_weakly_undone(r, res);
	bool reads_were_wrong = res->plain.status == 1;

	add(b, " Eventual writes to their keys ");
	if (undone > 0 && buf_printf(b, "undid %u acknowledged write%s",
	    undone, undone == 1 ? "" : "s") == -1)
		err(EX_OSERR, NULL);
	if (undone > 0 && reads_were_wrong)
		add(b, " and ");
	if (reads_were_wrong)
		add(b, "made reads wrong");
	add(b, ".");
}

char *
judge_sentence(const struct recording *r, const struct results *res, int level)
{
	const struct available *a = &res->available[level];
	const struct strange *strange = &r->strange_gets[level];
	struct buf b = { 0 };
	unsigned int unexpected = 0;

	add_verdict(&b, r, res, level);
	if (was_weakened(r, res, level))
		add_weakening(&b, r, res);
	if (res->mixed_up[level] > 0 && buf_printf(&b, " %u gets returned a "
	    "value that was never written to their key.",
	    res->mixed_up[level]) == -1)
		err(EX_OSERR, NULL);
	for (int k = 0; k < REGISTERS; k++)
		unexpected += res->fates[k][level].unexpected;
	if (unexpected > 0 && buf_printf(&b, " %u refused writes were read: "
	    "%s.", unexpected, is_probe(r) ? "a status of --fail-status proves "
	    "nothing" : "this is a bug") == -1)
		err(EX_OSERR, NULL);
	if (is_probe(r) && a->no_puts != 0 && a->base_puts > 0) {
		add(&b, " No put succeeded before the partition at ");
		add_nodes(&b, r, a->no_puts);
		add(&b, ".");
	}
	if (r->differ[level] && judge_diverged(r, res))
		add(&b, " After the partition the nodes stayed different.");
	if (agreed_on_stale(r, res, level))
		add(&b, " In the end the nodes agreed on a value that a later, "
		    "acknowledged write should have replaced.");
	if (level == REGWIRE_EVENTUAL && judge_vanished(r))
		add(&b, " Keys that had been written were empty at the end.");
	if ((strange->cnt > 0 && buf_printf(&b, " %zu gets printed something "
	    "that was never put, such as \"%s\".", strange->cnt,
	    strange->text) == -1) || buf_put_byte(&b, '\0') == -1)
		err(EX_OSERR, NULL);
	return (char *)b.data;
}

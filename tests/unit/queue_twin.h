/*
 * queue_twin: the naive twin of a queue: every message and every state of it
 * in plain arrays, every rule as a loop over all of them.  It knows nothing of
 * logs, indexes and cursors; tests compare the engine with it.
 *
 * Rules:   queue.h and dsqueue(5); one comment names each that is not obvious.
 * Units:   wall clock nanoseconds.  Message numbers begin with 0.
 * Use:     included by one test program only.
 */
#ifndef TESTS_QUEUE_TWIN_H
#define TESTS_QUEUE_TWIN_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "lib/queue/admin.h"
#include "lib/queue/claim.h"

#define TWIN_MESSAGES	3000
#define TWIN_GROUPS	4
#define TWIN_CLAIMS	24
#define TWIN_KEYS	7		/* key 0 is the empty one */
#define TWIN_IDS	40

enum cell_state { WAIT, FLYING, DONE, DEAD };

/* What one group knows of one message. */
struct cell {
	enum cell_state state;
	int claim;			/* 1 + its place in claims, or 0 */
	bool acked, fenced;		/* of that claim on it */
	uint32_t tries, claim_tries;	/* now, and when it was claimed */
	int64_t due;			/* of a retry */
	bool had_due;			/* The engine may still have it. */
	bool tried_again;		/* Only the engine knows since when. */
};

struct twin_message {
	int key, id;			/* -1: none */
	size_t len;
	int64_t due;
	/* Learnt from the engine when it is first shown: */
	int64_t ts;
	uint32_t epoch;
	bool gone;			/* its bytes were given back */
	struct cell cell[TWIN_GROUPS];
};

enum claim_kind { NO_CLAIM, STREAM, RUN, LEASE };

struct twin_claim {
	enum claim_kind kind;
	int group, handle;
	bool acked;			/* at most once */
	bool in_order;
	bool shared;			/* It has a holder of its handle. */
	bool orphaned;			/* Only its command is still alive. */
	uint64_t seqs[TWIN_MESSAGES];
	size_t cnt, handed;
	struct queue_claim c;
};

struct twin {
	bool small_window;	/* Consumers look ahead of a short backlog. */
	unsigned int keyed_percent;	/* These two shape the messages. */
	bool has_delays;
	struct twin_message m[TWIN_MESSAGES];
	uint64_t cnt;
	struct {
		bool there;
		bool scanned;		/* the engine has looked at all of it */
		uint32_t no;
	} group[TWIN_GROUPS];
	struct twin_claim claim[TWIN_CLAIMS];
	uint64_t max_messages, max_per_key, dedup_count;
	bool closed, paused;
	uint64_t ids;			/* pushed so far */
	uint64_t id_no[TWIN_IDS], id_seq[TWIN_IDS];	/* no: from 1 */
};

#define TWIN_FN		__attribute__((unused)) static

TWIN_FN int64_t
twin_due(const struct twin *t, int g, uint64_t i)
{
	const struct cell *c = &t->m[i].cell[g];

	return c->due > t->m[i].due ? c->due : t->m[i].due;
}

/* Finished in every group, dead in none: its bytes may go. */
TWIN_FN bool
twin_removable(const struct twin *t, uint64_t i)
{
	for (int g = 0; g < TWIN_GROUPS; g++)
		if (t->group[g].there && t->m[i].cell[g].state != DONE)
			return false;
	return true;
}

/* Some group has not finished it. */
TWIN_FN bool
twin_unfinished(const struct twin *t, uint64_t i)
{
	for (int g = 0; g < TWIN_GROUPS; g++)
		if (t->group[g].there && (t->m[i].cell[g].state == WAIT ||
		    t->m[i].cell[g].state == FLYING))
			return true;
	return false;
}

/* A claim on it, of whatever standing, keeps the key busy. */
TWIN_FN bool
twin_key_busy(const struct twin *t, int g, int key)
{
	for (uint64_t i = 0; i < t->cnt; i++)
		if (t->m[i].key == key && t->m[i].cell[g].claim != 0)
			return true;
	return false;
}

/*
 * Does the latest message pushed with an id keep it?  Dead anywhere, no; when
 * messages are moved, only as long as a group has something to do with it.
 */
TWIN_FN bool
twin_keeps_id(const struct twin *t, uint64_t i, bool moved)
{
	bool wanted = !moved;

	for (int g = 0; g < TWIN_GROUPS; g++) {
		const struct cell *c = &t->m[i].cell[g];

		if (!t->group[g].there)
			continue;
		if (c->state == DEAD)
			return false;
		if (c->state == WAIT || (c->state == FLYING &&
		    t->claim[c->claim - 1].kind != STREAM))
			wanted = true;
	}
	return wanted;
}

TWIN_FN void
twin_give_id_back(struct twin *t, uint64_t i)
{
	int id = t->m[i].id;

	if (id >= 0 && t->id_seq[id] == i)
		t->id_no[id] = 0;
}

/* --- what happens to a message ------------------------------------------- */

TWIN_FN void
twin_finish(struct cell *c)
{
	c->state = DONE;
	c->tries = 0;
	c->due = 0;
}

TWIN_FN void
twin_claim(struct twin *t, int n, uint64_t i)
{
	struct twin_claim *k = &t->claim[n];
	struct cell *c = &t->m[i].cell[k->group];

	c->claim = n + 1;
	c->claim_tries = c->tries;
	c->fenced = false;
	c->acked = k->acked;
	c->state = FLYING;
	if (k->acked)
		twin_finish(c);
	k->seqs[k->cnt++] = i;
}

/* Does the attempt count from the moment at which the message is taken? */
TWIN_FN bool
twin_counts_at_once(const struct twin_claim *k)
{
	return k->kind == RUN && !k->in_order;
}

/* Taken no more; counted: a run of a command, or what is told to wait for its
 * next try, counts as one. */
TWIN_FN void
twin_back(struct twin *t, int g, uint64_t i, bool counted, int64_t due)
{
	struct cell *c = &t->m[i].cell[g];
	bool run = twin_counts_at_once(&t->claim[c->claim - 1]);

	c->claim = 0;
	if (c->acked)
		return;
	c->state = WAIT;
	c->tries = c->claim_tries + (counted && (run || due != 0));
	c->due = due;
	c->had_due |= due != 0;
}

TWIN_FN void
twin_ack(struct twin *t, int g, uint64_t i)
{
	struct cell *c = &t->m[i].cell[g];

	c->claim = 0;
	if (!c->acked)
		twin_finish(c);
}

TWIN_FN void
twin_die(struct twin *t, int g, uint64_t i, uint32_t tries)
{
	struct cell *c = &t->m[i].cell[g];

	twin_finish(c);
	c->claim = 0;
	c->state = DEAD;
	c->tries = tries;
}

TWIN_FN void
twin_requeue(struct twin *t, int g, uint64_t i)
{
	struct cell *c = &t->m[i].cell[g];

	c->state = WAIT;
	c->tries = 0;
}

/* Is claim n still the one that has message i, and may it settle it? */
TWIN_FN bool
twin_holds(const struct twin *t, int n, uint64_t i, bool *fenced)
{
	const struct cell *c = &t->m[i].cell[t->claim[n].group];

	*fenced = c->claim == n + 1 && c->fenced;
	return c->claim == n + 1;
}

/* The holder of claim n is gone. */
TWIN_FN void
twin_holder_died(struct twin *t, int n)
{
	struct twin_claim *k = &t->claim[n];
	bool fenced;

	for (size_t s = 0; s < k->cnt; s++)
		if (twin_holds(t, n, k->seqs[s], &fenced))
			twin_back(t, k->group, k->seqs[s], true, 0);
	k->kind = NO_CLAIM;
	k->cnt = 0;
}

/* --- administration ------------------------------------------------------ */

/* Claims end, but not for the key; a lease has nobody whose end could be told. */
TWIN_FN void
twin_fence(struct twin *t, int g, uint64_t i, bool finished)
{
	struct cell *c = &t->m[i].cell[g];

	if (c->claim == 0)
		return;
	c->fenced = true;
	c->acked = finished;
	if (t->claim[c->claim - 1].kind == LEASE)
		c->claim = 0;
}

TWIN_FN uint64_t
twin_purge(struct twin *t, int g)
{
	uint64_t n = 0;

	for (uint64_t i = 0; i < t->cnt; i++) {
		struct cell *c = &t->m[i].cell[g];

		twin_fence(t, g, i, true);
		if (c->state == DEAD || c->state == DONE)
			continue;
		n++;
		twin_finish(c);
		twin_give_id_back(t, i);
	}
	t->group[g].scanned = false;
	return n;
}

TWIN_FN void
twin_reset(struct twin *t, int g, uint64_t first)
{
	for (uint64_t i = 0; i < t->cnt; i++) {
		struct cell *c = &t->m[i].cell[g];
		bool finished = i < first || t->m[i].gone;

		twin_fence(t, g, i, finished);
		if (finished && c->state == DEAD)
			continue;
		c->tries = 0;
		c->due = 0;
		c->state = finished ? DONE : c->claim != 0 ? FLYING : WAIT;
	}
	t->group[g].scanned = false;
}

/* Whoever still works on a message of the group that had the name keeps it. */
TWIN_FN void
twin_group_begins(struct twin *t, int g, uint64_t first)
{
	memset(&t->group[g], 0, sizeof(t->group[g]));
	t->group[g].there = true;
	twin_reset(t, g, first);
}

TWIN_FN void
twin_group_ends(struct twin *t, int g)
{
	twin_reset(t, g, 0);
	t->group[g].there = false;
}

TWIN_FN void
twin_end_claim_by_boot(const struct twin *t, struct cell *c)
{
	if (c->claim != 0 && !c->acked) {
		c->state = WAIT;
		if (twin_counts_at_once(&t->claim[c->claim - 1])) {
			c->tries = c->claim_tries + 1;
			c->due = 0;
		}
	}
	c->claim = 0;
}

/* Another boot: nobody has anything; a run that was begun counts. */
TWIN_FN void
twin_boot(struct twin *t)
{
	for (int g = 0; g < TWIN_GROUPS; g++) {
		for (uint64_t i = 0; i < t->cnt; i++)
			twin_end_claim_by_boot(t, &t->m[i].cell[g]);
		t->group[g].scanned = false;
	}
	for (int n = 0; n < TWIN_CLAIMS; n++) {
		t->claim[n].kind = NO_CLAIM;
		t->claim[n].cnt = 0;
	}
}

/* --- taking -------------------------------------------------------------- */

typedef bool (*twin_part)(const struct queue_take *how, int key);

TWIN_FN bool
twin_has_no_try_left(const struct queue_take *how, const struct cell *c)
{
	return how->tries > 0 && c->tries >= how->tries;
}

enum key_state { KEY_FREE, KEY_BLOCKED, KEY_OWN };

/* How earlier claims leave the key to the consumer that takes for claim k. */
TWIN_FN enum key_state
twin_key_state(const struct twin *t, const struct twin_claim *k, int key,
    uint64_t done_below)
{
	enum key_state found = KEY_FREE;

	for (uint64_t i = 0; i < t->cnt; i++) {
		const struct cell *c = &t->m[i].cell[k->group];
		const struct twin_claim *other;

		if (t->m[i].key != key || c->claim == 0)
			continue;
		other = &t->claim[c->claim - 1];
		if (other->handle != k->handle || other->kind != k->kind ||
		    other->orphaned || (k->kind != STREAM && !other->in_order))
			found = KEY_BLOCKED;
		else if (i >= done_below || c->fenced)
			return KEY_OWN;
	}
	return found;
}

/* Is the claim complete with the n messages that end with this one? */
TWIN_FN bool
twin_is_full(const struct queue_take *how, size_t n, const struct cell *last)
{
	return n == how->max_messages || how->max_bytes == 1 ||
	    (how->retry_alone && n == 1 && last->tries > 0);
}

/* One pass of twin_take().  *died says whether a message has died. */
TWIN_FN size_t
twin_take_once(struct twin *t, const struct twin_claim *k,
    const struct queue_take *how, int64_t now, twin_part in_part,
    uint64_t *seqs, bool *died)
{
	enum key_state states[TWIN_KEYS];
	size_t n = 0;

	for (int key = 0; key < TWIN_KEYS; key++)
		states[key] = twin_key_state(t, k, key, how->done_below);
	for (uint64_t i = 0; i < t->cnt; i++) {
		struct cell *c = &t->m[i].cell[k->group];
		int key = t->m[i].key;
		bool ready = twin_due(t, k->group, i) <= now &&
		    in_part(how, key);

		if (c->state != WAIT)
			continue;
		if (key >= 0 && states[key] == KEY_OWN && how->in_order)
			break;
		if (key >= 0 && states[key] != KEY_FREE)
			continue;
		if (key >= 0 && !ready)
			states[key] = KEY_BLOCKED;
		else if (key >= 0 && k->kind != STREAM)
			states[key] = KEY_OWN;
		if (!ready)
			continue;
		if (twin_has_no_try_left(how, c)) {
			twin_die(t, k->group, i, c->tries);
			*died = true;
			continue;
		}
		seqs[n++] = i;
		if (twin_is_full(how, n, c))
			break;
	}
	return n;
}

/*
 * The messages that a take for claim k must give, unless it is a stream in any
 * order: the earliest that can be taken.  Those without a try left die.
 */
TWIN_FN size_t
twin_take(struct twin *t, const struct twin_claim *k,
    const struct queue_take *how, int64_t now, twin_part in_part,
    uint64_t *seqs)
{
	bool died;
	size_t n;

	do {
		died = false;
		n = twin_take_once(t, k, how, now, in_part, seqs, &died);
	} while (n == 0 && died);
	return n;
}

/*
 * A stream may also get the messages behind the first of a key: which ones,
 * when not all may be had, is the engine's to choose.  NULL, or what is wrong.
 */
TWIN_FN const char *
twin_judge_stream(const struct twin *t, int g, const struct queue_take *how,
    int64_t now, twin_part in_part, const uint64_t *seqs, size_t cnt)
{
	bool led[TWIN_KEYS], open[TWIN_KEYS], left = false;
	bool limited = cnt >= how->max_messages || how->max_bytes == 1;
	size_t n = 0;

	if (cnt > how->max_messages || (how->max_bytes == 1 && cnt > 1))
		return "more than asked for";
	for (int k = 0; k < TWIN_KEYS; k++) {
		led[k] = twin_key_busy(t, g, k);
		open[k] = false;
	}
	for (uint64_t i = 0; i < t->cnt; i++) {
		const struct cell *c = &t->m[i].cell[g];
		int key = t->m[i].key;
		bool got = n < cnt && seqs[n] == i, first = false, can;

		n += got;
		if (c->state != WAIT) {
			if (got)
				return "one that does not wait";
			continue;
		}
		can = twin_due(t, g, i) <= now && in_part(how, key);
		if (key < 0 || !led[key])
			first = true;
		else
			can = can && open[key];
		if (key >= 0) {
			led[key] = true;
			open[key] = got;
		}
		if (got && !can)
			return "one that cannot be taken";
		if (got && first && left)
			return "one behind another that was passed over";
		if (can && !got && !limited)
			return "not all that can be taken";
		if (can && !got && first)
			left = true;
	}
	return n == cnt ? cnt == 0 && left ? "none" : NULL : "not in order";
}

#endif /* TESTS_QUEUE_TWIN_H */

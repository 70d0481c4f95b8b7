/* classify: what the files that name an anomaly share. */
#ifndef CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_CLASSIFY_H
#define CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_CLASSIFY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "explain.h"

struct classify {
	const struct linz_prob *p;	/* all operations of the key */
	const struct op_history *h;
	const struct linz_op *w;	/* the window */
	size_t cnt;
	struct linz_result *r;		/* gets the anomaly and the words */
	struct linz_sources sources;	/* of p */
};

/* Did a end before b began? */
static inline bool
before(const struct linz_op *a, const struct linz_op *b)
{
	return a->ret < b->call;
}

/* Does o leave this value behind it? */
static inline bool
writes(const struct linz_op *o, uint32_t key, uint32_t value)
{
	uint32_t left;

	return o->key == key && linz_leaves(o, &left) && left == value;
}

/* Does o say which single value was there? */
static inline bool
observes(const struct linz_op *o)
{
	return !o->optional && (o->f == LINZ_READ || o->f == LINZ_CAS ||
	    (o->f == LINZ_DEQUEUE && o->item != OP_NIL));
}

/* A line: the operation, and what there is to say of it: 0, -1. */
static inline int
say(struct classify *c, const struct linz_op *o, const char *what)
{
	struct buf *b = &c->r->words;

	return op_say_focused(c->h, o->src, &c->r->focus, b) == -1 ||
	    buf_put_str(b, what) == -1 ? -1 : buf_put_byte(b, '\n');
}

/*
 * The functions below that look for an anomaly return 1 when they found one and
 * said so, 0 when there is none of theirs, -1 on error.
 */

/* --- unwritten_value.c ----------------------------------------------- */

#define FAILED		", written only by an operation recorded as failed " \
	"(line %u)\nIf that one timed out, it may have happened: record it " \
	"as info.\n"

/* o returned this value, which nobody can have written. */
int	classify_from_nowhere(struct classify *c, const struct linz_op *o,
	    uint32_t value);

/* --- one kind of object each ----------------------------------------- */

int	classify_queue(struct classify *c);	/* and stacks */
int	classify_list(struct classify *c);	/* sets and logs */
int	classify_text(struct classify *c);	/* appended to */

#endif /* CMD_LINCHECK_JUDGE_ORDER_EXPLAIN_CLASSIFY_H */

/*
 * guess: the functions of each model, and which model a history fits.
 *
 * The functions choose the model, and the values where functions are not
 * enough. When two models fit, linz_judge() gets both.
 */

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "bind.h"

#define BIT(n)		(1U << (n))
#define READS		(BIT(OP_READ) | BIT(OP_GET))
#define RW		(READS | BIT(OP_WRITE) | BIT(OP_PUT))
#define LOCKS		(BIT(OP_ACQUIRE) | BIT(OP_RELEASE))
#define STACKS		(BIT(OP_PUSH) | BIT(OP_POP))
#define QUEUES		(STACKS | BIT(OP_ENQUEUE) | BIT(OP_DEQUEUE) | \
	BIT(OP_DRAIN))

static const unsigned int allowed[] = {
	[LINZ_REGISTER] = RW,
	[LINZ_CAS_REGISTER] = RW | BIT(OP_CAS),
	[LINZ_KV] = RW | BIT(OP_CAS) | BIT(OP_APPEND) | BIT(OP_DEL),
	[LINZ_LOCK] = LOCKS,
	[LINZ_MUTEX] = LOCKS,
	[LINZ_FIFO] = QUEUES,
	[LINZ_SET] = BIT(OP_ADD) | BIT(OP_REMOVE) | BIT(OP_READ),
	[LINZ_LOG] = BIT(OP_APPEND) | BIT(OP_READ),
	[LINZ_MULTI_REGISTER] = BIT(OP_TXN) | RW,
	[LINZ_STACK] = QUEUES,
	[LINZ_UNORDERED] = QUEUES,
	[LINZ_AT_LEAST_ONCE] = QUEUES,
	[LINZ_COUNTER] = BIT(OP_ADD) | READS,
};

bool
linz_model_has(enum linz_model model, enum op_fn fn)
{
	return (allowed[model] & BIT(fn)) != 0;
}

bool
linz_says_no(const struct op_values *v, uint32_t id)
{
	return op_is(v, id, "false") || op_is(v, id, "False") ||
	    op_is(v, id, "0");
}

int
linz_whole(const struct op_values *v, uint32_t id, int64_t *n)
{
	size_t len;
	const char *p = op_text(v, id, &len);
	char *end;

	if (len == 0 || (*p != '-' && (*p < '0' || *p > '9')))
		return -1;
	errno = 0;
	*n = strtoll(p, &end, 10);
	return errno == 0 && end == p + len ? 0 : -1;
}

/*
 * Of a history that adds and reads: are the numbers that were read sums, and not
 * elements of a set?  1 surely, 0 they may be, -1 no.
 */
static int
counts(const struct op_history *h, struct op_values *v)
{
	uint32_t *added = calloc(h->cnt + 1, sizeof(*added)), sum = OP_NIL;
	size_t cnt = 0, reads = 0;
	bool twice = false, sums = false;
	int rc = 0;
	int64_t n;

	if (added == NULL)
		return -1;
	for (size_t i = 0; i < h->cnt && rc != -1; i++) {
		const struct op *o = &h->ops[i];
		bool add = op_fn(v, o->f) == OP_ADD;

		if (add)
			added[cnt++] = o->arg;
		else if (o->class != OP_OK || o->result == OP_NIL)
			continue;
		reads += !add;
		if (linz_whole(v, add ? o->arg : o->result, &n) == -1)
			rc = -1;
	}
	if (rc == -1 || reads == 0 || !h->texts) {
		free(added);
		return rc == -1 || reads == 0 ? -1 : 1;
	}
	/*
	 * Interval lines write a set of one element like a number.  It is a sum
	 * if nobody added that, and more speaks for it: other such numbers, or
	 * one that was added twice.
	 */
	qsort(added, cnt, sizeof(*added), op_by_id);
	for (size_t i = 1; i < cnt; i++)
		twice |= added[i] == added[i - 1];
	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *o = &h->ops[i];

		if (op_fn(v, o->f) == OP_ADD || o->class != OP_OK ||
		    o->result == OP_NIL || bsearch(&o->result, added, cnt,
		    sizeof(*added), op_by_id) != NULL)
			continue;
		sums |= twice || (sum != OP_NIL && sum != o->result);
		sum = o->result;
	}
	free(added);
	return sums;
}

/* Is all that was read and written of this kind? */
static bool
all_of(const struct op_history *h, enum op_kind kind)
{
	bool any = false;

	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *o = &h->ops[i];
		uint32_t id = o->arg != OP_NIL ? o->arg :
		    o->class == OP_OK ? o->result : OP_NIL;

		if (id != OP_NIL && op_kind(h->values, id) != kind)
			return false;
		any |= id != OP_NIL;
	}
	return any;
}

/*
 * Was something read in one piece that is longer than all that was appended?
 * Then it is text that grew, and no log.
 */
static bool
grown(const struct op_history *h, struct op_values *v)
{
	size_t appended = 0, seen = 0, len;

	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *o = &h->ops[i];
		bool append = op_fn(v, o->f) == OP_APPEND;
		const char *p = op_text(v, append ? o->arg : o->result, &len);

		if (append && len > appended)
			appended = len;
		else if (!append && o->class == OP_OK && len > seen &&
		    strpbrk(p, " \t\n") == NULL)
			seen = len;
	}
	return seen > appended;
}

static void
choose(const struct op_history *h, struct linz_bound *b, unsigned int seen,
    bool written)
{
	b->model = LINZ_REGISTER;
	if ((seen & BIT(OP_TXN)) != 0) {
		b->model = LINZ_MULTI_REGISTER;
	} else if ((seen & LOCKS) != 0) {
		b->model = LINZ_LOCK;
	} else if ((seen & QUEUES) != 0) {
		b->model = LINZ_FIFO;
		if ((seen & STACKS) == (seen & QUEUES & ~BIT(OP_DRAIN)))
			b->other = LINZ_STACK;
	} else if ((seen & (BIT(OP_ADD) | BIT(OP_REMOVE))) != 0) {
		int rc = (seen & ~allowed[LINZ_COUNTER]) != 0 ? -1 :
		    counts(h, h->values);

		b->model = rc == 1 ? LINZ_COUNTER : LINZ_SET;
		b->other = rc == 0 ? LINZ_COUNTER : LINZ_AUTO;
	} else if (seen == allowed[LINZ_LOG] || seen == BIT(OP_APPEND)) {
		b->model = LINZ_LOG;
		b->other = grown(h, h->values) ? LINZ_KV : LINZ_AUTO;
	} else if (b->keyed || (seen & (BIT(OP_GET) | BIT(OP_PUT) |
	    BIT(OP_APPEND) | BIT(OP_DEL))) != 0) {
		b->model = LINZ_KV;
	} else if ((seen & BIT(OP_CAS)) != 0) {
		b->model = LINZ_CAS_REGISTER;
	}
	if ((seen & ~RW) == 0 && !b->keyed && all_of(h, OP_MAP))
		b->other = LINZ_MULTI_REGISTER;
	if (seen == BIT(OP_READ) && !written && all_of(h, OP_LIST))
		b->model = LINZ_SET;	/* nothing was ever put there */
}

bool
linz_takes_init(enum linz_model model)
{
	return model < LINZ_LOCK || model == LINZ_COUNTER ||
	    model == LINZ_MULTI_REGISTER;
}

void
linz_guess(struct op_history *h, const struct linz_conf *conf,
    struct linz_bound *b)
{
	struct op_values *v = h->values;
	unsigned int seen = 0;
	const char *text;
	size_t len;

	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *o = &h->ops[i];
		enum op_fn fn = op_fn(v, o->f);

		seen |= BIT(fn);
		b->keyed |= o->key != OP_NIL;
		b->lock_answers |= fn == OP_ACQUIRE && o->class == OP_OK &&
		    o->result != OP_NIL && o->result != o->arg &&
		    !linz_says_no(v, o->result);
	}
	if (b->model == LINZ_AUTO)
		choose(h, b, seen, conf->init != OP_NIL);
	if (conf->init != OP_NIL && !linz_takes_init(b->model) &&
	    b->other != LINZ_AUTO && linz_takes_init(b->other)) {
		b->model = b->other;
		b->other = LINZ_AUTO;
	}
	b->item_kind = OP_ATOM;
	if ((seen & (BIT(OP_ADD) | BIT(OP_ENQUEUE) | BIT(OP_PUSH) |
	    BIT(OP_APPEND))) == 0)
		return;
	/* Do items have what would divide a list of them? */
	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *o = &h->ops[i];
		enum op_fn fn = op_fn(v, o->f);

		if (fn != OP_ADD && fn != OP_ENQUEUE && fn != OP_PUSH &&
		    (fn != OP_APPEND || b->model != LINZ_LOG))
			continue;
		text = op_text(v, o->arg, &len);
		b->with_blank |= memchr(text, ' ', len) != NULL;
		b->with_tab |= memchr(text, '\t', len) != NULL;
		b->with_empty |= len == 0 && o->arg != OP_NIL;
		if (op_kind(v, o->arg) == OP_STRING)
			b->item_kind = OP_STRING;
	}
}

/*
 * bind: translate the operations of a history into operations of a model.
 *
 * Operations that cannot change any verdict are left out: failed ones, and
 * reads that did not end.  An operation without a value that its function needs
 * is refused.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "bind.h"
#include "lib/base/array.h"

/* Say which operation does not fit, and why. */
static int
misfit(struct linz_result *r, size_t op, const char *why)
{
	r->bad_op = (uint32_t)op;
	r->words.len = 0;
	if (buf_put_str(&r->words, why) == -1)
		return -1;
	errno = EBADMSG;
	return -1;
}

static int
push(struct linz_bound *b, const struct linz_op *op)
{
	if (b->cnt >= UINT32_MAX - 1) {
		errno = EOVERFLOW;
		return -1;
	}
	if (array_room(&b->ops, b->cnt, &b->cap, sizeof(*b->ops)) == -1)
		return -1;
	b->ops[b->cnt++] = *op;
	return 0;
}

/* --- one model after the other: 1 keep the operation, 0 drop it, -1 ------ */

struct binding {
	struct op_history *h;
	const struct linz_conf *conf;
	struct linz_bound *b;
	struct linz_result *r;
	size_t i;			/* of the operation */
	struct op *op;
	enum op_fn fn;
};

static int
bind_register(struct binding *c, struct linz_op *o)
{
	const struct op_values *v = c->h->values;

	switch (c->fn) {
	case OP_READ:
	case OP_GET:
		o->f = LINZ_READ;
		o->value = c->op->result;
		return !o->optional &&
		    (o->value != OP_NIL || !c->conf->nil_any);
	case OP_DEL:
		o->f = LINZ_WRITE;
		o->value = OP_NIL;
		return 1;
	case OP_APPEND:
		o->f = LINZ_APPEND;
		o->value = c->op->arg;
		if (op_kind(v, o->value) == OP_KIND_NIL ||
		    op_kind(v, o->value) >= OP_LIST)
			return misfit(c->r, c->i, "append takes text "
			    "(lists of items are the model log)");
		return 1;
	case OP_CAS:
		if (linz_items(c->h, c->b, c->op->arg, true) == -1)
			return -1;
		if (c->b->list_cnt != 2)
			return misfit(c->r, c->i, "the argument of cas is not "
			    "an old and a new value");
		o->f = LINZ_CAS;
		o->expected = c->b->list[0];
		o->new_value = c->b->list[1];
		return 1;
	default:
		o->f = LINZ_WRITE;
		o->value = c->op->arg;
		return 1;
	}
}

static int
bind_lock(struct binding *c, struct linz_op *o)
{
	uint32_t held = c->b->model == LINZ_MUTEX ? 1 : o->proc + 1;

	/* Those without one would all be of the same holder. */
	if (c->b->model == LINZ_LOCK && c->op->proc == OP_NIL)
		return misfit(c->r, c->i, "no process, so nobody knows who "
		    "holds the lock (the model mutex does not ask)");
	o->f = LINZ_CAS;
	o->expected = c->fn == OP_ACQUIRE ? 0 : held;
	o->new_value = c->fn == OP_ACQUIRE ? held : 0;
	return 1;
}

/* Items taken one after the other, until nothing was there. */
static int
bind_drain(struct binding *c, struct linz_op *o)
{
	if (o->optional)
		return misfit(c->r, c->i, "a drain that did not complete took "
		    "an unknown number of items: record dequeues instead");
	if (linz_items(c->h, c->b, c->op->result, false) == -1)
		return -1;
	for (size_t i = 0; i < c->b->list_cnt; i++) {
		o->item = c->b->list[i];
		if (o->item == OP_NIL)
			return misfit(c->r, c->i, "drain returned a nil item");
		if (push(c->b, o) == -1)
			return -1;
	}
	if (c->b->list_cnt > c->b->drain_most)
		c->b->drain_most = c->b->list_cnt;
	c->b->drains++;
	o->item = OP_NIL;
	return 1;
}

static int
bind_queue(struct binding *c, struct linz_op *o)
{
	bool in = c->fn == OP_ENQUEUE || c->fn == OP_PUSH;

	o->f = in ? LINZ_ENQUEUE : LINZ_DEQUEUE;
	o->item = in ? c->op->arg : c->op->result;
	if (in && o->item == OP_NIL)
		return misfit(c->r, c->i, "nil is not an item of a queue");
	return c->fn == OP_DRAIN ? bind_drain(c, o) : 1;
}

/* A read that says nothing is dropped; else o->a is the list it returned. */
static int
bind_list(struct binding *c, struct linz_op *o)
{
	if (o->optional || (c->op->result == OP_NIL && c->conf->nil_any))
		return 0;
	if (linz_items(c->h, c->b, c->op->result, false) == -1 ||
	    op_compound(c->h->values, OP_LIST, c->b->list, c->b->list_cnt,
	    &o->list) == -1)
		return -1;
	return 1;
}

static int
bind_set(struct binding *c, struct linz_op *o)
{
	o->f = LINZ_SET_READ;
	if (c->fn == OP_READ)
		return bind_list(c, o);
	o->f = c->fn == OP_ADD ? LINZ_ADD : LINZ_REMOVE;
	o->item = c->op->arg;
	return 1;
}

/* The place in a log that an offset means; one that no log reaches is LAST. */
#define LAST		(UINT32_MAX - 2)

static int
place(struct binding *c, int64_t offset, uint32_t *n)
{
	if (offset < 0 || (uint64_t)offset < c->conf->log_base)
		return misfit(c->r, c->i, "the offset is below the first one");
	*n = (uint64_t)offset - c->conf->log_base > LAST ? LAST :
	    (uint32_t)((uint64_t)offset - c->conf->log_base);
	return 0;
}

/*
 * An interval has the offset of an append as its result; a completion repeats
 * the argument there.  A read that is given something is given an offset; only
 * events of a history that was completed afterwards repeat a list there.
 */
static int
bind_log(struct binding *c, struct linz_op *o)
{
	const struct op_values *v = c->h->values;
	int64_t offset;

	if (c->fn == OP_APPEND) {
		o->f = LINZ_LOG_APPEND;
		o->item = c->op->arg;
		if (!c->h->timed || o->optional ||
		    linz_whole(v, c->op->result, &offset) == -1)
			return 1;
		if (place(c, offset, &o->offset_plus_one) == -1)
			return -1;
		o->offset_plus_one++;
		return 1;
	}
	o->f = LINZ_LOG_READ;
	if (!o->optional && c->op->arg != OP_NIL &&
	    (c->h->timed || op_kind(v, c->op->arg) < OP_LIST)) {
		if (linz_whole(v, c->op->arg, &offset) == -1)
			return misfit(c->r, c->i, "the argument of a read is "
			    "not the offset where it begins");
		if (place(c, offset, &o->start_offset) == -1)
			return -1;
	}
	return bind_list(c, o);
}

static int
bind_counter(struct binding *c, struct linz_op *o)
{
	uint32_t id = c->fn == OP_ADD ? c->op->arg : c->op->result;
	int64_t n = 0;

	o->f = c->fn == OP_ADD ? LINZ_COUNT : LINZ_COUNT_READ;
	if (c->fn != OP_ADD && (o->optional || (id == OP_NIL &&
	    c->conf->nil_any)))
		return 0;
	if ((id != OP_NIL || c->fn == OP_ADD) &&
	    linz_whole(c->h->values, id, &n) == -1)
		return misfit(c->r, c->i, "a counter has whole numbers of at "
		    "most 64 bits");
	o->number_low = (uint32_t)n;
	o->number_high = (uint32_t)((uint64_t)n >> 32);
	return 1;
}

static int
add_part(struct binding *c, struct linz_op *o, uint32_t key, uint32_t value,
    bool write)
{
	struct linz_bound *b = c->b;
	uint32_t dense;

	if (!write && (o->optional || (value == OP_NIL && c->conf->nil_any)))
		return 0;
	if (op_number(&b->keys, key, &dense) == -1 || array_room(&b->parts,
	    b->parts_cnt, &b->parts_cap, sizeof(*b->parts)) == -1)
		return -1;
	b->parts[b->parts_cnt++] = (struct linz_part){ dense, value, write };
	o->parts_cnt++;
	return 0;
}

/* Is this the answer to that transaction?  It may differ in what was read. */
static bool
same_parts(const struct op_values *v, uint32_t asked, uint32_t answered)
{
	size_t cnt, n, three;
	const uint32_t *a = op_items(v, asked, &cnt), *x;
	const uint32_t *b = op_items(v, answered, &n), *y;

	if (cnt != n)
		return false;
	for (size_t i = 0; i < cnt; i++) {
		x = op_items(v, a[i], &three);
		y = op_items(v, b[i], &n);
		if (three != 3 || n != 3 || x[0] != y[0] || x[1] != y[1] ||
		    (x[2] != y[2] && !op_is(v, x[0], "r") &&
		    !op_is(v, x[0], "read")))
			return false;
	}
	return true;
}

static int
bind_txn(struct binding *c, struct linz_op *o)
{
	const struct op_values *v = c->h->values;
	uint32_t id = c->op->result;
	const uint32_t *list, *part;
	size_t cnt, n;
	bool write;

	if (o->optional || op_kind(v, id) != OP_LIST)
		id = c->op->arg;
	if (op_kind(v, id) != OP_LIST)
		return misfit(c->r, c->i, "a transaction is a list of "
		    "[function key value]");
	list = op_items(v, id, &cnt);
	for (size_t i = 0; i < cnt; i++) {
		part = op_items(v, list[i], &n);
		if (op_kind(v, list[i]) != OP_LIST || n != 3)
			return misfit(c->r, c->i, "a part of a transaction is "
			    "not [function key value]");
		if (!op_is(v, part[0], "r") && !op_is(v, part[0], "read") &&
		    !op_is(v, part[0], "w") && !op_is(v, part[0], "write"))
			return misfit(c->r, c->i, "a part of a transaction is "
			    "neither a read (r) nor a write (w)");
		write = op_is(v, part[0], "w") || op_is(v, part[0], "write");
		if (!write && !o->optional && part[2] == OP_NIL &&
		    op_kind(v, c->op->result) != OP_LIST && !c->conf->nil_any)
			return misfit(c->r, c->i, "the answer does not say "
			    "what the transaction read");
		if (add_part(c, o, part[1], part[2], write) == -1)
			return -1;
	}
	if (op_kind(v, c->op->arg) == OP_LIST &&
	    !same_parts(v, c->op->arg, id))
		return misfit(c->r, c->i, "the answer is that of another "
		    "transaction");
	return 1;
}

/* Also a plain read or write of one key, or of a map of them. */
static int
bind_multi(struct binding *c, struct linz_op *o)
{
	const struct op_values *v = c->h->values;
	bool write = c->fn == OP_WRITE || c->fn == OP_PUT;
	uint32_t id = write ? c->op->arg : c->op->result;
	const uint32_t *list;
	size_t cnt;

	o->f = LINZ_TXN;
	o->first_part = (uint32_t)c->b->parts_cnt;
	if (c->fn == OP_TXN) {
		if (bind_txn(c, o) == -1)
			return -1;
	} else if (c->op->key == OP_NIL && op_kind(v, id) == OP_MAP) {
		list = op_items(v, id, &cnt);
		for (size_t i = 0; i + 1 < cnt; i += 2)
			if (add_part(c, o, list[i], list[i + 1], write) == -1)
				return -1;
	} else if (add_part(c, o, c->op->key, id, write) == -1) {
		return -1;
	}
	o->key = 0;
	return o->parts_cnt > 0;
}

/* Did the store answer that it was not done? */
static bool
denied(const struct binding *c)
{
	uint32_t id = c->op->result;

	if (c->op->class != OP_OK || (id != OP_NIL && id == c->op->arg) ||
	    (c->fn != OP_CAS && c->fn != OP_ACQUIRE && c->fn != OP_RELEASE))
		return false;
	if (id == OP_NIL)
		return c->fn == OP_ACQUIRE && c->b->lock_answers;
	return linz_says_no(c->h->values, id);
}

/* The value that the function cannot do without, and that is not there. */
static const char *
missing(const struct binding *c)
{
	bool timed = c->h->timed;

	/* Else it would be judged as an object of its own. */
	if (c->b->keyed && c->op->key == OP_NIL &&
	    c->b->model != LINZ_MULTI_REGISTER)
		return c->op->arg != OP_NIL && (c->fn == OP_READ ||
		    c->fn == OP_GET || c->fn == OP_DEL) ? "its key is in the "
		    "argument, that of others is not" :
		    "no key, but others have one";
	switch (c->fn) {
	case OP_WRITE:
	case OP_PUT:
	case OP_CAS:
	case OP_APPEND:
	case OP_ENQUEUE:
	case OP_PUSH:
	case OP_ADD:
	case OP_REMOVE:
	case OP_TXN:
		return (c->op->lacks & OP_NO_ARG) == 0 ? NULL :
		    timed ? "no argument" : "no value in the invocation";
	case OP_READ:
	case OP_GET:
	case OP_DEQUEUE:
	case OP_POP:
	case OP_DRAIN:
		return (c->op->lacks & OP_NO_RESULT) == 0 ||
		    c->op->class != OP_OK ? NULL :
		    timed ? "no result" : "no value in the completion";
	default:
		return NULL;
	}
}

static int
bind_one(struct binding *c, struct linz_op *o)
{
	switch (c->b->model) {
	case LINZ_LOCK:
	case LINZ_MUTEX:
		return bind_lock(c, o);
	case LINZ_FIFO:
	case LINZ_STACK:
	case LINZ_UNORDERED:
	case LINZ_AT_LEAST_ONCE:
		return bind_queue(c, o);
	case LINZ_SET:
		return bind_set(c, o);
	case LINZ_LOG:
		return bind_log(c, o);
	case LINZ_COUNTER:
		return bind_counter(c, o);
	case LINZ_MULTI_REGISTER:
		return bind_multi(c, o);
	case LINZ_AUTO:
	case LINZ_REGISTER:
	case LINZ_CAS_REGISTER:
	case LINZ_KV:
		break;
	}
	return bind_register(c, o);
}

/* Sort by key, keeping the order by call within each. */
static int
sort_by_key(struct linz_bound *b)
{
	size_t *start, sum = 0;
	struct linz_op *out;

	if (b->keys.cnt < 2 || b->model == LINZ_MULTI_REGISTER)
		return 0;
	start = calloc(b->keys.cnt + 1, sizeof(*start));
	out = calloc(b->cnt + 1, sizeof(*out));
	if (start == NULL || out == NULL) {
		free(start);
		free(out);
		return -1;
	}
	for (size_t i = 0; i < b->cnt; i++)
		start[b->ops[i].key]++;
	for (size_t i = 0; i < b->keys.cnt; i++) {
		size_t cnt = start[i];

		start[i] = sum;
		sum += cnt;
	}
	for (size_t i = 0; i < b->cnt; i++)
		out[start[b->ops[i].key]++] = b->ops[i];
	free(start);
	free(b->ops);
	b->ops = out;
	b->cap = b->cnt + 1;
	return 0;
}

int
linz_bind(struct op_history *h, const struct linz_conf *conf,
    struct linz_bound *b, struct linz_result *r)
{
	struct binding c = { .h = h, .conf = conf, .b = b, .r = r };
	const char *what;
	int64_t number;
	int rc = 0;

	*b = (struct linz_bound){ .model = conf->model };
	linz_guess(h, conf, b);
	if (h->cnt > 0 && b->model == LINZ_COUNTER && conf->init != OP_NIL &&
	    linz_whole(h->values, conf->init, &number) == -1)
		return misfit(r, 0, "--init is no whole number, and so no "
		    "beginning of a counter");
	if (conf->init_unknown && b->model > LINZ_MUTEX)
		rc = linz_begin_earlier(h, b);
	b->ops = calloc(h->cnt + 1, sizeof(*b->ops));
	if (b->ops == NULL)
		return -1;
	b->cap = h->cnt + 1;
	for (size_t i = 0; rc == 0 && i < h->cnt; i++) {
		struct op *op = &h->ops[i];
		struct linz_op o = { .call = op->call, .ret = op->ret,
		    .src = (uint32_t)i, .proc = op->proc,
		    .optional = op->class == OP_INFO };

		c.i = i;
		c.op = op;
		c.fn = op_fn(h->values, op->f);
		if (!linz_model_has(b->model, c.fn)) {
			(void)misfit(r, i, "not a function of the model ");
			(void)buf_put_str(&r->words, linz_model_name(b->model));
			return -1;
		}
		if (denied(&c))
			op->class = OP_FAIL;
		if (op->class == OP_FAIL)
			continue;
		if ((what = missing(&c)) != NULL)
			return misfit(r, i, what);
		if (b->model != LINZ_MULTI_REGISTER)
			rc = op_number(&b->keys, op->key, &o.key);
		if (rc == 0)
			rc = bind_one(&c, &o);
		if (rc == 1)
			rc = push(b, &o);
	}
	if (rc == 0 && b->drains > 0)
		rc = linz_spread_drains(b);
	if (rc == 0)
		rc = sort_by_key(b);
	return rc;
}

void
linz_bound_release(struct linz_bound *b)
{
	free(b->ops);
	free(b->parts);
	op_numbers_release(&b->keys);
	free(b->list);
	*b = (struct linz_bound){ 0 };
}

/*
 * items: split lists that are written as text, and find out what a queue, a
 * set or a log held before the history began.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "bind.h"
#include "lib/base/array.h"

static int
list_push(struct linz_bound *b, uint32_t id)
{
	if (array_room(&b->list, b->list_cnt, &b->list_cap, sizeof(*b->list)) ==
	    -1)
		return -1;
	b->list[b->list_cnt++] = id;
	return 0;
}

/*
 * The items of a list; of a text, what newlines divide when there are any,
 * else tabs, else blanks, as far as these are not part of any item that was
 * ever put there.  Blanks are one however many there are, and an empty item is
 * one only where such a thing was put.  They stay in b->list until the next
 * call.
 */
int
linz_items(struct op_history *h, struct linz_bound *b, uint32_t id, bool cas)
{
	const uint32_t *list;
	const char *text, *p, *end;
	size_t cnt, len;
	char *copy, sep;
	uint32_t item;
	int rc = 0;

	b->list_cnt = 0;
	if (op_kind(h->values, id) >= OP_LIST) {
		list = op_items(h->values, id, &cnt);
		for (size_t i = 0; i < cnt; i++)
			if (list_push(b, list[i]) == -1)
				return -1;
		return 0;
	}
	text = op_text(h->values, id, &len);
	if (id == OP_NIL || (len == 0 && !b->with_empty))
		return 0;
	copy = malloc(len + 1);	/* interning moves the text */
	if (copy == NULL)
		return -1;
	memcpy(copy, text, len);
	sep = '\n';
	if (memchr(copy, '\n', len) == NULL && !b->with_tab &&
	    (b->with_blank || memchr(copy, '\t', len) != NULL))
		sep = '\t';
	else if (memchr(copy, '\n', len) == NULL && !b->with_blank)
		sep = ' ';
	for (p = copy; rc == 0 && p <= copy + len; p = end + 1) {
		end = memchr(p, sep, (size_t)(copy + len - p));
		if (end == NULL)
			end = copy + len;
		if (p == end && (sep == ' ' || (!b->with_empty && !cas)))
			continue;
		item = OP_NIL;
		/* Only a register can hold nil; else a dash is an item. */
		if (!cas || end - p != 1 || *p != '-')
			rc = op_scalar(h->values, cas ? OP_ATOM : b->item_kind,
			    p, (size_t)(end - p), &item);
		if (rc == 0)
			rc = list_push(b, item);
	}
	free(copy);
	return rc;
}

/* --- a history that begins in the middle --------------------------------- */

struct earlier {
	struct op_history *h;
	struct linz_bound *b;
	struct linz_sources puts;
	struct op *ops;			/* to come before all others */
	size_t cnt, cap;
	uint32_t put, take;		/* names of functions */
};

static bool
puts_item(enum op_fn fn)
{
	return fn == OP_ENQUEUE || fn == OP_PUSH || fn == OP_ADD ||
	    fn == OP_APPEND;
}

static int
add(struct earlier *x, const struct op *o)
{
	if (array_room(&x->ops, x->cnt, &x->cap, sizeof(*x->ops)) == -1)
		return -1;
	x->ops[x->cnt] = *o;
	x->ops[x->cnt].call = x->ops[x->cnt].ret = x->h->ops[0].call - 1;
	x->cnt++;
	return 0;
}

/* How often the list has this item up to there. */
static size_t
times(const struct linz_bound *b, size_t at)
{
	size_t n = 0;

	for (size_t i = 0; i <= at; i++)
		n += b->list[i] == b->list[at];
	return n;
}

/* Somebody saw the item at this place of the list: was it there before the
 * history began, and so often? */
static int
see(struct earlier *x, const struct op *o, size_t at, bool taken)
{
	enum linz_model model = x->b->model;
	uint32_t item = x->b->list[at];
	const struct linz_source *put = linz_source(&x->puts, o->key, item);
	size_t left;

	if (put != NULL && put->call <= o->ret)
		return 0;
	left = model == LINZ_SET || model == LINZ_AT_LEAST_ONCE ? 1 :
	    taken ? SIZE_MAX : times(x->b, at);
	for (size_t i = 0; i < x->cnt && left > 0 && left < SIZE_MAX; i++)
		left -= x->ops[i].key == o->key && x->ops[i].arg == item;
	if (left == 0)
		return 0;
	if (add(x, &(struct op){ .f = x->put, .key = o->key, .arg = item }) ==
	    -1)
		return -1;
	/* It had been delivered, and then comes again at any time. */
	return model != LINZ_AT_LEAST_ONCE ? 0 : add(x, &(struct op){
	    .f = x->take, .key = o->key, .result = item });
}

/* All that was seen in the order of the history. */
static int
look(struct earlier *x)
{
	for (size_t i = 0; i < x->h->cnt; i++) {
		const struct op *o = &x->h->ops[i];
		enum op_fn fn = op_fn(x->h->values, o->f);
		bool taken = fn == OP_DEQUEUE || fn == OP_POP;

		if (o->class != OP_OK || o->result == OP_NIL || (!taken &&
		    fn != OP_READ && fn != OP_DRAIN))
			continue;
		x->b->list_cnt = 0;
		if ((taken ? list_push(x->b, o->result) :
		    linz_items(x->h, x->b, o->result, false)) == -1)
			return -1;
		for (size_t j = 0; j < x->b->list_cnt; j++)
			if (see(x, o, j, fn != OP_READ) == -1)
				return -1;
	}
	return 0;
}

int
linz_begin_earlier(struct op_history *h, struct linz_bound *b)
{
	struct earlier x = { .h = h, .b = b };
	const char *put = b->model == LINZ_SET ? "add" : b->model == LINZ_LOG ?
	    "append" : "enqueue";
	struct op *all;
	int rc = -1;

	if (h->cnt == 0 || b->model == LINZ_MULTI_REGISTER ||
	    b->model == LINZ_COUNTER)
		return 0;
	if (op_scalar(h->values, OP_KEYWORD, put, strlen(put), &x.put) == -1 ||
	    op_scalar(h->values, OP_KEYWORD, "dequeue", 7, &x.take) == -1)
		goto out;
	for (uint32_t i = 0; i < h->cnt; i++)
		if (h->ops[i].class != OP_FAIL &&
		    puts_item(op_fn(h->values, h->ops[i].f)) &&
		    linz_source_add(&x.puts, h->ops[i].key, h->ops[i].arg,
		    h->ops[i].call, i) == -1)
			goto out;
	linz_sources_sort(&x.puts);
	if (look(&x) == -1)
		goto out;
	rc = 0;
	if (x.cnt == 0)
		goto out;
	rc = -1;
	all = reallocarray(h->ops, h->cnt + x.cnt, sizeof(*all));
	if (all == NULL)
		goto out;
	memmove(all + x.cnt, all, h->cnt * sizeof(*all));
	memcpy(all, x.ops, x.cnt * sizeof(*all));
	h->ops = all;
	h->cnt += x.cnt;
	h->cap = h->cnt;
	rc = 0;
out:
	linz_sources_release(&x.puts);
	free(x.ops);
	return rc;
}

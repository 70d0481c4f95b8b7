/* infer_initial_items: infer what a queue, set or log held at the start. */

#include <stdlib.h>
#include <string.h>

#include "bind_ops_to_model.h"
#include "lib/base/array.h"

struct initial_items {
	struct op_history *history;
	struct linz_bound *bound;
	struct linz_writers writers;
	/* These operations will be inserted before the history. */
	struct op *ops;
	size_t cnt, cap;
	/* The inserted operations have these value ids as their functions. */
	uint32_t add_function, dequeue_function;
};

static bool
is_adding_function(enum op_fn fn)
{
	return fn == OP_ENQUEUE || fn == OP_PUSH || fn == OP_ADD ||
	    fn == OP_APPEND;
}

static int
add_initial_op(struct initial_items *initial, const struct op *op)
{
	if (array_room(&initial->ops, initial->cnt, &initial->cap,
	    sizeof(*initial->ops)) == -1)
		return -1;
	initial->ops[initial->cnt] = *op;
	initial->ops[initial->cnt].call = initial->ops[initial->cnt].ret =
	    initial->history->ops[0].call - 1;
	initial->cnt++;
	return 0;
}

/* Count how often the item at this position has occurred in the list so far. */
static size_t
count_occurrences(const struct linz_bound *bound, size_t at)
{
	size_t n = 0;

	for (size_t i = 0; i <= at; i++)
		n += bound->list[i] == bound->list[at];
	return n;
}

/*
 * The operation returned the item at this position of bound->list.  If nobody
 * had added the item by then, make sure that the initial state has enough
 * copies of it.
 */
static int
add_item_if_initial(struct initial_items *initial, const struct op *op,
    size_t at, bool taken)
{
	enum linz_model model = initial->bound->model;
	uint32_t item = initial->bound->list[at];
	const struct linz_writer *put =
	    linz_find_first_writer(&initial->writers, op->key, item);
	size_t missing_cnt;

	if (put != NULL && put->call <= op->ret)
		return 0;
	if (model == LINZ_SET || model == LINZ_AT_LEAST_ONCE)
		missing_cnt = 1;
	else if (taken)
		missing_cnt = SIZE_MAX;	/* Each dequeue needs another copy. */
	else
		missing_cnt = count_occurrences(initial->bound, at);
	for (size_t i = 0;
	    i < initial->cnt && missing_cnt > 0 && missing_cnt < SIZE_MAX; i++)
		missing_cnt -= initial->ops[i].key == op->key &&
		    initial->ops[i].arg == item;
	if (missing_cnt == 0)
		return 0;
	if (add_initial_op(initial, &(struct op){ .f = initial->add_function,
	    .key = op->key, .arg = item }) == -1)
		return -1;
	if (model != LINZ_AT_LEAST_ONCE)
		return 0;
	/* Count the item as delivered, so that it may be redelivered. */
	return add_initial_op(initial, &(struct op){
	    .f = initial->dequeue_function, .key = op->key, .result = item });
}

/* Check every item that a completed read, dequeue or drain returned. */
static int
find_initial_items(struct initial_items *initial)
{
	for (size_t i = 0; i < initial->history->cnt; i++) {
		const struct op *op = &initial->history->ops[i];
		enum op_fn fn = op_fn(initial->history->values, op->f);
		bool taken = fn == OP_DEQUEUE || fn == OP_POP;

		if (op->class != OP_OK || op->result == OP_NIL ||
		    (!taken && fn != OP_READ && fn != OP_DRAIN))
			continue;
		initial->bound->list_cnt = 0;
		if ((taken ? linz_append_to_list(initial->bound, op->result) :
		    linz_parse_list(initial->history, initial->bound,
		    op->result, false)) == -1)
			return -1;
		for (size_t j = 0; j < initial->bound->list_cnt; j++)
			if (add_item_if_initial(initial, op, j,
			    fn != OP_READ) == -1)
				return -1;
	}
	return 0;
}

static const char *
name_adding_function(enum linz_model model)
{
	if (model == LINZ_SET)
		return "add";
	return model == LINZ_LOG ? "append" : "enqueue";
}

int
linz_add_initial_items(struct op_history *history, struct linz_bound *bound)
{
	struct initial_items initial = { .history = history, .bound = bound };
	const char *put = name_adding_function(bound->model);
	struct op *all;
	int rc = -1;

	if (history->cnt == 0 || bound->model == LINZ_MULTI_REGISTER ||
	    bound->model == LINZ_COUNTER)
		return 0;
	if (op_intern_scalar(history->values, OP_KEYWORD, put, strlen(put),
	    &initial.add_function) == -1 || op_intern_scalar(history->values,
	    OP_KEYWORD, "dequeue", 7, &initial.dequeue_function) == -1)
		goto out;
	for (uint32_t i = 0; i < history->cnt; i++)
		if (history->ops[i].class != OP_FAIL &&
		    is_adding_function(op_fn(history->values,
		    history->ops[i].f)) &&
		    linz_writers_add(&initial.writers, history->ops[i].key,
		    history->ops[i].arg, history->ops[i].call, i) == -1)
			goto out;
	linz_writers_sort(&initial.writers);
	if (find_initial_items(&initial) == -1)
		goto out;
	rc = 0;
	if (initial.cnt == 0)
		goto out;
	rc = -1;
	all = reallocarray(history->ops, history->cnt + initial.cnt,
	    sizeof(*all));
	if (all == NULL)
		goto out;
	memmove(all + initial.cnt, all, history->cnt * sizeof(*all));
	memcpy(all, initial.ops, initial.cnt * sizeof(*all));
	history->ops = all;
	history->cnt += initial.cnt;
	history->cap = history->cnt;
	rc = 0;
out:
	linz_writers_release(&initial.writers);
	free(initial.ops);
	return rc;
}

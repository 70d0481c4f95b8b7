/*
 * guess_model: list the functions of each model, and guess a history's model.
 *
 * The functions in the history choose the model, and its values decide where
 * the functions are not enough.  If two models fit, linz_judge() gets both.
 */

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "bind_ops_to_model.h"

#define BIT(n)		(1U << (n))
#define READS		(BIT(OP_READ) | BIT(OP_GET))
#define READS_WRITES	(READS | BIT(OP_WRITE) | BIT(OP_PUT))
#define LOCKS		(BIT(OP_ACQUIRE) | BIT(OP_RELEASE))
#define STACKS		(BIT(OP_PUSH) | BIT(OP_POP))
#define QUEUES		(STACKS | BIT(OP_ENQUEUE) | BIT(OP_DEQUEUE) | \
	BIT(OP_DRAIN))

static const unsigned int model_functions[] = {
	[LINZ_REGISTER] = READS_WRITES,
	[LINZ_CAS_REGISTER] = READS_WRITES | BIT(OP_CAS),
	[LINZ_KV] = READS_WRITES | BIT(OP_CAS) | BIT(OP_APPEND) | BIT(OP_DEL),
	[LINZ_LOCK] = LOCKS,
	[LINZ_MUTEX] = LOCKS,
	[LINZ_FIFO] = QUEUES,
	[LINZ_SET] = BIT(OP_ADD) | BIT(OP_REMOVE) | BIT(OP_READ),
	[LINZ_LOG] = BIT(OP_APPEND) | BIT(OP_READ),
	[LINZ_MULTI_REGISTER] = BIT(OP_TXN) | READS_WRITES,
	[LINZ_STACK] = QUEUES,
	[LINZ_UNORDERED] = QUEUES,
	[LINZ_AT_LEAST_ONCE] = QUEUES,
	[LINZ_COUNTER] = BIT(OP_ADD) | READS,
};

bool
linz_model_has_function(enum linz_model model, enum op_fn fn)
{
	return (model_functions[model] & BIT(fn)) != 0;
}

bool
linz_is_false_or_zero(const struct op_values *values, uint32_t id)
{
	return op_text_is(values, id, "false") ||
	    op_text_is(values, id, "False") || op_text_is(values, id, "0");
}

int
linz_parse_integer(const struct op_values *values, uint32_t id, int64_t *n)
{
	size_t len;
	const char *text = op_text(values, id, &len);
	char *end;

	if (len == 0 || (*text != '-' && (*text < '0' || *text > '9')))
		return -1;
	errno = 0;
	*n = strtoll(text, &end, 10);
	return errno == 0 && end == text + len ? 0 : -1;
}

/*
 * Sets and counters both have adds and reads.  Return 1 if the reads are sums
 * of a counter, 0 if they may be, and -1 if they are not.
 */
static int
guess_if_counter(const struct op_history *history, struct op_values *values)
{
	uint32_t *added = calloc(history->cnt + 1, sizeof(*added)),
	    sum = OP_NIL;
	size_t cnt = 0, reads = 0;
	bool twice = false, sums = false;
	int rc = 0;
	int64_t n;

	if (added == NULL)
		return -1;
	for (size_t i = 0; i < history->cnt && rc != -1; i++) {
		const struct op *op = &history->ops[i];
		bool add = op_fn(values, op->f) == OP_ADD;

		if (add)
			added[cnt++] = op->arg;
		else if (op->class != OP_OK || op->result == OP_NIL)
			continue;
		reads += !add;
		if (linz_parse_integer(values, add ? op->arg : op->result,
		    &n) == -1)
			rc = -1;
	}
	if (rc == -1 || reads == 0 || !history->texts) {
		free(added);
		return rc == -1 || reads == 0 ? -1 : 1;
	}
	/*
	 * In a history of interval lines, a set of one element looks like a
	 * number.  Take it for a sum if nobody added that number, and if there
	 * is a second such number, or some number was added twice.
	 */
	qsort(added, cnt, sizeof(*added), op_compare_ids);
	for (size_t i = 1; i < cnt; i++)
		twice |= added[i] == added[i - 1];
	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];

		if (op_fn(values, op->f) == OP_ADD || op->class != OP_OK ||
		    op->result == OP_NIL || bsearch(&op->result, added, cnt,
		    sizeof(*added), op_compare_ids) != NULL)
			continue;
		sums |= twice || (sum != OP_NIL && sum != op->result);
		sum = op->result;
	}
	free(added);
	return sums;
}

/* Return true if the history has values, and all of them are of this kind. */
static bool
all_values_have_kind(const struct op_history *history, enum op_kind kind)
{
	bool any = false;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		uint32_t id = op->arg;

		if (id == OP_NIL && op->class == OP_OK)
			id = op->result;
		if (id != OP_NIL && op_kind(history->values, id) != kind)
			return false;
		any |= id != OP_NIL;
	}
	return any;
}

/*
 * Return true if a read returned one word that is longer than any appended
 * item.  That suggests a growing string, and not a log.
 */
static bool
reads_look_like_joined_text(const struct op_history *history,
    struct op_values *values)
{
	size_t longest_append = 0, longest_read = 0, len;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		bool append = op_fn(values, op->f) == OP_APPEND;
		const char *text =
		    op_text(values, append ? op->arg : op->result, &len);

		if (append && len > longest_append)
			longest_append = len;
		else if (!append && op->class == OP_OK && len > longest_read &&
		    strpbrk(text, " \t\n") == NULL)
			longest_read = len;
	}
	return longest_read > longest_append;
}

static void
choose_model(const struct op_history *history, struct linz_bound *bound,
    unsigned int functions, bool has_init)
{
	bound->model = LINZ_REGISTER;
	if ((functions & BIT(OP_TXN)) != 0) {
		bound->model = LINZ_MULTI_REGISTER;
	} else if ((functions & LOCKS) != 0) {
		bound->model = LINZ_LOCK;
	} else if ((functions & QUEUES) != 0) {
		bound->model = LINZ_FIFO;
		if ((functions & STACKS) ==
		    (functions & QUEUES & ~BIT(OP_DRAIN)))
			bound->other = LINZ_STACK;
	} else if ((functions & (BIT(OP_ADD) | BIT(OP_REMOVE))) != 0) {
		int rc = (functions & ~model_functions[LINZ_COUNTER]) != 0 ?
		    -1 : guess_if_counter(history, history->values);

		bound->model = rc == 1 ? LINZ_COUNTER : LINZ_SET;
		bound->other = rc == 0 ? LINZ_COUNTER : LINZ_AUTO;
	} else if (functions == model_functions[LINZ_LOG] ||
	    functions == BIT(OP_APPEND)) {
		bound->model = LINZ_LOG;
		bound->other = reads_look_like_joined_text(history,
		    history->values) ? LINZ_KV : LINZ_AUTO;
	} else if (bound->keyed || (functions &
	    (BIT(OP_GET) | BIT(OP_PUT) | BIT(OP_APPEND) | BIT(OP_DEL))) != 0) {
		bound->model = LINZ_KV;
	} else if ((functions & BIT(OP_CAS)) != 0) {
		bound->model = LINZ_CAS_REGISTER;
	}
	if ((functions & ~READS_WRITES) == 0 && !bound->keyed &&
	    all_values_have_kind(history, OP_MAP))
		bound->other = LINZ_MULTI_REGISTER;
	if (functions == BIT(OP_READ) && !has_init &&
	    all_values_have_kind(history, OP_LIST))
		/* No write can have put these lists into a register. */
		bound->model = LINZ_SET;
}

bool
linz_takes_initial_value(enum linz_model model)
{
	return model < LINZ_LOCK || model == LINZ_COUNTER ||
	    model == LINZ_MULTI_REGISTER;
}

void
linz_guess_model(struct op_history *history, const struct linz_conf *conf,
    struct linz_bound *bound)
{
	struct op_values *values = history->values;
	unsigned int functions = 0;
	const char *text;
	size_t len;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		enum op_fn fn = op_fn(values, op->f);

		functions |= BIT(fn);
		bound->keyed |= op->key != OP_NIL;
		bound->acquires_have_results |= fn == OP_ACQUIRE &&
		    op->class == OP_OK && op->result != OP_NIL &&
		    op->result != op->arg &&
		    !linz_is_false_or_zero(values, op->result);
	}
	if (bound->model == LINZ_AUTO)
		choose_model(history, bound, functions, conf->init != OP_NIL);
	if (conf->init != OP_NIL && !linz_takes_initial_value(bound->model) &&
	    bound->other != LINZ_AUTO &&
	    linz_takes_initial_value(bound->other)) {
		bound->model = bound->other;
		bound->other = LINZ_AUTO;
	}
	bound->item_kind = OP_ATOM;
	if ((functions & (BIT(OP_ADD) | BIT(OP_ENQUEUE) | BIT(OP_PUSH) |
	    BIT(OP_APPEND))) == 0)
		return;
	/* Note which separators of lists occur inside the items themselves. */
	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		enum op_fn fn = op_fn(values, op->f);

		if (fn != OP_ADD && fn != OP_ENQUEUE && fn != OP_PUSH &&
		    (fn != OP_APPEND || bound->model != LINZ_LOG))
			continue;
		text = op_text(values, op->arg, &len);
		bound->items_have_space |= memchr(text, ' ', len) != NULL;
		bound->items_have_tab |= memchr(text, '\t', len) != NULL;
		bound->has_empty_item |= len == 0 && op->arg != OP_NIL;
		if (op_kind(values, op->arg) == OP_STRING)
			bound->item_kind = OP_STRING;
	}
}

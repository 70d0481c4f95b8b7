/*
 * bind_ops_to_model: translate the operations of a history into operations of a
 * model.
 *
 * Operations that cannot change any verdict are left out: failed ones, and
 * reads that did not end.  An operation without a value that its function needs
 * is refused.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "bind_ops_to_model.h"
#include "lib/base/array.h"

/* Record why an operation does not fit the model.  Return -1 with EBADMSG. */
static int
refuse_op(struct linz_result *result, size_t op, const char *why)
{
	result->bad_op = (uint32_t)op;
	result->words.len = 0;
	if (buf_put_str(&result->words, why) == -1)
		return -1;
	errno = EBADMSG;
	return -1;
}

static int
append_op(struct linz_bound *bound, const struct linz_op *op)
{
	if (bound->cnt >= UINT32_MAX - 1) {
		errno = EOVERFLOW;
		return -1;
	}
	if (array_room(&bound->ops, bound->cnt, &bound->cap,
	    sizeof(*bound->ops)) == -1)
		return -1;
	bound->ops[bound->cnt++] = *op;
	return 0;
}

/*
 * The bind_ functions below translate one recorded operation into *op.  They
 * return 1 to keep the operation, 0 to drop it, and -1 on error.
 */

struct binding {
	struct op_history *history;
	const struct linz_conf *conf;
	struct linz_bound *bound;
	struct linz_result *result;
	size_t op_index;
	struct op *recorded;
	enum op_fn fn;
};

static int
bind_register(struct binding *binding, struct linz_op *op)
{
	const struct op_values *values = binding->history->values;

	switch (binding->fn) {
	case OP_READ:
	case OP_GET:
		op->f = LINZ_READ;
		op->value = binding->recorded->result;
		return !op->optional &&
		    (op->value != OP_NIL || !binding->conf->nil_any);
	case OP_DEL:
		op->f = LINZ_WRITE;
		op->value = OP_NIL;
		return 1;
	case OP_APPEND:
		op->f = LINZ_APPEND;
		op->value = binding->recorded->arg;
		if (op_kind(values, op->value) == OP_KIND_NIL ||
		    op_kind(values, op->value) >= OP_LIST)
			return refuse_op(binding->result, binding->op_index,
			    "append takes text "
			    "(lists of items are the model log)");
		return 1;
	case OP_CAS:
		if (linz_parse_list(binding->history, binding->bound,
		    binding->recorded->arg, true) == -1)
			return -1;
		if (binding->bound->list_cnt != 2)
			return refuse_op(binding->result, binding->op_index,
			    "the argument of cas is not "
			    "an old and a new value");
		op->f = LINZ_CAS;
		op->expected = binding->bound->list[0];
		op->new_value = binding->bound->list[1];
		return 1;
	default:
		op->f = LINZ_WRITE;
		op->value = binding->recorded->arg;
		return 1;
	}
}

static int
bind_lock(struct binding *binding, struct linz_op *op)
{
	uint32_t held = binding->bound->model == LINZ_MUTEX ? 1 : op->proc + 1;

	/* Operations without a process would all seem to have one holder. */
	if (binding->bound->model == LINZ_LOCK &&
	    binding->recorded->proc == OP_NIL)
		return refuse_op(binding->result, binding->op_index,
		    "no process, so nobody knows who "
		    "holds the lock (the model mutex does not ask)");
	op->f = LINZ_CAS;
	op->expected = binding->fn == OP_ACQUIRE ? LINZ_UNLOCKED : held;
	op->new_value = binding->fn == OP_ACQUIRE ? held : LINZ_UNLOCKED;
	return 1;
}

/*
 * A drain becomes a dequeue for each item, and a last one that finds nothing.
 */
static int
bind_drain(struct binding *binding, struct linz_op *op)
{
	if (op->optional)
		return refuse_op(binding->result, binding->op_index,
		    "a drain that did not complete took "
		    "an unknown number of items: record dequeues instead");
	if (linz_parse_list(binding->history, binding->bound,
	    binding->recorded->result, false) == -1)
		return -1;
	for (size_t i = 0; i < binding->bound->list_cnt; i++) {
		op->item = binding->bound->list[i];
		if (op->item == OP_NIL)
			return refuse_op(binding->result, binding->op_index,
			    "drain returned a nil item");
		if (append_op(binding->bound, op) == -1)
			return -1;
	}
	if (binding->bound->list_cnt > binding->bound->longest_drain)
		binding->bound->longest_drain = binding->bound->list_cnt;
	binding->bound->drains++;
	op->item = OP_NIL;
	return 1;
}

static int
bind_queue(struct binding *binding, struct linz_op *op)
{
	bool is_enqueue = binding->fn == OP_ENQUEUE || binding->fn == OP_PUSH;

	op->f = is_enqueue ? LINZ_ENQUEUE : LINZ_DEQUEUE;
	op->item = is_enqueue ?
	    binding->recorded->arg : binding->recorded->result;
	if (is_enqueue && op->item == OP_NIL)
		return refuse_op(binding->result, binding->op_index,
		    "nil is not an item of a queue");
	return binding->fn == OP_DRAIN ? bind_drain(binding, op) : 1;
}

/* Translate a read of a set or a log, or drop it if its result is unknown. */
static int
bind_set_or_log_read(struct binding *binding, struct linz_op *op)
{
	if (op->optional ||
	    (binding->recorded->result == OP_NIL && binding->conf->nil_any))
		return 0;
	if (linz_parse_list(binding->history, binding->bound,
	    binding->recorded->result, false) == -1 ||
	    op_intern_compound(binding->history->values, OP_LIST,
	    binding->bound->list, binding->bound->list_cnt, &op->list) == -1)
		return -1;
	return 1;
}

static int
bind_set(struct binding *binding, struct linz_op *op)
{
	op->f = LINZ_SET_READ;
	if (binding->fn == OP_READ)
		return bind_set_or_log_read(binding, op);
	op->f = binding->fn == OP_ADD ? LINZ_ADD : LINZ_REMOVE;
	op->item = binding->recorded->arg;
	return 1;
}

/* No log reaches this position, so it can stand for all larger offsets. */
#define LOG_POSITION_MAX	(UINT32_MAX - 2)

static int
convert_log_offset(struct binding *binding, int64_t offset, uint32_t *position)
{
	if (offset < 0 || (uint64_t)offset < binding->conf->log_base)
		return refuse_op(binding->result, binding->op_index,
		    "the offset is below the first one");
	*position = (uint64_t)offset -
	    binding->conf->log_base > LOG_POSITION_MAX ? LOG_POSITION_MAX :
	    (uint32_t)((uint64_t)offset - binding->conf->log_base);
	return 0;
}

/*
 * Only a history of intervals has an append's offset as its result; in a
 * history of events, the completion repeats the argument.  The argument of a
 * read is its starting offset, unless an event repeats the returned list there.
 */
static int
bind_log(struct binding *binding, struct linz_op *op)
{
	const struct op_values *values = binding->history->values;
	int64_t offset;

	if (binding->fn == OP_APPEND) {
		op->f = LINZ_LOG_APPEND;
		op->item = binding->recorded->arg;
		if (!binding->history->timed || op->optional ||
		    linz_parse_integer(values, binding->recorded->result,
		    &offset) == -1)
			return 1;
		if (convert_log_offset(binding, offset,
		    &op->offset_plus_one) == -1)
			return -1;
		op->offset_plus_one++;
		return 1;
	}
	op->f = LINZ_LOG_READ;
	if (!op->optional && binding->recorded->arg != OP_NIL &&
	    (binding->history->timed ||
	    op_kind(values, binding->recorded->arg) < OP_LIST)) {
		if (linz_parse_integer(values, binding->recorded->arg,
		    &offset) == -1)
			return refuse_op(binding->result, binding->op_index,
			    "the argument of a read is "
			    "not the offset where it begins");
		if (convert_log_offset(binding, offset,
		    &op->start_offset) == -1)
			return -1;
	}
	return bind_set_or_log_read(binding, op);
}

static int
bind_counter(struct binding *binding, struct linz_op *op)
{
	uint32_t id = binding->fn == OP_ADD ?
	    binding->recorded->arg : binding->recorded->result;
	int64_t n = 0;

	op->f = binding->fn == OP_ADD ? LINZ_COUNT : LINZ_COUNT_READ;
	if (binding->fn != OP_ADD &&
	    (op->optional || (id == OP_NIL && binding->conf->nil_any)))
		return 0;
	if ((id != OP_NIL || binding->fn == OP_ADD) &&
	    linz_parse_integer(binding->history->values, id, &n) == -1)
		return refuse_op(binding->result, binding->op_index,
		    "a counter has whole numbers of at most 64 bits");
	op->number_low = (uint32_t)n;
	op->number_high = (uint32_t)((uint64_t)n >> 32);
	return 1;
}

static int
add_txn_part(struct binding *binding, struct linz_op *op, uint32_t key,
    uint32_t value, bool write)
{
	struct linz_bound *bound = binding->bound;
	uint32_t key_number;

	if (!write &&
	    (op->optional || (value == OP_NIL && binding->conf->nil_any)))
		return 0;
	if (op_assign_dense_index(&bound->keys, key, &key_number) == -1 ||
	    array_room(&bound->parts, bound->parts_cnt, &bound->parts_cap,
	    sizeof(*bound->parts)) == -1)
		return -1;
	bound->parts[bound->parts_cnt++] =
	    (struct linz_part){ key_number, value, write };
	op->parts_cnt++;
	return 0;
}

/* Return true if the answer repeats the request, except for the values read. */
static bool
is_answer_to_txn(const struct op_values *values, uint32_t asked,
    uint32_t answered)
{
	size_t cnt, answer_len, request_len;
	const uint32_t *requests = op_items(values, asked, &cnt), *request;
	const uint32_t *answers = op_items(values, answered, &answer_len),
	    *answer;

	if (cnt != answer_len)
		return false;
	for (size_t i = 0; i < cnt; i++) {
		request = op_items(values, requests[i], &request_len);
		answer = op_items(values, answers[i], &answer_len);
		if (request_len != 3 || answer_len != 3 ||
		    request[0] != answer[0] || request[1] != answer[1] ||
		    (request[2] != answer[2] && !op_text_is(values, request[0],
		    "r") && !op_text_is(values, request[0], "read")))
			return false;
	}
	return true;
}

static int
bind_txn(struct binding *binding, struct linz_op *op)
{
	const struct op_values *values = binding->history->values;
	uint32_t id = binding->recorded->result;
	const uint32_t *list, *part;
	size_t cnt, n;
	bool write;

	if (op->optional || op_kind(values, id) != OP_LIST)
		id = binding->recorded->arg;
	if (op_kind(values, id) != OP_LIST)
		return refuse_op(binding->result, binding->op_index,
		    "a transaction is a list of [function key value]");
	list = op_items(values, id, &cnt);
	for (size_t i = 0; i < cnt; i++) {
		part = op_items(values, list[i], &n);
		if (op_kind(values, list[i]) != OP_LIST || n != 3)
			return refuse_op(binding->result, binding->op_index,
			    "a part of a transaction is "
			    "not [function key value]");
		if (!op_text_is(values, part[0], "r") && !op_text_is(values,
		    part[0], "read") && !op_text_is(values, part[0], "w") &&
		    !op_text_is(values, part[0], "write"))
			return refuse_op(binding->result, binding->op_index,
			    "a part of a transaction is "
			    "neither a read (r) nor a write (w)");
		write = op_text_is(values, part[0], "w") ||
		    op_text_is(values, part[0], "write");
		if (!write && !op->optional && part[2] == OP_NIL &&
		    op_kind(values, binding->recorded->result) != OP_LIST &&
		    !binding->conf->nil_any)
			return refuse_op(binding->result, binding->op_index,
			    "the answer does not say "
			    "what the transaction read");
		if (add_txn_part(binding, op, part[1], part[2], write) == -1)
			return -1;
	}
	if (op_kind(values, binding->recorded->arg) == OP_LIST &&
	    !is_answer_to_txn(values, binding->recorded->arg, id))
		return refuse_op(binding->result, binding->op_index,
		    "the answer is that of another transaction");
	return 1;
}

/*
 * Translate a transaction.  A plain read or write of one key, or of a map of
 * keys, becomes a transaction too.
 */
static int
bind_multi_register(struct binding *binding, struct linz_op *op)
{
	const struct op_values *values = binding->history->values;
	bool write = binding->fn == OP_WRITE || binding->fn == OP_PUT;
	uint32_t id = write ?
	    binding->recorded->arg : binding->recorded->result;
	const uint32_t *list;
	size_t cnt;

	op->f = LINZ_TXN;
	op->first_part = (uint32_t)binding->bound->parts_cnt;
	if (binding->fn == OP_TXN) {
		if (bind_txn(binding, op) == -1)
			return -1;
	} else if (binding->recorded->key == OP_NIL &&
	    op_kind(values, id) == OP_MAP) {
		list = op_items(values, id, &cnt);
		for (size_t i = 0; i + 1 < cnt; i += 2)
			if (add_txn_part(binding, op, list[i], list[i + 1],
			    write) == -1)
				return -1;
	} else if (add_txn_part(binding, op, binding->recorded->key, id,
	    write) == -1) {
		return -1;
	}
	op->key = 0;
	return op->parts_cnt > 0;
}

/* Return true if a cas, acquire or release completed with a negative answer. */
static bool
was_denied_by_store(const struct binding *binding)
{
	uint32_t id = binding->recorded->result;

	if (binding->recorded->class != OP_OK ||
	    (id != OP_NIL && id == binding->recorded->arg) ||
	    (binding->fn != OP_CAS && binding->fn != OP_ACQUIRE &&
	    binding->fn != OP_RELEASE))
		return false;
	if (id == OP_NIL)
		return binding->fn == OP_ACQUIRE &&
		    binding->bound->acquires_have_results;
	return linz_is_false_or_zero(binding->history->values, id);
}

/* Return a message if the operation lacks a field that it needs, or NULL. */
static const char *
describe_missing_field(const struct binding *binding)
{
	bool timed = binding->history->timed;

	/* Without its key, the operation would count as a separate object. */
	if (binding->bound->keyed && binding->recorded->key == OP_NIL &&
	    binding->bound->model != LINZ_MULTI_REGISTER)
		return binding->recorded->arg != OP_NIL &&
		    (binding->fn == OP_READ || binding->fn == OP_GET ||
		    binding->fn == OP_DEL) ? "its key is in the "
		    "argument, that of others is not" :
		    "no key, but others have one";
	switch (binding->fn) {
	case OP_WRITE:
	case OP_PUT:
	case OP_CAS:
	case OP_APPEND:
	case OP_ENQUEUE:
	case OP_PUSH:
	case OP_ADD:
	case OP_REMOVE:
	case OP_TXN:
		if ((binding->recorded->lacks & OP_NO_ARG) == 0)
			return NULL;
		return timed ? "no argument" : "no value in the invocation";
	case OP_READ:
	case OP_GET:
	case OP_DEQUEUE:
	case OP_POP:
	case OP_DRAIN:
		if ((binding->recorded->lacks & OP_NO_RESULT) == 0 ||
		    binding->recorded->class != OP_OK)
			return NULL;
		return timed ? "no result" : "no value in the completion";
	default:
		return NULL;
	}
}

static int
bind_op(struct binding *binding, struct linz_op *op)
{
	switch (binding->bound->model) {
	case LINZ_LOCK:
	case LINZ_MUTEX:
		return bind_lock(binding, op);
	case LINZ_FIFO:
	case LINZ_STACK:
	case LINZ_UNORDERED:
	case LINZ_AT_LEAST_ONCE:
		return bind_queue(binding, op);
	case LINZ_SET:
		return bind_set(binding, op);
	case LINZ_LOG:
		return bind_log(binding, op);
	case LINZ_COUNTER:
		return bind_counter(binding, op);
	case LINZ_MULTI_REGISTER:
		return bind_multi_register(binding, op);
	case LINZ_AUTO:
	case LINZ_REGISTER:
	case LINZ_CAS_REGISTER:
	case LINZ_KV:
		break;
	}
	return bind_register(binding, op);
}

/* Sort by key, keeping the order by call within each. */
static int
sort_by_key(struct linz_bound *bound)
{
	size_t *start, sum = 0;
	struct linz_op *out;

	if (bound->keys.cnt < 2 || bound->model == LINZ_MULTI_REGISTER)
		return 0;
	start = calloc(bound->keys.cnt + 1, sizeof(*start));
	out = calloc(bound->cnt + 1, sizeof(*out));
	if (start == NULL || out == NULL) {
		free(start);
		free(out);
		return -1;
	}
	for (size_t i = 0; i < bound->cnt; i++)
		start[bound->ops[i].key]++;
	for (size_t i = 0; i < bound->keys.cnt; i++) {
		size_t cnt = start[i];

		start[i] = sum;
		sum += cnt;
	}
	for (size_t i = 0; i < bound->cnt; i++)
		out[start[bound->ops[i].key]++] = bound->ops[i];
	free(start);
	free(bound->ops);
	bound->ops = out;
	bound->cap = bound->cnt + 1;
	return 0;
}

int
linz_bind_history(struct op_history *history, const struct linz_conf *conf,
    struct linz_bound *bound, struct linz_result *result)
{
	struct binding binding = { .history = history, .conf = conf,
	    .bound = bound, .result = result };
	const char *missing;
	int64_t number;
	int rc = 0;

	*bound = (struct linz_bound){ .model = conf->model };
	linz_guess_model(history, conf, bound);
	if (history->cnt > 0 && bound->model == LINZ_COUNTER &&
	    conf->init != OP_NIL &&
	    linz_parse_integer(history->values, conf->init, &number) == -1)
		return refuse_op(result, 0,
		    "--init is no whole number, and so no "
		    "beginning of a counter");
	if (conf->init_unknown && bound->model > LINZ_MUTEX)
		rc = linz_add_initial_items(history, bound);
	bound->ops = calloc(history->cnt + 1, sizeof(*bound->ops));
	if (bound->ops == NULL)
		return -1;
	bound->cap = history->cnt + 1;
	for (size_t i = 0; rc == 0 && i < history->cnt; i++) {
		struct op *recorded = &history->ops[i];
		struct linz_op op = { .call = recorded->call,
		    .ret = recorded->ret, .history_op = (uint32_t)i, .proc =
		    recorded->proc, .optional = recorded->class == OP_INFO };

		binding.op_index = i;
		binding.recorded = recorded;
		binding.fn = op_fn(history->values, recorded->f);
		if (!linz_model_has_function(bound->model, binding.fn)) {
			(void)refuse_op(result, i,
			    "not a function of the model ");
			(void)buf_put_str(&result->words,
			    linz_model_name(bound->model));
			return -1;
		}
		if (was_denied_by_store(&binding))
			recorded->class = OP_FAIL;
		if (recorded->class == OP_FAIL)
			continue;
		if ((missing = describe_missing_field(&binding)) != NULL)
			return refuse_op(result, i, missing);
		if (bound->model != LINZ_MULTI_REGISTER)
			rc = op_assign_dense_index(&bound->keys, recorded->key,
			    &op.key);
		if (rc == 0)
			rc = bind_op(&binding, &op);
		if (rc == 1)
			rc = append_op(bound, &op);
	}
	if (rc == 0 && bound->drains > 0)
		rc = linz_assign_drain_times(bound);
	if (rc == 0)
		rc = sort_by_key(bound);
	return rc;
}

void
linz_bound_release(struct linz_bound *bound)
{
	free(bound->ops);
	free(bound->parts);
	op_numbers_release(&bound->keys);
	free(bound->list);
	*bound = (struct linz_bound){ 0 };
}

/*
 * longest_order: find the longest order of a window, and why nothing can follow
 * it.
 */

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "explain.h"
#include "cmd/lincheck/judge/order/model/state_machine.h"
#include "cmd/lincheck/judge/order/search/search.h"

#define SEARCH_STATES	20000U
#define SEARCH_NS	INT64_C(1000000000)
#define MEMORY_MAX	(64U << 20)
/* At most this many operations are listed as unable to come next. */
#define BLOCKED_OPS_MAX	12
/* Only this many bytes at the end of a text are shown. */
#define TAIL_MAX	EXPLAIN_VALUE_MAX
/* A window of more operations gets no longest order. */
#define OPS_MAX		5000

struct order_report {
	const struct linz_problem *problem;
	const struct op_history *history;
	const struct linz_op *window;
	size_t cnt;
	enum linz_level level;
	struct linz_result *result;
};

/* Format the value of a register, or the state of a lock. */
static int
format_register(struct order_report *report, struct buf *out, uint32_t value)
{
	if (report->problem->model != LINZ_LOCK &&
	    report->problem->model != LINZ_MUTEX)
		return op_print(report->history->values, value,
		    EXPLAIN_VALUE_MAX, out);
	if (value == LINZ_UNLOCKED)
		return buf_put_str(out, "free");
	if (report->problem->model == LINZ_MUTEX)
		return buf_put_str(out, "held");
	if (buf_put_str(out, "held by ") == -1)
		return -1;
	return op_print(report->history->values, value - 1, EXPLAIN_VALUE_MAX,
	    out);
}

/* Format the first few items of a queue, log or set. */
static int
format_items(struct order_report *report, struct buf *out,
    const struct linz_machine *machine, uint32_t key)
{
	const struct linz_cell *cell = &machine->cells[key];
	size_t end = out->len + EXPLAIN_VALUE_MAX;
	bool first = true, elements = machine->kind == KIND_SET ||
	    machine->kind == KIND_BAG;

	if (buf_put_byte(out, '[') == -1)
		return -1;
	for (size_t i = 0; i < (elements ?
	    machine->elements_cnt : (size_t)(cell->tail - cell->head)); i++) {
		uint32_t item;

		if (elements) {
			/*
			 * The shift drops the top bit of a bag's count; see
			 * EVER_ADDED in state_machine.c.
			 */
			if (machine->elements[i].key != key ||
			    (machine->kind == KIND_SET ?
			    machine->in_set[i] == 0 :
			    machine->items[i] << 1 == 0))
				continue;
			item = machine->elements[i].value;
		} else {
			item = machine->items[cell->head + i];
		}
		if (!first && buf_put_byte(out, ' ') == -1)
			return -1;
		first = false;
		if (out->len > end)
			return buf_put_str(out, "...]");
		if (op_print(report->history->values, item, EXPLAIN_ITEM_MAX,
		    out) == -1)
			return -1;
	}
	return buf_put_byte(out, ']');
}

/* Format only the end of a long text, because appends change the end. */
static int
format_text_end(struct buf *out, const struct buf *text)
{
	size_t from = text->len > TAIL_MAX ? text->len - TAIL_MAX : 0;

	/* Do not start in the middle of a UTF-8 character. */
	while (from > 0 && from < text->len &&
	    (text->data[from] & 0xc0) == 0x80)
		from++;
	if (from > 0 && buf_put_str(out, "...") == -1)
		return -1;
	return op_print_text(text->data == NULL ?
	    "" : (const char *)text->data + from, text->len - from, true,
	    SIZE_MAX / 2, out);
}

/* The machine has only a digest of a text, so replay the writes to get it. */
static int
replay_and_format_text(struct buf *out, const struct linz_problem *problem,
    const struct linz_outcome *outcome, uint32_t key)
{
	struct buf text = { 0 };
	size_t len;
	const char *piece = op_text(problem->values, problem->init, &len);
	bool nil = problem->init == OP_NIL;
	uint32_t last = problem->init;
	int rc = buf_put(&text, piece, len);

	for (size_t i = 0; rc == 0 && i < outcome->best_cnt; i++) {
		const struct linz_op *write = &problem->ops[outcome->best[i]];

		if (write->key - problem->first_key != key ||
		    linz_is_read_only(problem, write))
			continue;
		if (write->f != LINZ_APPEND)
			text.len = 0;
		nil = write->f == LINZ_WRITE && write->value == OP_NIL;
		last = write->f == LINZ_CAS ? write->new_value : write->value;
		piece = op_text(problem->values, last, &len);
		rc = buf_put(&text, piece, len);
	}
	if (rc == 0 && nil)
		rc = buf_put_str(out, "nil");
	else if (rc == 0 && op_kind(problem->values, last) >= OP_LIST)
		rc = op_print(problem->values, last, TAIL_MAX, out);
	else if (rc == 0)
		rc = format_text_end(out, &text);
	buf_release(&text);
	return rc;
}

/*
 * Return the value that part n of a transaction sees after its earlier parts.
 */
static uint32_t
find_value_before_txn_step(const struct linz_machine *machine,
    const struct linz_part *parts, uint32_t n)
{
	uint32_t value = machine->cells[parts[n].key].value;

	for (uint32_t i = 0; i < n; i++)
		if (parts[i].write && parts[i].key == parts[n].key)
			value = parts[i].value;
	return value;
}

static int
format_txn_mismatch(struct order_report *report, struct buf *out,
    const struct linz_machine *machine, const struct linz_op *op)
{
	for (uint32_t i = 0; i < op->parts_cnt; i++) {
		const struct linz_part *part =
		    &report->problem->parts[op->first_part + i];
		uint32_t value = find_value_before_txn_step(machine,
		    &report->problem->parts[op->first_part], i);

		if (part->write || value == part->value)
			continue;
		if (buf_put_str(out, "a register it read as ") == -1 ||
		    op_print(report->history->values, part->value,
		    EXPLAIN_VALUE_MAX, out) == -1 ||
		    buf_put_str(out, " is ") == -1)
			return -1;
		return op_print(report->history->values, value,
		    EXPLAIN_VALUE_MAX, out);
	}
	return buf_put_str(out, "what it read is not there");
}

static int
format_state(struct order_report *report, struct buf *out,
    const struct linz_machine *machine, const struct linz_outcome *outcome,
    const struct linz_op *op)
{
	static const char *const nouns[] = { [KIND_FIFO] = "the queue",
	    [KIND_SET] = "the set", [KIND_LOG] = "the log",
	    [KIND_STACK] = "the stack", [KIND_BAG] = "the queue" };
	uint32_t key = op->key - report->problem->first_key;
	bool lock = report->problem->model == LINZ_LOCK ||
	    report->problem->model == LINZ_MUTEX;

	/* Operations outside the proof also added to the real store's state. */
	if (machine->kind != KIND_REG && machine->kind != KIND_MULTI &&
	    buf_put_str(out, "counting only the placed operations, ") == -1)
		return -1;
	switch (machine->kind) {
	case KIND_REG:
		if (buf_put_str(out,
		    lock ? "the lock is " : "the value is ") == -1)
			return -1;
		return format_register(report, out, machine->cells[key].value);
	case KIND_MULTI:
		return format_txn_mismatch(report, out, machine, op);
	case KIND_STR:
		if (buf_put_str(out, "the value is ") == -1)
			return -1;
		return replay_and_format_text(out, machine->problem, outcome,
		    key);
	case KIND_COUNTER:
		return buf_printf(out, "the count is %" PRId64,
		    (int64_t)machine->cells[key].digest.hash[0]);
	case KIND_FIFO:
	case KIND_SET:
	case KIND_LOG:
	case KIND_STACK:
	case KIND_BAG:
		break;
	}
	if (buf_printf(out, "%s is ", nouns[machine->kind]) == -1)
		return -1;
	return format_items(report, out, machine, key);
}

/* Return true if no unplaced operation has to precede this one. */
static bool
may_come_next(const struct order_report *report, const uint8_t *done,
    size_t op_index)
{
	const struct linz_op *op = &report->window[op_index];

	for (size_t i = 0; i < report->cnt; i++) {
		const struct linz_op *other = &report->window[i];

		if (done[i] || i == op_index || other->optional)
			continue;
		if (other->history_op == op->history_op && i < op_index)
			/* The dequeues of a drain keep their order. */
			return false;
		if (other->ret < op->call &&
		    (report->level != LINZ_SEQUENTIAL ||
		    other->proc == op->proc))
			return false;
	}
	return true;
}

static int
describe_blocked_ops(struct order_report *report,
    const struct linz_problem *problem, struct linz_outcome *outcome)
{
	struct linz_machine machine;
	struct linz_undo undo;
	struct buf *out = &report->result->why;
	uint8_t *done = calloc(report->cnt + 1, 1);
	int described = 0, rc = 0;

	if (done == NULL || linz_machine_init(&machine, problem) == -1) {
		free(done);
		return -1;
	}
	for (size_t i = 0; rc == 0 && i < outcome->best_cnt; i++) {
		done[outcome->best[i]] = 1;
		rc = linz_apply_op(&machine, outcome->best[i], &undo);
	}
	for (uint32_t i = 0;
	    rc == 0 && i < report->cnt && described < BLOCKED_OPS_MAX; i++) {
		if (done[i] || report->window[i].optional ||
		    !may_come_next(report, done, i))
			continue;
		described++;
		rc = op_describe_with_focus(report->history,
		    report->window[i].history_op, &report->result->focus, out);
		if (rc == 0)
			rc = buf_put_str(out, linz_can_apply_op(&machine, i) ?
			    ": could follow, but then another cannot; " :
			    ": cannot follow; ");
		if (rc == 0)
			rc = format_state(report, out, &machine, outcome,
			    &report->window[i]);
		if (rc == 0)
			rc = buf_put_byte(out, '\n');
	}
	linz_machine_release(&machine);
	free(done);
	return rc;
}

/* Choose the initial value that allows the longest partial order. */
static int
choose_best_initial_value(struct order_report *report,
    struct linz_problem *problem, struct mono deadline)
{
	size_t most = 0;
	bool any = false;

	for (size_t i = 0; i < report->cnt; i++) {
		struct linz_limit limit = { deadline, MEMORY_MAX,
		    SEARCH_STATES, 0, NULL };
		struct linz_outcome outcome = { 0 };

		if (report->window[i].f != LINZ_READ &&
		    report->window[i].f != LINZ_CAS)
			continue;
		problem->init = report->window[i].expected;
		if (linz_search_order(problem, report->level, &limit,
		    &outcome) == -1)
			return -1;
		if (!any || outcome.placed > most) {
			any = true;
			most = outcome.placed;
			report->result->start = problem->init;
		}
		linz_outcome_release(&outcome);
	}
	problem->init = report->result->start;
	return 0;
}

static int
find_longest_order(struct order_report *report)
{
	struct linz_problem problem = *report->problem;
	struct linz_limit limit = { mono_after(SEARCH_NS), MEMORY_MAX,
	    SEARCH_STATES, 0, NULL };
	struct linz_outcome outcome = { .want_best = true };
	int rc;

	problem.ops = report->window;
	problem.cnt = report->cnt;
	if (report->result->cropped &&
	    choose_best_initial_value(report, &problem, limit.deadline) == -1)
		return -1;
	rc = linz_search_order(&problem, report->level, &limit, &outcome);
	if (rc == 0 && outcome.best_cnt > 0) {
		report->result->placed_ops =
		    calloc(outcome.best_cnt, sizeof(uint32_t));
		if (report->result->placed_ops == NULL)
			rc = -1;
		for (size_t i = 0; rc == 0 && i < outcome.best_cnt; i++)
			report->result->placed_ops[i] =
			    report->window[outcome.best[i]].history_op;
		report->result->placed_cnt = outcome.best_cnt;
	}
	if (rc == 0)
		rc = describe_blocked_ops(report, &problem, &outcome);
	outcome.want_best = false;
	linz_outcome_release(&outcome);
	return rc;
}

int
linz_explain_longest_order(const struct linz_problem *problem,
    const struct op_history *history, const struct linz_op *ops, size_t cnt,
    enum linz_level level, struct linz_result *result)
{
	struct order_report report =
	    { problem, history, ops, cnt, level, result };

	if (level == LINZ_REGULAR || cnt > OPS_MAX)
		return 0;
	return find_longest_order(&report);
}

/*
 * impossible_read: refute a history in which somebody read a value that nobody
 * had written yet.
 *
 * This looks at each operation alone.  A search would find the same violation,
 * but only after trying all orders of the operations before it.
 */

#include <stdlib.h>

#include "fast.h"

struct read_check {
	const struct linz_problem *problem;
	enum linz_level level;
	struct linz_writers writers;
	/* The first writer of the value checked last, or UINT32_MAX. */
	uint32_t first_writer;
};

/* Return true if the value has a writer that the operation can have seen. */
static bool
was_written_in_time(struct read_check *check, const struct linz_op *op,
    uint32_t key, uint32_t value)
{
	const struct linz_writer *writer =
	    linz_find_first_writer(&check->writers, key, value);

	check->first_writer = writer == NULL ? UINT32_MAX : writer->op;
	return writer != NULL &&
	    (check->level == LINZ_SEQUENTIAL || writer->call <= op->ret);
}

static bool
is_result_possible(struct read_check *check, const struct linz_op *op)
{
	const struct linz_part *part;
	const uint32_t *items;
	size_t cnt;

	switch (op->f) {
	case LINZ_READ:
	case LINZ_CAS:
		return op->expected == check->problem->init ||
		    was_written_in_time(check, op, op->key, op->expected);
	case LINZ_DEQUEUE:
		return op->item == OP_NIL ||
		    was_written_in_time(check, op, op->key, op->item);
	case LINZ_SET_READ:
	case LINZ_LOG_READ:
		items = op_items(check->problem->values, op->list, &cnt);
		for (size_t i = 0; i < cnt; i++)
			if (!was_written_in_time(check, op, op->key, items[i]))
				return false;
		return true;
	case LINZ_TXN:
		for (uint32_t i = 0; i < op->parts_cnt; i++) {
			part = linz_get_txn_part(check->problem, op, i);
			if (!part->write &&
			    part->value != check->problem->init &&
			    !was_written_in_time(check, op, part->key,
			    part->value))
				return false;
		}
		return true;
	default:
		return true;
	}
}

int
linz_find_impossible_read(const struct linz_problem *problem,
    enum linz_level level, struct linz_outcome *outcome)
{
	struct read_check check = { .problem = problem, .level = level };
	int rc;

	for (size_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f == LINZ_APPEND)
			/* An appended text has no single writer. */
			return 0;
	rc = linz_writers_collect(&check.writers, problem);
	for (uint32_t i = 0; rc == 0 && i < problem->cnt; i++) {
		if (problem->ops[i].optional ||
		    is_result_possible(&check, &problem->ops[i]))
			continue;
		outcome->verdict = LINZ_NO;
		outcome->proof = calloc(2, sizeof(*outcome->proof));
		if (outcome->proof == NULL) {
			rc = -1;
			break;
		}
		outcome->proof[outcome->proof_cnt++] = i;
		if (check.first_writer != UINT32_MAX)
			outcome->proof[outcome->proof_cnt++] =
			    check.first_writer;
		rc = 1;
	}
	linz_writers_release(&check.writers);
	return rc;
}

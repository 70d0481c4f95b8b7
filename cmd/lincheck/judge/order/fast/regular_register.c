/*
 * regular_register: check that a register is regular, one read at a time.
 *
 * Source:  Lamport, 1986; for many writers the weak form of Shao, Welch,
 *          Pierce and Lee, "Multiwriter consistency conditions for shared
 *          memory registers", 2011: for each read there is an order of all
 *          writes and this read.
 *
 * A read may return the value of a write that began before the read ended,
 * unless another write lies wholly between the two.
 */

#include <stdlib.h>

#include "fast.h"

#define NONE		UINT32_MAX

struct write {
	int64_t ret, call;
	uint32_t op, value;
	/*
	 * Among this write and those that return earlier, the operation that
	 * was called last.
	 */
	uint32_t latest;
};

static int
compare_by_return(const void *a, const void *b)
{
	const struct write *x = a, *y = b;

	if (x->ret != y->ret)
		return x->ret < y->ret ? -1 : 1;
	return x->op < y->op ? -1 : x->op > y->op;
}

static int
compare_by_value(const void *a, const void *b)
{
	const struct write *x = a, *y = b;

	if (x->value != y->value)
		return x->value < y->value ? -1 : 1;
	return compare_by_return(a, b);
}

/*
 * Among the writes that returned before this time, find the one that was called
 * last.  Return NONE if there is none.
 */
static uint32_t
find_last_write_before(const struct write *by_return, size_t cnt, int64_t when)
{
	size_t lo = 0, hi = cnt;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (by_return[mid].ret < when)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo == 0 ? NONE : by_return[lo - 1].latest;
}

static int
report_violation(struct linz_outcome *outcome, uint32_t read, uint32_t between,
    uint32_t source)
{
	const uint32_t ops[] = { source, between, read };

	outcome->verdict = LINZ_NO;
	outcome->proof = calloc(3, sizeof(*outcome->proof));
	if (outcome->proof == NULL)
		return -1;
	for (int i = 0; i < 3; i++)
		if (ops[i] != NONE)
			outcome->proof[outcome->proof_cnt++] = ops[i];
	return 1;
}

/* Return 0 if the read is allowed, 1 if it is a violation, and -1 on error. */
static int
check_read_is_regular(const struct linz_problem *problem,
    const struct write *by_return,
    const struct write *by_value, size_t cnt, uint32_t read,
    struct linz_outcome *outcome)
{
	const struct linz_op *read_op = &problem->ops[read];
	uint32_t last_write = find_last_write_before(by_return, cnt,
	    read_op->call), source = NONE;
	int64_t call = last_write == NONE ?
	    INT64_MIN : problem->ops[last_write].call;
	size_t lo = 0, hi = cnt;

	if (read_op->value == problem->init && last_write == NONE)
		return 0;
	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (by_value[mid].value < read_op->value)
			lo = mid + 1;
		else
			hi = mid;
	}
	for (; lo < cnt && by_value[lo].value == read_op->value; lo++) {
		source = by_value[lo].op;
		/* Only a write that began after this one ended can hide it. */
		if (by_value[lo].call <= read_op->ret &&
		    by_value[lo].ret >= call)
			return 0;
	}
	return report_violation(outcome, read, source == NONE &&
	    read_op->value != problem->init ? NONE : last_write, source);
}

int
linz_check_regular(const struct linz_problem *problem,
    struct linz_outcome *outcome)
{
	struct write *by_return, *by_value;
	size_t cnt = 0;
	int rc = 0;

	if (problem->model != LINZ_REGISTER &&
	    problem->model != LINZ_CAS_REGISTER && problem->model != LINZ_KV)
		return 0;
	for (size_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f != LINZ_READ &&
		    problem->ops[i].f != LINZ_WRITE)
			return 0;
	by_return = calloc(problem->cnt + 1, sizeof(*by_return));
	by_value = calloc(problem->cnt + 1, sizeof(*by_value));
	if (by_return == NULL || by_value == NULL) {
		free(by_return);
		free(by_value);
		return -1;
	}
	for (uint32_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f == LINZ_WRITE) {
			by_return[cnt] = (struct write){ problem->ops[i].ret,
			    problem->ops[i].call, i, problem->ops[i].value, i };
			by_value[cnt] = by_return[cnt];
			cnt++;
		}
	qsort(by_return, cnt, sizeof(*by_return), compare_by_return);
	qsort(by_value, cnt, sizeof(*by_value), compare_by_value);
	for (size_t i = 1; i < cnt; i++)
		if (problem->ops[by_return[i - 1].latest].call >
		    by_return[i].call)
			by_return[i].latest = by_return[i - 1].latest;
	for (uint32_t i = 0; rc == 0 && i < problem->cnt; i++)
		if (problem->ops[i].f == LINZ_READ)
			rc = check_read_is_regular(problem, by_return, by_value,
			    cnt, i, outcome);
	free(by_return);
	free(by_value);
	if (rc == 0) {
		outcome->verdict = LINZ_YES;
		rc = 1;
	}
	return rc;
}

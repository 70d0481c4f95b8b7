/*
 * suggest_initial_value: check whether another initial value explains a
 * violation.
 */

#include <stdio.h>

#include "linz.h"
#include "cmd/lincheck/judge/order/explain/explain.h"
#include "cmd/lincheck/judge/order/model/bind_ops_to_model.h"

#define VALUES_MAX	8
/* All trials together may take this long. */
#define TRY_NS		INT64_C(2000000000)

/*
 * Set *value to the amount by which the first read exceeds the adds that had
 * completed before it, if that amount is positive.
 */
static int
guess_initial_count(struct op_values *values, const struct linz_op *ops,
    size_t cnt, uint32_t *value)
{
	char text[24];
	size_t read = 0;
	uint64_t n;

	while (read < cnt && ops[read].f != LINZ_COUNT_READ)
		read++;
	if (read == cnt)
		return 0;
	n = linz_counter_operand(&ops[read]);
	for (size_t i = 0; i < read; i++)
		if (ops[i].ret < ops[read].call)
			n -= linz_counter_operand(&ops[i]);
	/* A lost add is far more likely than a negative initial value. */
	if ((int64_t)n <= 0)
		return 0;
	return op_intern_scalar(values, OP_ATOM, text,
	    (size_t)snprintf(text, sizeof(text), "%ju", (uintmax_t)n), value);
}

/* Collect initial values to try from the early reads of the failed key. */
static int
list_candidate_values(struct op_history *history, const struct linz_conf *conf,
    const struct linz_result *result, uint32_t value[VALUES_MAX])
{
	struct linz_result misfit = { 0 };
	struct linz_bound bound;
	size_t from = 0, to, n = 0;
	int rc = linz_bind_history(history, conf, &bound, &misfit);

	while (result->keyed && from < bound.cnt &&
	    bound.keys.ids[bound.ops[from].key] != result->key)
		from++;
	for (to = from;
	    to < bound.cnt && bound.ops[to].key == bound.ops[from].key;)
		to++;
	for (size_t i = 0; i < bound.parts_cnt && n < VALUES_MAX; i++)
		if (!bound.parts[i].write)
			value[n++] = bound.parts[i].value;
	if (rc == 0 && bound.model == LINZ_COUNTER)
		rc = guess_initial_count(history->values, bound.ops + from,
		    to - from, value);
	else if (rc == 0 && bound.model != LINZ_MULTI_REGISTER)
		rc = linz_list_initial_values(history->values, bound.ops + from,
		    to - from, conf->level, value, VALUES_MAX, &n);
	linz_bound_release(&bound);
	linz_release_result(&misfit);
	return rc == -1 ? -1 : 0;
}

int
linz_find_initial_value(struct op_history *history,
    const struct linz_conf *conf, const struct linz_result *result,
    uint32_t *init)
{
	struct linz_conf trial_conf = *conf;
	uint32_t value[VALUES_MAX] = { OP_NIL };
	struct linz_result again;
	int rc;

	/* A cropped window proves the violation for every initial value. */
	if (!linz_takes_initial_value(result->model) || result->cropped ||
	    conf->init_unknown || conf->init != OP_NIL)
		return 0;
	trial_conf.model = result->model;
	trial_conf.want_order = trial_conf.want_window = false;
	trial_conf.deadline = mono_after(TRY_NS);
	rc = list_candidate_values(history, &trial_conf, result, value);
	for (int i = 0; rc == 0 && i < VALUES_MAX; i++) {
		if (value[i] == OP_NIL || value[i] == LINZ_UNREAD_VALUE)
			continue;
		*init = trial_conf.init = value[i];
		rc = linz_judge(history, &trial_conf, &again) == -1 ?
		    -1 : again.verdict == LINZ_YES;
		linz_release_result(&again);
		if (mono_passed(trial_conf.deadline))
			break;
	}
	return rc;
}

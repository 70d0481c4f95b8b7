/* initial_value: would another initial value explain a violation? */

#include <stdio.h>

#include "cmd/lincheck/judge/order/explain/explain.h"
#include "cmd/lincheck/judge/order/model/bind.h"
#include "linz.h"

#define VALUES_MAX	8
#define TRY_NS		INT64_C(2000000000)	/* for all of them */

/* What the first read found beyond the adds that had ended. */
static int
counter_start(struct op_values *v, const struct linz_op *ops, size_t cnt,
    uint32_t *value)
{
	char text[24];
	size_t read = 0;
	uint64_t n;

	while (read < cnt && ops[read].f != LINZ_COUNT_READ)
		read++;
	if (read == cnt)
		return 0;
	n = linz_number(&ops[read]);
	for (size_t i = 0; i < read; i++)
		if (ops[i].ret < ops[read].call)
			n -= linz_number(&ops[i]);
	if ((int64_t)n <= 0)		/* a lost add is far more likely */
		return 0;
	return op_scalar(v, OP_ATOM, text, (size_t)snprintf(text, sizeof(text),
	    "%ju", (uintmax_t)n), value);
}

/* Values worth trying, from the early reads of the key that failed. */
static int
candidates(struct op_history *h, const struct linz_conf *conf,
    const struct linz_result *r, uint32_t value[VALUES_MAX])
{
	struct linz_result misfit = { 0 };
	struct linz_bound b;
	size_t from = 0, to, n = 0;
	int rc = linz_bind(h, conf, &b, &misfit);

	while (r->keyed && from < b.cnt &&
	    b.keys.ids[b.ops[from].key] != r->key)
		from++;
	for (to = from; to < b.cnt && b.ops[to].key == b.ops[from].key;)
		to++;
	for (size_t i = 0; i < b.parts_cnt && n < VALUES_MAX; i++)
		if (!b.parts[i].write)
			value[n++] = b.parts[i].value;
	if (rc == 0 && b.model == LINZ_COUNTER)
		rc = counter_start(h->values, b.ops + from, to - from, value);
	else if (rc == 0 && b.model != LINZ_MULTI_REGISTER)
		rc = linz_starts(h->values, b.ops + from, to - from,
		    conf->level, value, VALUES_MAX, &n);
	linz_bound_release(&b);
	linz_release(&misfit);
	return rc == -1 ? -1 : 0;
}

int
linz_other_start(struct op_history *h, const struct linz_conf *conf,
    const struct linz_result *r, uint32_t *init)
{
	struct linz_conf c = *conf;
	uint32_t value[VALUES_MAX] = { OP_NIL };
	struct linz_result again;
	int rc;

	/* A cropped window has no order whatever came before it. */
	if (!linz_takes_init(r->model) || r->cropped || conf->init_unknown ||
	    conf->init != OP_NIL)
		return 0;
	c.model = r->model;
	c.want_order = c.want_window = false;
	c.deadline = mono_after(TRY_NS);
	rc = candidates(h, &c, r, value);
	for (int i = 0; rc == 0 && i < VALUES_MAX; i++) {
		if (value[i] == OP_NIL || value[i] == LINZ_NOBODYS)
			continue;
		*init = c.init = value[i];
		rc = linz_judge(h, &c, &again) == -1 ? -1 :
		    again.verdict == LINZ_YES;
		linz_release(&again);
		if (mono_passed(c.deadline))
			break;
	}
	return rc;
}

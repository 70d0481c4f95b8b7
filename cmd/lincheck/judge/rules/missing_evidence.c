/* missing_evidence: detect a history that could not have shown a violation. */

#include "rules.h"

static bool
is_empty_value(const struct op_values *values, uint32_t id)
{
	size_t len;

	if (op_kind(values, id) >= OP_LIST)
		(void)op_items(values, id, &len);
	else
		(void)op_text(values, id, &len);
	return len == 0;
}

const char *
rules_find_missing_evidence(const struct op_history *history,
    bool appends_observe)
{
	int64_t first_write = INT64_MAX, last_read = INT64_MIN;
	bool value_seen = false;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];

		if (op->class != OP_OK)
			continue;
		switch (op_fn(history->values, op->f)) {
		case OP_CAS:
		case OP_ACQUIRE:
		case OP_TXN:
		case OP_GENERATE:
			/* These functions both read and change state. */
			return NULL;
		case OP_READ:
		case OP_GET:
		case OP_DEQUEUE:
		case OP_POP:
		case OP_DRAIN:
			if (op->ret > last_read)
				last_read = op->ret;
			value_seen |=
			    !is_empty_value(history->values, op->result);
			break;
		default:
			if (appends_observe && op->result != OP_NIL)
				return NULL;
			if (op->call < first_write)
				first_write = op->call;
			break;
		}
	}
	if (last_read == INT64_MIN)
		return "no read completed";
	if (value_seen)
		return NULL;
	if (first_write == INT64_MAX)
		return "no write was acknowledged or seen";
	if (last_read < first_write)
		return "no read completed after the first write";
	return NULL;
}

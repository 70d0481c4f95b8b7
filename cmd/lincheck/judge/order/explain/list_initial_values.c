/* list_initial_values: list the values that a register may have begun with. */

#include <string.h>

#include "explain.h"

/*
 * Add a value unless it is listed already.  Return 1, or 0 if the list is full;
 * its last place is reserved for a value that nobody reads.
 */
static int
add_initial_value(uint32_t id, uint32_t *value, size_t max, size_t *cnt)
{
	for (size_t i = 0; i < *cnt; i++)
		if (value[i] == id)
			return 1;
	if (*cnt + 1 >= max)
		return 0;
	value[(*cnt)++] = id;
	return 1;
}

/*
 * Add all prefixes of a text, since appends may have supplied the rest.  Return
 * 1, or 0 if they do not fit, or -1 on error.
 */
static int
add_text_prefixes(struct op_values *values, uint32_t id, uint32_t *value,
    size_t max, size_t *cnt)
{
	/* op_intern_scalar() may move the text, so work on a copy. */
	char copy[LINZ_INITIAL_VALUES_MAX];
	enum op_kind kind = op_kind(values, id);
	size_t len;
	const char *text = op_text(values, id, &len);
	int rc = 1;

	if (len >= max)
		return 0;
	memcpy(copy, text, len);
	for (size_t i = 0; rc == 1 && i < len; i++)
		rc = op_intern_scalar(values, kind, copy, i, &id) == -1 ?
		    -1 : add_initial_value(id, value, max, cnt);
	return rc;
}

/*
 * A read that begins after a write has completed cannot show the initial value,
 * except under sequential consistency.
 */
int
linz_list_initial_values(struct op_values *values, const struct linz_op *ops,
    size_t cnt, enum linz_level level, uint32_t *value, size_t max,
    size_t *starts)
{
	int64_t until = OP_NEVER;
	bool texts = false;
	int rc = 1;

	*starts = 0;
	for (size_t i = 0; i < cnt; i++) {
		texts |= ops[i].f == LINZ_APPEND;
		if (level != LINZ_SEQUENTIAL && !ops[i].optional &&
		    ops[i].ret < until &&
		    (ops[i].f == LINZ_WRITE || (ops[i].f == LINZ_CAS &&
		    ops[i].expected != ops[i].new_value)))
			until = ops[i].ret;
	}
	for (size_t i = 0; rc == 1 && i < cnt; i++) {
		if ((ops[i].f != LINZ_READ && ops[i].f != LINZ_CAS) ||
		    ops[i].call > until)
			continue;
		rc = add_initial_value(ops[i].expected, value, max, starts);
		if (rc == 1 && texts)
			rc = add_text_prefixes(values, ops[i].expected, value,
			    max, starts);
	}
	/* With appends, nil serves as well as any text that nobody reads. */
	value[(*starts)++] = texts ? OP_NIL : LINZ_UNREAD_VALUE;
	return rc;
}

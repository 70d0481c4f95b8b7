/* missing_appends: count lost appends, which a weak isolation level permits. */

#include <stdlib.h>

#include "list_order.h"

static bool
is_acknowledged_append(const struct lists *lists, const struct step *step)
{
	return step->append && lists->history->ops[step->txn].class == OP_OK;
}

bool
lists_were_written(const struct lists *lists)
{
	for (size_t i = 0; i < lists->steps_cnt; i++) {
		const struct step *step = &lists->steps[i];

		if (is_acknowledged_append(lists, step) ||
		    (!step->append && step->at > 0))
			return true;
	}
	return false;
}

/* The loop runs backwards, so it meets the last read of each key first. */
int
lists_count_missing(const struct lists *lists, uint64_t *cnt)
{
	const struct op *ops = lists->history->ops;
	/* For each key, the step of its last read plus 1, or 0. */
	uint32_t *last_read = calloc(lists->keys_cnt + 1, sizeof(*last_read));

	if (last_read == NULL)
		return -1;
	for (size_t i = lists->steps_cnt; i > 0; i--) {
		const struct step *step = &lists->steps[i - 1], *read;

		if (!step->append && last_read[step->key] == 0)
			last_read[step->key] = (uint32_t)i;
		if (!step->append || last_read[step->key] == 0)
			continue;
		read = &lists->steps[last_read[step->key] - 1];
		if (step->at >= read->at && is_acknowledged_append(lists,
		    step) && ops[step->txn].ret < ops[read->txn].call)
			(*cnt)++;
	}
	free(last_read);
	return 0;
}

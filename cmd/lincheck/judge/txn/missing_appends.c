/* missing_appends: what a level that holds leaves unsaid about the appends. */

#include <stdlib.h>

#include "lists.h"

static bool
is_acknowledged_append(const struct lists *l, const struct step *step)
{
	return step->append && l->h->ops[step->txn].class == OP_OK;
}

bool
lists_were_written(const struct lists *l)
{
	for (size_t i = 0; i < l->steps_cnt; i++) {
		const struct step *step = &l->steps[i];

		if (is_acknowledged_append(l, step) ||
		    (!step->append && step->at > 0))
			return true;
	}
	return false;
}

/* The steps are in the order of their calls, so the last reads come first. */
int
lists_count_missing(const struct lists *l, uint64_t *cnt)
{
	const struct op *ops = l->h->ops;
	/* For each key, the index of a step + 1. */
	uint32_t *last_read = calloc(l->keys_cnt + 1, sizeof(*last_read));

	if (last_read == NULL)
		return -1;
	for (size_t i = l->steps_cnt; i > 0; i--) {
		const struct step *step = &l->steps[i - 1], *read;

		if (!step->append && last_read[step->key] == 0)
			last_read[step->key] = (uint32_t)i;
		if (!step->append || last_read[step->key] == 0)
			continue;
		read = &l->steps[last_read[step->key] - 1];
		if (step->at >= read->at && is_acknowledged_append(l, step) &&
		    ops[step->txn].ret < ops[read->txn].call)
			(*cnt)++;
	}
	free(last_read);
	return 0;
}

/* locate_item_in_read: find an item's position in a read of a set or log. */

#include "locate_item_in_read.h"

#include <stdlib.h>

int
linz_locate_item_in_read(const struct linz_problem *problem,
    const struct linz_op *read, uint32_t item, struct op_focus *focus)
{
	size_t cnt;
	const uint32_t *items = op_items(problem->values, read->list, &cnt);
	/* For each value id, its position in the read plus 1, or 0. */
	size_t *places =
	    calloc(op_values_count(problem->values), sizeof(*places));

	if (places == NULL)
		return -1;
	for (size_t i = 0; i < cnt; i++)
		places[items[i]] = i + 1;
	*focus =
	    (struct op_focus){ read->history_op, read->list, places[item] };
	for (size_t i = 0; places[item] == 0 && i < problem->cnt; i++) {
		const struct linz_op *add = &problem->ops[i];

		if (add->key != read->key ||
		    (add->f != LINZ_ADD && add->f != LINZ_LOG_APPEND))
			continue;
		if (add->item == item)
			break;
		if (places[add->item] != 0)
			focus->at = places[add->item];
	}
	free(places);
	return 0;
}

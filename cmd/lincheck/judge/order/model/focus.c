/* focus: see focus.h. */

#include "focus.h"

#include <stdlib.h>

int
linz_focus(const struct linz_prob *p, const struct linz_op *read, uint32_t item,
    struct op_focus *focus)
{
	size_t cnt;
	const uint32_t *items = op_items(p->v, read->list, &cnt);
	/* By value: its place in the read, counted from 1. */
	size_t *places = calloc(op_values_count(p->v), sizeof(*places));

	if (places == NULL)
		return -1;
	for (size_t i = 0; i < cnt; i++)
		places[items[i]] = i + 1;
	*focus = (struct op_focus){ read->src, read->list, places[item] };
	for (size_t i = 0; places[item] == 0 && i < p->cnt; i++) {
		const struct linz_op *add = &p->ops[i];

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

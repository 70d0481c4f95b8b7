/* parse_item_list: get the items of a list, which may be written as text. */

#include <stdlib.h>
#include <string.h>

#include "bind_ops_to_model.h"
#include "lib/base/array.h"

int
linz_append_to_list(struct linz_bound *bound, uint32_t id)
{
	if (array_room(&bound->list, bound->list_cnt, &bound->list_cap,
	    sizeof(*bound->list)) == -1)
		return -1;
	bound->list[bound->list_cnt++] = id;
	return 0;
}

/*
 * A text is split at newlines if it has any, otherwise at tabs, otherwise at
 * spaces.  Tabs and spaces do not separate if an added item contains them.  A
 * run of spaces is one separator, and an empty item counts only if one was
 * added.
 */
int
linz_parse_list(struct op_history *history, struct linz_bound *bound,
    uint32_t id, bool is_cas)
{
	const uint32_t *list;
	const char *text, *p, *end;
	size_t cnt, len;
	char *copy, separator;
	uint32_t item;
	int rc = 0;

	bound->list_cnt = 0;
	if (op_kind(history->values, id) >= OP_LIST) {
		list = op_items(history->values, id, &cnt);
		for (size_t i = 0; i < cnt; i++)
			if (linz_append_to_list(bound, list[i]) == -1)
				return -1;
		return 0;
	}
	text = op_text(history->values, id, &len);
	if (id == OP_NIL || (len == 0 && !bound->has_empty_item))
		return 0;
	/* op_intern_scalar() may move the text, so work on a copy. */
	copy = calloc(len + 1, 1);
	if (copy == NULL)
		return -1;
	memcpy(copy, text, len);
	separator = '\n';
	if (memchr(copy, '\n', len) == NULL && !bound->items_have_tab &&
	    (bound->items_have_space || memchr(copy, '\t', len) != NULL))
		separator = '\t';
	else if (memchr(copy, '\n', len) == NULL && !bound->items_have_space)
		separator = ' ';
	for (p = copy; rc == 0 && p <= copy + len; p = end + 1) {
		end = memchr(p, separator, (size_t)(copy + len - p));
		if (end == NULL)
			end = copy + len;
		if (p == end &&
		    (separator == ' ' || (!bound->has_empty_item && !is_cas)))
			continue;
		item = OP_NIL;
		/* Only a register can hold nil; elsewhere a dash is an item. */
		if (!is_cas || end - p != 1 || *p != '-')
			rc = op_intern_scalar(history->values,
			    is_cas ? OP_ATOM : bound->item_kind, p,
			    (size_t)(end - p), &item);
		if (rc == 0)
			rc = linz_append_to_list(bound, item);
	}
	free(copy);
	return rc;
}

/*
 * txn_watch: the conditions of a transaction.  "IF key revision expiry" holds while the key
 * has both.  "IF key revision" holds if the key has been absent since that revision of the
 * cluster, as far as the history can tell.
 */

#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/array.h"

struct absence {
	struct resp_arg key;
	uint64_t since;
};

/* STAMP key ...: their conditions as of now, in one string */
void
watch_stamp(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	struct buf all = { 0 };
	char rev[24], due[24];

	for (size_t i = 1; i < argc; i++) {
		const struct key *k = key_find(f, &argv[i]);
		struct resp_arg words[] = { resp_word("IF"), argv[i],
		    resp_decimal(rev, (int64_t)(k == NULL ? f->rev : k->mod_rev)),
		    resp_decimal(due, k == NULL ? 0 : k->due.at) };

		(void)fsm_put(f, resp_command(&all, words, k == NULL ? 3 : 4));
	}
	(void)fsm_put(f, resp_bulk(out, all.data, all.len));
	buf_release(&all);
}

static int
by_key(const void *x, const void *y)
{
	const struct absence *a = x, *b = y;

	if (a->key.len != b->key.len)
		return a->key.len < b->key.len ? -1 : 1;
	return memcmp(a->key.data, b->key.data, a->key.len);
}

/* One walk through the history serves all keys. */
static bool
stayed_absent(const struct fsm *f, struct absence *list, size_t cnt)
{
	uint64_t since = f->rev;
	size_t distinct = 0;

	qsort(list, cnt, sizeof(*list), by_key);
	for (size_t i = 0; i < cnt; i++) {
		if (list[i].since < since)
			since = list[i].since;
		if (distinct == 0 || by_key(&list[distinct - 1], &list[i]) != 0)
			list[distinct++] = list[i];
		else if (list[i].since < list[distinct - 1].since)
			list[distinct - 1] = list[i];
	}
	if (since + 1 < f->history.first)
		return false;
	for (uint64_t rev = since + 1; rev <= f->rev; rev++) {
		const struct blob *name = ring_at(&f->history, rev - f->history.first)->key;
		const struct absence changed = { { name->data, name->len }, 0 };
		const struct absence *a = bsearch(&changed, list, distinct, sizeof(*a), by_key);

		if (a != NULL && a->since < rev)
			return false;
	}
	return true;
}

bool
watch_holds(struct fsm *f, struct resp_arg *body, struct resp_request *room)
{
	const struct resp_arg *argv = room->argv;
	struct resp_arg rest = *body;
	struct absence *list = NULL;
	size_t cnt = 0, cap = 0;
	int64_t rev, due;
	bool holds = true;

	while (holds && resp_next(&rest, room) && room->argc >= 3 && resp_is(argv, "IF") &&
	    fsm_number(&argv[2], 0, INT64_MAX, &rev)) {
		const struct key *k = key_find(f, &argv[1]);

		*body = rest;
		if (room->argc > 3)
			holds = k != NULL && k->mod_rev == (uint64_t)rev &&
			    fsm_number(&argv[3], k->due.at, k->due.at, &due);
		else if (k == NULL && fsm_put(f, array_room(&list, cnt, &cap, sizeof(*list))))
			list[cnt++] = (struct absence){ argv[1], (uint64_t)rev };
		else
			holds = false;
	}
	holds = holds && (cnt == 0 || stayed_absent(f, list, cnt));
	free(list);
	return holds;
}

int
fsm_copy(struct fsm *f, const struct resp_arg *key, int64_t clock_ms, struct buf *out)
{
	const struct key *k = key_find(f, key);
	struct resp_arg words[5] = { resp_word(k == NULL ? "DEL" : "SET"), *key };
	char ttl[24];

	if (k == NULL)
		return resp_command(out, words, 2);
	f->now = clock_ms > f->clock ? clock_ms : f->clock;
	words[2] = (struct resp_arg){ k->value->data, k->value->len };
	words[3] = resp_word("PX");
	words[4] = resp_decimal(ttl, due_left(f, &k->due));
	return resp_command(out, words, k->due.at == 0 ? 3 : 5);
}

/*
 * txn_watch: the conditions that WATCH adds to a transaction.  "IF key revision
 * expiry" holds if the key still has that revision and expiry time.  "IF key
 * revision" holds if the history shows that the key has been absent since that
 * revision.
 */

#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/array.h"

struct absence {
	struct resp_arg key;
	uint64_t since;
};

/* "STAMP key ..." replies with the keys' current conditions, as one string. */
void
watch_reply_key_versions(struct fsm *fsm, const struct resp_arg *argv,
    size_t argc, struct buf *out)
{
	struct buf all = { 0 };
	char rev[24], expiry[24];

	for (size_t i = 1; i < argc; i++) {
		const struct key *key = key_find(fsm, &argv[i]);
		struct resp_arg words[] = { resp_str_arg("IF"), argv[i],
		    resp_int_arg(rev,
		    (int64_t)(key == NULL ? fsm->rev : key->mod_rev)),
		    resp_int_arg(expiry, key == NULL ? 0 : key->expiry.at) };

		(void)fsm_check_alloc(fsm,
		    resp_put_argv(&all, words, key == NULL ? 3 : 4));
	}
	(void)fsm_check_alloc(fsm, resp_bulk(out, all.data, all.len));
	buf_release(&all);
}

static int
compare_by_key(const void *x, const void *y)
{
	const struct absence *a = x, *b = y;

	if (a->key.len != b->key.len)
		return a->key.len < b->key.len ? -1 : 1;
	return memcmp(a->key.data, b->key.data, a->key.len);
}

/* One walk through the history serves all keys. */
static bool
have_keys_stayed_absent(const struct fsm *fsm, struct absence *list, size_t cnt)
{
	uint64_t since = fsm->rev;
	size_t distinct = 0;

	qsort(list, cnt, sizeof(*list), compare_by_key);
	for (size_t i = 0; i < cnt; i++) {
		if (list[i].since < since)
			since = list[i].since;
		if (distinct == 0 ||
		    compare_by_key(&list[distinct - 1], &list[i]) != 0)
			list[distinct++] = list[i];
		else if (list[i].since < list[distinct - 1].since)
			list[distinct - 1] = list[i];
	}
	if (since + 1 < fsm->history.first)
		return false;
	for (uint64_t rev = since + 1; rev <= fsm->rev; rev++) {
		const struct blob *name =
		    ring_at(&fsm->history, rev - fsm->history.first)->key;
		const struct absence changed = { { name->data, name->len }, 0 };
		const struct absence *a = bsearch(&changed, list, distinct,
		    sizeof(*a), compare_by_key);

		if (a != NULL && a->since < rev)
			return false;
	}
	return true;
}

bool
watch_check_conditions(struct fsm *fsm, struct resp_arg *body,
    struct resp_request *scratch)
{
	const struct resp_arg *argv = scratch->argv;
	struct resp_arg rest = *body;
	struct absence *list = NULL;
	size_t cnt = 0, cap = 0;
	int64_t rev, expiry;
	bool holds = true;

	while (holds && resp_take_request(&rest, scratch) &&
	    scratch->argc >= 3 && resp_is(argv, "IF") &&
	    arg_parse_int(&argv[2], 0, INT64_MAX, &rev)) {
		const struct key *key = key_find(fsm, &argv[1]);

		*body = rest;
		if (scratch->argc > 3)
			holds = key != NULL && key->mod_rev == (uint64_t)rev &&
			    arg_parse_int(&argv[3], key->expiry.at,
			    key->expiry.at, &expiry);
		else if (key == NULL &&
		    fsm_check_alloc(fsm,
		    array_room(&list, cnt, &cap, sizeof(*list))))
			list[cnt++] = (struct absence){ argv[1],
			    (uint64_t)rev };
		else
			holds = false;
	}
	holds = holds && (cnt == 0 || have_keys_stayed_absent(fsm, list, cnt));
	free(list);
	return holds;
}

int
fsm_encode_key_copy(struct fsm *fsm, const struct resp_arg *key,
    int64_t clock_ms, struct buf *out)
{
	const struct key *k = key_find(fsm, key);
	struct resp_arg words[5] = { resp_str_arg(k == NULL ? "DEL" : "SET"),
	    *key };
	char ttl[24];

	if (k == NULL)
		return resp_put_argv(out, words, 2);
	fsm->now = clock_ms > fsm->clock ? clock_ms : fsm->clock;
	words[2] = (struct resp_arg){ k->value->data, k->value->len };
	words[3] = resp_str_arg("PX");
	words[4] = resp_int_arg(ttl, expiry_get_ms_left(fsm, &k->expiry));
	return resp_put_argv(out, words, k->expiry.at == 0 ? 3 : 5);
}

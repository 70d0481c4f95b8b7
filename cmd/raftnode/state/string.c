/* string: the commands of Redis on values that SET and GET cannot express. */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

void
string_getdel(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	struct key *k = key_find(f, &argv[1]);

	(void)argc;
	key_reply(f, k, out);
	if (k != NULL)
		key_drop(f, k, 'd');
}

/* Write part into the value, after zeros if that is too short; the answer is its length. */
static void
overwrite(struct fsm *f, const struct resp_arg *name, size_t at,
    const struct resp_arg *part, struct buf *out)
{
	const struct key *k = key_find(f, name);
	size_t len = at + part->len;
	unsigned char *data;

	if (k != NULL && k->value->len > len)
		len = k->value->len;
	if ((data = fsm_alloc(f, len + 1)) == NULL)
		return;
	if (k != NULL)
		memcpy(data, k->value->data, k->value->len);
	memcpy(data + at, part->data, part->len);
	if (key_store(f, name, &(struct resp_arg){ data, len }, out))
		(void)fsm_put(f, resp_int(out, (int64_t)len));
	free(data);
}

void
string_append(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	const struct key *k = key_find(f, &argv[1]);

	(void)argc;
	overwrite(f, &argv[1], k == NULL ? 0 : k->value->len, &argv[2], out);
}

/* SETRANGE key offset bytes */
void
string_setrange(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	int64_t at;

	if (!fsm_number(&argv[2], 0, INT64_MAX, &at))
		fsm_error(f, out, NOT_A_NUMBER);
	else if (argv[3].len == 0)
		read_strlen(f, argv, argc, out);
	else if (at > FSM_VALUE_MAX)
		fsm_error(f, out, VALUE_TOOBIG);
	else
		overwrite(f, &argv[1], (size_t)at, &argv[3], out);
}

/* A negative offset counts from the end. */
static int64_t
offset(int64_t at, int64_t len)
{
	return at >= 0 ? at : at + len > 0 ? at + len : 0;
}

/* GETRANGE key first last */
void
string_getrange(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	const struct key *k = key_find(f, &argv[1]);
	int64_t len = k == NULL ? 0 : k->value->len, first, last, from, end;

	(void)argc;
	if (!fsm_number(&argv[2], INT64_MIN, INT64_MAX, &first) ||
	    !fsm_number(&argv[3], INT64_MIN, INT64_MAX, &last)) {
		fsm_error(f, out, NOT_A_NUMBER);
		return;
	}
	from = offset(first, len);
	end = offset(last, len) < len ? offset(last, len) + 1 : len;
	if (k == NULL || from >= end || (first < 0 && first > last))
		(void)fsm_put(f, resp_bulk(out, "", 0));
	else
		(void)fsm_put(f, resp_bulk(out, k->value->data + from, (size_t)(end - from)));
}

/* MSETNX key value ...: all or none */
void
string_msetnx(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out)
{
	size_t at = out->len;
	uint64_t rev = f->rev;

	for (size_t i = 1; argc % 2 == 1 && i < argc; i += 2) {
		if (key_find(f, &argv[i]) != NULL) {
			(void)fsm_put(f, resp_int(out, 0));
			return;
		}
	}
	key_mset(f, argv, argc, out);
	if (f->rev != rev) {		/* 1 instead of its OK */
		out->len = at;
		(void)fsm_put(f, resp_int(out, 1));
	}
}

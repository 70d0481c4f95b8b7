/*
 * string_commands: the commands GETDEL, APPEND, SETRANGE, GETRANGE and MSETNX.
 */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

void
string_getdel(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct key *key = key_find(fsm, &argv[1]);

	(void)argc;
	key_reply_value(fsm, key, out);
	if (key != NULL)
		key_drop(fsm, key, ITEM_DELETE);
}

/*
 * Write part into the value at an offset, padding a short value with zeros.
 * Reply with the new length.
 */
static void
overwrite_range(struct fsm *fsm, const struct resp_arg *name, size_t at,
    const struct resp_arg *part, struct buf *out)
{
	const struct key *key = key_find(fsm, name);
	size_t len = at + part->len;
	unsigned char *data;

	if (key != NULL && key->value->len > len)
		len = key->value->len;
	if ((data = fsm_alloc(fsm, len + 1)) == NULL)
		return;
	if (key != NULL)
		memcpy(data, key->value->data, key->value->len);
	memcpy(data + at, part->data, part->len);
	if (key_store(fsm, name, &(struct resp_arg){ data, len }, out))
		(void)fsm_check_alloc(fsm, resp_int(out, (int64_t)len));
	free(data);
}

void
string_append(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	const struct key *key = key_find(fsm, &argv[1]);

	(void)argc;
	overwrite_range(fsm, &argv[1], key == NULL ? 0 : key->value->len,
	    &argv[2], out);
}

/* SETRANGE key offset bytes */
void
string_setrange(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	int64_t at;

	if (!arg_parse_int(&argv[2], 0, INT64_MAX, &at))
		reply_error(fsm, out, NOT_A_NUMBER);
	else if (argv[3].len == 0)
		read_strlen(fsm, argv, argc, out);
	else if (at > FSM_VALUE_MAX)
		reply_error(fsm, out, VALUE_TOOBIG);
	else
		overwrite_range(fsm, &argv[1], (size_t)at, &argv[3], out);
}

/* A negative offset counts from the end. */
static int64_t
resolve_offset(int64_t at, int64_t len)
{
	return at >= 0 ? at : at + len > 0 ? at + len : 0;
}

/* GETRANGE key first last */
void
string_getrange(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	const struct key *key = key_find(fsm, &argv[1]);
	int64_t len = key == NULL ? 0 : key->value->len, first, last, from, end;

	(void)argc;
	if (!arg_parse_int(&argv[2], INT64_MIN, INT64_MAX, &first) ||
	    !arg_parse_int(&argv[3], INT64_MIN, INT64_MAX, &last)) {
		reply_error(fsm, out, NOT_A_NUMBER);
		return;
	}
	from = resolve_offset(first, len);
	end = resolve_offset(last, len) < len ? resolve_offset(last, len) + 1 :
	    len;
	if (key == NULL || from >= end || (first < 0 && first > last))
		(void)fsm_check_alloc(fsm, resp_bulk(out, "", 0));
	else
		(void)fsm_check_alloc(fsm,
		    resp_bulk(out, key->value->data + from,
		    (size_t)(end - from)));
}

/* "MSETNX key value ..." sets all keys, or none if one of them exists. */
void
string_msetnx(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	size_t at = out->len;
	uint64_t rev = fsm->rev;

	for (size_t i = 1; argc % 2 == 1 && i < argc; i += 2) {
		if (key_find(fsm, &argv[i]) != NULL) {
			(void)fsm_check_alloc(fsm, resp_int(out, 0));
			return;
		}
	}
	key_mset(fsm, argv, argc, out);
	if (fsm->rev != rev) {		/* Replace MSET's reply "OK" with 1. */
		out->len = at;
		(void)fsm_check_alloc(fsm, resp_int(out, 1));
	}
}

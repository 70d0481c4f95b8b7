/* reply: turn a node's errors and unexpected replies into exit statuses. */

#include "reply.h"

#include <err.h>
#include <string.h>

#include "lib/base/exits.h"

bool
reply_is(const redisReply *r, const char *code)
{
	size_t len = strlen(code);

	return r->type == REDIS_REPLY_ERROR && r->len >= len &&
	    strncmp(r->str, code, len) == 0 &&
	    (r->str[len] == ' ' || r->str[len] == '\0');
}

bool
reply_is_crowded(const redisReply *r)
{
	return r != NULL && reply_is(r, "BUSY too many connections");
}

void
reply_check(const redisReply *r)
{
	static const struct {
		const char *code;
		int status;
	} map[] = {
		{ "NOSPACE", EX_TEMPFAIL }, { "TOOBIG", EX_DATAERR },
		{ "FENCED", EX_NO }, { "COMPACTED", EX_NO },
		{ "NOPERM", EX_NOPERM }, { "BUSY", EX_TEMPFAIL },
		{ "CLUSTERDOWN", EX_UNAVAILABLE }, { "UNKNOWN", EX_UNKNOWN },
	};
	size_t i;

	if (r->type != REDIS_REPLY_ERROR)
		return;
	for (i = 0; i < sizeof(map) / sizeof(map[0]); i++)
		if (reply_is(r, map[i].code))
			errx(map[i].status, "%s", r->str);
	errx(EX_DATAERR, "%s", r->str);
}

void
reply_expect(const redisReply *r, int type, size_t elements)
{
	reply_check(r);
	if (r->type != type || r->elements < elements)
		errx(EX_SOFTWARE, "the node sent an unexpected answer");
}

bool
reply_some(const redisReply *r, int type, size_t elements)
{
	if (r->type == REDIS_REPLY_NIL)
		return false;
	reply_expect(r, type, elements);
	return true;
}

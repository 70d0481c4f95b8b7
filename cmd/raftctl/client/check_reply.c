/*
 * check_reply: turn a node's errors and unexpected replies into exit statuses.
 */

#include "check_reply.h"

#include <err.h>
#include <string.h>

#include "lib/base/exits.h"

bool
reply_is_error(const redisReply *reply, const char *code)
{
	size_t len = strlen(code);

	return reply->type == REDIS_REPLY_ERROR && reply->len >= len &&
	    strncmp(reply->str, code, len) == 0 &&
	    (reply->str[len] == ' ' || reply->str[len] == '\0');
}

bool
reply_is_connection_limit(const redisReply *reply)
{
	return reply != NULL &&
	    reply_is_error(reply, "BUSY too many connections");
}

void
reply_exit_on_error(const redisReply *reply)
{
	static const struct {
		const char *code;
		int status;
	} statuses[] = {
		{ "NOSPACE", EX_TEMPFAIL }, { "TOOBIG", EX_DATAERR },
		{ "FENCED", EX_NO }, { "COMPACTED", EX_NO },
		{ "NOPERM", EX_NOPERM }, { "BUSY", EX_TEMPFAIL },
		{ "CLUSTERDOWN", EX_UNAVAILABLE }, { "UNKNOWN", EX_UNKNOWN },
	};
	size_t i;

	if (reply->type != REDIS_REPLY_ERROR)
		return;
	for (i = 0; i < sizeof(statuses) / sizeof(statuses[0]); i++)
		if (reply_is_error(reply, statuses[i].code))
			errx(statuses[i].status, "%s", reply->str);
	errx(EX_DATAERR, "%s", reply->str);
}

void
reply_expect(const redisReply *reply, int type, size_t elements)
{
	reply_exit_on_error(reply);
	if (reply->type != type || reply->elements < elements)
		errx(EX_SOFTWARE, "the node sent an unexpected answer");
}

bool
reply_expect_or_nil(const redisReply *reply, int type, size_t elements)
{
	if (reply->type == REDIS_REPLY_NIL)
		return false;
	reply_expect(reply, type, elements);
	return true;
}

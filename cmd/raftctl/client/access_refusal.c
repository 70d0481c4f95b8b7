/* access_refusal: record and report why a node denies access to this client. */

#include <err.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"

void
refusal_record(struct client *client, int status, const char *fmt, ...)
{
	va_list args;

	client->refusal_status = status;
	va_start(args, fmt);
	(void)vsnprintf(client->refusal, sizeof(client->refusal), fmt, args);
	va_end(args);
}

void
refusal_record_wrong_owner(struct client *client)
{
	refusal_record(client, EX_NOPERM,
	    "%s: these nodes belong to another user", client->dir);
}

void
client_exit_if_refused(const struct client *client)
{
	if (client->refusal_status != 0)
		errx(client->refusal_status, "%s", client->refusal);
}

redisReply *
refusal_record_from_reply(struct client *client, struct link *link,
    const char *node, redisReply *reply)
{
	redisReply *answer = reply != NULL ? reply :
	    link_read_reply_after_close(link);

	if (answer == NULL)
		return NULL;
	if (reply_is_error(answer, "NOPERM user"))
		refusal_record(client, EX_NOPERM, "%s: %s", node, answer->str);
	else if (reply_is_error(answer, "NOPERM"))
		refusal_record_wrong_owner(client);
	if (reply_is_error(answer, "DENIED"))
		refusal_record(client, EX_NOPERM, "%s: %s; use tls:HOST:PORT",
		    node, answer->str);
	/* Keep this error for the final message, even if it ends a greeting. */
	if (reply_is_connection_limit(answer))
		(void)strlcpy(client->error, answer->str,
		    sizeof(client->error));
	if (answer == reply || reply_is_connection_limit(answer))
		return answer;
	freeReplyObject(answer);
	return NULL;
}

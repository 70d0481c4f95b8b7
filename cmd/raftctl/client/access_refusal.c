/* access_refusal: why a node does not take this client. */

#include <err.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"

void
refusal_note(struct client *c, int status, const char *fmt, ...)
{
	va_list args;

	c->refused = status;
	va_start(args, fmt);
	(void)vsnprintf(c->refusal, sizeof(c->refusal), fmt, args);
	va_end(args);
}

void
refusal_note_owner(struct client *c)
{
	refusal_note(c, EX_NOPERM, "%s: these nodes belong to another user",
	    c->dir);
}

void
client_refused(const struct client *c)
{
	if (c->refused != 0)
		errx(c->refused, "%s", c->refusal);
}

redisReply *
refusal_check(struct client *c, struct link *link, const char *node,
    redisReply *r)
{
	redisReply *said = r != NULL ? r : link_last_words(link);

	if (said == NULL)
		return NULL;
	if (reply_is(said, "NOPERM user"))
		refusal_note(c, EX_NOPERM, "%s: %s", node, said->str);
	else if (reply_is(said, "NOPERM"))
		refusal_note_owner(c);
	if (reply_is(said, "DENIED"))
		refusal_note(c, EX_NOPERM, "%s: %s; use tls:HOST:PORT", node,
		    said->str);
	if (reply_is_crowded(said))	/* perhaps in answer to a greeting */
		(void)strlcpy(c->error, said->str, sizeof(c->error));
	if (said == r || reply_is_crowded(said))
		return said;
	freeReplyObject(said);
	return NULL;
}

/*
 * request: reads and writes that are tried until -W is over.  A write carries
 * the client's name and a number, so that trying again is safe; what is not
 * known at the end is told by the exit status.
 */

#include <sys/random.h>

#include <err.h>
#include <inttypes.h>
#include <stdio.h>

#include "inside.h"
#include "retry.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* A session lasts an hour. */
#define REPEAT_NS	(NUM_NS_PER_S * 60 * 55)

static _Noreturn void
give_up(struct client *c, bool maybe)
{
	const char *why = client_reason(c);

	maybe = maybe || c->begun;
	if (!maybe && c->undo != NULL)
		c->undo();
	if (maybe)
		errx(EX_UNKNOWN, "%s; the write may or may not have been "
		    "applied", why);
	errx(EX_UNAVAILABLE, "%s", why);
}

/* Returns NULL if another try is needed. */
static redisReply *
try_once(struct retry *retry, const struct words *w)
{
	redisReply *r;

	if (retry_send(retry, w, &r) != RETRY_ANSWERED)
		return NULL;
	/* There is no room to do it now, but it may be done. */
	if (retry->maybe && reply_is(r, "NOSPACE")) {
		retry_reject(retry, r);
		return NULL;
	}
	return r;
}

static redisReply *
ask(struct client *c, const struct words *w, bool write, int64_t overtime_ns)
{
	bool single = c->wait_ns == 0;
	struct retry retry = retry_begin(c, single ? c->try_ns : c->wait_ns);
	int64_t first_ns = boot_now_ns();	/* of a try that may be done */
	redisReply *r;

	retry.write = write;
	retry.overtime_ns = overtime_ns;
	ctl_stop_if_caught();
	while ((r = try_once(&retry, w)) == NULL) {
		if (single || ctl_caught() != 0 || !retry_pause(&retry))
			give_up(c, retry.maybe);
		if (!retry.maybe)
			first_ns = boot_now_ns();
		else if (boot_now_ns() - first_ns > REPEAT_NS)
			give_up(c, true);
	}
	if (write)
		c->again = retry.maybe;
	return r;
}

redisReply *
client_read(struct client *c, const struct words *w)
{
	return ask(c, w, false, 0);
}

/* A change that is not part of a session: sent again, it is another one. */
redisReply *
client_change(struct client *c, const struct words *w)
{
	return ask(c, w, true, 0);
}

void
client_once(struct client *c, const struct words *w, struct words *once,
    char seq[24])
{
	uint64_t bytes;
	int i;

	if (c->client[0] == '\0') {
		if (getrandom(&bytes, sizeof(bytes), 0) != sizeof(bytes))
			err(EX_OSERR, "cannot get random bytes");
		(void)snprintf(c->client, sizeof(c->client),
		    "raftctl-%016" PRIx64, bytes);
	}
	words_add(once, "REQ");
	words_add(once, c->client);
	words_add_int(once, seq, 24, (int64_t)++c->seq);
	for (i = 0; i < w->cnt; i++)
		words_add_bytes(once, w->v[i], w->len[i]);
}

redisReply *
client_write(struct client *c, const struct words *w)
{
	struct words once = { 0 };
	char seq[24];

	client_once(c, w, &once, seq);
	return ask(c, &once, true, c->sure_ns);
}

bool
client_finds_majority(struct client *c)
{
	bool single = c->wait_ns == 0;
	struct retry retry = retry_begin(c, single ? c->try_ns : c->wait_ns);
	struct words w = { 0 };
	redisReply *r;

	words_add(&w, "REVISION");
	while (retry_send(&retry, &w, &r) != RETRY_ANSWERED)
		if (single || !retry_pause(&retry))
			return false;
	reply_check(r);
	freeReplyObject(r);
	return true;
}

int64_t
client_last_token(struct client *c)
{
	struct words w = { 0 };
	redisReply *r;
	int64_t token;

	words_add(&w, "INFO");
	r = client_read(c, &w);
	reply_expect(r, REDIS_REPLY_STRING, 0);
	token = (int64_t)info_number(r->str, "token");
	freeReplyObject(r);
	return token;
}

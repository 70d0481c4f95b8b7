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
give_up(struct client *client, bool may_have_arrived)
{
	const char *why = client_describe_failure(client);

	may_have_arrived = may_have_arrived || client->is_partly_done;
	if (!may_have_arrived && client->undo != NULL)
		client->undo();
	if (may_have_arrived)
		errx(EX_UNKNOWN, "%s; the write may or may not have been "
		    "applied", why);
	errx(EX_UNAVAILABLE, "%s", why);
}

/* Returns NULL if another try is needed. */
static redisReply *
try_once(struct retry *retry, const struct arguments *request)
{
	redisReply *reply;

	if (retry_send(retry, request, &reply) != RETRY_ANSWERED)
		return NULL;
	/* There is no room to do it now, but it may be done. */
	if (retry->may_have_arrived && reply_is_error(reply, "NOSPACE")) {
		retry_reject(retry, reply);
		return NULL;
	}
	return reply;
}

static redisReply *
ask(struct client *client, const struct arguments *request, bool write,
    int64_t overtime_ns)
{
	bool single = client->wait_ns == 0;
	struct retry retry =
	    retry_begin(client, single ? client->try_ns : client->wait_ns);
	int64_t first_ns = boot_now_ns();	/* of a try that may be done */
	redisReply *reply;

	retry.is_write = write;
	retry.overtime_ns = overtime_ns;
	ctl_exit_if_signalled();
	while ((reply = try_once(&retry, request)) == NULL) {
		if (single || ctl_get_caught_signal() != 0 ||
		    !retry_pause(&retry))
			give_up(client, retry.may_have_arrived);
		if (!retry.may_have_arrived)
			first_ns = boot_now_ns();
		else if (boot_now_ns() - first_ns > REPEAT_NS)
			give_up(client, true);
	}
	if (write)
		client->was_resent = retry.may_have_arrived;
	return reply;
}

redisReply *
client_read(struct client *client, const struct arguments *request)
{
	return ask(client, request, false, 0);
}

/* A change that is not part of a session: sent again, it is another one. */
redisReply *
client_change_members(struct client *client, const struct arguments *request)
{
	return ask(client, request, true, 0);
}

void
client_make_idempotent(struct client *client, const struct arguments *request,
    struct arguments *once, char seq[24])
{
	uint64_t bytes;
	int i;

	if (client->client[0] == '\0') {
		if (getrandom(&bytes, sizeof(bytes), 0) != sizeof(bytes))
			err(EX_OSERR, "cannot get random bytes");
		(void)snprintf(client->client, sizeof(client->client),
		    "raftctl-%016" PRIx64, bytes);
	}
	arguments_add(once, "REQ");
	arguments_add(once, client->client);
	arguments_add_int(once, seq, 24, (int64_t)++client->seq);
	for (i = 0; i < request->cnt; i++)
		arguments_add_bytes(once, request->values[i], request->len[i]);
}

redisReply *
client_write(struct client *client, const struct arguments *request)
{
	struct arguments once = { 0 };
	char seq[24];

	client_make_idempotent(client, request, &once, seq);
	return ask(client, &once, true, client->overtime_ns);
}

bool
client_finds_majority(struct client *client)
{
	bool single = client->wait_ns == 0;
	struct retry retry =
	    retry_begin(client, single ? client->try_ns : client->wait_ns);
	struct arguments request = { 0 };
	redisReply *reply;

	arguments_add(&request, "REVISION");
	while (retry_send(&retry, &request, &reply) != RETRY_ANSWERED)
		if (single || !retry_pause(&retry))
			return false;
	reply_exit_on_error(reply);
	freeReplyObject(reply);
	return true;
}

int64_t
client_read_last_token(struct client *client)
{
	struct arguments request = { 0 };
	redisReply *reply;
	int64_t token;

	arguments_add(&request, "INFO");
	reply = client_read(client, &request);
	reply_expect(reply, REDIS_REPLY_STRING, 0);
	token = (int64_t)info_get_number(reply->str, "token");
	freeReplyObject(reply);
	return token;
}

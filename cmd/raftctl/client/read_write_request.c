/*
 * read_write_request: retry reads and writes until -W is over.  A write carries
 * a session name and a sequence number, so a retry is safe.  If the outcome
 * stays unknown, the exit status says so.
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

/*
 * The cluster forgets a session after an hour, so stop resending before then.
 */
#define RESEND_LIMIT_NS	(NUM_NS_PER_S * 60 * 55)

static _Noreturn void
exit_unanswered(struct client *client, bool may_have_arrived)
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

/* Return the final reply, or NULL if another try is needed. */
static redisReply *
try_request_once(struct retry *retry, const struct arguments *request)
{
	redisReply *reply;

	if (retry_send_once(retry, request, &reply) != RETRY_ANSWERED)
		return NULL;
	/* NOSPACE does not show that an earlier try of the write has failed. */
	if (retry->may_have_arrived && reply_is_error(reply, "NOSPACE")) {
		retry_discard_and_switch_node(retry, reply);
		return NULL;
	}
	return reply;
}

static redisReply *
retry_until_answered(struct client *client, const struct arguments *request,
    bool is_write, int64_t overtime_ns)
{
	bool is_single_try = client->wait_ns == 0;
	struct retry retry = retry_begin(client,
	    is_single_try ? client->try_ns : client->wait_ns);
	/* This is the time of the first try that may have been applied. */
	int64_t first_sent_ns = boot_now_ns();
	redisReply *reply;

	retry.is_write = is_write;
	retry.overtime_ns = overtime_ns;
	ctl_exit_if_signalled();
	while ((reply = try_request_once(&retry, request)) == NULL) {
		if (is_single_try || ctl_get_caught_signal() != 0 ||
		    !retry_pause(&retry))
			exit_unanswered(client, retry.may_have_arrived);
		if (!retry.may_have_arrived)
			first_sent_ns = boot_now_ns();
		else if (boot_now_ns() - first_sent_ns > RESEND_LIMIT_NS)
			exit_unanswered(client, true);
	}
	if (is_write)
		client->was_resent = retry.may_have_arrived;
	return reply;
}

redisReply *
client_read(struct client *client, const struct arguments *request)
{
	return retry_until_answered(client, request, false, 0);
}

redisReply *
client_change_members(struct client *client, const struct arguments *request)
{
	return retry_until_answered(client, request, true, 0);
}

void
client_make_idempotent(struct client *client, const struct arguments *request,
    struct arguments *wrapped, char seq[INT_TEXT_SIZE])
{
	uint64_t bytes;
	int i;

	if (client->session[0] == '\0') {
		if (getrandom(&bytes, sizeof(bytes), 0) != sizeof(bytes))
			err(EX_OSERR, "cannot get random bytes");
		(void)snprintf(client->session, sizeof(client->session),
		    "raftctl-%016" PRIx64, bytes);
	}
	arguments_add(wrapped, "REQ");
	arguments_add(wrapped, client->session);
	arguments_add_int(wrapped, seq, INT_TEXT_SIZE, (int64_t)++client->seq);
	for (i = 0; i < request->cnt; i++)
		arguments_add_bytes(wrapped, request->values[i],
		    request->len[i]);
}

redisReply *
client_write(struct client *client, const struct arguments *request)
{
	struct arguments wrapped = { 0 };
	char seq[INT_TEXT_SIZE];

	client_make_idempotent(client, request, &wrapped, seq);
	return retry_until_answered(client, &wrapped, true,
	    client->overtime_ns);
}

bool
client_can_reach_majority(struct client *client)
{
	bool is_single_try = client->wait_ns == 0;
	struct retry retry = retry_begin(client,
	    is_single_try ? client->try_ns : client->wait_ns);
	struct arguments request = { 0 };
	redisReply *reply;

	arguments_add(&request, "REVISION");
	while (retry_send_once(&retry, &request, &reply) != RETRY_ANSWERED)
		if (is_single_try || !retry_pause(&retry))
			return false;
	reply_exit_on_error(reply);
	freeReplyObject(reply);
	return true;
}

int64_t
client_read_fencing_token(struct client *client)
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

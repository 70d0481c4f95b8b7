/* retry: send a request once, classify the outcome, and pause between tries. */

#include "retry.h"

#include <sys/param.h>

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/num.h"

#define TRY_MIN_NS		(NUM_NS_PER_S / 2)
/* Sending a request of this size takes a quarter of a second at 1 Mbit/s. */
#define LARGE_REQUEST_BYTES	32768

/* --- reasons ------------------------------------------------------------- */

const char *
client_describe_no_answer(const struct client *client)
{
	static char text[48 + sizeof(client->hint)];

	if (client->id != 0)
		(void)snprintf(text, sizeof(text),
		    "n%" PRIu64 " does not answer%s", client->id, client->hint);
	else
		(void)snprintf(text, sizeof(text), "no node answers%s",
		    client->hint);
	return text;
}

void
client_clear_errors(struct client *client)
{
	client->endpoints_tried = 0;
	client->error[0] = client->hint[0] = '\0';
}

const char *
client_describe_failure(const struct client *client)
{
	static char text[sizeof(client->refusal)];

	if (client->error[0] != '\0')
		(void)strlcpy(text, client->error, sizeof(text));
	else if (client->refusal_status != 0)
		(void)strlcpy(text, client->refusal, sizeof(text));
	else if (client->id != 0 ||
	    client->endpoints_tried >= client->endpoints_cnt)
		return client_describe_no_answer(client);
	else
		(void)snprintf(text, sizeof(text), "%s does not answer, "
		    "and not every node was asked (see -W)", client->node_name);
	return text;
}

/*
 * Return true at most once for each request.  Near the deadline, return false,
 * because the final error will give the same reason.
 */
static bool
is_time_to_warn(struct retry *retry)
{
	if (!mono_passed(retry->warn_at) ||
	    mono_left_ns(retry->deadline) <= CTL_WARN_MARGIN_NS)
		return false;
	retry->warn_at = MONO_NEVER;
	return true;
}

/* --- one try ------------------------------------------------------------- */

/*
 * Unless an earlier try may have arrived, give the last try a minimum time,
 * even beyond the deadline.  If it had no time for its answer, a definite
 * failure would become an unknown outcome.
 */
static int64_t
choose_try_timeout(const struct client *client, struct mono deadline,
    int64_t try_ns, bool may_have_arrived)
{
	int64_t left_ns = mono_left_ns(deadline);
	int64_t min_ns = MIN(client->wait_ns, TRY_MIN_NS);

	if (!may_have_arrived && left_ns < min_ns)
		left_ns = min_ns;
	return MIN(left_ns, try_ns);
}

/*
 * Return false if no node can be reached, or the request was not sent in full.
 */
static bool
send_request(struct client *client, const struct arguments *request,
    int64_t timeout_ns)
{
	client->refusal_status = 0;
	if (!client_connect_any(client, timeout_ns))
		return false;
	link_set_timeout(client->link, timeout_ns);
	return link_send(client->link, request);
}

/*
 * Record the outcome of a try, and return its reply.  If there is none, or
 * access was refused, switch to the next node and return NULL.
 */
static redisReply *
record_try_outcome(struct client *client, redisReply *reply,
    bool *may_have_arrived)
{
	if (client->link != NULL)
		reply = client_record_refusal(client, reply);
	if (!*may_have_arrived && !client->is_partly_done)
		client_exit_if_refused(client);
	if (reply != NULL && reply->type == REDIS_REPLY_ERROR &&
	    client->refusal_status == 0)
		(void)strlcpy(client->error, reply->str, sizeof(client->error));
	if (reply != NULL && reply->type != REDIS_REPLY_ERROR)
		client_cancel_attempts(client);
	if (client->link == NULL ||
	    (reply != NULL && client->refusal_status == 0))
		return reply;
	*may_have_arrived = *may_have_arrived || client->refusal_status == 0;
	freeReplyObject(reply);
	client_switch_node(client);
	return NULL;
}

redisReply *
client_try_request(struct client *client, const struct arguments *request,
    struct mono deadline, int64_t timeout_ns, bool *may_have_arrived)
{
	redisReply *reply = NULL;

	if (send_request(client, request, choose_try_timeout(client, deadline,
	    timeout_ns, *may_have_arrived)))
		reply = link_read_reply(client->link);
	return record_try_outcome(client, reply, may_have_arrived);
}

/* --- the policy ---------------------------------------------------------- */

struct retry
retry_begin(struct client *client, int64_t wait_ns)
{
	client_clear_errors(client);
	return (struct retry){
		.deadline = mono_after(wait_ns),
		.try_ns = client->try_ns,
		.warn_at = client->quiet ? MONO_NEVER :
		    mono_after(NUM_NS_PER_S),
		.client = client,
	};
}

static bool
has_time_left(struct retry *retry, bool may_have_arrived)
{
	if (may_have_arrived && retry->overtime_ns > 0 &&
	    mono_passed(retry->deadline)) {
		retry->deadline = mono_after(retry->overtime_ns);
		retry->overtime_ns = 0;
	}
	return !mono_passed(retry->deadline);
}

/* Is the request large, or has there been a timeout for every node? */
static bool
should_wait_not_resend(const struct retry *retry,
    const struct arguments *request)
{
	size_t len = 0;

	for (int i = 0; i < request->cnt; i++)
		len += request->len[i];
	return len >= LARGE_REQUEST_BYTES ||
	    retry->silent_cnt >= retry->client->endpoints_cnt;
}

/*
 * Wait for the reply as long as the request is still being transmitted, or the
 * node answers PING.  A live node sends an error by itself if the cluster is
 * stuck.  Return true once the reply begins to arrive.
 */
static bool
await_reply_while_alive(struct retry *retry, int64_t timeout_ns)
{
	struct client *client = retry->client;
	size_t undelivered = link_send_queue_bytes(client->link);
	int64_t half_ns = retry->try_ns / 2;
	int64_t step_ns = MIN(timeout_ns, half_ns);

	while (!link_await_input(client->link, step_ns)) {
		size_t before = undelivered;

		if (!has_time_left(retry, retry->is_write))
			return false;
		step_ns =
		    choose_try_timeout(client, retry->deadline, half_ns, true);
		if (ctl_get_caught_signal() != 0)
			return link_await_input(client->link, step_ns);
		undelivered = link_send_queue_bytes(client->link);
		if (undelivered == before &&
		    !client_node_is_alive(client, step_ns))
			return link_await_input(client->link, 0);
		if (is_time_to_warn(retry))
			warnx("%s has not answered yet; waiting",
			    client->node_name);
	}
	return true;
}

static redisReply *
send_and_receive(struct retry *retry, const struct arguments *request)
{
	struct client *client = retry->client;
	int64_t timeout_ns;
	redisReply *reply;

	timeout_ns = choose_try_timeout(client, retry->deadline, retry->try_ns,
	    retry->may_have_arrived);
	if (!send_request(client, request, timeout_ns))
		return NULL;
	if (should_wait_not_resend(retry, request) &&
	    !await_reply_while_alive(retry, timeout_ns))
		return NULL;
	reply = link_read_reply(client->link);
	if (client->link->state == LINK_SILENT)
		retry->silent_cnt++;
	return reply;
}

static bool
is_retryable_error(const redisReply *reply)
{
	return reply_is_error(reply, "CLUSTERDOWN") ||
	    reply_is_error(reply, "BUSY") || reply_is_error(reply, "UNKNOWN");
}

enum retry_outcome
retry_send_once(struct retry *retry, const struct arguments *request,
    redisReply **answer)
{
	struct client *client = retry->client;
	bool arrived = retry->may_have_arrived;
	redisReply *reply = record_try_outcome(client,
	    send_and_receive(retry, request), &arrived);

	*answer = NULL;
	if (reply != NULL && reply_is_error(reply, "UNKNOWN"))
		arrived = true;
	retry->may_have_arrived = retry->is_write && arrived;
	if (reply == NULL)
		return RETRY_SILENT;
	if (is_retryable_error(reply)) {
		retry_discard_and_switch_node(retry, reply);
		return RETRY_DECLINED;
	}
	retry->silent_cnt = 0;
	*answer = reply;
	return RETRY_ANSWERED;
}

void
retry_discard_and_switch_node(struct retry *retry, redisReply *reply)
{
	struct client *client = retry->client;

	if (client->verbose && reply->type == REDIS_REPLY_ERROR)
		warnx("%s: %s", client->node_name, reply->str);
	freeReplyObject(reply);
	client_switch_node(client);
}

bool
retry_pause(struct retry *retry)
{
	if (!has_time_left(retry, retry->may_have_arrived))
		return false;
	if (is_time_to_warn(retry))
		warnx("%s; trying again",
		    client_describe_failure(retry->client));
	ctl_sleep_briefly();
	return true;
}

/* retry: one try of a request, what its end means, and the pause after it. */

#include "retry.h"

#include <sys/param.h>

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/num.h"

#define FAIR_NS		(NUM_NS_PER_S / 2)
#define LONG_REQUEST	32768		/* bytes: 0.25 s at 1 Mbit/s */

/* --- reasons ------------------------------------------------------------- */

const char *
client_describe_no_answer(const struct client *client)
{
	static char text[48 + sizeof(client->hint)];

	if (client->id != 0)
		(void)snprintf(text, sizeof(text), "n%" PRIu64
		    " does not answer%s", client->id, client->hint);
	else
		(void)snprintf(text, sizeof(text), "no node answers%s",
		    client->hint);
	return text;
}

void
client_begin_request(struct client *client)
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

/* True once, but not when the end, which says the same, is near. */
static bool
is_time_to_tell(struct retry *retry)
{
	if (!mono_passed(retry->warn_at) ||
	    mono_left_ns(retry->deadline) <= CTL_WARN_MARGIN_NS)
		return false;
	retry->warn_at = MONO_NEVER;
	return true;
}

/* --- one try ------------------------------------------------------------- */

/* A last try without time for its answer would turn "no" into "perhaps". */
static int64_t
limit_try(const struct client *client, struct mono deadline, int64_t try_ns,
    bool may_have_arrived)
{
	int64_t left_ns = mono_left_ns(deadline);
	int64_t fair_ns = MIN(client->wait_ns, FAIR_NS);

	if (!may_have_arrived && left_ns < fair_ns)
		left_ns = fair_ns;
	return MIN(left_ns, try_ns);
}

/* False if no node is connected, or the request has not left whole. */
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

/* Takes the reply that was read, or NULL, and returns as client_try_request() does. */
static redisReply *
finish_try(struct client *client, redisReply *reply, bool *may_have_arrived)
{
	if (client->link != NULL)
		reply = client_check_refusal(client, reply);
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

	if (send_request(client, request,
	    limit_try(client, deadline, timeout_ns, *may_have_arrived)))
		reply = link_read_reply(client->link);
	return finish_try(client, reply, may_have_arrived);
}

/* --- the policy ---------------------------------------------------------- */

struct retry
retry_begin(struct client *client, int64_t wait_ns)
{
	client_begin_request(client);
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

static bool
is_copy_useless(const struct retry *retry, const struct arguments *request)
{
	size_t len = 0;

	for (int i = 0; i < request->cnt; i++)
		len += request->len[i];
	return len >= LONG_REQUEST ||
	    retry->silent_cnt >= retry->client->endpoints_cnt;
}

/*
 * Wait for the first byte of the reply while the request is leaving, or the
 * node is alive: such a node answers by itself when the cluster gets stuck.
 */
static bool
await_living_node(struct retry *retry, int64_t timeout_ns)
{
	struct client *client = retry->client;
	size_t undelivered = link_count_undelivered(client->link);
	int64_t half_ns = retry->try_ns / 2;
	int64_t step_ns = MIN(timeout_ns, half_ns);

	while (!link_await_input(client->link, step_ns)) {
		size_t before = undelivered;

		if (!has_time_left(retry, retry->is_write))
			return false;
		step_ns = limit_try(client, retry->deadline, half_ns, true);
		if (ctl_get_caught_signal() != 0)
			return link_await_input(client->link, step_ns);
		undelivered = link_count_undelivered(client->link);
		if (undelivered == before &&
		    !client_node_is_alive(client, step_ns))
			return link_await_input(client->link, 0);
		if (is_time_to_tell(retry))
			warnx("%s has not answered yet; waiting",
			    client->node_name);
	}
	return true;
}

static redisReply *
exchange(struct retry *retry, const struct arguments *request)
{
	struct client *client = retry->client;
	int64_t timeout_ns;
	redisReply *reply;

	timeout_ns = limit_try(client, retry->deadline, retry->try_ns,
	    retry->may_have_arrived);
	if (!send_request(client, request, timeout_ns))
		return NULL;
	if (is_copy_useless(retry, request) &&
	    !await_living_node(retry, timeout_ns))
		return NULL;
	reply = link_read_reply(client->link);
	if (client->link->state == LINK_SILENT)
		retry->silent_cnt++;
	return reply;
}

static bool
is_declined(const redisReply *reply)
{
	return reply_is_error(reply, "CLUSTERDOWN") ||
	    reply_is_error(reply, "BUSY") || reply_is_error(reply, "UNKNOWN");
}

enum retry_outcome
retry_send(struct retry *retry, const struct arguments *request,
    redisReply **answer)
{
	struct client *client = retry->client;
	bool arrived = retry->may_have_arrived;
	redisReply *reply =
	    finish_try(client, exchange(retry, request), &arrived);

	*answer = NULL;
	if (reply != NULL && reply_is_error(reply, "UNKNOWN"))
		arrived = true;
	retry->may_have_arrived = retry->is_write && arrived;
	if (reply == NULL)
		return RETRY_SILENT;
	if (is_declined(reply)) {
		retry_reject(retry, reply);
		return RETRY_DECLINED;
	}
	retry->silent_cnt = 0;
	*answer = reply;
	return RETRY_ANSWERED;
}

void
retry_reject(struct retry *retry, redisReply *reply)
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
	if (is_time_to_tell(retry))
		warnx("%s; trying again",
		    client_describe_failure(retry->client));
	ctl_sleep_briefly();
	return true;
}

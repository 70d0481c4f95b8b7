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
client_nobody(const struct client *c)
{
	static char text[48 + sizeof(c->hint)];

	if (c->id != 0)
		(void)snprintf(text, sizeof(text), "n%" PRIu64
		    " does not answer%s", c->id, c->hint);
	else
		(void)snprintf(text, sizeof(text), "no node answers%s", c->hint);
	return text;
}

void
client_begin(struct client *c)
{
	c->doors_tried = 0;
	c->error[0] = c->hint[0] = '\0';
}

const char *
client_reason(const struct client *c)
{
	static char text[sizeof(c->refusal)];

	if (c->error[0] != '\0')
		(void)strlcpy(text, c->error, sizeof(text));
	else if (c->refused != 0)
		(void)strlcpy(text, c->refusal, sizeof(text));
	else if (c->id != 0 || c->doors_tried >= c->doors_cnt)
		return client_nobody(c);
	else
		(void)snprintf(text, sizeof(text), "%s does not answer, and not "
		    "every node was asked (see -W)", c->at);
	return text;
}

/* True once, but not when the end, which says the same, is near. */
static bool
is_time_to_tell(struct retry *retry)
{
	if (!mono_passed(retry->tell) ||
	    mono_left_ns(retry->deadline) <= CTL_SOON_NS)
		return false;
	retry->tell = MONO_NEVER;
	return true;
}

/* --- one try ------------------------------------------------------------- */

/* A last try without time for its answer would turn "no" into "perhaps". */
static int64_t
limit_try(const struct client *c, struct mono deadline, int64_t try_ns,
    bool maybe)
{
	int64_t left_ns = mono_left_ns(deadline);
	int64_t fair_ns = MIN(c->wait_ns, FAIR_NS);

	if (!maybe && left_ns < fair_ns)
		left_ns = fair_ns;
	return MIN(left_ns, try_ns);
}

/* False if no node is connected, or the request has not left whole. */
static bool
send_request(struct client *c, const struct words *w, int64_t timeout_ns)
{
	c->refused = 0;
	if (!client_connect_any(c, timeout_ns))
		return false;
	link_set_timeout(c->link, timeout_ns);
	return link_send(c->link, w);
}

/* Takes the reply that was read, or NULL, and returns as client_try() does. */
static redisReply *
finish_try(struct client *c, redisReply *r, bool *maybe)
{
	if (c->link != NULL)
		r = client_heard(c, r);
	if (!*maybe && !c->begun)
		client_refused(c);
	if (r != NULL && r->type == REDIS_REPLY_ERROR && c->refused == 0)
		(void)strlcpy(c->error, r->str, sizeof(c->error));
	if (r != NULL && r->type != REDIS_REPLY_ERROR)
		client_end_calls(c);
	if (c->link == NULL || (r != NULL && c->refused == 0))
		return r;
	*maybe = *maybe || c->refused == 0;
	freeReplyObject(r);
	client_rotate(c);
	return NULL;
}

redisReply *
client_try(struct client *c, const struct words *w, struct mono deadline,
    int64_t timeout_ns, bool *maybe)
{
	redisReply *r = NULL;

	if (send_request(c, w, limit_try(c, deadline, timeout_ns, *maybe)))
		r = link_reply(c->link);
	return finish_try(c, r, maybe);
}

/* --- the policy ---------------------------------------------------------- */

struct retry
retry_begin(struct client *c, int64_t wait_ns)
{
	client_begin(c);
	return (struct retry){
		.deadline = mono_after(wait_ns),
		.try_ns = c->try_ns,
		.tell = c->quiet ? MONO_NEVER : mono_after(NUM_NS_PER_S),
		.client = c,
	};
}

static bool
has_time_left(struct retry *retry, bool maybe)
{
	if (maybe && retry->overtime_ns > 0 && mono_passed(retry->deadline)) {
		retry->deadline = mono_after(retry->overtime_ns);
		retry->overtime_ns = 0;
	}
	return !mono_passed(retry->deadline);
}

static bool
is_copy_useless(const struct retry *retry, const struct words *w)
{
	size_t len = 0;

	for (int i = 0; i < w->cnt; i++)
		len += w->len[i];
	return len >= LONG_REQUEST ||
	    retry->silent_cnt >= retry->client->doors_cnt;
}

/*
 * Wait for the first byte of the reply while the request is leaving, or the
 * node is alive: such a node answers by itself when the cluster gets stuck.
 */
static bool
await_living_node(struct retry *retry, int64_t timeout_ns)
{
	struct client *c = retry->client;
	size_t undelivered = link_undelivered(c->link);
	int64_t half_ns = retry->try_ns / 2;
	int64_t step_ns = MIN(timeout_ns, half_ns);

	while (!link_await(c->link, step_ns)) {
		size_t before = undelivered;

		if (!has_time_left(retry, retry->write))
			return false;
		step_ns = limit_try(c, retry->deadline, half_ns, true);
		if (ctl_caught() != 0)
			return link_await(c->link, step_ns);
		undelivered = link_undelivered(c->link);
		if (undelivered == before && !client_node_is_alive(c, step_ns))
			return link_await(c->link, 0);
		if (is_time_to_tell(retry))
			warnx("%s has not answered yet; waiting", c->at);
	}
	return true;
}

static redisReply *
exchange(struct retry *retry, const struct words *w)
{
	struct client *c = retry->client;
	int64_t timeout_ns;
	redisReply *r;

	timeout_ns = limit_try(c, retry->deadline, retry->try_ns, retry->maybe);
	if (!send_request(c, w, timeout_ns))
		return NULL;
	if (is_copy_useless(retry, w) && !await_living_node(retry, timeout_ns))
		return NULL;
	r = link_reply(c->link);
	if (c->link->state == LINK_SILENT)
		retry->silent_cnt++;
	return r;
}

static bool
is_declined(const redisReply *r)
{
	return reply_is(r, "CLUSTERDOWN") || reply_is(r, "BUSY") ||
	    reply_is(r, "UNKNOWN");
}

enum retry_outcome
retry_send(struct retry *retry, const struct words *w, redisReply **reply)
{
	struct client *c = retry->client;
	bool arrived = retry->maybe;
	redisReply *r = finish_try(c, exchange(retry, w), &arrived);

	*reply = NULL;
	if (r != NULL && reply_is(r, "UNKNOWN"))
		arrived = true;
	retry->maybe = retry->write && arrived;
	if (r == NULL)
		return RETRY_SILENT;
	if (is_declined(r)) {
		retry_reject(retry, r);
		return RETRY_DECLINED;
	}
	retry->silent_cnt = 0;
	*reply = r;
	return RETRY_ANSWERED;
}

void
retry_reject(struct retry *retry, redisReply *reply)
{
	struct client *c = retry->client;

	if (c->verbose && reply->type == REDIS_REPLY_ERROR)
		warnx("%s: %s", c->at, reply->str);
	freeReplyObject(reply);
	client_rotate(c);
}

bool
retry_pause(struct retry *retry)
{
	if (!has_time_left(retry, retry->maybe))
		return false;
	if (is_time_to_tell(retry))
		warnx("%s; trying again", client_reason(retry->client));
	ctl_nap();
	return true;
}

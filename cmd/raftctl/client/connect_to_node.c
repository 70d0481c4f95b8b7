/*
 * connect_to_node: connect to the first node that answers.
 *
 * A hung node may still carry out a request when it wakes up, so a node must
 * answer a greeting before it gets one.  If the node is slow, the next one is
 * greeted too.  The unfinished greetings stay open until the request has its
 * answer.  A hung node then delays only the first try, and a distant node gets
 * its turn even if a near one always answers sooner.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "connection_greeting.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define HEAD_START_NS		(20 * NUM_NS_PER_MS)
#define STALE_HEAD_START_NS	(200 * NUM_NS_PER_MS)
#define MEMBER_REFRESH_NS	(2 * NUM_NS_PER_S)

/* An attempt is a connection whose greeting is still in progress. */
struct attempt {
	struct attempt *next;
	size_t endpoint;
	struct mono head_start;	/* No other node is greeted before this time. */
	struct greeting greeting;
};

static void
remove_attempt(struct attempt **slot)
{
	struct attempt *attempt = *slot;

	*slot = attempt->next;
	greeting_close(&attempt->greeting);
	free(attempt);
}

void
client_cancel_attempts(struct client *client)
{
	while (client->attempts != NULL)
		remove_attempt(&client->attempts);
}

static void
close_link(struct client *client)
{
	link_close(client->link);
	client->link = NULL;
}

void
client_disconnect(struct client *client)
{
	close_link(client);
	client_cancel_attempts(client);
}

void
client_switch_node(struct client *client)
{
	close_link(client);
	endpoint_rescan(client);
	client->current = (client->current + 1) % client->endpoints_cnt;
	client->endpoints_tried++;
}

redisReply *
client_record_refusal(struct client *client, redisReply *reply)
{
	return refusal_record_from_reply(client, client->link,
	    client->node_name, reply);
}

static void
set_node_name(struct client *client, const struct greeting *greeting)
{
	(void)strlcpy(client->node_name, greeting->name,
	    sizeof(client->node_name));
	if (client->verbose)
		warnx("asking %s", client->node_name);
}

/* Make the link of a finished greeting the client's connection. */
static void
adopt_connection(struct client *client, struct greeting *greeting,
    int64_t timeout_ns)
{
	if (strcmp(client->node_name, greeting->name) != 0)
		set_node_name(client, greeting);
	client->link = greeting->link;
	greeting->link = NULL;
	link_set_timeout(client->link, timeout_ns);
	client->refusal_status = 0;
	client->is_unverified = true;
}

/* --- one specific node --------------------------------------------------- */

bool
client_connect(struct client *client, const struct endpoint *endpoint,
    int64_t timeout_ns)
{
	struct greeting greeting;

	client_disconnect(client);
	if (!greeting_begin(client, &greeting, endpoint, timeout_ns, false))
		return false;
	set_node_name(client, &greeting);
	greeting_advance(client, &greeting);
	while (greeting.step < GREETING_DONE) {
		(void)poll(&greeting.event, 1, mono_left_ms(greeting.due));
		greeting_advance(client, &greeting);
	}
	if (greeting.step == GREETING_DONE)
		adopt_connection(client, &greeting, timeout_ns);
	greeting_close(&greeting);
	return client->link != NULL;
}

bool
client_connect_local(struct client *client, uint64_t id, int64_t timeout_ns)
{
	struct endpoint endpoint = { .id = id };

	/* With no level to send, only connect(2) can fail, which sets errno. */
	client->consistency = NULL;
	return client_connect(client, &endpoint, timeout_ns);
}

/* --- the first node that answers ----------------------------------------- */

/* Return the unfinished attempt to connect to this endpoint, or NULL. */
static const struct attempt *
find_attempt(const struct client *client, size_t endpoint)
{
	const struct attempt *attempt = client->attempts;

	while (attempt != NULL && attempt->endpoint != endpoint)
		attempt = attempt->next;
	return attempt;
}

/*
 * The result of a stale read depends on the node, so a short delay of the first
 * node must not send the read to another.
 */
static int64_t
choose_stagger_delay_ns(const struct client *client)
{
	if (client->consistency != NULL &&
	    strcmp(client->consistency, "stale") == 0)
		return STALE_HEAD_START_NS;
	return HEAD_START_NS;
}

static void
begin_connect_attempt(struct client *client, int64_t timeout_ns)
{
	struct attempt *attempt = calloc(1, sizeof(*attempt)),
	    **end = &client->attempts;
	bool has_choice = client->endpoints_cnt > 1;

	if (attempt == NULL)
		err(EX_OSERR, NULL);
	if (!greeting_begin(client, &attempt->greeting,
	    &client->endpoints[client->current], timeout_ns, has_choice)) {
		free(attempt);
		return;
	}
	set_node_name(client, &attempt->greeting);
	attempt->endpoint = client->current;
	attempt->head_start = mono_after(choose_stagger_delay_ns(client));
	while (*end != NULL)
		end = &(*end)->next;
	*end = attempt;
}

/* Remove failed attempts, and adopt the oldest one that has succeeded. */
static void
advance_attempts(struct client *client, int64_t timeout_ns)
{
	struct attempt **slot = &client->attempts;

	while (*slot != NULL && client->link == NULL) {
		struct attempt *attempt = *slot;

		greeting_advance(client, &attempt->greeting);
		if (attempt->greeting.step == GREETING_DONE) {
			adopt_connection(client, &attempt->greeting,
			    timeout_ns);
			client->current = attempt->endpoint;
		}
		if (attempt->greeting.step >= GREETING_DONE)
			remove_attempt(slot);
		else
			slot = &attempt->next;
	}
}

/* Sleep until some attempt can make progress, or until the deadline. */
static void
poll_attempts(const struct client *client, struct mono deadline)
{
	struct pollfd *events = calloc(client->endpoints_cnt, sizeof(*events));
	size_t cnt = 0;

	if (events == NULL)
		err(EX_OSERR, NULL);
	for (const struct attempt *attempt = client->attempts; attempt != NULL;
	    attempt = attempt->next) {
		events[cnt++] = attempt->greeting.event;
		deadline = mono_earlier(deadline, attempt->greeting.due);
	}
	(void)poll(events, cnt, mono_left_ms(deadline));
	free(events);
}

/*
 * Return when to move on to the next endpoint.  After the last endpoint there
 * is none, so wait as long as any attempt is still open.
 */
static struct mono
get_next_endpoint_deadline(const struct client *client, bool is_last)
{
	const struct attempt *attempt = find_attempt(client, client->current);

	if (is_last && client->attempts != NULL)
		return MONO_NEVER;
	return attempt != NULL ? attempt->head_start : mono_now();
}

static void
try_current_endpoint(struct client *client, int64_t timeout_ns, bool is_last)
{
	if (find_attempt(client, client->current) == NULL)
		begin_connect_attempt(client, timeout_ns);
	advance_attempts(client, timeout_ns);
	while (client->link == NULL &&
	    !mono_passed(get_next_endpoint_deadline(client, is_last))) {
		poll_attempts(client,
		    get_next_endpoint_deadline(client, is_last));
		advance_attempts(client, timeout_ns);
	}
}

bool
client_connect_any(struct client *client, int64_t timeout_ns)
{
	struct mono deadline = mono_after(timeout_ns);

	for (size_t i = 0; client->link == NULL && i < client->endpoints_cnt;
	    i++) {
		bool is_local =
		    client->endpoints[client->current].address[0] == '\0';

		try_current_endpoint(client, timeout_ns,
		    i + 1 == client->endpoints_cnt);
		if (client->link == NULL)
			client_switch_node(client);
		/*
		 * Local nodes share one timeout, while each TCP address gets
		 * its own.
		 */
		if (is_local && mono_passed(deadline))
			break;
	}
	return client->link != NULL;
}

/* --- the node in use ----------------------------------------------------- */

void
client_refresh_members(struct client *client, int64_t timeout_ns)
{
	redisReply *reply;

	client_refresh_dns(client);
	if (!client->has_remote_nodes || client->link == NULL ||
	    !mono_passed(client->next_member_list))
		return;
	client->next_member_list = mono_after(MEMBER_REFRESH_NS);
	/*
	 * Attempts refer to endpoints by their indexes, which may change now.
	 */
	client_cancel_attempts(client);
	link_set_timeout(client->link, timeout_ns);
	if ((reply = link_run_command(client->link, "MEMBER LIST")) == NULL)
		client_switch_node(client);
	else if (reply->type == REDIS_REPLY_ARRAY && reply->elements > 0)
		endpoint_set_members(client, reply);
	freeReplyObject(reply);
}

bool
client_node_is_alive(const struct client *client, int64_t timeout_ns)
{
	struct client second = *client;
	redisReply *reply = NULL;
	bool alive;

	second.link = NULL;
	second.attempts = NULL;
	second.verbose = false;
	if (client_connect(&second, &client->endpoints[client->current],
	    timeout_ns))
		reply = link_run_command(second.link, "PING");
	alive = reply != NULL;
	freeReplyObject(reply);
	client_disconnect(&second);
	return alive;
}

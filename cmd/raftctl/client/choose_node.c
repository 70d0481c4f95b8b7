/*
 * choose_node: one connection at a time, to any node that answers.
 *
 * A request that was sent to a hung node may still be carried out, so a node
 * must answer a greeting first.  If it is slow to do so, the next node is
 * greeted too.  The greetings that lose stay open until the request has its
 * answer: a hung node then holds up only the first try, and a distant node
 * gets its turn even if a near one answers sooner each time.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "greeting.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define HEAD_START_NS		(20 * NUM_NS_PER_MS)
#define STALE_HEAD_START_NS	(200 * NUM_NS_PER_MS)
#define LEARN_NS		(2 * NUM_NS_PER_S)

/* A node that has been greeted, and has got no request yet. */
struct attempt {
	struct attempt *next;
	size_t endpoint;
	struct mono head_start;	/* Until then, no other node is greeted. */
	struct greeting greeting;
};

static void
end_call(struct attempt **place)
{
	struct attempt *attempt = *place;

	*place = attempt->next;
	greeting_close(&attempt->greeting);
	free(attempt);
}

void
client_cancel_attempts(struct client *client)
{
	while (client->attempts != NULL)
		end_call(&client->attempts);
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
client_check_refusal(struct client *client, redisReply *reply)
{
	return refusal_check(client, client->link, client->node_name, reply);
}

static void
turn_to_node(struct client *client, const struct greeting *greeting)
{
	(void)strlcpy(client->node_name, greeting->name,
	    sizeof(client->node_name));
	if (client->verbose)
		warnx("asking %s", client->node_name);
}

static void
take_link(struct client *client, struct greeting *greeting, int64_t timeout_ns)
{
	if (strcmp(client->node_name, greeting->name) != 0)
		turn_to_node(client, greeting);
	client->link = greeting->link;
	greeting->link = NULL;
	link_set_timeout(client->link, timeout_ns);
	client->refusal_status = 0;
	client->is_unverified = true;
}

/* --- a certain node ------------------------------------------------------ */

bool
client_connect(struct client *client, const struct endpoint *endpoint,
    int64_t timeout_ns)
{
	struct greeting greeting;

	client_disconnect(client);
	if (!greeting_begin(client, &greeting, endpoint, timeout_ns, false))
		return false;
	turn_to_node(client, &greeting);
	greeting_advance(client, &greeting);
	while (greeting.step < GREETING_DONE) {
		(void)poll(&greeting.event, 1, mono_left_ms(greeting.due));
		greeting_advance(client, &greeting);
	}
	if (greeting.step == GREETING_DONE)
		take_link(client, &greeting, timeout_ns);
	greeting_close(&greeting);
	return client->link != NULL;
}

bool
client_connect_local(struct client *client, uint64_t id, int64_t timeout_ns)
{
	struct endpoint endpoint = { .id = id };

	client->consistency = NULL;		/* so only connect(2) can fail */
	return client_connect(client, &endpoint, timeout_ns);
}

/* --- the first node that answers ----------------------------------------- */

/* Returns NULL if the door has no call. */
static const struct attempt *
find_call(const struct client *client, size_t endpoint)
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
choose_head_start_ns(const struct client *client)
{
	if (client->consistency != NULL &&
	    strcmp(client->consistency, "stale") == 0)
		return STALE_HEAD_START_NS;
	return HEAD_START_NS;
}

static void
begin_call(struct client *client, int64_t timeout_ns)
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
	turn_to_node(client, &attempt->greeting);
	attempt->endpoint = client->current;
	attempt->head_start = mono_after(choose_head_start_ns(client));
	while (*end != NULL)
		end = &(*end)->next;
	*end = attempt;
}

/* Failed calls end, and the oldest one that is done becomes the connection. */
static void
advance_calls(struct client *client, int64_t timeout_ns)
{
	struct attempt **place = &client->attempts;

	while (*place != NULL && client->link == NULL) {
		struct attempt *attempt = *place;

		greeting_advance(client, &attempt->greeting);
		if (attempt->greeting.step == GREETING_DONE) {
			take_link(client, &attempt->greeting, timeout_ns);
			client->current = attempt->endpoint;
		}
		if (attempt->greeting.step >= GREETING_DONE)
			end_call(place);
		else
			place = &attempt->next;
	}
}

/* Sleep until some call can advance, but not beyond that time. */
static void
poll_calls(const struct client *client, struct mono until)
{
	struct pollfd *events = calloc(client->endpoints_cnt, sizeof(*events));
	size_t cnt = 0;

	if (events == NULL)
		err(EX_OSERR, NULL);
	for (const struct attempt *attempt = client->attempts; attempt != NULL;
	    attempt = attempt->next) {
		events[cnt++] = attempt->greeting.event;
		until = mono_earlier(until, attempt->greeting.due);
	}
	(void)poll(events, cnt, mono_left_ms(until));
	free(events);
}

/* The last door's turn lasts as long as any node may still answer. */
static struct mono
end_of_turn(const struct client *client, bool is_last)
{
	const struct attempt *attempt = find_call(client, client->current);

	if (is_last && client->attempts != NULL)
		return MONO_NEVER;
	return attempt != NULL ? attempt->head_start : mono_now();
}

static void
give_turn(struct client *client, int64_t timeout_ns, bool is_last)
{
	if (find_call(client, client->current) == NULL)
		begin_call(client, timeout_ns);
	advance_calls(client, timeout_ns);
	while (client->link == NULL &&
	    !mono_passed(end_of_turn(client, is_last))) {
		poll_calls(client, end_of_turn(client, is_last));
		advance_calls(client, timeout_ns);
	}
}

bool
client_connect_any(struct client *client, int64_t timeout_ns)
{
	struct mono deadline = mono_after(timeout_ns);

	for (size_t i = 0; client->link == NULL && i < client->endpoints_cnt;
	    i++) {
		bool is_here =
		    client->endpoints[client->current].address[0] == '\0';

		give_turn(client, timeout_ns, i + 1 == client->endpoints_cnt);
		if (client->link == NULL)
			client_switch_node(client);
		/* Nodes here share the time; each address has its own. */
		if (is_here && mono_passed(deadline))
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
	client->next_member_list = mono_after(LEARN_NS);
	client_cancel_attempts(client);	/* The doors may get other numbers. */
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

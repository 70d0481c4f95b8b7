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
struct call {
	struct call *next;
	size_t door;
	struct mono head_start;	/* Until then, no other node is greeted. */
	struct greeting greeting;
};

static void
end_call(struct call **place)
{
	struct call *call = *place;

	*place = call->next;
	greeting_close(&call->greeting);
	free(call);
}

void
client_end_calls(struct client *c)
{
	while (c->calls != NULL)
		end_call(&c->calls);
}

static void
close_link(struct client *c)
{
	link_close(c->link);
	c->link = NULL;
}

void
client_drop(struct client *c)
{
	close_link(c);
	client_end_calls(c);
}

void
client_rotate(struct client *c)
{
	close_link(c);
	door_rescan(c);
	c->next_door = (c->next_door + 1) % c->doors_cnt;
	c->doors_tried++;
}

redisReply *
client_heard(struct client *c, redisReply *r)
{
	return refusal_check(c, c->link, c->at, r);
}

static void
turn_to_node(struct client *c, const struct greeting *g)
{
	(void)strlcpy(c->at, g->name, sizeof(c->at));
	if (c->verbose)
		warnx("asking %s", c->at);
}

static void
take_link(struct client *c, struct greeting *g, int64_t timeout_ns)
{
	if (strcmp(c->at, g->name) != 0)
		turn_to_node(c, g);
	c->link = g->link;
	g->link = NULL;
	link_set_timeout(c->link, timeout_ns);
	c->refused = 0;
	c->fresh = true;
}

/* --- a certain node ------------------------------------------------------ */

bool
client_connect(struct client *c, const struct door *d, int64_t timeout_ns)
{
	struct greeting g;

	client_drop(c);
	if (!greeting_begin(c, &g, d, timeout_ns, false))
		return false;
	turn_to_node(c, &g);
	greeting_advance(c, &g);
	while (g.step < GREETING_DONE) {
		(void)poll(&g.event, 1, mono_left_ms(g.due));
		greeting_advance(c, &g);
	}
	if (g.step == GREETING_DONE)
		take_link(c, &g, timeout_ns);
	greeting_close(&g);
	return c->link != NULL;
}

bool
client_connect_here(struct client *c, uint64_t id, int64_t timeout_ns)
{
	struct door d = { .id = id };

	c->consistency = NULL;		/* so only connect(2) can fail */
	return client_connect(c, &d, timeout_ns);
}

/* --- the first node that answers ----------------------------------------- */

/* Returns NULL if the door has no call. */
static const struct call *
find_call(const struct client *c, size_t door)
{
	const struct call *call = c->calls;

	while (call != NULL && call->door != door)
		call = call->next;
	return call;
}

/*
 * The result of a stale read depends on the node, so a short delay of the first
 * node must not send the read to another.
 */
static int64_t
choose_head_start_ns(const struct client *c)
{
	if (c->consistency != NULL && strcmp(c->consistency, "stale") == 0)
		return STALE_HEAD_START_NS;
	return HEAD_START_NS;
}

static void
begin_call(struct client *c, int64_t timeout_ns)
{
	struct call *call = calloc(1, sizeof(*call)), **end = &c->calls;
	bool has_choice = c->doors_cnt > 1;

	if (call == NULL)
		err(EX_OSERR, NULL);
	if (!greeting_begin(c, &call->greeting, &c->doors[c->next_door],
	    timeout_ns, has_choice)) {
		free(call);
		return;
	}
	turn_to_node(c, &call->greeting);
	call->door = c->next_door;
	call->head_start = mono_after(choose_head_start_ns(c));
	while (*end != NULL)
		end = &(*end)->next;
	*end = call;
}

/* Failed calls end, and the oldest one that is done becomes the connection. */
static void
advance_calls(struct client *c, int64_t timeout_ns)
{
	struct call **place = &c->calls;

	while (*place != NULL && c->link == NULL) {
		struct call *call = *place;

		greeting_advance(c, &call->greeting);
		if (call->greeting.step == GREETING_DONE) {
			take_link(c, &call->greeting, timeout_ns);
			c->next_door = call->door;
		}
		if (call->greeting.step >= GREETING_DONE)
			end_call(place);
		else
			place = &call->next;
	}
}

/* Sleep until some call can advance, but not beyond that time. */
static void
poll_calls(const struct client *c, struct mono until)
{
	struct pollfd *events = calloc(c->doors_cnt, sizeof(*events));
	size_t cnt = 0;

	if (events == NULL)
		err(EX_OSERR, NULL);
	for (const struct call *call = c->calls; call != NULL;
	    call = call->next) {
		events[cnt++] = call->greeting.event;
		until = mono_earlier(until, call->greeting.due);
	}
	(void)poll(events, cnt, mono_left_ms(until));
	free(events);
}

/* The last door's turn lasts as long as any node may still answer. */
static struct mono
end_of_turn(const struct client *c, bool is_last)
{
	const struct call *call = find_call(c, c->next_door);

	if (is_last && c->calls != NULL)
		return MONO_NEVER;
	return call != NULL ? call->head_start : mono_now();
}

static void
give_turn(struct client *c, int64_t timeout_ns, bool is_last)
{
	if (find_call(c, c->next_door) == NULL)
		begin_call(c, timeout_ns);
	advance_calls(c, timeout_ns);
	while (c->link == NULL && !mono_passed(end_of_turn(c, is_last))) {
		poll_calls(c, end_of_turn(c, is_last));
		advance_calls(c, timeout_ns);
	}
}

bool
client_connect_any(struct client *c, int64_t timeout_ns)
{
	struct mono deadline = mono_after(timeout_ns);

	for (size_t i = 0; c->link == NULL && i < c->doors_cnt; i++) {
		bool is_here = c->doors[c->next_door].address[0] == '\0';

		give_turn(c, timeout_ns, i + 1 == c->doors_cnt);
		if (c->link == NULL)
			client_rotate(c);
		/* Nodes here share the time; each address has its own. */
		if (is_here && mono_passed(deadline))
			break;
	}
	return c->link != NULL;
}

/* --- the node in use ----------------------------------------------------- */

void
client_learn(struct client *c, int64_t timeout_ns)
{
	redisReply *r;

	client_keep_names(c);
	if (!c->spread || c->link == NULL || !mono_passed(c->learn))
		return;
	c->learn = mono_after(LEARN_NS);
	client_end_calls(c);	/* The doors may get other numbers. */
	link_set_timeout(c->link, timeout_ns);
	if ((r = link_ask(c->link, "MEMBER LIST")) == NULL)
		client_rotate(c);
	else if (r->type == REDIS_REPLY_ARRAY && r->elements > 0)
		door_set_members(c, r);
	freeReplyObject(r);
}

bool
client_node_is_alive(const struct client *c, int64_t timeout_ns)
{
	struct client second = *c;
	redisReply *r = NULL;
	bool alive;

	second.link = NULL;
	second.calls = NULL;
	second.verbose = false;
	if (client_connect(&second, &c->doors[c->next_door], timeout_ns))
		r = link_ask(second.link, "PING");
	alive = r != NULL;
	freeReplyObject(r);
	client_drop(&second);
	return alive;
}

/* node_query: what single nodes say of themselves. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"
#include "lib/base/num.h"

#define DOOR_NS		NUM_NS_PER_S	/* for the node in between */
#define RELAY_NS_MAX	(3600 * NUM_NS_PER_S)	/* that node refuses more */

const char node_down[] = "down";
const char node_silent[] = "no answer";
const char node_older[] = "answers, but is too old to say more";
const char node_unasked[] = "not known: older nodes cannot ask others";

/*
 * The first node may be silent, crowded, or too old for that; another may not be.
 */
static redisReply *
through_others(struct client *c, uint64_t id, int64_t timeout_ns,
    const char *command, const char **why)
{
	char name[24], ms[24], copy[32], *rest = copy, *word;
	struct words w = { 0 };
	redisReply *r = NULL;
	size_t i;
	bool maybe;

	if (timeout_ns > RELAY_NS_MAX)
		timeout_ns = RELAY_NS_MAX;
	(void)snprintf(name, sizeof(name), "n%" PRIu64, id);
	(void)strlcpy(copy, command, sizeof(copy));
	words_add(&w, "NODE");
	words_add(&w, name);
	words_add_int(&w, ms, sizeof(ms), timeout_ns / NUM_NS_PER_MS);
	while ((word = strsep(&rest, " ")) != NULL)
		words_add(&w, word);
	for (i = 0; i < c->doors_cnt; i++) {
		maybe = false;
		r = client_try(c, &w, mono_after(timeout_ns + DOOR_NS),
		    timeout_ns + DOOR_NS, &maybe);
		if (r == NULL && maybe)
			continue;
		if (r != NULL && reply_is(r, "ERR") &&
		    strstr(r->str, "unknown command") != NULL)
			*why = node_unasked;
		else if (!reply_is_crowded(r))
			break;
		freeReplyObject(r);
		r = NULL;
		client_rotate(c);
	}
	return r;
}

redisReply *
client_node(struct client *c, uint64_t id, int64_t timeout_ns,
    const char *command, const char **why)
{
	redisReply *r = NULL;

	*why = node_silent;
	if (local_has(&c->here, id) && (c->id == 0 || c->id == id)) {
		if (client_connect_here(c, id, timeout_ns)) {
			r = client_heard(c, link_ask(c->link, command));
			client_refused(c);
		} else if (errno == ECONNREFUSED || errno == ENOENT ||
		    errno == ENOTDIR) {
			*why = node_down;
		}
		client_drop(c);
		if (!reply_is_crowded(r))
			return r;
		/* It still takes calls from other nodes. */
		*why = "too many connections";
		freeReplyObject(r);
	}
	r = through_others(c, id, timeout_ns, command, why);
	if (r != NULL && reply_is(r, "NOANSWER")) {
		freeReplyObject(r);
		r = NULL;
	} else if (r != NULL && reply_is(r, "ERR") &&
	    strstr(r->str, "not a forwarded request") != NULL) {
		*why = node_older;
		freeReplyObject(r);
		r = NULL;
	}
	return r;
}

/* INFO of a node that knows the members, or NULL.  A new node knows none yet. */
static redisReply *
ask_for_members(struct client *c)
{
	struct words w = { 0 };
	redisReply *r;

	words_add(&w, "INFO");
	for (size_t i = 0; i < c->doors_cnt; i++) {
		bool maybe = false;

		r = client_try(c, &w, mono_after(2 * DOOR_NS), DOOR_NS, &maybe);
		if (r == NULL || r->type != REDIS_REPLY_STRING ||
		    !info_is(r->str, "members", ""))
			return r;
		freeReplyObject(r);
		(void)strlcpy(c->error, CTL_NO_MEMBERS, sizeof(c->error));
		client_rotate(c);
	}
	return NULL;
}

size_t
client_members(struct client *c, uint64_t ids[], size_t cnt, size_t max)
{
	redisReply *r = ask_for_members(c);
	size_t i, j;

	if (r != NULL && r->type == REDIS_REPLY_STRING)
		cnt = info_members(r->str, ids, cnt, max);
	/* Nobody answers: the cluster file names those whom we asked. */
	for (i = 0; r == NULL && c->id == 0 && i < c->home.voters_cnt &&
	    cnt < max; i++) {
		for (j = 0; j < cnt && ids[j] != c->home.voters[i]; j++)
			;
		if (j == cnt)
			ids[cnt++] = c->home.voters[i];
	}
	freeReplyObject(r);
	return cnt;
}

/* Returns INFO of the node behind this door, or NULL. */
static redisReply *
ask_door_for_info(struct client *c, const struct door *door)
{
	redisReply *r;

	if (!client_connect(c, door, CLIENT_TRY_NS))
		return NULL;
	r = client_heard(c, link_ask(c->link, "INFO"));
	if (r != NULL && r->type == REDIS_REPLY_STRING)
		return r;
	freeReplyObject(r);
	return NULL;
}

uint64_t
client_choose_copy(struct client *c)
{
	uint64_t most_entries = 0, chosen_id = 0;
	size_t chosen_door = 0;

	for (size_t i = 0; i < c->doors_cnt; i++) {
		redisReply *r = ask_door_for_info(c, &c->doors[i]);
		uint64_t entries;
		char name[24];

		if (r == NULL)
			continue;
		entries = info_number(r->str, "entries");
		(void)info_field(r->str, "id", name, sizeof(name));
		if (entries > most_entries &&
		    cluster_parse_id(name, &chosen_id) == 0) {
			most_entries = entries;
			chosen_door = i;
		}
		freeReplyObject(r);
	}
	client_drop(c);
	if (chosen_id == 0)
		return 0;
	c->doors[0] = c->doors[chosen_door];
	c->doors_cnt = 1;
	c->next_door = 0;
	c->id = chosen_id;
	c->consistency = "stale";
	return chosen_id;
}

/* stream_failover: follow revisions or records from node to node, within one cluster. */

#include <err.h>
#include <string.h>

#include "inside.h"
#include "retry.h"
#include "cmd/raftctl/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define BLOCK_NS	INT64_C(3000000000)	/* until a node is given up */

/*
 * A cluster that was made again, for example to load a backup, counts by itself:
 * our numbers mean something else there, or nothing yet.  Its nodes are new, and so
 * is the connection.
 */
bool
client_same_cluster(struct client *c)
{
	char name[sizeof(c->followed)];
	bool same = true;
	redisReply *r;

	if (!c->fresh)
		return true;
	r = client_heard(c, link_ask(c->link, "INFO"));
	if (r != NULL && r->type == REDIS_REPLY_STRING) {
		c->fresh = false;
		(void)info_field(r->str, "cluster", name, sizeof(name));
		same = name[0] == '\0' || c->followed[0] == '\0' ||
		    strcmp(name, c->followed) == 0;
		(void)strlcpy(c->followed, name, sizeof(c->followed));
	}
	freeReplyObject(r);
	if (!same)
		c->leader_next = 0;
	return same;
}

redisReply *
client_stream(struct client *c, const struct words *w)
{
	bool was_served = c->link != NULL;
	struct retry retry;
	struct mono tell;
	redisReply *r;

	client_learn(c, BLOCK_NS);
	retry = retry_begin(c, c->wait_ns);
	tell = retry.tell;
	retry.tell = MONO_NEVER;
	for (;;) {
		bool maybe = false;

		r = client_try(c, w, MONO_NEVER, BLOCK_NS, &maybe);
		if (r != NULL && !client_same_cluster(c)) {
			freeReplyObject(r);
			return NULL;
		}
		if (r != NULL && r->type == REDIS_REPLY_ARRAY && r->elements > 1)
			c->leaderless = 0;	/* a busy stream has no time for a look */
		if (r != NULL && !c->fresh && !reply_is(r, "BUSY"))
			return r;
		if (r != NULL)
			retry_reject(&retry, r);
		/* Noticing that our node has lost power must not use up -W. */
		if (was_served)
			retry.deadline = mono_after(c->wait_ns);
		was_served = false;
		/* One silent node is no news. */
		if (c->doors_tried >= c->doors_cnt && mono_passed(tell)) {
			retry.tell = tell;
			tell = MONO_NEVER;
		}
		if (!retry_pause(&retry))
			errx(EX_UNAVAILABLE, "%s", client_reason(c));
	}
}

/* The number that comes next, as the leader says; 0: it does not say it. */
static int64_t
next_number(struct client *c, const char *command)
{
	redisReply *r = c->link == NULL ? NULL :
	    client_heard(c, link_ask(c->link, command));
	int64_t next = 0;

	if (r != NULL && r->type == REDIS_REPLY_INTEGER)
		next = r->integer + 1;
	else if (r != NULL && r->type == REDIS_REPLY_ARRAY && r->elements == 2)
		next = r->element[1]->integer;
	freeReplyObject(r);
	return next;
}

void
client_stream_idle(struct client *c, const char *command, int64_t from)
{
	redisReply *r = c->link == NULL ? NULL :
	    client_heard(c, link_ask(c->link, "INFO"));
	int64_t next = 0;

	if (r != NULL && from >= c->leader_next &&
	    (r->type != REDIS_REPLY_STRING ||
	    strstr(r->str, "\nleader:n") != NULL))
		next = next_number(c, command);
	if (next != 0) {
		c->leaderless = 0;
		c->leader_next = next;
	} else {
		client_rotate(c);
		if (++c->leaderless == c->doors_cnt && !c->quiet)
			warnx("no node has a leader and all data; waiting for "
			    "one");
	}
	freeReplyObject(r);
}

static int64_t
read_number(struct client *c, const char *command, size_t element)
{
	struct words w = { 0 };
	redisReply *r;
	int64_t v;

	words_add(&w, command);
	r = client_read(c, &w);
	if (r->type != REDIS_REPLY_INTEGER)
		reply_expect(r, REDIS_REPLY_ARRAY, element + 1);
	v = r->type == REDIS_REPLY_INTEGER ? r->integer :
	    r->element[element]->integer;
	freeReplyObject(r);
	return v;
}

/* If no file here names the cluster that the number belongs to, the node must. */
int64_t
client_number(struct client *c, const char *command, size_t element)
{
	struct mono deadline = mono_after(c->wait_ns);

	for (;;) {
		int64_t v = read_number(c, command, element);

		if (c->followed[0] != '\0')
			return v;
		(void)client_same_cluster(c);
		if (!c->fresh)
			return v;
		if (mono_passed(deadline))
			errx(EX_UNAVAILABLE, "%s did not say which cluster it "
			    "belongs to", c->at);
		client_rotate(c);
		ctl_nap();
	}
}

/*
 * follow_election: see follow_election.h.
 *
 * A node answers HOLDERWAIT from its own copy, which may be old.  So that
 * answer only ends the wait, and a linearizable HOLDER says what is printed.
 * The same read shows, once a second, that the node still reaches a majority.
 */

#include "follow_election.h"

#include <err.h>
#include <poll.h>

#include "cmd/raftctl/base/output.h"
#include "lib/base/num.h"

#define BLOCK_MS	"1000"
#define POLL_MS		200
#define UPGRADE_NS	(10 * NUM_NS_PER_S)	/* it may be upgraded by then */

struct observation {
	struct client *client;
	const struct options *opt;
	const char *name;
	int64_t token;		/* of the lock's holder; 0: it has none */
	int64_t printed;	/* the last line's token; 0: empty; -1: none */
	struct mono poll_until;	/* the node does not know HOLDERWAIT */
	struct mono next_poll;
};

/* Takes the answer to HOLDER.  A lock without a value has elected nobody. */
static void
print_if_changed(struct observation *o, redisReply *holder)
{
	struct buf line = { 0 };
	int64_t elected = 0;

	o->token = 0;
	if (reply_some(holder, REDIS_REPLY_ARRAY, 6)) {
		o->token = holder->element[2]->integer;
		ctl_column(o->opt, &line, holder->element[3], true);
	}
	if (line.len > 0)
		elected = o->token;
	if (elected != o->printed)
		ctl_record(o->opt, &line);
	o->printed = elected;
	ctl_flush_stream();
	buf_release(&line);
	freeReplyObject(holder);
}

static void
pause_until_next_poll(struct observation *o)
{
	(void)poll(NULL, 0, mono_left_ms(o->next_poll));
	o->next_poll = mono_after(POLL_MS * NUM_NS_PER_MS);
}

/* Ask any node.  In a cluster that was created again, tokens are other ones. */
static redisReply *
ask_any_cluster(struct observation *o, const struct words *w)
{
	redisReply *r;

	while ((r = client_stream(o->client, w)) == NULL)
		if (o->printed != 0)
			o->printed = -1;
	return r;
}

/* Returns true if the node has reported another holder. */
static bool
await_change(struct observation *o)
{
	struct words w = { 0 };
	bool changed = false;
	char token[24];
	redisReply *r;

	words_add(&w, "HOLDERWAIT");
	words_add(&w, o->name);
	words_add_int(&w, token, sizeof(token), o->token);
	words_add(&w, BLOCK_MS);
	r = ask_any_cluster(o, &w);
	if (reply_is(r, "ERR unknown command")) {
		o->poll_until = mono_after(UPGRADE_NS);
	} else {
		reply_expect(r, REDIS_REPLY_INTEGER, 0);
		changed = r->integer != o->token;
	}
	freeReplyObject(r);
	return changed;
}

/* As in watch, a lack of leaders is waited out as long as any node answers. */
static redisReply *
read_holder(struct observation *o, const struct words *w)
{
	struct mono tell = mono_after(CTL_SOON_NS);
	redisReply *r;

	while (reply_is(r = ask_any_cluster(o, w), "CLUSTERDOWN")) {
		if (!o->opt->quiet && mono_passed(tell)) {
			warnx("%s: %s; the last line may be out of date",
			    o->name, r->str);
			tell = MONO_NEVER;
		}
		freeReplyObject(r);
		client_rotate(o->client);
		ctl_flush_stream();
		pause_until_next_poll(o);
	}
	return r;
}

void
observe_election(struct client *c, const struct options *opt, const char *name)
{
	struct observation o = { .client = c, .opt = opt, .name = name,
	    .printed = -1 };
	struct words holder = { 0 };

	words_add(&holder, "HOLDER");
	words_add(&holder, name);
	client_set_linear(c);		/* a former holder would be printed */
	print_if_changed(&o, client_read(c, &holder));
	for (;;) {
		int64_t before = o.token;
		bool woken = false;

		if (mono_passed(o.poll_until))
			woken = await_change(&o);
		else
			pause_until_next_poll(&o);
		print_if_changed(&o, read_holder(&o, &holder));
		/* A node that lags behind would end each wait at once. */
		if (woken && o.token == before)
			pause_until_next_poll(&o);
	}
}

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
print_if_changed(struct observation *election, redisReply *holder)
{
	struct buf line = { 0 };
	int64_t elected = 0;

	election->token = 0;
	if (reply_expect_or_nil(holder, REDIS_REPLY_ARRAY, 6)) {
		election->token = holder->element[2]->integer;
		ctl_add_column(election->opt, &line, holder->element[3], true);
	}
	if (line.len > 0)
		elected = election->token;
	if (elected != election->printed)
		ctl_print_record(election->opt, &line);
	election->printed = elected;
	ctl_flush_and_check_reader();
	buf_release(&line);
	freeReplyObject(holder);
}

static void
pause_until_next_poll(struct observation *election)
{
	(void)poll(NULL, 0, mono_left_ms(election->next_poll));
	election->next_poll = mono_after(POLL_MS * NUM_NS_PER_MS);
}

/* Ask any node.  In a cluster that was created again, tokens are other ones. */
static redisReply *
ask_any_cluster(struct observation *election, const struct arguments *request)
{
	redisReply *reply;

	while ((reply = client_read_stream(election->client, request)) == NULL)
		if (election->printed != 0)
			election->printed = -1;
	return reply;
}

/* Returns true if the node has reported another holder. */
static bool
await_change(struct observation *election)
{
	struct arguments request = { 0 };
	bool changed = false;
	char token[24];
	redisReply *reply;

	arguments_add(&request, "HOLDERWAIT");
	arguments_add(&request, election->name);
	arguments_add_int(&request, token, sizeof(token), election->token);
	arguments_add(&request, BLOCK_MS);
	reply = ask_any_cluster(election, &request);
	if (reply_is_error(reply, "ERR unknown command")) {
		election->poll_until = mono_after(UPGRADE_NS);
	} else {
		reply_expect(reply, REDIS_REPLY_INTEGER, 0);
		changed = reply->integer != election->token;
	}
	freeReplyObject(reply);
	return changed;
}

/* As in watch, a lack of leaders is waited out as long as any node answers. */
static redisReply *
read_holder(struct observation *election, const struct arguments *request)
{
	struct mono tell = mono_after(CTL_WARN_MARGIN_NS);
	redisReply *reply;

	while (reply_is_error(reply = ask_any_cluster(election, request),
	    "CLUSTERDOWN")) {
		if (!election->opt->quiet && mono_passed(tell)) {
			warnx("%s: %s; the last line may be out of date",
			    election->name, reply->str);
			tell = MONO_NEVER;
		}
		freeReplyObject(reply);
		client_switch_node(election->client);
		ctl_flush_and_check_reader();
		pause_until_next_poll(election);
	}
	return reply;
}

void
follow_election(struct client *client, const struct options *opt,
    const char *name)
{
	struct observation election =
	    { .client = client, .opt = opt, .name = name, .printed = -1 };
	struct arguments holder = { 0 };

	arguments_add(&holder, "HOLDER");
	arguments_add(&holder, name);
	client_set_linear(client);		/* a former holder would be printed */
	print_if_changed(&election, client_read(client, &holder));
	for (;;) {
		int64_t before = election.token;
		bool woken = false;

		if (mono_passed(election.poll_until))
			woken = await_change(&election);
		else
			pause_until_next_poll(&election);
		print_if_changed(&election, read_holder(&election, &holder));
		/* A node that lags behind would end each wait at once. */
		if (woken && election.token == before)
			pause_until_next_poll(&election);
	}
}

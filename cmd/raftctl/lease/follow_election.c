/*
 * follow_election: wait for each change of an election's winner, and print it.
 *
 * A node answers HOLDERWAIT from its own copy, which may be stale.  So that
 * answer only ends the wait, and a linearizable HOLDER decides what is printed.
 * The same read checks, once a second, that the node still reaches a majority.
 */

#include "follow_election.h"

#include <err.h>
#include <poll.h>

#include "cmd/raftctl/base/output.h"
#include "lib/base/num.h"

#define BLOCK_MS	"1000"
#define POLL_MS		200
/* A node without HOLDERWAIT may be upgraded, so try again after this time. */
#define UPGRADE_NS	(10 * NUM_NS_PER_S)

struct election {
	struct client *client;
	const struct options *opt;
	const char *name;
	int64_t token;		/* The holder's token, or 0 without a holder. */
	/*
	 * The token of the winner that was printed last.  It is 0 after an
	 * empty line, and -1 if a line must be printed next.
	 */
	int64_t printed_token;
	/* Poll until this time, because the node lacks HOLDERWAIT. */
	struct mono poll_until;
	struct mono next_poll;
};

/*
 * Print the winner if it has changed, and free the reply to HOLDER.  A plain
 * lock has no value, and counts as no winner.
 */
static void
print_winner_if_changed(struct election *election, redisReply *holder)
{
	struct buf line = { 0 };
	int64_t elected = 0;

	election->token = 0;
	if (reply_expect_or_nil(holder, REDIS_REPLY_ARRAY, HOLDER_FIELDS)) {
		election->token = holder->element[HOLDER_TOKEN]->integer;
		ctl_append_field(election->opt, &line,
		    holder->element[HOLDER_VALUE], true);
	}
	if (line.len > 0)
		elected = election->token;
	if (elected != election->printed_token)
		ctl_print_record(election->opt, &line);
	election->printed_token = elected;
	ctl_flush_or_die_if_no_reader();
	buf_release(&line);
	freeReplyObject(holder);
}

static void
pause_until_next_poll(struct election *election)
{
	(void)poll(NULL, 0, mono_left_ms(election->next_poll));
	election->next_poll = mono_after(POLL_MS * NUM_NS_PER_MS);
}

/*
 * Send a read, even if the cluster has been created again.  The new cluster's
 * tokens are unrelated to the old ones, so the winner is then printed again.
 */
static redisReply *
read_across_cluster_reset(struct election *election,
    const struct arguments *request)
{
	redisReply *reply;

	while ((reply = client_read_stream(election->client, request)) == NULL)
		if (election->printed_token != 0)
			election->printed_token = -1;
	return reply;
}

/* Returns true if the node has reported another holder. */
static bool
await_holder_change(struct election *election)
{
	struct arguments request = { 0 };
	bool changed = false;
	char token[24];
	redisReply *reply;

	arguments_add(&request, "HOLDERWAIT");
	arguments_add(&request, election->name);
	arguments_add_int(&request, token, sizeof(token), election->token);
	arguments_add(&request, BLOCK_MS);
	reply = read_across_cluster_reset(election, &request);
	if (reply_is_error(reply, "ERR unknown command")) {
		election->poll_until = mono_after(UPGRADE_NS);
	} else {
		reply_expect(reply, REDIS_REPLY_INTEGER, 0);
		changed = reply->integer != election->token;
	}
	freeReplyObject(reply);
	return changed;
}

/*
 * Read the holder.  Without a leader, keep trying as long as any node answers.
 */
static redisReply *
read_holder(struct election *election, const struct arguments *request)
{
	struct mono warn_at = mono_after(CTL_WARN_MARGIN_NS);
	redisReply *reply;

	while (reply_is_error(
	    reply = read_across_cluster_reset(election, request),
	    "CLUSTERDOWN")) {
		if (!election->opt->quiet && mono_passed(warn_at)) {
			warnx("%s: %s; the last line may be out of date",
			    election->name, reply->str);
			warn_at = MONO_NEVER;
		}
		freeReplyObject(reply);
		client_switch_node(election->client);
		ctl_flush_or_die_if_no_reader();
		pause_until_next_poll(election);
	}
	return reply;
}

void
follow_election(struct client *client, const struct options *opt,
    const char *name)
{
	struct election election =
	    { .client = client, .opt = opt, .name = name, .printed_token = -1 };
	struct arguments holder = { 0 };

	arguments_add(&holder, "HOLDER");
	arguments_add(&holder, name);
	/* A stale read could print a former holder. */
	client_use_linearizable_reads(client);
	print_winner_if_changed(&election, client_read(client, &holder));
	for (;;) {
		int64_t before = election.token;
		bool woken = false;

		if (mono_passed(election.poll_until))
			woken = await_holder_change(&election);
		else
			pause_until_next_poll(&election);
		print_winner_if_changed(&election,
		    read_holder(&election, &holder));
		/* A node that lags behind would end each wait at once. */
		if (woken && election.token == before)
			pause_until_next_poll(&election);
	}
}

/*
 * print_leader: print the leader that a majority confirms.
 *
 * A node's own opinion may be stale.  But a linear read is answered only after
 * a majority has confirmed the leader.  So an opinion counts if the same node
 * holds it, for the same term, before and after such a read.
 */

#include <err.h>
#include <stdio.h>
#include <string.h>

#include "verbs.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"

#define NAME_LEN	32
/*
 * Make at least this many tries, because one successful read can use up all of
 * -W.
 */
#define TRIES_MIN	3

struct opinion {
	size_t endpoint;	/* The node that was asked. */
	uint64_t term;
	char leader[NAME_LEN];	/* Empty if the node knows no leader. */
};

static struct opinion
ask_who_leads(struct client *client)
{
	struct arguments request = { 0 };
	struct opinion opinion = { 0 };
	redisReply *info;

	arguments_add(&request, "INFO");
	info = client_read(client, &request);
	reply_expect(info, REDIS_REPLY_STRING, 0);
	opinion.endpoint = client_get_endpoint_index(client);
	opinion.term = info_get_number(info->str, "term");
	(void)info_get_field(info->str, "leader", opinion.leader, NAME_LEN);
	freeReplyObject(info);
	return opinion;
}

static bool
is_same_leader_report(const struct opinion *before, const struct opinion *after)
{
	return before->endpoint == after->endpoint &&
	    before->term == after->term &&
	    strcmp(before->leader, after->leader) == 0;
}

int
ctl_print_leader(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	struct mono deadline = mono_after(opt->wait_ns);
	struct opinion before, after;

	ctl_require_operand_count(argc, argv, 0, 0);
	client_use_linearizable_reads(client);
	after = ask_who_leads(client);
	for (int tries = 0; tries < TRIES_MIN || !mono_passed(deadline);
	    tries++) {
		before = after;
		(void)client_query_integer(client, "REVISION", 0);
		after = ask_who_leads(client);
		if (after.leader[0] != '\0' &&
		    is_same_leader_report(&before, &after)) {
			puts(after.leader);
			ctl_flush_stdout();
			return EX_OK;
		}
	}
	errx(EX_UNAVAILABLE, "the leader keeps changing; see raftctl status");
}

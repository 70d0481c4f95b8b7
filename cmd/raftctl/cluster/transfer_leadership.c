/*
 * transfer_leadership: hand leadership to another node, and see that it has
 * moved.
 */

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "verbs.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define QUERY_TIMEOUT_NS		(NUM_NS_PER_S / 2)

/* A deposed leader may still claim to lead, but it cannot serve this read. */
static bool
can_read_linearizably(struct client *client, struct mono deadline)
{
	struct arguments request = { 0 };
	bool may_have_arrived = false, served;
	redisReply *reply;

	if (mono_left_ns(deadline) < QUERY_TIMEOUT_NS)
		deadline = mono_after(QUERY_TIMEOUT_NS);
	arguments_add(&request, "REVISION");
	reply = client_try_request(client, &request, deadline, CLIENT_TRY_NS,
	    &may_have_arrived);
	served = reply != NULL && reply->type == REDIS_REPLY_INTEGER;
	freeReplyObject(reply);
	return served;
}

/* The result of the last search for the leader, kept for error messages. */
struct search {
	bool has_answer;	/* Some node has answered. */
	/* The leader that the node named, or 0. */
	uint64_t leader_id;
	bool is_leader_silent;
	uint64_t term;		/* The leader's term, or 0 if it is unknown. */
};

/*
 * Return the id of the serving leader, or 0.  known_term is the term of a
 * leader that was confirmed earlier, or 0.  A leader with a higher term is
 * accepted without a confirming read, which on slow links takes longer than the
 * election.
 */
static uint64_t
find_leader(struct client *client, struct search *search, uint64_t known_term,
    struct mono deadline)
{
	struct arguments request = { 0 };
	bool may_have_arrived = false, leads;
	const char *why;
	char buffer[32];
	redisReply *reply;
	uint64_t id = 0;
	size_t endpoint;

	arguments_add(&request, "INFO");
	reply = client_try_request(client, &request,
	    mono_after(QUERY_TIMEOUT_NS), QUERY_TIMEOUT_NS, &may_have_arrived);
	if (reply != NULL && reply->type == REDIS_REPLY_STRING) {
		*search = (struct search){ .has_answer = true };
		if (cluster_parse_id(info_get_field(reply->str, "leader",
		    buffer, sizeof(buffer)), &id) == -1)
			id = 0;
	}
	/* If this node knows no leader, another one may. */
	if (reply != NULL && id == 0)
		client_switch_node(client);
	freeReplyObject(reply);
	if (id == 0)
		return 0;
	reply = client_query_node(client, id, QUERY_TIMEOUT_NS, "INFO", &why);
	endpoint = client_get_endpoint_index(client);
	*search = (struct search){ .has_answer = true, .leader_id = id,
	    .is_leader_silent = reply == NULL };
	leads = reply == NULL && (why == node_too_old || why == node_unasked);
	if (reply != NULL && reply->type == REDIS_REPLY_STRING) {
		leads = info_field_equals(reply->str, "role", "leader") &&
		    info_field_equals(reply->str, "serving", "1");
		search->term = info_get_number(reply->str, "term");
	}
	if (leads && known_term != 0 && search->term != 0)
		leads = search->term > known_term;
	else if (leads)
		leads = can_read_linearizably(client, deadline);
	search->is_leader_silent = search->is_leader_silent && !leads;
	freeReplyObject(reply);
	/* Another node may be able to reach the leader. */
	if (!leads && client_get_endpoint_index(client) == endpoint)
		client_switch_node(client);
	return leads ? id : 0;
}

/* Explain why the transfer has failed.  why is NULL if no leader was found. */
static _Noreturn void
exit_not_transferred(const struct client *client, const struct options *opt,
    const struct search *search, const char *why)
{
	int status = client_is_partly_done(client) ? EX_UNKNOWN :
	    EX_UNAVAILABLE;

	if (search->is_leader_silent)
		errx(status, "n%" PRIu64 " is said to be the leader, "
		    "but cannot be reached%s", search->leader_id,
		    opt->id != 0 ? "; try without -i" : "");
	if (why == NULL && search->leader_id != 0)
		errx(status, "n%" PRIu64 " is said to be the leader, but did "
		    "not serve a read in time (see -W)", search->leader_id);
	if (!search->has_answer)
		errx(status, "%s", client_describe_failure(client));
	errx(status, "%s", why == NULL ? "there is no leader" : why);
}

/*
 * Send the request only once, because a repeat could move the leadership again.
 * Return true if the caller should now wait for the new leader, and false if it
 * should look for the leader and try again.
 */
static bool
request_transfer(struct client *client, uint64_t target_id,
    struct mono deadline)
{
	struct arguments request = { 0 };
	bool may_have_arrived = false, is_accepted, has_timed_out;
	char buffer[24];
	redisReply *reply;

	arguments_add(&request, "MEMBER");
	arguments_add(&request, "TRANSFER");
	if (target_id != 0)
		arguments_add_int(&request, buffer, sizeof(buffer),
		    (int64_t)target_id);
	reply = client_try_request(client, &request, deadline,
	    mono_left_ns(deadline), &may_have_arrived);
	if (reply == NULL)
		return may_have_arrived;
	/*
	 * The leader's time limit has passed, but the election may still
	 * succeed.
	 */
	has_timed_out = reply->type == REDIS_REPLY_ERROR &&
	    strstr(reply->str, "in time") != NULL;
	client_set_partly_done(client,
	    client_is_partly_done(client) || has_timed_out);
	is_accepted = !reply_is_error(reply, "CLUSTERDOWN") &&
	    !reply_is_error(reply, "BUSY") && !has_timed_out;
	/*
	 * The leader's error does not distinguish a non-member from a silent
	 * node.
	 */
	if (!client_is_partly_done(client) && target_id != 0 &&
	    reply_is_error(reply, "ERR"))
		member_exit_if_unknown(client, target_id);
	if (is_accepted && !client_is_partly_done(client) &&
	    !reply_is_error(reply, "UNKNOWN"))
		reply_exit_on_error(reply);
	if (!is_accepted)
		client_switch_node(client);
	freeReplyObject(reply);
	return is_accepted;
}

int
ctl_transfer(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	int64_t wait_ns = opt->wait_ns > 0 ? opt->wait_ns : CLIENT_TRY_NS;
	struct mono deadline = mono_after(wait_ns);
	uint64_t first_leader = 0, old_leader, new_leader, term, target_id = 0;
	struct search search = { 0 };

	ctl_require_operand_count(argc, argv, 0, 1);
	if (argc == 1 && cluster_parse_id(argv[0], &target_id) == -1)
		errx(EX_USAGE, "%s: not a node name, such as n2", argv[0]);
	/* A stale read would not prove that there is a leader. */
	client_use_linearizable_reads(client);
	do {
		while ((old_leader = find_leader(client, &search, 0,
		    deadline)) == 0 && !mono_passed(deadline))
			ctl_sleep_briefly();
		if (first_leader == 0)
			first_leader = old_leader;
		if (old_leader != 0 && (old_leader == target_id ||
		    (target_id == 0 && old_leader != first_leader)))
			return EX_OK;
		if (old_leader != 0 &&
		    request_transfer(client, target_id, deadline))
			break;
		if (mono_passed(deadline))
			exit_not_transferred(client, opt, &search,
			    old_leader == 0 ? NULL :
			    "no other node took over in time");
		ctl_sleep_briefly();
	} while (true);
	client_set_partly_done(client, true);
	term = search.term;
	/* Start the time again, since slow links may have used it up. */
	deadline = mono_after(wait_ns);
	do {
		new_leader = find_leader(client, &search, term, deadline);
		if (new_leader != 0 && new_leader != old_leader &&
		    (target_id == 0 || new_leader == target_id))
			return EX_OK;
		ctl_sleep_briefly();
	} while (!mono_passed(deadline));
	exit_not_transferred(client, opt, &search,
	    "leadership was not handed over in time");
}

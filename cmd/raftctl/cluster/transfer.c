/* transfer: hand leadership to another node, and see that it has moved. */

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "verbs.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define LOOK_NS		(NUM_NS_PER_S / 2)

/* A leader may not know that it has been replaced, but then linear reads fail. */
static bool
is_served(struct client *client, struct mono deadline)
{
	struct arguments request = { 0 };
	bool may_have_arrived = false, served;
	redisReply *reply;

	if (mono_left_ns(deadline) < LOOK_NS)
		deadline = mono_after(LOOK_NS);
	arguments_add(&request, "REVISION");
	reply = client_try_request(client, &request, deadline, CLIENT_TRY_NS,
	    &may_have_arrived);
	served = reply != NULL && reply->type == REDIS_REPLY_INTEGER;
	freeReplyObject(reply);
	return served;
}

struct search {
	bool heard;		/* some node has answered */
	uint64_t named;		/* the leader that it named, or 0 */
	bool silent;		/* and that one did not answer */
	uint64_t term;		/* of that leader; 0: not known */
};

/*
 * The node that leads and serves, or 0.  since: the term of a leader that was
 * confirmed, or 0.  Whoever has a higher one was elected later and needs no read,
 * which on slow links takes longer than the election.
 */
static uint64_t
find_leader(struct client *client, struct search *search, uint64_t since,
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
	reply = client_try_request(client, &request, mono_after(LOOK_NS),
	    LOOK_NS, &may_have_arrived);
	if (reply != NULL && reply->type == REDIS_REPLY_STRING) {
		*search = (struct search){ .heard = true };
		if (cluster_parse_id(info_get_field(reply->str, "leader",
		    buffer, sizeof(buffer)), &id) == -1)
			id = 0;
	}
	if (reply != NULL && id == 0)
		client_switch_node(client);		/* another node may know */
	freeReplyObject(reply);
	if (id == 0)
		return 0;
	reply = client_query_node(client, id, LOOK_NS, "INFO", &why);
	endpoint = client_get_endpoint(client);
	*search = (struct search){ .heard = true, .named = id,
	    .silent = reply == NULL };
	leads = reply == NULL && (why == node_too_old || why == node_unasked);
	if (reply != NULL && reply->type == REDIS_REPLY_STRING) {
		leads = info_field_equals(reply->str, "role", "leader") &&
		    info_field_equals(reply->str, "serving", "1");
		search->term = info_get_number(reply->str, "term");
	}
	leads = leads && (since != 0 && search->term != 0 ?
	    search->term > since : is_served(client, deadline));
	search->silent = search->silent && !leads;
	freeReplyObject(reply);
	if (!leads && client_get_endpoint(client) == endpoint)
		client_switch_node(client);		/* another node may reach it */
	return leads ? id : 0;
}

/* why: NULL if no leader was found. */
static _Noreturn void
not_transferred(const struct client *client, const struct options *opt,
    const struct search *search, const char *why)
{
	int status = client_is_partly_done(client) ? EX_UNKNOWN :
	    EX_UNAVAILABLE;

	if (search->silent)
		errx(status, "n%" PRIu64 " is said to be the leader, "
		    "but cannot be reached%s", search->named,
		    opt->id != 0 ? "; try without -i" : "");
	if (why == NULL && search->named != 0)
		errx(status, "n%" PRIu64 " is said to be the leader, but did "
		    "not serve a read in time (see -W)", search->named);
	errx(status, "%s", !search->heard ? client_describe_failure(client) :
	    why == NULL ? "there is no leader" : why);
}

/* Asked once: a second time, it would move on.  False: surely not done. */
static bool
ask_transfer(struct client *client, uint64_t to, struct mono deadline)
{
	struct arguments request = { 0 };
	bool may_have_arrived = false, asked, late;
	char buffer[24];
	redisReply *reply;

	arguments_add(&request, "MEMBER");
	arguments_add(&request, "TRANSFER");
	if (to != 0)
		arguments_add_int(&request, buffer, sizeof(buffer),
		    (int64_t)to);
	reply = client_try_request(client, &request, deadline,
	    mono_left_ns(deadline), &may_have_arrived);
	if (reply == NULL)
		return may_have_arrived;
	/* On a busy machine an election may take longer than it is given. */
	late = reply->type == REDIS_REPLY_ERROR &&
	    strstr(reply->str, "in time") != NULL;
	client_set_partly_done(client, client_is_partly_done(client) || late);
	asked = !reply_is_error(reply, "CLUSTERDOWN") &&
	    !reply_is_error(reply, "BUSY") && !late;
	/* To the leader, a node that is no member is one that does not answer. */
	if (!client_is_partly_done(client) && to != 0 &&
	    reply_is_error(reply, "ERR"))
		member_exit_if_unknown(client, to);
	if (asked && !client_is_partly_done(client) &&
	    !reply_is_error(reply, "UNKNOWN"))
		reply_exit_on_error(reply);
	if (!asked)
		client_switch_node(client);
	freeReplyObject(reply);
	return asked;
}

int
ctl_transfer(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	int64_t wait_ns = opt->wait_ns > 0 ? opt->wait_ns : CLIENT_TRY_NS;
	struct mono deadline = mono_after(wait_ns);
	uint64_t first = 0, before, now, term, to = 0;
	struct search search = { 0 };

	ctl_check_operands(argc, argv, 0, 1);
	if (argc == 1 && cluster_parse_id(argv[0], &to) == -1)
		errx(EX_USAGE, "%s: not a node name, such as n2", argv[0]);
	client_set_linear(client);		/* a stale read shows no leader */
	do {
		while ((before = find_leader(client, &search, 0,
		    deadline)) == 0 && !mono_passed(deadline))
			ctl_sleep_briefly();
		first = first == 0 ? before : first;
		if (before != 0 && (before == to ||
		    (to == 0 && before != first)))
			return EX_OK;
		if (before != 0 && ask_transfer(client, to, deadline))
			break;
		if (mono_passed(deadline))
			not_transferred(client, opt, &search, before == 0 ?
			    NULL : "no other node took over in time");
		ctl_sleep_briefly();
	} while (true);
	client_set_partly_done(client, true);
	term = search.term;
	deadline = mono_after(wait_ns);	/* slow links may have used up the first */
	do {
		now = find_leader(client, &search, term, deadline);
		if (now != 0 && now != before && (to == 0 || now == to))
			return EX_OK;
		ctl_sleep_briefly();
	} while (!mono_passed(deadline));
	not_transferred(client, opt, &search,
	    "leadership was not handed over in time");
}

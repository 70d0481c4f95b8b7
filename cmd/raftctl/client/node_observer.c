/*
 * node_observer: poll one node with INFO, and turn each reply into a sample.  A
 * remote node that we cannot reach directly is queried through another node.
 */

#include "node_observer.h"

#include <sys/prctl.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "retry.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define ANSWER_NS		NUM_NS_PER_S
#define PAUSE_MS		25
#define RECONNECT_PAUSE_MS	250
#define ASSUMED_ELECTION_MS	2000
#define HEARD_FIELD		"heard_ms="
#define DIRECT_RETRY_NS		(30 * NUM_NS_PER_S)

_Static_assert(sizeof(struct sample) <= PIPE_BUF, "samples must not mix");

struct observer {
	struct client *cluster;
	/* A copy of the client that connects only to the observed node. */
	struct client direct;
	bool is_local;		/* The node has a socket on this machine. */
	/* Nothing listens on the node's local socket. */
	bool is_down;
	struct mono next_direct_try;
};

static enum node_role
parse_role(const char *info)
{
	if (info_field_equals(info, "role", "leader"))
		return ROLE_LEADER;
	if (info_field_equals(info, "role", "learner"))
		return ROLE_LEARNER;
	if (!info_field_equals(info, "role", "candidate"))
		return ROLE_FOLLOWER;
	if (info_field_equals(info, "pre_vote", "1"))
		return ROLE_PRE_CANDIDATE;
	return ROLE_CANDIDATE;
}

static void
parse_last_terms_and_drops(const char *info, struct sample *sample)
{
	char text[LOG_TERMS_MAX * 24], *rest = text;

	(void)info_get_field(info, "last_terms", text, sizeof(text));
	while (rest != NULL && sample->terms_cnt < LOG_TERMS_MAX) {
		if (num_u64(strsep(&rest, ","), 1, UINT64_MAX,
		    &sample->terms[sample->terms_cnt]) == -1)
			break;
		sample->terms_cnt++;
	}
	sample->dropped = (struct drop){
		.first = info_get_number(info, "dropped_first"),
		.last = info_get_number(info, "dropped_last"),
		.first_term = info_get_number(info, "dropped_first_term"),
		.last_term = info_get_number(info, "dropped_last_term"),
	};
}

/* Has this leader not heard from the member for a whole election timeout? */
static bool
has_leader_lost_contact(const char *info, uint64_t id)
{
	uint64_t limit_ms = info_get_number(info, "election_ms");
	char name[32], text[128];
	const char *heard;

	(void)snprintf(name, sizeof(name), "peer_n%" PRIu64, id);
	heard =
	    strstr(info_get_field(info, name, text, sizeof(text)), HEARD_FIELD);
	if (heard == NULL)
		return false;
	heard += strlen(HEARD_FIELD);
	/* Older releases do not report their election timeout. */
	if (limit_ms == 0)
		limit_ms = ASSUMED_ELECTION_MS;
	return *heard == '-' || strtoull(heard, NULL, 10) > limit_ms;
}

static void
parse_info_into_sample(const char *info, struct sample *sample)
{
	char text[1024], voter[32];

	sample->role = parse_role(info);
	sample->term = info_get_number(info, "term");
	sample->vote = info_get_number(info, "voted_for");
	sample->commit = info_get_number(info, "commit");
	sample->last = info_get_number(info, "last");
	parse_last_terms_and_drops(info, sample);
	(void)info_get_field(info, "leader", text, sizeof(text));
	/*
	 * After voting, a node names its old leader until it hears from the new
	 * one.
	 */
	if (cluster_parse_id(text, &sample->leader) == -1 ||
	    info_field_equals(info, "term_is_led", "0"))
		sample->leader = 0;
	sample->members_cnt = info_collect_member_ids(info, sample->members, 0,
	    CLUSTER_NODES_MAX);
	(void)info_get_field(info, "members", text, sizeof(text));
	for (size_t i = 0; i < sample->members_cnt; i++) {
		(void)snprintf(voter, sizeof(voter), "n%" PRIu64 "=voter",
		    sample->members[i]);
		sample->is_voter[i] = strstr(text, voter) != NULL;
		sample->is_unheard[i] =
		    has_leader_lost_contact(info, sample->members[i]);
	}
}

/* Try each endpoint that may lead to the node, beginning with the last used. */
static void
connect_to_node(struct observer *observer)
{
	struct client *client = observer->cluster, *direct = &observer->direct;

	endpoint_rescan(client);
	direct->endpoints = client->endpoints;
	direct->refusal_status = 0;
	for (size_t i = 0; i < client->endpoints_cnt; i++) {
		size_t index = (direct->current + i) % client->endpoints_cnt;
		const struct endpoint *endpoint = &client->endpoints[index];

		if (endpoint->id != 0 && endpoint->id != direct->id)
			continue;
		observer->is_local = endpoint->address[0] == '\0';
		if (client_connect(direct, endpoint, ANSWER_NS)) {
			direct->current = index;
			return;
		}
		observer->is_down = observer->is_local &&
		    (errno == ECONNREFUSED || errno == ENOENT);
	}
}

/*
 * Send INFO on the direct connection, and store the reply or NULL.  Return
 * false if there is no connection, or the node has closed it.  Disconnect
 * unless the reply is valid.
 */
static bool
query_directly(struct client *direct, redisReply **reply)
{
	bool closed;

	if (direct->link == NULL)
		return false;
	*reply = client_record_refusal(direct,
	    link_run_command(direct->link, "INFO"));
	closed = *reply == NULL && direct->link->state == LINK_CLOSED;
	if (*reply == NULL || (*reply)->type != REDIS_REPLY_STRING)
		client_disconnect(direct);
	return !closed;
}

static redisReply *
fetch_node_info(struct observer *observer)
{
	struct client *client = observer->cluster, *direct = &observer->direct;
	bool may_connect = client->id == 0 || client->id == direct->id;
	const char *why;
	redisReply *reply;

	observer->is_down = false;
	if (query_directly(direct, &reply))
		return reply;
	if (may_connect && mono_passed(observer->next_direct_try))
		connect_to_node(observer);
	if (query_directly(direct, &reply))
		return reply;
	if (observer->is_local)
		return NULL;
	reply = client_query_node(client, direct->id, ANSWER_NS, "INFO", &why);
	if (reply == NULL)
		observer->next_direct_try = mono_now();
	else if (mono_passed(observer->next_direct_try))
		observer->next_direct_try = mono_after(DIRECT_RETRY_NS);
	return reply;
}

static void
take_sample(struct observer *observer, struct sample *sample)
{
	const struct client *direct = &observer->direct;
	redisReply *reply = fetch_node_info(observer);

	memset(sample, 0, sizeof(*sample));
	sample->id = direct->id;
	sample->wall_ns = wall_now_ns();
	if (reply != NULL && reply->type == REDIS_REPLY_STRING) {
		parse_info_into_sample(reply->str, sample);
	} else {
		sample->role = observer->is_down ? ROLE_DOWN : ROLE_SILENT;
		sample->refusal_status = direct->refusal_status;
		(void)strlcpy(sample->refusal, direct->refusal,
		    sizeof(sample->refusal));
	}
	freeReplyObject(reply);
}

static _Noreturn void
run_observer(struct client *client, uint64_t id, int fd)
{
	struct observer observer = { .cluster = client };
	struct sample sample;

	client->consistency = NULL;
	/* With this flag set, refused access does not end the process. */
	client->is_partly_done = true;
	observer.direct = *client;
	observer.direct.id = id;
	for (;;) {
		take_sample(&observer, &sample);
		if (write(fd, &sample, sizeof(sample)) != sizeof(sample))
			_exit(EX_IOERR);
		if (observer.is_local || observer.direct.link != NULL)
			(void)poll(NULL, 0, PAUSE_MS);
		else
			(void)poll(NULL, 0, RECONNECT_PAUSE_MS);
	}
}

pid_t
observer_start(struct client *client, uint64_t id, int fd)
{
	pid_t parent = getpid(), pid;

	client_disconnect(client);
	if ((pid = fork()) == -1)
		err(EX_OSERR, "cannot start a process");
	if (pid != 0)
		return pid;
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) == -1 || getppid() != parent)
		_exit(EX_OSERR);
	run_observer(client, id, fd);
}

size_t
observer_find_nodes(struct client *client, uint64_t ids[], size_t max)
{
	struct retry retry = retry_begin(client, client->wait_ns);
	size_t cnt = 0;

	for (size_t i = 0; i < client->endpoints_cnt && cnt < max; i++)
		if (client->endpoints[i].id != 0)
			ids[cnt++] = client->endpoints[i].id;
	/* A list of addresses does not say which nodes are there. */
	while (cnt == 0) {
		cnt = client_find_members(client, ids, 0, max);
		if (cnt == 0 && !retry_pause(&retry))
			errx(EX_UNAVAILABLE, "%s",
			    client_describe_failure(client));
	}
	return cnt;
}

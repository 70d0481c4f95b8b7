/*
 * node_observer: it keeps a connection to its node.  If the node is on another
 * machine and cannot be called, some other node asks it for us.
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

#define ANSWER_NS	NUM_NS_PER_S
#define PAUSE_MS	25
#define CALL_PAUSE_MS	250		/* if each look needs a connection */
#define OLD_ELECTION_MS	2000		/* if the node does not say */
#define HEARD		"heard_ms="
#define RELAYED_NS	(30 * NUM_NS_PER_S)

_Static_assert(sizeof(struct sample) <= PIPE_BUF, "samples must not mix");

struct observer {
	struct client *cluster;
	struct client direct;	/* a copy that takes only this node */
	bool is_here;		/* the node has a socket on this machine */
	bool is_down;		/* and nobody listens there */
	struct mono relayed;	/* until then, no direct call is tried */
};

static enum node_role
read_role(const char *info)
{
	if (info_is(info, "role", "leader"))
		return ROLE_LEADER;
	if (info_is(info, "role", "learner"))
		return ROLE_LEARNER;
	if (!info_is(info, "role", "candidate"))
		return ROLE_FOLLOWER;
	if (info_is(info, "pre_vote", "1"))
		return ROLE_PRE_CANDIDATE;
	return ROLE_CANDIDATE;
}

static void
read_log_end(const char *info, struct sample *sample)
{
	char text[LOG_TERMS_MAX * 24], *rest = text;

	(void)info_field(info, "last_terms", text, sizeof(text));
	while (rest != NULL && sample->terms_cnt < LOG_TERMS_MAX) {
		if (num_u64(strsep(&rest, ","), 1, UINT64_MAX,
		    &sample->terms[sample->terms_cnt]) == -1)
			break;
		sample->terms_cnt++;
	}
	sample->dropped = (struct drop){
		.first = info_number(info, "dropped_first"),
		.last = info_number(info, "dropped_last"),
		.first_term = info_number(info, "dropped_first_term"),
		.last_term = info_number(info, "dropped_last_term"),
	};
}

/* Has this leader heard nothing of the member for an election timeout? */
static bool
is_unheard(const char *info, uint64_t id)
{
	uint64_t limit_ms = info_number(info, "election_ms");
	char name[32], text[128];
	const char *heard;

	(void)snprintf(name, sizeof(name), "peer_n%" PRIu64, id);
	heard = strstr(info_field(info, name, text, sizeof(text)), HEARD);
	if (heard == NULL)
		return false;
	heard += strlen(HEARD);
	if (limit_ms == 0)
		limit_ms = OLD_ELECTION_MS;
	return *heard == '-' || strtoull(heard, NULL, 10) > limit_ms;
}

static void
read_info(const char *info, struct sample *sample)
{
	char text[1024], voter[32];

	sample->role = read_role(info);
	sample->term = info_number(info, "term");
	sample->vote = info_number(info, "voted_for");
	sample->commit = info_number(info, "commit");
	sample->last = info_number(info, "last");
	read_log_end(info, sample);
	(void)info_field(info, "leader", text, sizeof(text));
	/* A voter names its old leader until it hears the new one. */
	if (cluster_parse_id(text, &sample->leader) == -1 ||
	    info_is(info, "term_is_led", "0"))
		sample->leader = 0;
	sample->members_cnt = info_members(info, sample->members, 0,
	    CLUSTER_NODES_MAX);
	(void)info_field(info, "members", text, sizeof(text));
	for (size_t i = 0; i < sample->members_cnt; i++) {
		(void)snprintf(voter, sizeof(voter), "n%" PRIu64 "=voter",
		    sample->members[i]);
		sample->is_voter[i] = strstr(text, voter) != NULL;
		sample->is_unheard[i] = is_unheard(info, sample->members[i]);
	}
}

/* The door that worked last is tried first. */
static void
call_node(struct observer *observer)
{
	struct client *c = observer->cluster, *direct = &observer->direct;

	door_rescan(c);
	direct->doors = c->doors;
	direct->refused = 0;
	for (size_t i = 0; i < c->doors_cnt; i++) {
		size_t number = (direct->next_door + i) % c->doors_cnt;
		const struct door *door = &c->doors[number];

		if (door->id != 0 && door->id != direct->id)
			continue;
		observer->is_here = door->address[0] == '\0';
		if (client_connect(direct, door, ANSWER_NS)) {
			direct->next_door = number;
			return;
		}
		observer->is_down = observer->is_here &&
		    (errno == ECONNREFUSED || errno == ENOENT);
	}
}

/*
 * False if there is no connection, or the node has closed it.  The connection
 * stays only if *reply is the text of INFO.
 */
static bool
ask_directly(struct client *direct, redisReply **reply)
{
	bool closed;

	if (direct->link == NULL)
		return false;
	*reply = client_heard(direct, link_ask(direct->link, "INFO"));
	closed = *reply == NULL && direct->link->state == LINK_CLOSED;
	if (*reply == NULL || (*reply)->type != REDIS_REPLY_STRING)
		client_drop(direct);
	return !closed;
}

static redisReply *
ask_node(struct observer *observer)
{
	struct client *c = observer->cluster, *direct = &observer->direct;
	bool may_call = c->id == 0 || c->id == direct->id;
	const char *why;
	redisReply *r;

	observer->is_down = false;
	if (ask_directly(direct, &r))
		return r;
	if (may_call && mono_passed(observer->relayed))
		call_node(observer);
	if (ask_directly(direct, &r))
		return r;
	if (observer->is_here)
		return NULL;
	r = client_node(c, direct->id, ANSWER_NS, "INFO", &why);
	if (r == NULL)
		observer->relayed = mono_now();
	else if (mono_passed(observer->relayed))
		observer->relayed = mono_after(RELAYED_NS);
	return r;
}

static void
take_sample(struct observer *observer, struct sample *sample)
{
	const struct client *direct = &observer->direct;
	redisReply *r = ask_node(observer);

	memset(sample, 0, sizeof(*sample));
	sample->id = direct->id;
	sample->wall_ns = wall_now_ns();
	if (r != NULL && r->type == REDIS_REPLY_STRING) {
		read_info(r->str, sample);
	} else {
		sample->role = observer->is_down ? ROLE_DOWN : ROLE_SILENT;
		sample->refused = direct->refused;
		(void)strlcpy(sample->refusal, direct->refusal,
		    sizeof(sample->refusal));
	}
	freeReplyObject(r);
}

static _Noreturn void
observe(struct client *c, uint64_t id, int fd)
{
	struct observer observer = { .cluster = c };
	struct sample sample;

	c->consistency = NULL;
	c->begun = true;	/* A refusal must not end this process. */
	observer.direct = *c;
	observer.direct.id = id;
	for (;;) {
		take_sample(&observer, &sample);
		if (write(fd, &sample, sizeof(sample)) != sizeof(sample))
			_exit(EX_IOERR);
		if (observer.is_here || observer.direct.link != NULL)
			(void)poll(NULL, 0, PAUSE_MS);
		else
			(void)poll(NULL, 0, CALL_PAUSE_MS);
	}
}

pid_t
observer_start(struct client *c, uint64_t id, int fd)
{
	pid_t parent = getpid(), pid;

	client_drop(c);
	if ((pid = fork()) == -1)
		err(EX_OSERR, "cannot start a process");
	if (pid != 0)
		return pid;
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) == -1 || getppid() != parent)
		_exit(EX_OSERR);
	observe(c, id, fd);
}

size_t
observer_find_nodes(struct client *c, uint64_t ids[], size_t max)
{
	struct retry retry = retry_begin(c, c->wait_ns);
	size_t cnt = 0;

	for (size_t i = 0; i < c->doors_cnt && cnt < max; i++)
		if (c->doors[i].id != 0)
			ids[cnt++] = c->doors[i].id;
	/* A list of addresses does not say which nodes are there. */
	while (cnt == 0) {
		cnt = client_members(c, ids, 0, max);
		if (cnt == 0 && !retry_pause(&retry))
			errx(EX_UNAVAILABLE, "%s", client_reason(c));
	}
	return cnt;
}

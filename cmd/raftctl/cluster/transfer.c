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
is_served(struct client *c, struct mono deadline)
{
	struct words w = { 0 };
	bool maybe = false, served;
	redisReply *r;

	if (mono_left_ns(deadline) < LOOK_NS)
		deadline = mono_after(LOOK_NS);
	words_add(&w, "REVISION");
	r = client_try(c, &w, deadline, CLIENT_TRY_NS, &maybe);
	served = r != NULL && r->type == REDIS_REPLY_INTEGER;
	freeReplyObject(r);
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
find_leader(struct client *c, struct search *s, uint64_t since,
    struct mono deadline)
{
	struct words w = { 0 };
	bool maybe = false, leads;
	const char *why;
	char room[32];
	redisReply *r;
	uint64_t id = 0;
	size_t door;

	words_add(&w, "INFO");
	r = client_try(c, &w, mono_after(LOOK_NS), LOOK_NS, &maybe);
	if (r != NULL && r->type == REDIS_REPLY_STRING) {
		*s = (struct search){ .heard = true };
		if (cluster_parse_id(info_field(r->str, "leader", room,
		    sizeof(room)), &id) == -1)
			id = 0;
	}
	if (r != NULL && id == 0)
		client_rotate(c);		/* another node may know */
	freeReplyObject(r);
	if (id == 0)
		return 0;
	r = client_node(c, id, LOOK_NS, "INFO", &why);
	door = client_door(c);
	*s = (struct search){ .heard = true, .named = id, .silent = r == NULL };
	leads = r == NULL && (why == node_older || why == node_unasked);
	if (r != NULL && r->type == REDIS_REPLY_STRING) {
		leads = info_is(r->str, "role", "leader") &&
		    info_is(r->str, "serving", "1");
		s->term = info_number(r->str, "term");
	}
	leads = leads && (since != 0 && s->term != 0 ? s->term > since :
	    is_served(c, deadline));
	s->silent = s->silent && !leads;
	freeReplyObject(r);
	if (!leads && client_door(c) == door)
		client_rotate(c);		/* another node may reach it */
	return leads ? id : 0;
}

/* why: NULL if no leader was found. */
static _Noreturn void
not_transferred(const struct client *c, const struct options *opt,
    const struct search *s, const char *why)
{
	int status = client_begun(c) ? EX_UNKNOWN : EX_UNAVAILABLE;

	if (s->silent)
		errx(status, "n%" PRIu64 " is said to be the leader, but cannot "
		    "be reached%s", s->named,
		    opt->id != 0 ? "; try without -i" : "");
	if (why == NULL && s->named != 0)
		errx(status, "n%" PRIu64 " is said to be the leader, but did "
		    "not serve a read in time (see -W)", s->named);
	errx(status, "%s", !s->heard ? client_reason(c) : why == NULL ?
	    "there is no leader" : why);
}

/* Asked once: a second time, it would move on.  False: surely not done. */
static bool
ask_transfer(struct client *c, uint64_t to, struct mono deadline)
{
	struct words w = { 0 };
	bool maybe = false, asked, late;
	char room[24];
	redisReply *r;

	words_add(&w, "MEMBER");
	words_add(&w, "TRANSFER");
	if (to != 0)
		words_add_int(&w, room, sizeof(room), (int64_t)to);
	r = client_try(c, &w, deadline, mono_left_ns(deadline), &maybe);
	if (r == NULL)
		return maybe;
	/* On a busy machine an election may take longer than it is given. */
	late = r->type == REDIS_REPLY_ERROR && strstr(r->str, "in time") != NULL;
	client_set_begun(c, client_begun(c) || late);
	asked = !reply_is(r, "CLUSTERDOWN") && !reply_is(r, "BUSY") &&
	    !late;
	/* To the leader, a node that is no member is one that does not answer. */
	if (!client_begun(c) && to != 0 && reply_is(r, "ERR"))
		member_check(c, to);
	if (asked && !client_begun(c) && !reply_is(r, "UNKNOWN"))
		reply_check(r);
	if (!asked)
		client_rotate(c);
	freeReplyObject(r);
	return asked;
}

int
ctl_transfer(struct client *c, const struct options *opt, int argc,
    char *argv[])
{
	int64_t wait_ns = opt->wait_ns > 0 ? opt->wait_ns : CLIENT_TRY_NS;
	struct mono deadline = mono_after(wait_ns);
	uint64_t first = 0, before, now, term, to = 0;
	struct search s = { 0 };

	ctl_check_operands(argc, argv, 0, 1);
	if (argc == 1 && cluster_parse_id(argv[0], &to) == -1)
		errx(EX_USAGE, "%s: not a node name, such as n2", argv[0]);
	client_set_linear(c);		/* a stale read shows no leader */
	do {
		while ((before = find_leader(c, &s, 0, deadline)) == 0 &&
		    !mono_passed(deadline))
			ctl_nap();
		first = first == 0 ? before : first;
		if (before != 0 && (before == to ||
		    (to == 0 && before != first)))
			return EX_OK;
		if (before != 0 && ask_transfer(c, to, deadline))
			break;
		if (mono_passed(deadline))
			not_transferred(c, opt, &s, before == 0 ? NULL :
			    "no other node took over in time");
		ctl_nap();
	} while (true);
	client_set_begun(c, true);
	term = s.term;
	deadline = mono_after(wait_ns);	/* slow links may have used up the first */
	do {
		now = find_leader(c, &s, term, deadline);
		if (now != 0 && now != before && (to == 0 || now == to))
			return EX_OK;
		ctl_nap();
	} while (!mono_passed(deadline));
	not_transferred(c, opt, &s, "leadership was not handed over in time");
}

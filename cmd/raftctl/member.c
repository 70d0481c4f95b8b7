/*
 * member: who belongs to the cluster, and who leads it.  A change that was
 * refused leaves nothing behind; one that is perhaps done goes on when it is
 * asked for again.
 */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/num.h"
#include "lib/share.h"
#include "raftctl.h"

#define LOOK_NS		(NUM_NS_PER_S / 2)

/* --- the list ------------------------------------------------------------ */

/* [[id, role, address] ...] */
static redisReply *
ask_members(struct ctl *c)
{
	struct words w = { 0 };
	redisReply *r;
	size_t i;

	words_add(&w, "MEMBER");
	words_add(&w, "LIST");
	r = ctl_read(c, &w);
	ctl_expect(r, REDIS_REPLY_ARRAY, 0);
	for (i = 0; i < r->elements; i++)
		ctl_expect(r->element[i], REDIS_REPLY_ARRAY, 3);
	return r;
}

/* "" for a node that is reached in the file system */
static const char *
address_of(const redisReply *member)
{
	const char *address = member->element[2]->str;

	return strncmp(address, "tcp:", 4) == 0 ? address : "";
}

static const redisReply *
find(const redisReply *members, uint64_t id)
{
	uint64_t one;
	size_t i;

	for (i = 0; i < members->elements; i++)
		if (cluster_parse_id(members->element[i]->element[0]->str,
		    &one) == 0 && one == id)
			return members->element[i];
	return NULL;
}

/* voter, learner, spare: to be a learner next; "": it is no member */
static const char *
role_of(const redisReply *members, uint64_t id)
{
	const redisReply *m = find(members, id);

	return m == NULL ? "" : m->element[1]->str;
}

/* A member keeps its address, so a command that names another cannot succeed. */
static void
check_address(const redisReply *members, uint64_t id, const char *address)
{
	const redisReply *m = find(members, id);

	if (m != NULL && address[0] != '\0' && strcmp(address_of(m), address) != 0)
		errx(EX_DATAERR, "n%" PRIu64 " is a member already, with %s; "
		    "for another address, add a node with a new number", id,
		    address_of(m)[0] != '\0' ? address_of(m) : "no address");
}

static int
list(struct ctl *c)
{
	redisReply *r = ask_members(c);
	const char *address;
	size_t i;

	for (i = 0; i < r->elements; i++) {
		address = address_of(r->element[i]);
		printf("%s\t%s%s%s\n", r->element[i]->element[0]->str,
		    r->element[i]->element[1]->str,
		    address[0] == '\0' ? "" : "\t", address);
	}
	ctl_flush();
	freeReplyObject(r);
	return EX_OK;
}

/* --- changes ------------------------------------------------------------- */

/* A change gets all of -W for its answer, so it must not go to a node that hangs. */
static void
find_awake(struct ctl *c)
{
	struct words w = { 0 };

	words_add(&w, "PING");
	freeReplyObject(ctl_read(c, &w));
}

/* What the node is after the change. */
static const char *
role_after(const char *change)
{
	return strcmp(change, "REMOVE") == 0 ? "" :
	    strcmp(change, "PROMOTE") == 0 ? "voter" : "learner";
}

/*
 * The answer, which may be a refusal.  What is done already is refused: the answer to
 * an earlier request was lost, or that was another raftctl, which ended with 79.  So it
 * is when somebody else has added the node since add() looked: with our address, our
 * directory is his.  That is no refusal, but the list of the members.
 */
static redisReply *
ask_change(struct ctl *c, const char *change, uint64_t id, const char *address)
{
	char member[CLUSTER_ADDRESS_MAX + 16];
	redisReply *r, *members;
	struct words w = { 0 };
	bool before = c->begun, again;

	(void)snprintf(member, sizeof(member), "n%" PRIu64 "%s%s", id,
	    address[0] == '\0' ? "" : "=", address);
	words_add(&w, "MEMBER");
	words_add(&w, change);
	words_add(&w, member);
	if (c->try_ns < c->wait_ns)	/* catching up takes its time */
		c->try_ns = c->wait_ns;
	r = ctl_change(c, &w);
	if (r->type != REDIS_REPLY_ERROR)
		return r;
	again = c->again;
	c->begun = before || again;
	members = ask_members(c);
	c->begun = before;
	c->again = again;
	/* Of a node that is no member, only its directory shows that it was one. */
	if (strcmp(role_of(members, id), role_after(change)) != 0 ||
	    (!c->again && strcmp(change, "REMOVE") == 0 && !ctl_is_here(c, id)) ||
	    (strcmp(change, "ADD") == 0 &&
	    strcmp(address_of(find(members, id)), address) != 0)) {
		/* A request without an answer may still be on its way. */
		c->begun = before || again;
		freeReplyObject(members);
		return r;
	}
	freeReplyObject(r);
	return members;
}

/* A refusal is the end; it leaves something behind when a part is done: 79. */
static void
check_change(const struct ctl *c, const redisReply *r)
{
	if (c->begun && r->type == REDIS_REPLY_ERROR)
		errx(EX_UNKNOWN, "%s; a part may be done: run the same "
		    "command again", r->str);
	ctl_check(r);
}

static int
must_change(struct ctl *c, const char *change, uint64_t id)
{
	redisReply *r = ask_change(c, change, id, "");
	const char *role = role_after(change);

	check_change(c, r);
	if (r->type == REDIS_REPLY_ARRAY && !c->again && !c->quiet)
		warnx("nothing to do: n%" PRIu64 " is %s%s", id,
		    role[0] == '\0' ? "not a member" : "a ", role);
	freeReplyObject(r);
	return EX_OK;
}

/* Where the directories of new nodes are made. */
static const char *
place(const struct ctl *c)
{
	return ctl_is_away(c) ? "." : c->dir;
}

/* In the new node's directory: which node it replaces. */
#define REPLACES	"replaces"

/* The new node's directory, or -1. */
static int
open_node(const struct ctl *c, uint64_t id)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/n%" PRIu64, place(c), id) >=
	    (int)sizeof(path))
		errc(EX_CANTCREAT, ENAMETOOLONG, "%s", place(c));
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static bool
replaces(const struct ctl *c, uint64_t id, uint64_t old)
{
	int dir = open_node(c, id), fd = -1;
	uint64_t noted = 0;
	char text[32] = "";

	if (dir != -1) {
		fd = openat(dir, REPLACES, O_RDONLY | O_CLOEXEC);
		(void)close(dir);
	}
	if (fd != -1) {
		(void)fsdur_pread_all(fd, text, sizeof(text) - 1, 0);
		(void)close(fd);
	}
	text[strcspn(text, "\n")] = '\0';
	return cluster_parse_id(text, &noted) == 0 && noted == old;
}

static void
note_replaced(const struct ctl *c, uint64_t id, uint64_t old)
{
	int dir, len;
	char text[32];

	if (replaces(c, id, old))
		return;
	len = snprintf(text, sizeof(text), "n%" PRIu64 "\n", old);
	dir = open_node(c, id);
	if (dir == -1 || share_write(dir, REPLACES, text, (size_t)len, 0600,
	    (gid_t)-1) == -1)
		err(exit_status_made(errno), "%s/n%" PRIu64 "/" REPLACES,
		    place(c), id);
	(void)close(dir);
}

static struct cluster made;	/* by us, for a node that may be refused */

static void
unmake(struct ctl *c)
{
	int dir;

	if (made.id == 0)
		return;
	if ((dir = open_node(c, made.id)) != -1) {
		(void)unlinkat(dir, REPLACES, 0);
		(void)close(dir);
	}
	cluster_delete(place(c), made.id);
	made.id = 0;
}

/* INFO of the node that has just served a linear read, and so has the leader's term. */
static redisReply *
ask_fresh_info(struct ctl *c)
{
	struct words w = { 0 };

	words_add(&w, "INFO");
	for (;;) {
		size_t door = c->next_door;
		redisReply *r = ctl_read(c, &w);

		if (c->next_door == door)
			return r;
		freeReplyObject(r);
		freeReplyObject(ask_members(c));
	}
}

/*
 * What the new node has to know: its cluster, and whom it may hear from.  Returns the
 * term of the leader that has just listed the members.
 */
static uint64_t
describe(struct ctl *c, const redisReply *members, uint64_t id,
    const char *address, struct cluster *cl)
{
	redisReply *r = ask_fresh_info(c);
	uint64_t term;
	size_t i;

	ctl_expect(r, REDIS_REPLY_STRING, 0);
	term = info_number(r->str, "term");
	*cl = (struct cluster){ .id = id, .state = CLUSTER_JOINING };
	if (strlen(info_field(r->str, "cluster", cl->name,
	    sizeof(cl->name))) != CLUSTER_NAME_LEN)
		errx(EX_SOFTWARE, "unexpected answer");
	freeReplyObject(r);
	(void)strlcpy(cl->address, address, sizeof(cl->address));
	for (i = 0; i < members->elements && i < CLUSTER_NODES_MAX; i++) {
		if (cluster_parse_id(members->element[i]->element[0]->str,
		    &cl->voters[i]) == -1)
			errx(EX_SOFTWARE, "unexpected answer");
		(void)strlcpy(cl->addresses[i], address_of(members->element[i]),
		    sizeof(cl->addresses[i]));
		cl->voters_cnt++;
	}
	return term;
}

/* Is its directory here, made for this cluster?  Then an addition goes on. */
static bool
begun(const struct ctl *c, const struct cluster *cl, struct cluster *have)
{
	if (cluster_read(place(c), cl->id, have) == -1) {
		if (errno == ENOENT)
			return false;
		err(exit_status(errno), "%s/n%" PRIu64, place(c), cl->id);
	}
	if (strcmp(have->name, cl->name) != 0)
		errx(EX_CANTCREAT, "%s/n%" PRIu64 " belongs to another cluster",
		    place(c), cl->id);
	if (cl->address[0] != '\0' && strcmp(cl->address, have->address) != 0)
		errx(EX_CANTCREAT, "%s/n%" PRIu64 " is there, and the node "
		    "listens at %s; add it with that address, or a node with a "
		    "new number", place(c), cl->id, have->address[0] != '\0' ?
		    have->address : "no address of TCP");
	return true;
}

/* With the directory that init wrote, it would start as one of the first voters. */
static void
make_joining(const struct ctl *c, struct cluster *cl, const char *address)
{
	(void)strlcpy(cl->address, address, sizeof(cl->address));
	if (cluster_write(place(c), cl) == -1)
		err(exit_status_made(errno), "%s/n%" PRIu64, place(c), cl->id);
}

/*
 * A node answers on a connection that it opens itself, so across machines both
 * sides need an address.  This is no error, because on one machine it works.
 */
static void
warn_of_addresses(const struct cluster *cl)
{
	bool none = cl->address[0] == '\0';
	size_t i = 0;

	while (i < cl->voters_cnt && (cl->addresses[i][0] == '\0') == none)
		i++;
	if (i == cl->voters_cnt)
		return;
	if (none)
		warnx("n%" PRIu64 " gets no address, so members on other machines "
		    "cannot reach it; if there are any, remove it and add "
		    "another as nK=tcp:HOST:PORT", cl->id);
	else
		warnx("n%" PRIu64 " has no address, so n%" PRIu64 " cannot reach "
		    "it from another machine; see member add in raftctl(1)",
		    cl->voters[i], cl->id);
}

/* If the first step of an addition is refused, its directory is removed. */
static void
add_step(struct ctl *c, const char *change, uint64_t id, const char *address)
{
	redisReply *r = ask_change(c, change, id, address);

	if (r->type == REDIS_REPLY_ERROR && !c->begun)
		unmake(c);
	check_change(c, r);
	freeReplyObject(r);
	c->begun = true;
}

/*
 * old: the node that it replaces, or 0.  True if that had to be removed first,
 * because two members cannot share an address.
 */
static bool
add(struct ctl *c, uint64_t id, const char *address, uint64_t old)
{
	redisReply *members = ask_members(c);
	const redisReply *former = find(members, old);
	const char *role = role_of(members, id);
	bool here, added, in_the_way = former != NULL && address[0] != '\0' &&
	    strcmp(address_of(former), address) == 0;
	struct cluster cl, have;
	uint64_t term = describe(c, members, id, address, &cl);

	here = begun(c, &cl, &have);
	added = here && strcmp(role, "learner") == 0;
	if (!added && role[0] != '\0' && strcmp(role, "spare") != 0)
		errx(EX_DATAERR, "n%" PRIu64 " is a member already.  If it has "
		    "lost its disk, another number must take its place: "
		    "raftctl member replace", id);
	check_address(members, id, address);
	freeReplyObject(members);
	ctl_check_log(place(c), here ? &have : &cl);
	if (!added && !c->quiet)
		warn_of_addresses(&cl);
	if (!here) {
		if (cluster_create(place(c), &cl) == -1)
			err(exit_status_made(errno), "%s/n%" PRIu64, place(c),
			    id);
		made = cl;
		c->undo = unmake;
	} else if (have.state == CLUSTER_NEW) {
		make_joining(c, &cl, have.address);
	}
	if (!added && cluster_term_write(place(c), id, term) == -1) {
		int saved = errno;

		unmake(c);
		errc(exit_status_made(saved), saved, "%s/n%" PRIu64, place(c), id);
	}
	if (old != 0)
		note_replaced(c, id, old);
	if (in_the_way)
		add_step(c, "REMOVE", old, "");
	if (!added)
		add_step(c, "ADD", id, address);
	c->undo = NULL;
	return in_the_way;
}

/* Until it has caught up; false: it does not answer.  It may just have been started. */
static bool
promote(struct ctl *c, uint64_t id)
{
	struct mono deadline = mono_after(c->wait_ns);
	redisReply *r;
	bool silent;

	do {
		r = ask_change(c, "PROMOTE", id, "");
		silent = ctl_error_is(r, "ERR") &&
		    strstr(r->str, "does not answer") != NULL;
		if (!silent)
			check_change(c, r);
		freeReplyObject(r);
		if (!silent)
			return true;
		ctl_nap();
	} while (!mono_passed(deadline));
	return false;
}

/* --- replacing ----------------------------------------------------------- */

/*
 * Every step is left out when it is done, so this can be asked for again.  A
 * voter that did not come to replace the old node is needed beside it.
 */
static int
replace(struct ctl *c, uint64_t old, uint64_t id, const char *address)
{
	redisReply *members = ask_members(c);
	bool voter = strcmp(role_of(members, id), "voter") == 0;
	bool learner = strcmp(role_of(members, id), "learner") == 0;
	bool there = role_of(members, old)[0] != '\0';
	struct cluster cl;

	if (old == id)
		errx(EX_USAGE, "the new node must have another number");
	check_address(members, id, address);
	freeReplyObject(members);
	if (!there && !voter && !replaces(c, id, old))
		errx(EX_DATAERR, "n%" PRIu64 " is not a member%s", old,
		    learner ? "; to make the new node a voter, use: raftctl "
		    "member promote" : "");
	if (voter && !replaces(c, id, old))
		errx(EX_DATAERR, "n%" PRIu64 " is a voter already, and %s does "
		    "not say that it replaces n%" PRIu64 ".  If it was added "
		    "for that, finish with: raftctl member remove n%" PRIu64
		    ".  Otherwise name a new node", id, place(c), old, old);
	/* The directory of a learner may have moved to its machine. */
	if (!voter && (!learner || cluster_read(place(c), id, &cl) == 0 ||
	    errno != ENOENT)) {
		if (add(c, id, address, old))
			there = false;
		c->begun = true;
	}
	if (!voter && !promote(c, id))
		errx(EX_TEMPFAIL, "n%" PRIu64 " is added, but does not run yet, "
		    "or the leader cannot reach it.  Start it with %s/n%" PRIu64
		    ", on its machine, then run this command again", id, place(c), id);
	c->begun = c->begun || !voter;
	return there ? must_change(c, "REMOVE", old) : EX_OK;
}

int
ctl_member(struct ctl *c, int argc, char *argv[])
{
	static const char *const changes[][2] = {
		{ "demote", "DEMOTE" }, { "remove", "REMOVE" },
	};
	char address[CLUSTER_ADDRESS_MAX];
	uint64_t id, old = 0;
	size_t i;

	if (argc == 0 || (argc == 1 && strcmp(argv[0], "list") == 0))
		return list(c);
	c->consistency = NULL;		/* by an old list, steps would be skipped */
	if (argc != (strcmp(argv[0], "replace") == 0 ? 3 : 2))
		ctl_usage();
	if (argc == 3 && cluster_parse_id(argv[1], &old) == -1)
		errx(EX_USAGE, "%s: not a node", argv[1]);
	if (cluster_parse_member(argv[argc - 1], &id, address) == -1)
		errx(EX_USAGE, "%s: not a node", argv[argc - 1]);
	if (argc == 3)
		return replace(c, old, id, address);
	if (strcmp(argv[0], "add") == 0) {
		(void)add(c, id, address, 0);
		return EX_OK;
	}
	if (strcmp(argv[0], "promote") == 0 && address[0] == '\0') {
		find_awake(c);
		if (promote(c, id))
			return EX_OK;
		errx(c->begun ? EX_UNKNOWN : EX_DATAERR, "n%" PRIu64
		    " does not answer", id);
	}
	for (i = 0; i < sizeof(changes) / sizeof(changes[0]); i++)
		if (strcmp(argv[0], changes[i][0]) == 0 && address[0] == '\0') {
			find_awake(c);
			return must_change(c, changes[i][1], id);
		}
	ctl_usage();
}

/* --- who leads ----------------------------------------------------------- */

/* A leader may not know that it has been replaced, but then linear reads fail. */
static bool
is_served(struct ctl *c, struct mono deadline)
{
	struct words w = { 0 };
	bool maybe = false, served;
	redisReply *r;

	if (mono_left_ns(deadline) < LOOK_NS)
		deadline = mono_after(LOOK_NS);
	words_add(&w, "REVISION");
	r = ctl_try(c, &w, deadline, c->try_ns, &maybe);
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
find_leader(struct ctl *c, struct search *s, uint64_t since,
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
	r = ctl_try(c, &w, mono_after(LOOK_NS), LOOK_NS, &maybe);
	if (r != NULL && r->type == REDIS_REPLY_STRING) {
		*s = (struct search){ .heard = true };
		if (cluster_parse_id(info_field(r->str, "leader", room,
		    sizeof(room)), &id) == -1)
			id = 0;
	}
	if (r != NULL && id == 0)
		ctl_rotate(c);		/* another node may know */
	freeReplyObject(r);
	if (id == 0)
		return 0;
	r = ctl_node(c, id, LOOK_NS, "INFO", &why);
	door = c->next_door;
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
	if (!leads && c->next_door == door)
		ctl_rotate(c);		/* another node may reach it */
	return leads ? id : 0;
}

/* why: NULL if no leader was found. */
static _Noreturn void
not_transferred(const struct ctl *c, const struct search *s, const char *why)
{
	int status = c->begun ? EX_UNKNOWN : EX_UNAVAILABLE;

	if (s->silent)
		errx(status, "n%" PRIu64 " is said to be the leader, but cannot "
		    "be reached%s", s->named, c->id != 0 ? "; try without -i" :
		    "");
	if (why == NULL && s->named != 0)
		errx(status, "n%" PRIu64 " is said to be the leader, but did "
		    "not serve a read in time (see -W)", s->named);
	errx(status, "%s", !s->heard ? ctl_reason(c) : why == NULL ?
	    "there is no leader" : why);
}

/* To the leader, a node that is no member is one that does not answer. */
static void
check_member(struct ctl *c, uint64_t id)
{
	redisReply *members = ask_members(c);

	if (find(members, id) == NULL)
		errx(EX_DATAERR, "n%" PRIu64 " is not a member", id);
	freeReplyObject(members);
}

/* Asked once: a second time, it would move on.  False: surely not done. */
static bool
ask_transfer(struct ctl *c, uint64_t to, struct mono deadline)
{
	struct words w = { 0 };
	bool maybe = false, asked, late;
	char room[24];
	redisReply *r;

	words_add(&w, "MEMBER");
	words_add(&w, "TRANSFER");
	if (to != 0)
		words_add_int(&w, room, sizeof(room), (int64_t)to);
	r = ctl_try(c, &w, deadline, mono_left_ns(deadline), &maybe);
	if (r == NULL)
		return maybe;
	/* On a busy machine an election may take longer than it is given. */
	late = r->type == REDIS_REPLY_ERROR && strstr(r->str, "in time") != NULL;
	c->begun = c->begun || late;
	asked = !ctl_error_is(r, "CLUSTERDOWN") && !ctl_error_is(r, "BUSY") &&
	    !late;
	if (!c->begun && to != 0 && ctl_error_is(r, "ERR"))
		check_member(c, to);
	if (asked && !c->begun && !ctl_error_is(r, "UNKNOWN"))
		ctl_check(r);
	if (!asked)
		ctl_rotate(c);
	freeReplyObject(r);
	return asked;
}

int
ctl_transfer(struct ctl *c, int argc, char *argv[])
{
	int64_t wait_ns = c->wait_ns > 0 ? c->wait_ns : c->try_ns;
	struct mono deadline = mono_after(wait_ns);
	uint64_t first = 0, before, now, term, to = 0;
	struct search s = { 0 };

	if (argc > 1)
		ctl_usage();
	if (argc == 1 && cluster_parse_id(argv[0], &to) == -1)
		errx(EX_USAGE, "%s: not a node", argv[0]);
	c->consistency = NULL;		/* a stale read shows no leader */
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
			not_transferred(c, &s, before == 0 ? NULL :
			    "no other node took over in time");
		ctl_nap();
	} while (true);
	c->begun = true;
	term = s.term;
	deadline = mono_after(wait_ns);	/* slow links may have used up the first */
	do {
		now = find_leader(c, &s, term, deadline);
		if (now != 0 && now != before && (to == 0 || now == to))
			return EX_OK;
		ctl_nap();
	} while (!mono_passed(deadline));
	not_transferred(c, &s, "leadership was not handed over in time");
}

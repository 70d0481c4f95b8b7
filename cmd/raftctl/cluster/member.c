/*
 * member: who belongs to the cluster.  A change that was
 * refused leaves nothing behind; one that is perhaps done goes on when it is
 * asked for again.
 */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "new_node_dir.h"
#include "verbs.h"
#include "cmd/raftctl/base/output.h"
#include "cmd/raftctl/base/signals.h"
#include "cmd/raftctl/base/usage.h"
#include "cmd/raftctl/client/client.h"
#include "cmd/raftctl/client/local_nodes.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"

/* --- the list ------------------------------------------------------------ */

/* [[id, role, address] ...] */
static redisReply *
ask_members(struct client *client)
{
	struct arguments request = { 0 };
	redisReply *reply;
	size_t i;

	arguments_add(&request, "MEMBER");
	arguments_add(&request, "LIST");
	reply = client_read(client, &request);
	reply_expect(reply, REDIS_REPLY_ARRAY, 0);
	for (i = 0; i < reply->elements; i++)
		reply_expect(reply->element[i], REDIS_REPLY_ARRAY, 3);
	return reply;
}

/* "" for a node that is reached in the file system, or is no member */
static const char *
address_of(const redisReply *member)
{
	const char *address = member == NULL ? "" : member->element[2]->str;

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

	if (m != NULL && address[0] != '\0' &&
	    strcmp(address_of(m), address) != 0)
		errx(EX_DATAERR, "n%" PRIu64 " is a member already, with %s; "
		    "for another address, add a node with a new number", id,
		    address_of(m)[0] != '\0' ? address_of(m) : "no address");
}

void
member_exit_if_unknown(struct client *client, uint64_t id)
{
	redisReply *members = ask_members(client);

	if (find(members, id) == NULL)
		errx(EX_DATAERR, "n%" PRIu64 " is not a member", id);
	freeReplyObject(members);
}

static int
list(struct client *client)
{
	redisReply *reply = ask_members(client);
	const char *address;
	size_t i;

	for (i = 0; i < reply->elements; i++) {
		address = address_of(reply->element[i]);
		printf("%s\t%s%s%s\n", reply->element[i]->element[0]->str,
		    reply->element[i]->element[1]->str,
		    address[0] == '\0' ? "" : "\t", address);
	}
	ctl_flush_stdout();
	freeReplyObject(reply);
	return EX_OK;
}

/* --- changes ------------------------------------------------------------- */

/* A change gets all of -W for its answer, so it must not go to a node that hangs. */
static void
find_awake(struct client *client)
{
	struct arguments request = { 0 };

	arguments_add(&request, "PING");
	freeReplyObject(client_read(client, &request));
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
ask_change(struct client *client, const char *change, uint64_t id,
    const char *address)
{
	char member[CLUSTER_ADDRESS_MAX + 16];
	redisReply *reply, *members;
	struct arguments request = { 0 };
	bool before = client_is_partly_done(client), again;

	(void)snprintf(member, sizeof(member), "n%" PRIu64 "%s%s", id,
	    address[0] == '\0' ? "" : "=", address);
	arguments_add(&request, "MEMBER");
	arguments_add(&request, change);
	arguments_add(&request, member);
	client_extend_try_timeout(client);		/* catching up takes its time */
	reply = client_change_members(client, &request);
	if (reply->type != REDIS_REPLY_ERROR)
		return reply;
	again = client_was_write_resent(client);
	client_set_partly_done(client, before || again);
	members = ask_members(client);
	client_set_partly_done(client, before);
	/* Of a node that is no member, only its directory shows that it was one. */
	if (strcmp(role_of(members, id), role_after(change)) != 0 ||
	    (!again && strcmp(change, "REMOVE") == 0 &&
	    !client_is_local_node(client, id)) || (strcmp(change, "ADD") == 0 &&
	    strcmp(address_of(find(members, id)), address) != 0)) {
		/* A request without an answer may still be on its way. */
		client_set_partly_done(client, before || again);
		freeReplyObject(members);
		return reply;
	}
	freeReplyObject(reply);
	return members;
}

/* A refusal is the end; it leaves something behind when a part is done: 79. */
static void
check_change(const struct client *client, const redisReply *reply)
{
	if (client_is_partly_done(client) && reply->type == REDIS_REPLY_ERROR)
		errx(EX_UNKNOWN, "%s; the change may be incomplete: run the "
		    "same command again", reply->str);
	reply_exit_on_error(reply);
}

static void
advise_new_key(const struct client *client, const struct options *opt,
    uint64_t removed)
{
	if (client_has_remote_nodes(client) && !opt->quiet)
		warnx("the machine of n%" PRIu64 " keeps its access until you "
		    "change the key, and any password for clients; "
		    "see raft-machines(7)", removed);
}

static int
must_change(struct client *client, const struct options *opt,
    const char *change, uint64_t id)
{
	redisReply *reply = ask_change(client, change, id, "");
	const char *role = role_after(change);

	check_change(client, reply);
	if (reply->type == REDIS_REPLY_ARRAY &&
	    !client_was_write_resent(client) && !opt->quiet)
		warnx("nothing to do: n%" PRIu64 " is %s%s", id,
		    role[0] == '\0' ? "not a member" : "a ", role);
	else if (role[0] == '\0')
		advise_new_key(client, opt, id);
	freeReplyObject(reply);
	return EX_OK;
}

/* INFO of the node that has just served a linear read, and so has the leader's term. */
static redisReply *
ask_fresh_info(struct client *client)
{
	struct arguments request = { 0 };

	arguments_add(&request, "INFO");
	for (;;) {
		size_t endpoint = client_get_endpoint(client);
		redisReply *reply = client_read(client, &request);

		if (client_get_endpoint(client) == endpoint)
			return reply;
		freeReplyObject(reply);
		freeReplyObject(ask_members(client));
	}
}

/*
 * What the new node has to know: its cluster, and whom it may hear from.  Returns the
 * term of the leader that has just listed the members.
 */
static uint64_t
describe(struct client *client, const redisReply *members, uint64_t id,
    const char *address, struct cluster *cluster, char keys[KEYS_NAMES_SIZE])
{
	redisReply *reply = ask_fresh_info(client);
	uint64_t term;
	size_t i;

	reply_expect(reply, REDIS_REPLY_STRING, 0);
	term = info_get_number(reply->str, "term");
	(void)info_get_field(reply->str, "peer_keys", keys, KEYS_NAMES_SIZE);
	*cluster = (struct cluster){ .id = id, .state = CLUSTER_JOINING };
	if (strlen(info_get_field(reply->str, "cluster", cluster->name,
	    sizeof(cluster->name))) != CLUSTER_NAME_LEN)
		errx(EX_SOFTWARE, "the node sent an unexpected answer");
	freeReplyObject(reply);
	(void)strlcpy(cluster->address, address, sizeof(cluster->address));
	for (i = 0; i < members->elements && i < CLUSTER_NODES_MAX; i++) {
		if (cluster_parse_id(members->element[i]->element[0]->str,
		    &cluster->voters[i]) == -1)
			errx(EX_SOFTWARE, "the node sent an unexpected answer");
		(void)strlcpy(cluster->addresses[i],
		    address_of(members->element[i]),
		    sizeof(cluster->addresses[i]));
		cluster->voters_cnt++;
	}
	return term;
}

/*
 * A node answers on a connection that it opens itself, so across machines both
 * sides need an address.  This is no error, because on one machine it works.
 */
static void
warn_of_addresses(const struct cluster *cluster)
{
	bool none = cluster->address[0] == '\0';
	size_t i = 0;

	while (i < cluster->voters_cnt &&
	    (cluster->addresses[i][0] == '\0') == none)
		i++;
	if (i == cluster->voters_cnt)
		return;
	if (none)
		warnx("n%" PRIu64 " gets no address, so members on other "
		    "machines cannot reach it; if there are any, remove it and "
		    "add another as nK=tcp:HOST:PORT", cluster->id);
	else
		warnx("n%" PRIu64 " has no address, "
		    "so n%" PRIu64 " cannot reach it from another machine; "
		    "see raftctl-member(1)", cluster->voters[i], cluster->id);
}

/* If the first step of an addition is refused, its directory is removed. */
static void
add_step(struct client *client, const char *change, uint64_t id,
    const char *address)
{
	redisReply *reply = ask_change(client, change, id, address);

	if (reply->type == REDIS_REPLY_ERROR && !client_is_partly_done(client))
		new_node_remove_dir();
	check_change(client, reply);
	freeReplyObject(reply);
	client_set_partly_done(client, true);
}

/*
 * old: the node that it replaces, or 0.  True if that had to be removed first,
 * because two members cannot share an address.
 */
static bool
add(struct client *client, const struct options *opt, uint64_t id,
    const char *address, uint64_t old)
{
	redisReply *members = ask_members(client);
	const redisReply *former = find(members, old);
	const char *role = role_of(members, id);
	bool here, added, in_the_way = former != NULL && address[0] != '\0' &&
	    strcmp(address_of(former), address) == 0;
	struct cluster cluster, have;
	char keys[KEYS_NAMES_SIZE];
	uint64_t term = describe(client, members, id, address, &cluster, keys);

	here = new_node_has_dir(opt, &cluster, &have);
	added = here && strcmp(role, "learner") == 0;
	if (!added && role[0] != '\0' && strcmp(role, "spare") != 0)
		errx(EX_DATAERR, "n%" PRIu64 " is a member already. If it has "
		    "lost its disk, replace it with a node that has a new "
		    "number: raftctl member replace", id);
	check_address(members, id, address);
	freeReplyObject(members);
	local_check_log(new_node_get_parent_dir(opt), here ? &have : &cluster);
	if (!added && !opt->quiet)
		warn_of_addresses(&cluster);
	if (!here) {
		new_node_create_dir(opt, &cluster, keys);
		client_set_undo(client, new_node_remove_dir);
	} else if (have.state == CLUSTER_NEW) {
		new_node_mark_joining(opt, &cluster, have.address);
	}
	if (!added)
		new_node_record_term(opt, id, term);
	if (old != 0)
		new_node_record_replaced(opt, id, old);
	if (in_the_way) {
		add_step(client, "REMOVE", old, "");
		advise_new_key(client, opt, old);
	}
	if (!added)
		add_step(client, "ADD", id, address);
	client_set_undo(client, NULL);
	return in_the_way;
}

enum promotion { PROMOTION_DONE, PROMOTION_SILENT, PROMOTION_BEHIND };

/* Any other refusal ends the program. */
static enum promotion
try_promotion(struct client *client, uint64_t id)
{
	redisReply *reply = ask_change(client, "PROMOTE", id, "");
	enum promotion outcome = PROMOTION_DONE;

	if (reply_is_error(reply,
	    "ERR the node does not answer or cannot keep up"))
		outcome = PROMOTION_BEHIND;
	else if (reply_is_error(reply, "ERR the node does not answer"))
		outcome = PROMOTION_SILENT;
	else
		check_change(client, reply);
	freeReplyObject(reply);
	return outcome;
}

/* Try until -W is over, since the node may just have been started. */
static enum promotion
promote(struct client *client, const struct options *opt, uint64_t id)
{
	struct mono deadline = mono_after(opt->wait_ns);
	enum promotion outcome;

	while ((outcome = try_promotion(client, id)) != PROMOTION_DONE) {
		ctl_sleep_briefly();
		if (mono_passed(deadline))
			break;
	}
	return outcome;
}

static _Noreturn void
exit_behind(int status, uint64_t id, const char *next)
{
	errx(status, "n%" PRIu64 " is still catching up with the cluster's "
	    "data; run %s, with a longer -W to wait for it", id, next);
}

static int
must_promote(struct client *client, const struct options *opt, uint64_t id)
{
	enum promotion outcome = promote(client, opt, id);

	if (outcome == PROMOTION_BEHIND)
		exit_behind(client_is_partly_done(client) ? EX_UNKNOWN :
		    EX_DATAERR, id, "this command again");
	if (outcome == PROMOTION_SILENT)
		errx(client_is_partly_done(client) ? EX_UNKNOWN : EX_DATAERR,
		    "n%" PRIu64 " does not answer", id);
	return EX_OK;
}

/* --- replacing ----------------------------------------------------------- */

/*
 * Every step is left out when it is done, so this can be asked for again.  A
 * voter that did not come to replace the old node is needed beside it.
 */
static int
replace(struct client *client, const struct options *opt, uint64_t old,
    uint64_t id, const char *address)
{
	redisReply *members = ask_members(client);
	bool voter = strcmp(role_of(members, id), "voter") == 0;
	bool learner = strcmp(role_of(members, id), "learner") == 0;
	bool there = role_of(members, old)[0] != '\0';
	char next[64] = "this command again";
	enum promotion outcome;
	struct cluster cluster;

	if (old == id)
		errx(EX_USAGE,
		    "the new node's number must differ from the old node's");
	check_address(members, id, address);
	freeReplyObject(members);
	if (!there && !voter && !new_node_is_replacement(opt, id, old))
		errx(EX_DATAERR, "n%" PRIu64 " is not a member%s", old,
		    learner ? "; to make the new node a voter, use: raftctl "
		    "member promote" : "");
	if (voter && !new_node_is_replacement(opt, id, old))
		errx(EX_DATAERR, "n%" PRIu64 " is a voter already, "
		    "and %s has no record that it was added to replace "
		    "n%" PRIu64 ". If it was, finish with: raftctl member "
		    "remove n%" PRIu64 ". Otherwise name a new node", id,
		    new_node_get_parent_dir(opt), old, old);
	/* The directory of a learner may have moved to its machine. */
	if (!voter && (!learner ||
	    cluster_read(new_node_get_parent_dir(opt), id, &cluster) == 0 ||
	    errno != ENOENT)) {
		if (add(client, opt, id, address, old))
			there = false;
		client_set_partly_done(client, true);
	}
	/* Once the directory has moved, a removed node looks like a mistyped one. */
	if (!there)
		(void)snprintf(next, sizeof(next),
		    "raftctl member promote n%" PRIu64, id);
	outcome = voter ? PROMOTION_DONE : promote(client, opt, id);
	if (outcome == PROMOTION_BEHIND)
		exit_behind(EX_TEMPFAIL, id, next);
	if (outcome == PROMOTION_SILENT)
		errx(EX_TEMPFAIL, "n%" PRIu64 " is added, "
		    "but does not run yet, or the leader cannot reach it.  "
		    "Start it with %s/n%" PRIu64 ", on its machine, "
		    "then run %s", id, new_node_get_parent_dir(opt), id, next);
	client_set_partly_done(client, client_is_partly_done(client) || !voter);
	return there ? must_change(client, opt, "REMOVE", old) : EX_OK;
}

int
ctl_member(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	static const char *const changes[][2] = {
		{ "demote", "DEMOTE" }, { "remove", "REMOVE" },
	};
	char address[CLUSTER_ADDRESS_MAX];
	uint64_t id, old = 0;
	size_t i;

	if (argc == 0 || (argc == 1 && strcmp(argv[0], "list") == 0))
		return list(client);
	client_set_linear(client);		/* by an old list, steps would be skipped */
	if (argc != (strcmp(argv[0], "replace") == 0 ? 3 : 2))
		ctl_usage_error("add, promote, "
		    "demote and remove take one node, and replace takes two");
	if (argc == 3 && cluster_parse_id(argv[1], &old) == -1)
		errx(EX_USAGE, "%s: not a node name, such as n2", argv[1]);
	if (cluster_parse_member(argv[argc - 1], &id, address) == -1)
		errx(EX_USAGE, "%s: expected a node name, such as n4, "
		    "or n4=" SOCK_TCP_FORM, argv[argc - 1]);
	if (argc == 3)
		return replace(client, opt, old, id, address);
	if (strcmp(argv[0], "add") == 0) {
		(void)add(client, opt, id, address, 0);
		return EX_OK;
	}
	if (strcmp(argv[0], "promote") == 0 && address[0] == '\0') {
		find_awake(client);
		return must_promote(client, opt, id);
	}
	for (i = 0; i < sizeof(changes) / sizeof(changes[0]); i++)
		if (strcmp(argv[0], changes[i][0]) == 0 && address[0] == '\0') {
			find_awake(client);
			return must_change(client, opt, changes[i][1], id);
		}
	ctl_usage_error("use list, add, replace, promote, demote or remove");
}

/*
 * change_members: the verb that lists, adds, promotes, demotes, removes and
 * replaces members.  A refused change leaves no files behind.  An interrupted
 * change continues when the user runs the same command again.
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
#include "cmd/raftctl/base/usage_error.h"
#include "cmd/raftctl/client/client.h"
#include "cmd/raftctl/client/local_nodes.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"

/* --- the list ------------------------------------------------------------ */

/* Return an array with the name, role and address of each member. */
static redisReply *
fetch_members(struct client *client)
{
	struct arguments request = { 0 };
	redisReply *reply;
	size_t i;

	arguments_add(&request, "MEMBER");
	arguments_add(&request, "LIST");
	reply = client_read(client, &request);
	reply_expect(reply, REDIS_REPLY_ARRAY, 0);
	for (i = 0; i < reply->elements; i++)
		reply_expect(reply->element[i], REDIS_REPLY_ARRAY,
		    MEMBER_FIELDS);
	return reply;
}

/* Return the member's TCP address, or "" if it has none or member is NULL. */
static const char *
get_tcp_address(const redisReply *member)
{
	const char *address = member == NULL ? "" :
	    member->element[MEMBER_ADDRESS]->str;

	return strncmp(address, "tcp:", 4) == 0 ? address : "";
}

static const redisReply *
find_member(const redisReply *members, uint64_t id)
{
	uint64_t member_id;
	size_t i;

	for (i = 0; i < members->elements; i++)
		if (cluster_parse_id(
		    members->element[i]->element[MEMBER_NAME]->str,
		    &member_id) == 0 && member_id == id)
			return members->element[i];
	return NULL;
}

/*
 * Return "voter", "learner" or "spare", or "" if the node is not a member.  A
 * spare is a new node that is about to become a learner.
 */
static const char *
get_role(const redisReply *members, uint64_t id)
{
	const redisReply *member = find_member(members, id);

	return member == NULL ? "" : member->element[MEMBER_ROLE]->str;
}

/* A member's address cannot change, so exit if the user names another one. */
static void
refuse_changed_address(const redisReply *members, uint64_t id,
    const char *address)
{
	const redisReply *member = find_member(members, id);

	if (member != NULL && address[0] != '\0' &&
	    strcmp(get_tcp_address(member), address) != 0)
		errx(EX_DATAERR, "n%" PRIu64 " is a member already, with %s; "
		    "for another address, add a node with a new number", id,
		    get_tcp_address(member)[0] != '\0' ?
		    get_tcp_address(member) : "no address");
}

void
member_exit_if_unknown(struct client *client, uint64_t id)
{
	redisReply *members = fetch_members(client);

	if (find_member(members, id) == NULL)
		errx(EX_DATAERR, "n%" PRIu64 " is not a member", id);
	freeReplyObject(members);
}

static int
print_members(struct client *client)
{
	redisReply *reply = fetch_members(client);
	const char *address;
	size_t i;

	for (i = 0; i < reply->elements; i++) {
		address = get_tcp_address(reply->element[i]);
		printf("%s\t%s%s%s\n",
		    reply->element[i]->element[MEMBER_NAME]->str,
		    reply->element[i]->element[MEMBER_ROLE]->str,
		    address[0] == '\0' ? "" : "\t", address);
	}
	ctl_flush_stdout();
	freeReplyObject(reply);
	return EX_OK;
}

/* --- changes ------------------------------------------------------------- */

/*
 * One try of a change may last for all of -W, so first find a node that
 * answers.
 */
static void
connect_to_live_node(struct client *client)
{
	struct arguments request = { 0 };

	arguments_add(&request, "PING");
	freeReplyObject(client_read(client, &request));
}

/*
 * Return the role that a node has after this change, or "" after its removal.
 */
static const char *
get_role_after_change(const char *change)
{
	if (strcmp(change, "REMOVE") == 0)
		return "";
	return strcmp(change, "PROMOTE") == 0 ? "voter" : "learner";
}

/* Does the member list show that a refused change is already in effect? */
static bool
is_change_already_applied(const struct client *client,
    const redisReply *members,
    const char *change, uint64_t id, const char *address)
{
	const char *listed_address = get_tcp_address(find_member(members, id));

	if (strcmp(get_role(members, id), get_role_after_change(change)) != 0)
		return false;
	if (strcmp(change, "ADD") == 0)
		return strcmp(listed_address, address) == 0;
	/*
	 * A missing node counts as removed only if we have sent the request
	 * twice, or if a local directory shows that it was a member.
	 */
	if (strcmp(change, "REMOVE") == 0)
		return client_was_write_resent(client) ||
		    client_is_local_node(client, id);
	return true;
}

/*
 * Request a membership change, and return the reply, which may be an error.
 *
 * The cluster refuses a change that is already made.  That happens if an
 * earlier reply was lost, or if another raftctl made the same change.  So after
 * a refusal, check the members.  If they are as requested, return the member
 * list instead of the error.
 */
static redisReply *
request_change(struct client *client, const char *change, uint64_t id,
    const char *address)
{
	char member[CLUSTER_ADDRESS_MAX + 16];
	redisReply *reply, *members;
	struct arguments request = { 0 };
	bool was_partly_done = client_is_partly_done(client), was_resent;

	(void)snprintf(member, sizeof(member), "n%" PRIu64 "%s%s", id,
	    address[0] == '\0' ? "" : "=", address);
	arguments_add(&request, "MEMBER");
	arguments_add(&request, change);
	arguments_add(&request, member);
	/* A promotion waits until the node has caught up. */
	client_extend_try_timeout(client);
	reply = client_change_members(client, &request);
	if (reply->type != REDIS_REPLY_ERROR)
		return reply;
	was_resent = client_was_write_resent(client);
	client_set_partly_done(client, was_partly_done || was_resent);
	members = fetch_members(client);
	client_set_partly_done(client, was_partly_done);
	if (!is_change_already_applied(client, members, change, id, address)) {
		/* A request without an answer may still be on its way. */
		client_set_partly_done(client, was_partly_done || was_resent);
		freeReplyObject(members);
		return reply;
	}
	freeReplyObject(reply);
	return members;
}

/*
 * Exit if the reply is an error; the status is 79 if earlier steps were done.
 */
static void
exit_if_change_refused(const struct client *client, const redisReply *reply)
{
	if (client_is_partly_done(client) && reply->type == REDIS_REPLY_ERROR)
		errx(EX_UNKNOWN, "%s; the change may be incomplete: "
		    "run the same command again", reply->str);
	reply_exit_on_error(reply);
}

static void
advise_key_rotation(const struct client *client, const struct options *opt,
    uint64_t removed)
{
	if (client_has_remote_nodes(client) && !opt->quiet)
		warnx("the machine of n%" PRIu64 " keeps its access until you "
		    "change the key, and any password for clients; "
		    "see raft-machines(7)", removed);
}

static int
change_member_or_exit(struct client *client, const struct options *opt,
    const char *change, uint64_t id)
{
	redisReply *reply = request_change(client, change, id, "");
	const char *role = get_role_after_change(change);

	exit_if_change_refused(client, reply);
	if (reply->type == REDIS_REPLY_ARRAY &&
	    !client_was_write_resent(client) && !opt->quiet)
		warnx("nothing to do: n%" PRIu64 " is %s%s", id,
		    role[0] == '\0' ? "not a member" : "a ", role);
	else if (role[0] == '\0')
		advise_key_rotation(client, opt, id);
	freeReplyObject(reply);
	return EX_OK;
}

/*
 * Return the INFO of the node that has just served a linearizable read, and
 * therefore knows the leader's term.
 */
static redisReply *
fetch_current_info(struct client *client)
{
	struct arguments request = { 0 };

	arguments_add(&request, "INFO");
	for (;;) {
		size_t endpoint = client_get_endpoint_index(client);
		redisReply *reply = client_read(client, &request);

		if (client_get_endpoint_index(client) == endpoint)
			return reply;
		freeReplyObject(reply);
		freeReplyObject(fetch_members(client));
	}
}

/*
 * Fill in the new node's cluster file, and the names of the peer keys in use.
 * Return the current leader's term.
 */
static uint64_t
build_new_node_config(struct client *client, const redisReply *members,
    uint64_t id, const char *address, struct cluster *cluster,
    char keys[KEYS_NAMES_SIZE])
{
	redisReply *reply = fetch_current_info(client);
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
		if (cluster_parse_id(
		    members->element[i]->element[MEMBER_NAME]->str,
		    &cluster->voters[i]) == -1)
			errx(EX_SOFTWARE, "the node sent an unexpected answer");
		(void)strlcpy(cluster->addresses[i],
		    get_tcp_address(members->element[i]),
		    sizeof(cluster->addresses[i]));
		cluster->voters_cnt++;
	}
	return term;
}

/*
 * Warn if only some nodes have a TCP address.  Each node replies on a
 * connection that it opens itself, so across machines both sides need one.
 * This is not an error, because it works on a single machine.
 */
static void
warn_of_missing_addresses(const struct cluster *cluster)
{
	bool lacks_address = cluster->address[0] == '\0';
	size_t i = 0;

	while (i < cluster->voters_cnt &&
	    (cluster->addresses[i][0] == '\0') == lacks_address)
		i++;
	if (i == cluster->voters_cnt)
		return;
	if (lacks_address)
		warnx("n%" PRIu64 " gets no address, so members on other "
		    "machines cannot reach it; if there are any, remove it and "
		    "add another as nK=tcp:HOST:PORT", cluster->id);
	else
		warnx("n%" PRIu64 " has no address, "
		    "so n%" PRIu64 " cannot reach it from another machine; "
		    "see raftctl-member(1)", cluster->voters[i], cluster->id);
}

/*
 * Make one membership change of an addition.  If the first change is refused,
 * remove the new node's directory.
 */
static void
request_change_or_remove_dir(struct client *client, const char *change,
    uint64_t id, const char *address)
{
	redisReply *reply = request_change(client, change, id, address);

	if (reply->type == REDIS_REPLY_ERROR && !client_is_partly_done(client))
		new_node_remove_dir();
	exit_if_change_refused(client, reply);
	freeReplyObject(reply);
	client_set_partly_done(client, true);
}

/*
 * Create the node's directory, and add it as a learner.  old_id is the node
 * that it replaces, or 0.  Return true if the old node had to be removed first,
 * because two members cannot share an address.
 */
static bool
add_learner(struct client *client, const struct options *opt, uint64_t id,
    const char *address, uint64_t old_id)
{
	redisReply *members = fetch_members(client);
	const redisReply *former = find_member(members, old_id);
	const char *role = get_role(members, id);
	bool has_dir, is_added,
	    shares_address = former != NULL && address[0] != '\0' &&
	    strcmp(get_tcp_address(former), address) == 0;
	struct cluster cluster, existing;
	char keys[KEYS_NAMES_SIZE];
	uint64_t term =
	    build_new_node_config(client, members, id, address, &cluster, keys);

	has_dir = new_node_has_dir(opt, &cluster, &existing);
	is_added = has_dir && strcmp(role, "learner") == 0;
	if (!is_added && role[0] != '\0' && strcmp(role, "spare") != 0)
		errx(EX_DATAERR, "n%" PRIu64 " is a member already. If it has "
		    "lost its disk, replace it with a node that has a new "
		    "number: raftctl member replace", id);
	refuse_changed_address(members, id, address);
	freeReplyObject(members);
	local_verify_log_owner(new_node_get_parent_dir(opt),
	    has_dir ? &existing : &cluster);
	if (!is_added && !opt->quiet)
		warn_of_missing_addresses(&cluster);
	if (!has_dir) {
		new_node_create_dir(opt, &cluster, keys);
		client_set_failure_cleanup(client, new_node_remove_dir);
	} else if (existing.state == CLUSTER_NEW) {
		new_node_mark_joining(opt, &cluster, existing.address);
	}
	if (!is_added)
		new_node_record_term(opt, id, term);
	if (old_id != 0)
		new_node_record_replaced(opt, id, old_id);
	if (shares_address) {
		request_change_or_remove_dir(client, "REMOVE", old_id, "");
		advise_key_rotation(client, opt, old_id);
	}
	if (!is_added)
		request_change_or_remove_dir(client, "ADD", id, address);
	client_set_failure_cleanup(client, NULL);
	return shares_address;
}

enum promotion { PROMOTION_DONE, PROMOTION_SILENT, PROMOTION_BEHIND };

/* Ask once for a promotion.  Exit on a refusal that waiting cannot resolve. */
static enum promotion
try_promotion(struct client *client, uint64_t id)
{
	redisReply *reply = request_change(client, "PROMOTE", id, "");
	enum promotion outcome = PROMOTION_DONE;

	if (reply_is_error(reply,
	    "ERR the node does not answer or cannot keep up"))
		outcome = PROMOTION_BEHIND;
	else if (reply_is_error(reply, "ERR the node does not answer"))
		outcome = PROMOTION_SILENT;
	else
		exit_if_change_refused(client, reply);
	freeReplyObject(reply);
	return outcome;
}

/* Try until -W is over, since the node may just have been started. */
static enum promotion
retry_promotion(struct client *client, const struct options *opt, uint64_t id)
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
exit_not_caught_up(int status, uint64_t id, const char *next_command)
{
	errx(status, "n%" PRIu64 " is still catching up with the cluster's "
	    "data; run %s, with a longer -W to wait for it", id, next_command);
}

static int
promote_or_exit(struct client *client, const struct options *opt, uint64_t id)
{
	enum promotion outcome = retry_promotion(client, opt, id);

	if (outcome == PROMOTION_BEHIND)
		exit_not_caught_up(client_is_partly_done(client) ? EX_UNKNOWN :
		    EX_DATAERR, id, "this command again");
	if (outcome == PROMOTION_SILENT)
		errx(client_is_partly_done(client) ? EX_UNKNOWN : EX_DATAERR,
		    "n%" PRIu64 " does not answer", id);
	return EX_OK;
}

/* --- replacing ----------------------------------------------------------- */

/*
 * Add and promote the new node, and remove the old one.  Finished steps are
 * skipped, so the command can be repeated.  An existing voter is accepted as
 * the new node only if it was added for this replacement.
 */
static int
replace_member(struct client *client, const struct options *opt,
    uint64_t old_id, uint64_t id, const char *address)
{
	redisReply *members = fetch_members(client);
	bool is_voter = strcmp(get_role(members, id), "voter") == 0;
	bool is_learner = strcmp(get_role(members, id), "learner") == 0;
	bool has_old_node = get_role(members, old_id)[0] != '\0';
	char next_command[64] = "this command again";
	enum promotion outcome;
	struct cluster cluster;

	if (old_id == id)
		errx(EX_USAGE,
		    "the new node's number must differ from the old node's");
	refuse_changed_address(members, id, address);
	freeReplyObject(members);
	if (!has_old_node && !is_voter &&
	    !new_node_is_replacement(opt, id, old_id))
		errx(EX_DATAERR, "n%" PRIu64 " is not a member%s", old_id,
		    is_learner ? "; to make the new node a voter, use: "
		    "raftctl member promote" : "");
	if (is_voter && !new_node_is_replacement(opt, id, old_id))
		errx(EX_DATAERR, "n%" PRIu64 " is a voter already, "
		    "and %s has no record that it was added to replace "
		    "n%" PRIu64 ". If it was, finish with: raftctl member "
		    "remove n%" PRIu64 ". Otherwise name a new node", id,
		    new_node_get_parent_dir(opt), old_id, old_id);
	/* The directory of a learner may have moved to its machine. */
	if (!is_voter && (!is_learner ||
	    cluster_read(new_node_get_parent_dir(opt), id, &cluster) == 0 ||
	    errno != ENOENT)) {
		if (add_learner(client, opt, id, address, old_id))
			has_old_node = false;
		client_set_partly_done(client, true);
	}
	/*
	 * After the new node's directory has moved to its machine, replace
	 * would take the removed node for a typing error.  So advise promote
	 * instead.
	 */
	if (!has_old_node)
		(void)snprintf(next_command, sizeof(next_command),
		    "raftctl member promote n%" PRIu64, id);
	outcome = is_voter ? PROMOTION_DONE : retry_promotion(client, opt, id);
	if (outcome == PROMOTION_BEHIND)
		exit_not_caught_up(EX_TEMPFAIL, id, next_command);
	if (outcome == PROMOTION_SILENT)
		errx(EX_TEMPFAIL, "n%" PRIu64 " is added, but does not run "
		    "yet, or the leader cannot reach it.  Start it with "
		    "%s/n%" PRIu64 ", on its machine, then run %s", id,
		    new_node_get_parent_dir(opt), id, next_command);
	client_set_partly_done(client,
	    client_is_partly_done(client) || !is_voter);
	return has_old_node ?
	    change_member_or_exit(client, opt, "REMOVE", old_id) : EX_OK;
}

int
ctl_member(struct client *client, const struct options *opt, int argc,
    char *argv[])
{
	static const char *const changes[][2] = {
		{ "demote", "DEMOTE" }, { "remove", "REMOVE" },
	};
	char address[CLUSTER_ADDRESS_MAX];
	uint64_t id, old_id = 0;
	size_t i;

	if (argc == 0 || (argc == 1 && strcmp(argv[0], "list") == 0))
		return print_members(client);
	/* With a stale member list, necessary steps could be skipped. */
	client_use_linearizable_reads(client);
	if (argc != (strcmp(argv[0], "replace") == 0 ? 3 : 2))
		ctl_usage_error("add, promote, "
		    "demote and remove take one node, and replace takes two");
	if (argc == 3 && cluster_parse_id(argv[1], &old_id) == -1)
		errx(EX_USAGE, "%s: not a node name, such as n2", argv[1]);
	if (cluster_parse_member(argv[argc - 1], &id, address) == -1)
		errx(EX_USAGE, "%s: expected a node name, such as n4, "
		    "or n4=" SOCK_TCP_FORM, argv[argc - 1]);
	if (argc == 3)
		return replace_member(client, opt, old_id, id, address);
	if (strcmp(argv[0], "add") == 0) {
		(void)add_learner(client, opt, id, address, 0);
		return EX_OK;
	}
	if (strcmp(argv[0], "promote") == 0 && address[0] == '\0') {
		connect_to_live_node(client);
		return promote_or_exit(client, opt, id);
	}
	for (i = 0; i < sizeof(changes) / sizeof(changes[0]); i++)
		if (strcmp(argv[0], changes[i][0]) == 0 && address[0] == '\0') {
			connect_to_live_node(client);
			return change_member_or_exit(client, opt, changes[i][1],
			    id);
		}
	ctl_usage_error("use list, add, replace, promote, demote or remove");
}

/*
 * client: requests to a cluster, through any node that answers.
 *
 * Errors:  unless a function says otherwise, it ends the program with the
 *          status of raftctl(1).  Replies are the caller's.
 */
#ifndef CMD_RAFTCTL_CLIENT_CLIENT_H
#define CMD_RAFTCTL_CLIENT_CLIENT_H

#include "arguments.h"
#include "info.h"
#include "reply.h"
#include "cmd/raftctl/base/options.h"
#include "lib/base/clock.h"
#include "lib/raft/cluster_file.h"

#define CLIENT_TRY_NS	INT64_C(2000000000)	/* for the answer of one node */
#define CTL_WARN_MARGIN_NS	INT64_C(2000000000)	/* before the end: no warning */
#define CTL_NO_MEMBERS	"no node that answers has the list of members yet"

/* Find the nodes.  A process has one client, which lives until it exits. */
struct client	*client_open(const struct options *opt);

/*
 * Until it is answered or -W is over; then the program ends with 69, or with 79
 * when a write may have happened.  An error that is an answer is returned.
 */
redisReply	*client_read(struct client *client,
    const struct arguments *request);
redisReply	*client_write(struct client *client,
    const struct arguments *request);
redisReply	*client_change_members(struct client *client, const struct arguments *request);	/* members */

/* Does a majority confirm a read within -W?  "No" does not end the program. */
bool	client_finds_majority(struct client *client);
/* The last fencing token, as far as the node that is asked knows. */
int64_t	client_read_last_token(struct client *client);

/* Read linearly from the next connection on, whatever -c says. */
void	client_set_linear(struct client *client);
/* Do not report delays. */
void	client_set_quiet(struct client *client);
/* Give a single node all of -W for its answer. */
void	client_extend_try_timeout(struct client *client);
/* Call this, unless it is NULL, before giving up on what was not done. */
void	client_set_undo(struct client *client, void (*undo)(void));
/* Is a part of the verb's work done?  Then a failure is status 79. */
bool	client_is_partly_done(const struct client *client);
void	client_set_partly_done(struct client *client, bool is_partly_done);
/* May the last write have arrived once before it was answered? */
bool	client_was_write_resent(const struct client *client);
/* The last error that a node gave for this request, or "". */
const char	*client_get_error(const struct client *client);
void	client_set_error(struct client *client, const char *text);
/* The node that is asked: its name for messages; a number for comparisons. */
const char	*client_get_node_name(const struct client *client);
size_t	client_get_endpoint(const struct client *client);
/* Is the connection new, so that it may lead to another cluster? */
bool	client_is_cluster_unverified(const struct client *client);
void	client_set_cluster_verified(struct client *client);
/* May nodes be on other machines? */
bool	client_has_remote_nodes(const struct client *client);
/* Is this node reached by its socket on this machine? */
bool	client_is_local_node(const struct client *client, uint64_t id);

/* --- single tries; retry.h has the policy for more ------------------- */

void	client_exit_if_refused(const struct client *client);	/* exit if a node refused us */
const char	*client_describe_no_answer(const struct client *client);	/* of all that may be asked */
void	client_begin_request(struct client *client);	/* a request, before its first try */
/* Why its tries have failed; the text is good until the next call. */
const char	*client_describe_failure(const struct client *client);
void	client_disconnect(struct client *client);	/* close the connection */
void	client_switch_node(struct client *client);	/* and ask another node next */

/*
 * One try, on any node: a reply, or NULL: nobody answered, or not in time, and the
 * next node's turn has come.
 * *maybe is set when the request may have reached somebody.  If it is set before,
 * or a part is done, the program does not end when all nodes refuse to talk to us.
 */
redisReply	*client_try_request(struct client *client,
    const struct arguments *request, struct mono deadline, int64_t timeout_ns,
    bool *may_have_arrived);

/* The same request as one that is carried out once, however often it is sent. */
void	client_make_idempotent(struct client *client,
    const struct arguments *request, struct arguments *once, char seq[24]);

/*
 * Between two requests of a long wait: every 2 s, ask which members there are on
 * other machines.  A failure only ends the connection.
 */
void	client_refresh_members(struct client *client, int64_t timeout_ns);
/* Look up all nodes in the background, in case the name server fails later. */
void	client_refresh_dns(const struct client *client);
/* Was a node left unasked because no name server has answered? */
bool	client_has_dns_timeout(const struct client *client);
/* Wait for the lookups of all nodes, as long as -W allows. */
void	client_await_dns(struct client *client);
/* Use the members that a child process, which has ended, learnt that way. */
void	client_use_learned_members(struct client *client);

/* --- streams --------------------------------------------------------- */

/*
 * Ask until there is an answer, from whichever node: the number to go on from
 * is ours, so nothing is missed or told twice.  -W bounds how long nobody may
 * answer, not how long nothing may happen.  NULL: this is another cluster.
 */
redisReply	*client_read_stream(struct client *client,
    const struct arguments *request);
/*
 * Nothing has come for a while, up to this number.  That is no answer from a node
 * that knows no leader or cannot reach it, nor from one that has not got what the
 * leader had at the last look.  Then another one is asked.
 */
void	client_check_idle_stream(struct client *client, const char *command,
    int64_t from);
/* The number that a command answers, or that stands there in its array. */
int64_t	client_read_number(struct client *client, const char *command,
    size_t element);
/*
 * Does the connection lead to the cluster that we know?  Asks only on a fresh one.
 * Without an answer this is true, and the connection stays fresh.
 */
bool	client_verify_cluster(struct client *client);

/* --- single nodes ---------------------------------------------------- */

/*
 * What one node says to a command of INFO or SNAPSHOT: over its socket
 * if it is here, else through a node that answers.  NULL, and *why is a word
 * for it.
 */
redisReply	*client_query_node(struct client *client, uint64_t id,
    int64_t timeout_ns, const char *command, const char **why);

extern const char	node_down[];	/* it is here, and refuses */
extern const char	node_silent[];	/* down, hung or cut off */
extern const char	node_too_old[];	/* it is too old to say more */
extern const char	node_unasked[];	/* those that answer are too old to ask it */

/*
 * All nodes that answer or may be members; their number.  *ids stays
 * valid.  Ends the program if those that answer know no members.
 */
size_t	client_list_nodes(struct client *client, const uint64_t **ids);

/*
 * From now on, read only the own copy of one node: of those that answer, the
 * one that has applied most.  Returns its number, or 0 if none has any data.
 */
uint64_t	client_choose_newest_replica(struct client *client);

#endif /* CMD_RAFTCTL_CLIENT_CLIENT_H */

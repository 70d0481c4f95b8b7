/*
 * client: send requests to a cluster, through any node that answers.
 *
 * Errors:  Unless a function says otherwise, a failure ends the program with
 *          the status that raftctl(1) lists.  The caller frees all replies.
 */
#ifndef CMD_RAFTCTL_CLIENT_CLIENT_H
#define CMD_RAFTCTL_CLIENT_CLIENT_H

#include "check_reply.h"
#include "parse_info_reply.h"
#include "request_arguments.h"
#include "cmd/raftctl/base/options.h"
#include "lib/base/clock.h"
#include "lib/raft/cluster_file.h"

/* One node gets this long to answer. */
#define CLIENT_TRY_NS		INT64_C(2000000000)
/* A delay is not reported if the deadline is less than this time away. */
#define CTL_WARN_MARGIN_NS	INT64_C(2000000000)

#define CTL_NO_MEMBERS	"no node that answers has the list of members yet"

/* Find the nodes.  A process has one client, which lives until it exits. */
struct client	*client_open(const struct options *opt);

/*
 * Retry a request until it is answered, and return the reply, which may be an
 * error.  When -W is over, exit with 69, or with 79 if a write may have been
 * applied.  The cluster applies a write only once, however often it is sent.
 */
redisReply	*client_read(struct client *client,
    const struct arguments *request);
redisReply	*client_write(struct client *client,
    const struct arguments *request);

/* Retry a membership change.  The cluster does not recognize its repeats. */
redisReply	*client_change_members(struct client *client,
    const struct arguments *request);

/* Does a majority confirm a read within -W?  "No" does not end the program. */
bool	client_can_reach_majority(struct client *client);

/* Return the newest fencing token that the answering node knows. */
int64_t	client_read_fencing_token(struct client *client);

/* Make reads linearizable from the next connection on, whatever -c says. */
void	client_use_linearizable_reads(struct client *client);

/* Do not warn when a request is delayed. */
void	client_set_quiet(struct client *client);

/* Let one try last for the whole time of -W. */
void	client_extend_try_timeout(struct client *client);

/*
 * Set a function to call before exiting over a request that definitely failed.
 */
void	client_set_failure_cleanup(struct client *client, void (*undo)(void));

/* Has the verb already changed something?  A failure then exits with 79. */
bool	client_is_partly_done(const struct client *client);
void	client_set_partly_done(struct client *client, bool is_partly_done);

/* Might an earlier try of the last write have reached the cluster too? */
bool	client_was_write_resent(const struct client *client);

/* Return the last error that a node sent for this request, or "". */
const char	*client_get_error(const struct client *client);
void	client_set_error(struct client *client, const char *text);

/* Return the name or address of the current node, for messages. */
const char	*client_get_node_name(const struct client *client);

/* Return the current endpoint's index, which shows a switch of nodes. */
size_t	client_get_endpoint_index(const struct client *client);

/* Has the connected node not yet said which cluster it belongs to? */
bool	client_is_cluster_unverified(const struct client *client);
void	client_set_cluster_verified(struct client *client);

/* Might some nodes be on other machines? */
bool	client_has_remote_nodes(const struct client *client);

/* Is this node reached by its socket on this machine? */
bool	client_is_local_node(const struct client *client, uint64_t id);

/* --- single tries; retry.h decides when to repeat them ------------------- */

/* Exit if access was refused, for example because of a wrong password. */
void	client_exit_if_refused(const struct client *client);

/* Return the message that no node answers, with the cause if it is known. */
const char	*client_describe_no_answer(const struct client *client);

/* Forget the errors of the previous request. */
void	client_clear_errors(struct client *client);

/* Return why the request has failed.  The text is valid until the next call. */
const char	*client_describe_failure(const struct client *client);

void	client_disconnect(struct client *client);

/* Close the connection, so that the next try goes to the next node. */
void	client_switch_node(struct client *client);

/*
 * Send the request once, to any node.  If no reply comes in time, switch to the
 * next node and return NULL; *may_have_arrived is then set if a node may have
 * received the request.
 *
 * Refused access ends the program, unless *may_have_arrived was already set or
 * the verb is partly done.
 */
redisReply	*client_try_request(struct client *client,
    const struct arguments *request, struct mono deadline, int64_t timeout_ns,
    bool *may_have_arrived);

/*
 * Prefix the request with our session and a new sequence number, so that the
 * cluster applies it only once.  seq is the buffer for that number.
 */
void	client_make_idempotent(struct client *client,
    const struct arguments *request, struct arguments *wrapped,
    char seq[INT_TEXT_SIZE]);

/*
 * Update the addresses of remote members, at most every 2 seconds.  Call this
 * between the requests of a long wait.  A failure only closes the connection.
 */
void	client_refresh_members(struct client *client, int64_t timeout_ns);

/* Look up all nodes in the background, in case the name server fails later. */
void	client_refresh_dns(const struct client *client);

/* Was a node left unasked because no name server has answered? */
bool	client_has_dns_timeout(const struct client *client);

/* Wait until the host names of all nodes are resolved, or -W is over. */
void	client_await_dns(struct client *client);

/*
 * Rebuild the endpoints from the last member list, which a lock's guardian
 * process may have fetched.
 */
void	client_rebuild_endpoints(struct client *client);

/* --- streams --------------------------------------------------------- */

/*
 * Send a blocking read, such as RWATCH, until some node answers.  The request
 * names its own position, so a switch of nodes neither skips nor repeats
 * anything.  -W limits only the time in which no node answers.  Return NULL if
 * the node belongs to another cluster than before.
 */
redisReply	*client_read_stream(struct client *client,
    const struct arguments *request);

/*
 * Call this when a stream has had no data, with its next position in from.
 * Switch nodes if the current one is cut off from the leader or lags behind,
 * because it could hide new data.  command reads the leader's position.
 */
void	client_fail_over_if_lagging(struct client *client, const char *command,
    int64_t from);

/* Run a command, and return its integer reply, or that element of its array. */
int64_t	client_query_integer(struct client *client, const char *command,
    size_t element);

/*
 * Return false if a new connection leads to another cluster than before.  If
 * the node does not answer, return true, and leave the connection unverified.
 */
bool	client_verify_same_cluster(struct client *client);

/* --- single nodes ---------------------------------------------------- */

/*
 * Send INFO or SNAPSHOT to one node: directly if it is local, and otherwise
 * through another node.  On failure, return NULL and set *why to a short
 * reason, usually one of the constants below.
 */
redisReply	*client_query_node(struct client *client, uint64_t id,
    int64_t timeout_ns, const char *command, const char **why);

/* The node is local, and nothing listens on its socket. */
extern const char	node_down[];

/* The node is down, hung or cut off. */
extern const char	node_silent[];

/* The node runs, but its release does not accept a forwarded query. */
extern const char	node_too_old[];

/* The nodes that we can reach are too old to forward a query. */
extern const char	node_unasked[];

/*
 * Point *ids to a static list of the nodes that answer or may be members, and
 * return their count.  Exit if the nodes that answer know no members.
 */
size_t	client_list_nodes(struct client *client, const uint64_t **ids);

/*
 * Send all later reads, as stale reads, to the reachable node that has applied
 * the most entries.  Return its id, or 0 if no node has any data.
 */
uint64_t	client_choose_newest_replica(struct client *client);

#endif /* CMD_RAFTCTL_CLIENT_CLIENT_H */

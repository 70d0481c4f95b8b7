/*
 * cluster_view: collect the reply to INFO from every node.
 *
 * Remote members are queried through another node.  So a remote member that
 * does not answer may be down, or only cut off from that node.
 */
#ifndef CMD_RAFTCTL_CLIENT_CLUSTER_VIEW_H
#define CMD_RAFTCTL_CLIENT_CLUSTER_VIEW_H

#include "client.h"
#include "local_nodes.h"

/* A node counts as alive if it has answered the leader within this time. */
#define RECENT_CONTACT_MS	200
#define VIEW_NODES_MAX		(CTL_NODES_MAX + CLUSTER_NODES_MAX)

struct view {
	uint64_t ids[VIEW_NODES_MAX];
	/* Each node's reply to INFO, or NULL if it gave none. */
	redisReply *info[VIEW_NODES_MAX];
	const char *why[VIEW_NODES_MAX];	/* Why the reply is missing. */
	size_t cnt;
	const char *leader;	/* The INFO of the serving leader, or NULL. */
	/* The INFO with the most reliable member list, or NULL. */
	const char *best_info;
	/* A leader exists, although it may be too old to give us its INFO. */
	bool has_leader;
	/* The leader that best_info names does not answer. */
	bool leader_silent;
};

/* Fill an empty view: query the local nodes, and then the members they list. */
void	view_collect(struct client *client, struct view *view);

/* Free the replies.  The view can then be filled again. */
void	view_release(struct view *view);

/*
 * If a node was silent, pause and query the leader again.  The leader may have
 * heard from that node just before it stopped.
 */
void	view_requery_leader_if_needed(struct client *client, struct view *view);

/* Query the i-th node.  The caller must have freed its previous reply. */
void	view_query_node(struct client *client, struct view *view, size_t i);

/*
 * Return the text after a field, such as "lag=", in the leader's report on a
 * follower.  Return NULL if there is no leader or no such report.
 */
const char	*view_get_follower_text(const struct view *view, uint64_t id,
    const char *field, char buffer[128]);

/* Return a number from the leader's report on a follower, or -1 if none. */
int64_t	view_get_follower_int(const struct view *view, uint64_t id,
    const char *field);

/* Return how many entries the i-th node is behind, or -1 if that is unknown. */
int64_t	view_get_lag(const struct view *view, size_t i);

/* Does the leader know that this node is no member? */
bool	view_is_non_member(const struct view *view, uint64_t id);

/* Warn of useless addresses in -C, and exit if they lead to two clusters. */
void	view_verify_given_addresses(struct client *client,
	    const struct view *view);

#endif /* CMD_RAFTCTL_CLIENT_CLUSTER_VIEW_H */

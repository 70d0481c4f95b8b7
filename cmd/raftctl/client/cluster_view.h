/*
 * cluster_view: what each node says about itself and the cluster.  Members that are on
 * other machines are asked through a node that answers, so a silent one may be
 * down or cut off from that node.
 */
#ifndef CMD_RAFTCTL_CLIENT_CLUSTER_VIEW_H
#define CMD_RAFTCTL_CLIENT_CLUSTER_VIEW_H

#include "client.h"
#include "local_nodes.h"

#define RECENT_CONTACT_MS	200		/* what the leader has just heard of */
#define VIEW_NODES_MAX	(CTL_NODES_MAX + CLUSTER_NODES_MAX)

struct view {
	uint64_t ids[VIEW_NODES_MAX];
	redisReply *info[VIEW_NODES_MAX];	/* text, or NULL */
	const char *why[VIEW_NODES_MAX];	/* that it is NULL */
	size_t cnt;
	const char *leader;	/* what the serving leader tells, or NULL */
	const char *best_info;	/* what is best known of the members, or NULL */
	bool has_leader;		/* there is a leader, perhaps one that says little */
	bool leader_silent;	/* the one that `best` follows does not answer */
};

/* Ask the nodes here, the members that they name, and those that these name. */
void	view_collect(struct client *client, struct view *view);
/* Free the replies.  The view can then be filled again. */
void	view_release(struct view *view);
/* The leader may have heard a silent node just before that stopped. */
void	view_refresh_leader(struct client *client, struct view *view);
/* Ask the i-th node; the caller has freed its last answer. */
void	view_query_node(struct client *client, struct view *view, size_t i);
/* What the leader says of a node after "lag=" or "heard_ms="; NULL: nothing. */
const char	*view_get_peer_field(const struct view *view, uint64_t id,
    const char *field, char buffer[128]);
/* Return the same field as a number, or -1 if the leader reports none. */
int64_t	view_get_peer_number(const struct view *view, uint64_t id,
    const char *field);
/* Return how many entries the i-th node is behind, or -1 if that is unknown. */
int64_t	view_get_lag(const struct view *view, size_t i);
/* Does the leader know that this node is no member? */
bool	view_is_non_member(const struct view *view, uint64_t id);
/* Warn of useless addresses in the list; exit if they are of two clusters. */
void	view_check_addresses(struct client *client, const struct view *view);

#endif /* CMD_RAFTCTL_CLIENT_CLUSTER_VIEW_H */

/*
 * new_node_dir: prepare the directory of a node that is being added.  All
 * failures end the program.
 */
#ifndef CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H
#define CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H

#include "cmd/raftctl/base/options.h"
#include "lib/raft/cluster_file.h"

/* Return the cluster's directory, or "." if -C lists addresses. */
const char	*new_node_get_parent_dir(const struct options *opt);

/*
 * Return true if the node already has a cluster file, and read it into
 * existing.  Exit if that file names another cluster or another address.
 */
bool	new_node_has_dir(const struct options *opt,
    const struct cluster *cluster, struct cluster *existing);

/*
 * Create the directory.  key_names lists the cluster's peer keys, as in INFO.
 */
void	new_node_create_dir(const struct options *opt,
    const struct cluster *cluster, const char *key_names);

/* Remove the new node's directory, if this process has created it. */
void	new_node_remove_dir(void);

/*
 * Rewrite a cluster file made by init, so that the node joins the running
 * cluster instead of starting as one of its first voters.
 */
void	new_node_mark_joining(const struct options *opt,
    struct cluster *cluster, const char *address);

/*
 * Record the term in which the node is added; it will start in no earlier one.
 */
void	new_node_record_term(const struct options *opt, uint64_t id,
    uint64_t term);

/* Record, or check, that the node id was added to replace the node old_id. */
void	new_node_record_replaced(const struct options *opt, uint64_t id,
    uint64_t old_id);
bool	new_node_is_replacement(const struct options *opt, uint64_t id,
    uint64_t old_id);

#endif /* CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H */

/*
 * new_node_dir: that of a node which is being added.  Failures end the program.
 */
#ifndef CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H
#define CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H

#include "cmd/raftctl/base/options.h"
#include "lib/raft/cluster_file.h"

/* Where the directories of new nodes are made. */
const char	*new_node_get_parent_dir(const struct options *opt);
/* Is it there already, made for this cluster?  Then an addition goes on. */
bool	new_node_has_dir(const struct options *opt,
    const struct cluster *cluster, struct cluster *have);
/* in_use: the names of the keys of a running node, as in INFO. */
void	new_node_create_dir(const struct options *opt,
    const struct cluster *cluster, const char *in_use);
void	new_node_remove_dir(void);		/* remove it, if we created it */
/* With the directory that init wrote, it would start as one of the first voters. */
void	new_node_mark_joining(const struct options *opt,
    struct cluster *cluster, const char *address);
void	new_node_record_term(const struct options *opt, uint64_t id,
    uint64_t term);
/* Node id was added to replace node old. */
void	new_node_record_replaced(const struct options *opt, uint64_t id,
    uint64_t old);
bool	new_node_is_replacement(const struct options *opt, uint64_t id,
    uint64_t old);

#endif /* CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H */

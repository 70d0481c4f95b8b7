/*
 * new_node_dir: that of a node which is being added.  Failures end the program.
 */
#ifndef CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H
#define CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H

#include "cmd/raftctl/base/options.h"
#include "lib/raft/cluster_file.h"

/* Where the directories of new nodes are made. */
const char	*directory_top(const struct options *opt);
/* Is it there already, made for this cluster?  Then an addition goes on. */
bool	directory_is_begun(const struct options *opt, const struct cluster *cl,
    struct cluster *have);
/* in_use: the names of the keys of a running node, as in INFO. */
void	directory_create(const struct options *opt, const struct cluster *cl,
    const char *in_use);
void	directory_undo(void);		/* remove it, if we created it */
/* With the directory that init wrote, it would start as one of the first voters. */
void	directory_make_joining(const struct options *opt, struct cluster *cl,
    const char *address);
void	directory_note_term(const struct options *opt, uint64_t id,
    uint64_t term);
/* Node id was added to replace node old. */
void	directory_note_replaced(const struct options *opt, uint64_t id,
    uint64_t old);
bool	directory_replaces(const struct options *opt, uint64_t id,
    uint64_t old);

#endif /* CMD_RAFTCTL_CLUSTER_NEW_NODE_DIR_H */

/* data: the verbs for keys, records and backups. */
#ifndef CMD_RAFTCTL_DATA_DATA_H
#define CMD_RAFTCTL_DATA_DATA_H

#include "cmd/raftctl/client/client.h"

verb_fn	ctl_get, ctl_put, ctl_cas, ctl_del, ctl_list;
verb_fn	ctl_watch, ctl_propose, ctl_tail, ctl_dump, ctl_load;

/* ctl_watch() calls this if the user has given no command to run. */
verb_fn	ctl_print_changes;

/*
 * Wait up to a second for changes to keys with this prefix, starting at the
 * revision from.  Return an array of the next revision and up to max changes,
 * or an error such as COMPACTED.  Return NULL if the cluster has been created
 * again, which makes the revision meaningless.
 */
redisReply	*ctl_read_changes(struct client *client, const char *prefix,
    int64_t from, int64_t max);

/*
 * Let a qpop at standard input wait for the commits of ctl_propose().  Call
 * this before anything that may sleep, such as looking up a node's name.
 */
void	ctl_offer_confirms_to_qpop(void);

#endif /* CMD_RAFTCTL_DATA_DATA_H */

/* data: the verbs for keys, records and backups. */
#ifndef CMD_RAFTCTL_DATA_DATA_H
#define CMD_RAFTCTL_DATA_DATA_H

#include "cmd/raftctl/client/client.h"

verb_fn	ctl_get, ctl_put, ctl_cas, ctl_del, ctl_list;	/* kv.c */
verb_fn	ctl_print_changes, ctl_tail;				/* watch_and_tail.c */
verb_fn	ctl_propose;					/* propose.c */
verb_fn	ctl_watch;		/* watch_command.c; without a command, ctl_print_changes() */
verb_fn	ctl_dump;					/* dump.c */
verb_fn	ctl_load;					/* load.c */

/*
 * watch_and_tail.c: changes of keys that begin so, from a revision on: an array of the
 * revision to go on from and the changes, none if a second brought none; or an
 * error of the node, such as COMPACTED.  NULL: the cluster was made again, and this
 * revision is another one.
 */
redisReply	*ctl_read_changes(struct client *client, const char *prefix,
    int64_t from, int64_t max);

/*
 * Let a qpop at standard input wait for the commits of ctl_propose().  Call
 * this before anything that may sleep, such as looking up a node's name.
 */
void	ctl_offer_confirms_to_qpop(void);

#endif /* CMD_RAFTCTL_DATA_DATA_H */

/* net: partsim and the replicas behind it, while they run. */
#ifndef CMD_CAP_DEMO_NET_NET_H
#define CMD_CAP_DEMO_NET_NET_H

#include "process.h"
#include "cmd/cap-demo/base/options.h"
#include "cmd/cap-demo/record/partition_facts.h"
#include "cmd/cap-demo/store/conn.h"
#include "lib/netctl/client.h"

struct net {
	struct facts *facts;		/* set by the caller, filled here */
	char *dir;			/* of the net and the replicas */
	bool own_dir;			/* made by us, to be removed */
	struct netctl_client control;
	struct process partsim, nodes[DVV_NODES_MAX + 1];
	struct conn conns[DVV_NODES_MAX + 1];
	bool cut;			/* our partition is in force */
	bool watched;			/* probe: once the load has begun */
	uint64_t changes;		/* last seen, plus our verbs since */
};

void	net_start(struct net *n, const struct options *o);
void	net_attach(struct net *n, const struct options *o);	/* probe */
void	net_stop(struct net *n);
/* Send one verb, and exit if it is refused.  The reply lasts until the next. */
struct netctl_reply net_tell(struct net *n, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
void	net_heal(struct net *n);
void	net_kill_node(struct net *n, unsigned int id);
void	net_start_node(struct net *n, const struct options *o, unsigned int id);
void	net_wait_node(struct net *n, unsigned int id);
void	net_forget_data(struct net *n, unsigned int id);	/* amnesia */
void	net_connect(struct net *n, unsigned int id);
void	net_signals(void);		/* end by INT, TERM: clean up first */

/* --- links.c: the partition, and what the net tells ------------------- */

void	net_look(struct net *n, bool sides);	/* proofs; and sides */
void	net_note_load(struct net *n);	/* it starts now */
/* As net_tell(), for a fault that is not to be taken for somebody else's. */
void	net_set_fault(struct net *n, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
void	net_look_changes(struct net *n);	/* sets changed */
void	net_look_others(struct net *n);	/* kept and changed, once */
void	net_check_names(const struct net *n);	/* after net_look() */
/* In the words that follow the verb partition. */
void	net_cut(struct net *n, const char *words);

#endif /* CMD_CAP_DEMO_NET_NET_H */

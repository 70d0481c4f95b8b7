/* net: control the simulated network (partsim) and the replicas on it. */
#ifndef CMD_CAP_DEMO_NET_NET_H
#define CMD_CAP_DEMO_NET_NET_H

#include "child_process.h"
#include "cmd/cap-demo/base/options.h"
#include "cmd/cap-demo/record/partition_facts.h"
#include "cmd/cap-demo/store/buffered_conn.h"
#include "lib/netctl/client.h"

struct net {
	/* The caller owns the facts, and the functions below fill them in. */
	struct facts *facts;
	char *dir;			/* The directory of net and replicas. */
	bool dir_is_temporary;		/* net_stop() removes the directory. */
	struct netctl_client control;
	struct process partsim, nodes[DVV_NODES_MAX + 1];
	struct conn conns[DVV_NODES_MAX + 1];
	bool is_cut;			/* Our partition is in force. */
	/*
	 * Record fault changes by other users.  probe does so only
	 * under load.
	 */
	bool watches_faults;
	/* partsim's last count of fault changes, plus our own since then. */
	uint64_t expected_changes;
};

/* Start our own partsim and replicas, and connect to them. */
void	net_start(struct net *net, const struct options *options);
/* Connect to a net that the user has started, for the verb probe. */
void	net_attach(struct net *net, const struct options *options);
void	net_stop(struct net *net);
/*
 * Send a verb to partsim, and exit if it is refused.  The reply is valid until
 * the next verb is sent.
 */
struct netctl_reply net_send_verb(struct net *net, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
void	net_heal(struct net *net);
void	net_kill_node(struct net *net, unsigned int id);
void	net_start_node(struct net *net, const struct options *options,
	    unsigned int id);
void	net_wait_node_ready(struct net *net, unsigned int id);
/* Delete a replica's log, for --amnesia. */
void	net_erase_node_data(struct net *net, unsigned int id);
void	net_connect_node(struct net *net, unsigned int id);
/* Catch signals, and arrange for the net to be stopped when we exit. */
void	net_install_cleanup(void);

/* --- partition.c ---------------------------------------------------------- */

/* Refresh net->facts from partsim's status, and optionally the nodes' sides. */
void	net_refresh_links(struct net *net, bool find_sides);
/* From now on, record any change of a fault by another user of the net. */
void	net_track_foreign_faults(struct net *net);
/* Send a verb that changes a fault, and count the change as our own. */
void	net_set_fault(struct net *net, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));
/* Set facts->foreign_verb if another user has changed a fault. */
void	net_detect_fault_changes(struct net *net);
/*
 * Set facts->other_fault and facts->foreign_verb.  Call this once, at
 * the end.
 */
void	net_find_other_faults(struct net *net);
/*
 * Exit if a --node is repeated or is not in the net.  Call net_refresh_links()
 * first.
 */
void	net_validate_node_names(const struct net *net);
/* Partition the net, with these operands for partsim's verb "partition". */
void	net_partition(struct net *net, const char *operands);

#endif /* CMD_CAP_DEMO_NET_NET_H */

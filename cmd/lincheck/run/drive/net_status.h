/*
 * net_status: read the status and the log of the partsim net that a run uses.
 */
#ifndef CMD_LINCHECK_RUN_DRIVE_NET_STATUS_H
#define CMD_LINCHECK_RUN_DRIVE_NET_STATUS_H

#include <netinet/in.h>

#include "lib/base/num.h"
#include "lib/netctl/client.h"
#include "lib/netctl/netctl.h"

/* The longest wait for a reply.  partsim may need half of it for a restart. */
#define NET_REPLY_NS	(60 * NUM_NS_PER_S)
#define NET_STATUS_VERB	"status json"
/* The two lists of file names in struct net_node are cut at these lengths. */
#define NET_UNDONE_MAX	400
#define NET_OUTPUTS_MAX	160

struct net_node {
	char name[NETCTL_NAME_MAX + 1];
	/* The node's IP address, or "" in proxy mode. */
	char address[INET6_ADDRSTRLEN];
	bool has_processes, has_servers, has_disk;
	uint64_t syncs;			/* The number of syncs on its disk. */
	bool has_crashed;		/* A server has exited by itself. */
	/* The status of a server that has ended, or -1. */
	int exit_status;
	char outputs[NET_OUTPUTS_MAX];	/* The logs of its servers, or "". */
	/* The files that the node's last power cut changed, or "". */
	char undone[NET_UNDONE_MAX];
};

struct net_status {
	struct net_node nodes[NETCTL_NODES_MAX];
	size_t nodes_cnt;
};

/* Return the directory of the net, or NULL if the run has none. */
const char *net_directory_from_env(void);

/*
 * Update a status, initially zeroed, from a reply.  Nodes keep their indexes.
 */
void	net_parse_status(struct net_status *status, const char *body);

/* Find a node by its name or address; returns NULL if there is none. */
const struct net_node *net_find_node(const struct net_status *status,
	    const char *word);

/* These two wait for the net.  They return 0, or -1 with errno. */
int	net_read_status(struct netctl_client *net, struct net_status *status);
int	net_save_log(struct netctl_client *net, const char *path);

#endif /* CMD_LINCHECK_RUN_DRIVE_NET_STATUS_H */

/* proxy_state: the proxy's own state for the net, each node and each link. */
#ifndef CMD_PARTSIM_WIRE_PROXY_STATE_H
#define CMD_PARTSIM_WIRE_PROXY_STATE_H

#include <sys/queue.h>
#include <sys/socket.h>

#include "cmd/partsim/model/model.h"

#define PROXY_PIDS_MAX	16U		/* Registered processes of one node. */
/* Started servers of one node. */
#define PROXY_SUPERVISORS_MAX 16U
#define PROXY_NAMES_MAX	64U		/* Names that "socket" can declare. */

struct proxy_node {
	struct owned_file dir, to;	/* DIR/NODE and DIR/NODE/to. */
	int watch;			/* The inotify watch of dir, or -1. */
	struct process procs[PROXY_PIDS_MAX + PROXY_SUPERVISORS_MAX];
	size_t procs_cnt;
	bool has_addr;
	/* The source address of its connections. */
	struct sockaddr_storage addr;
};

/* The flows that wait for the rate of a link. */
struct rate_queue {
	TAILQ_HEAD(waiting, flow) flows;
	/* The flow that is served next; those before it are blocked. */
	struct flow *turn;
	int64_t spent_ns;		/* The rate is used up to this time. */
	struct timer timer;
};

struct proxy_link {
	/* The flows whose bytes take this link. */
	struct flow *flows;
	/* The listeners to which the node `from` connects. */
	struct listener *listeners;
	struct buf unmade;		/* Names of sockets that are missing. */
	/* Names of sockets that were created. */
	struct buf served;
	struct rate_queue rate_queue;
	uint64_t holders;		/* Flows that hold over FLOW_LITTLE. */
	uint64_t ended_by;		/* The last verb that reset a flow. */
	uint64_t ended;			/* How many flows that verb reset. */
};

struct proxy {
	struct listener *listeners;
	size_t listeners_cnt;
	size_t files_max;		/* The limit of open descriptors. */
	struct conn *conns;
	/* Closed connections, which are freed after the turn. */
	struct conn *dead;
	/* The sum of the holders of all links. */
	uint64_t holders;
	/* A shared buffer of FLOW_READ_MAX bytes. */
	unsigned char *buf;
	int pipe[2];			/* A pipe for large reads, or -1. */

	/* These notice the sockets that nodes bind in their directories. */
	int inotify;			/* -1 if the user has none left. */
	struct watch inotify_watch;
	struct timer scan;		/* It polls nodes without a watch. */
	char names[PROXY_NAMES_MAX][NETCTL_NAME_MAX + 1];
	size_t names_cnt;
};

#endif /* CMD_PARTSIM_WIRE_PROXY_STATE_H */

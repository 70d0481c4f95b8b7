/* state: what the proxy adds to the net, its nodes and its links. */
#ifndef CMD_PARTSIM_WIRE_STATE_H
#define CMD_PARTSIM_WIRE_STATE_H

#include <sys/queue.h>
#include <sys/socket.h>

#include "cmd/partsim/model/model.h"

#define PROXY_PIDS_MAX	16U		/* Registered processes of one node. */
/* Started servers of one node. */
#define PROXY_SUPERVISORS_MAX 16U
#define PROXY_NAMES_MAX	64U		/* Names that "socket" can declare. */

struct proxy_node {
	struct owned_file dir, to;		/* DIR/NODE and DIR/NODE/to. */
	int watch;			/* The inotify watch of dir, or -1. */
	struct process procs[PROXY_PIDS_MAX + PROXY_SUPERVISORS_MAX];
	size_t procs_cnt;
	bool has_addr;
	struct sockaddr_storage addr;	/* The source address of its calls. */
};

/* The flows that wait for the rate of a link. */
struct rate_queue {
	TAILQ_HEAD(waiting, flow) flows;
	struct flow *turn;		/* The flows before it are blocked. */
	int64_t spent_ns;		/* The rate is used up to this time. */
	struct timer timer;
};

struct proxy_link {
	struct flow *flows;		/* Their bytes go in this direction. */
	/* The listeners that `from` calls. */
	struct listener *listeners;
	struct buf unmade;		/* Names of ports that failed. */
	struct buf served;		/* Names of ports that were made. */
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
	struct conn *dead;		/* They are freed after the turn. */
	uint64_t holders;		/* The sum over all links. */
	unsigned char *buf;		/* It has FLOW_READ_MAX bytes. */
	int pipe[2];			/* A pipe for large reads, or -1. */

	/* These notice the sockets that nodes bind in their directories. */
	int inotify;			/* -1 if the user has none left. */
	struct watch inotify_watch;
	struct timer scan;		/* It polls nodes without a watch. */
	char names[PROXY_NAMES_MAX][NETCTL_NAME_MAX + 1];
	size_t names_cnt;
};

#endif /* CMD_PARTSIM_WIRE_STATE_H */

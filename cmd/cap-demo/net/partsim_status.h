/* partsim_status: the parts of partsim's "status json" that cap-demo uses. */
#ifndef CMD_CAP_DEMO_NET_PARTSIM_STATUS_H
#define CMD_CAP_DEMO_NET_PARTSIM_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define STATUS_NAME_MAX	40U
#define STATUS_VERB_MAX	256U

struct node_status {
	char name[STATUS_NAME_MAX];
	bool is_host;
	bool has_process;	/* A registered process is running. */
	bool paused;
};

struct link_status {
	char from[STATUS_NAME_MAX], to[STATUS_NAME_MAX];
	bool blocked;
	bool partly_cut;	/* A partition blocks only some connections. */
	bool hindered;		/* A fault may keep the nodes from agreeing. */
	bool bypassed;		/* Some connections avoid the net. */

	/* The net counts these from its start. */
	uint64_t carried, held, dropped, vanished;
	/* The number of connections that were deferred, refused or reset. */
	uint64_t deferred;
};

struct net_status {
	uint64_t changes;	/* The number of verbs that changed a fault. */
	char changed_by[STATUS_VERB_MAX];	/* The last of those verbs. */
	struct node_status *nodes;
	size_t nodes_cnt, nodes_cap;
	struct link_status *links;
	size_t links_cnt, links_cap;
};

/* Decode a reply that has one JSON object a line.  Exit if it is malformed. */
struct net_status net_status_decode(const char *body);
void	net_status_release(struct net_status *status);

#endif /* CMD_CAP_DEMO_NET_PARTSIM_STATUS_H */

/*
 * model: the nodes of a net, the directed links between them, and their faults
 * and counters.  Verbs change the model; traffic obeys it.
 *
 * Errors:  0, or -1 with errno.
 */
#ifndef CMD_PARTSIM_MODEL_MODEL_H
#define CMD_PARTSIM_MODEL_MODEL_H

#include <sys/queue.h>
#include <sys/socket.h>

#include "cmd/partsim/loop/loop.h"
#include "lib/buf.h"
#include "fault.h"
#include "rand.h"

#define LINK_PIDS_MAX	16U		/* processes of a node */
#define LINK_TIMERS	2		/* of one link */
#define LINK_UNKNOWN	0U		/* index of the node "?" */

/* What was made, so that nothing else is removed in its place. */
struct made {
	bool made;
	dev_t dev;
	ino_t ino;
};

struct process {
	pid_t pid;
	int fd;				/* pidfd */
	int last_fd, child_fd;		/* that it, or a child, called with */
	bool paused;
};

struct node {
	char name[NETCTL_NAME_MAX + 1];
	unsigned int index;
	struct made dir, to;
	int watch;			/* inotify */
	struct process procs[LINK_PIDS_MAX];
	size_t procs_cnt;
	bool chaos_paused;		/* and nobody has signalled it since */
	bool has_addr;
	struct sockaddr_storage addr;
};

/* The flows that wait for the rate of a link. */
struct rate_line {
	TAILQ_HEAD(waiting, flow) flows;
	struct flow *turn;		/* those before it are blocked */
	int64_t spent_ns;		/* the link's time is used up to here */
	struct timer timer;
};

struct link {
	struct node *from, *to;
	struct fault fault[FAULT_KINDS];
	unsigned int faults;		/* those that are on, as FAULT_BIT */
	void (*changed)(struct link_net *n, void *link);	/* or NULL */
	struct lane *lane;		/* packets that wait: packet/lane.c */
	uint64_t packets;		/* delivered */
	uint64_t faulted;		/* last by the verb of this number */
	uint64_t ended, ended_by;	/* connections that the faults of the
					   verb of this number have reset */
	enum netctl_frame frame;
	struct flow *flows;		/* whose bytes go this way */
	struct port *ports;		/* that `from` calls */
	struct buf unmade;		/* names of ports that failed */
	struct buf served;		/* and of those that have been there */
	struct rate_line rate_line;
	uint64_t buffered;		/* bytes of memory held */
	uint64_t holders;		/* flows that hold more than a little */
	uint64_t conns;			/* flows, now */
	uint64_t opened, deferred, refused, resets;
	uint64_t vanished;		/* unknown callers; see who_vanished() */
	uint64_t carried, held_ever, dropped;
	unsigned int direct;		/* connections past the proxy */
	bool bypassed;			/* one was seen while it was blocked */
	bool bitten;			/* by any fault, ever */
	struct timer flap;
	int64_t flap_up_ns, flap_down_ns;
	enum netctl_mode flap_mode;
	double flap_p;
	uint64_t flap_count;
	uint64_t flap_line_no;		/* of the scenario, until it was down */
	bool flap_is_down, flap_leads;	/* one of a pair leads the other */
};

struct link_net {
	struct control *ctl;		/* who gives orders: verb/verb.h */
	int64_t start_ns;
	bool running;			/* it is set up, and carries bytes */
	bool warned_direct;		/* of connections past the proxy */
	uint64_t seed;
	uint64_t verbs;			/* obeyed so far */
	const char *verb;		/* the last of them; static */
	uint64_t changes;		/* verbs that changed a fault */
	uint64_t changed;		/* the number of the last such verb */
	const char *changed_by;		/* and its name, or NULL */

	struct loop loop;
	struct hosts *hosts;		/* both NULL: the net is a proxy */
	struct packets *packets;

	struct node *nodes[NETCTL_NODES_MAX + 1];	/* [0] is "?" */
	size_t nodes_cnt;		/* with "?" */
	struct link *links[NETCTL_NODES_MAX + 1][NETCTL_NODES_MAX + 1];
	struct port *ports;
	size_t ports_cnt, clients_cnt, files_max;
	struct conn *conns, *dead;
	size_t conns_cnt;
	size_t cut_short;		/* streams, by the end of the net */
	unsigned char *buf;		/* LINK_READ_MAX */
	int pipe[2];			/* for large reads; -1: there is none */
	uint64_t buffered, holders;	/* of all links */
	uint64_t link_buffer, net_buffer;	/* the most it may be */

	bool fault_ever[FAULT_KINDS];	/* both by fault_counted_as() */
	uint64_t fault_effects[FAULT_KINDS];

	struct log *log;		/* record/record.h */
	struct trace *trace;
};

/* links.c */
struct node *node_find(struct link_net *n, const char *name);
/* The link, which is made if it is missing; NULL: no memory. */
struct link *link_get(struct link_net *n, unsigned int from, unsigned int to);
/* For everybody?  Who resets the answers blocks the link as well. */
bool	link_blocked(const struct link_net *n, const struct link *l);
/* Does a fault of at least this mode block some traffic, or all?  l may be NULL. */
bool	link_stopped(const struct link *l, enum netctl_mode least, bool all);

/* made.c */
/* Remember what has just been made at path; remove it if it is still that. */
void	made_at(struct made *m, const char *path);
bool	made_stands(const struct made *m, const char *path);
void	made_remove(const struct made *m, const char *path);

/* process.c */
int	process_open(pid_t pid, struct process *pr);	/* ESRCH: it ended */
bool	process_lives(const struct process *pr);
int	process_signal(const struct process *pr, int sig);
void	process_close(struct process *pr);	/* and let it go on */

#endif /* CMD_PARTSIM_MODEL_MODEL_H */

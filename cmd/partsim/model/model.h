/*
 * model: the nodes of a net, the directed links between them, and their faults
 * and counters.  Verbs change the model; traffic obeys it.
 *
 * Errors:  0, or -1 with errno.
 */
#ifndef CMD_PARTSIM_MODEL_MODEL_H
#define CMD_PARTSIM_MODEL_MODEL_H

#include <sys/types.h>

#include "fault.h"
#include "rand.h"
#include "socket_diag.h"
#include "traffic.h"
#include "cmd/partsim/loop/loop.h"
#include "lib/base/buf.h"

#define LINK_TIMERS	2		/* The timers that one link needs. */
#define NODE_UNKNOWN	0U		/* The index of the node "?". */

/* The identity of a file that partsim created, and may therefore remove. */
struct owned_file {
	bool created;
	dev_t dev;
	ino_t ino;
};

struct process {
	pid_t pid;
	int fd;				/* A pidfd of the process. */
	/*
	 * The descriptors with which the process, and a descendant, last
	 * connected to the proxy.  The next search tries them first.
	 */
	int last_fd, child_fd;
	bool paused;
	/* Signals go to its descendants instead. */
	bool is_supervisor;
};

/* This is enough for the list of the files that a power cut has changed. */
#define MODEL_UNDONE_LEN	2880

struct node {
	char name[NETCTL_NAME_MAX + 1];
	unsigned int index;		/* Its place in the nodes of the net. */
	bool chaos_paused;		/* Its last signal came from chaos. */
	bool chaos_killed;		/* Chaos still has to restart it. */
	bool crashed;			/* One of its servers has failed. */
	bool has_disk;			/* It is ready for a power cut. */
	bool is_strict;			/* Its disk has --strict. */
	/* The files that its last power cut changed. */
	char undone[MODEL_UNDONE_LEN];
	size_t servers_cnt;		/* Commands that "restart" would run. */
	struct proxy_node *proxy;	/* NULL in a net of hosts. */
};

/* A link that goes down and up by itself; verb/flap.c owns the fields. */
struct flap {
	struct timer timer;		/* It fires at the next change. */
	int64_t up_ns, down_ns;
	enum netctl_mode mode;		/* The modifiers of the verb. */
	double p;
	uint64_t count;
	/* The scenario's line until the link first goes down; otherwise 0. */
	uint64_t line_no;
	bool is_down;
	bool leads;			/* Its timer serves both directions. */
};

/* One direction between two nodes. */
struct link {
	struct node *from, *to;
	struct fault fault[FAULT_KINDS];
	unsigned int faults;		/* The faults in force, as FAULT_BIT. */
	uint64_t faulted;		/* The last verb that set a fault. */
	bool bitten;			/* A fault has ever touched traffic. */
	struct flap flap;
	enum netctl_frame frame;

	/* partsim-log(5) explains these counters. */
	uint64_t conns, opened, deferred, refused, resets, vanished;
	uint64_t packets, carried, held_ever, dropped;
	unsigned int direct;
	uint64_t calls;			/* Open connections made by `from`. */
	uint64_t buffered;		/* Bytes of memory that it holds. */
	bool bypassed;			/* A direct connection evaded a cut. */

	/* These describe the direct connection that was found last. */
	const char *direct_advice;	/* How the user can avoid it. */
	char direct_path[DIAG_PATH_LEN];	/* With hosts, its socket. */

	struct proxy_link *proxy;	/* NULL in a net of hosts. */
	/* NULL until a packet has to wait. */
	struct link_queue *link_queue;
};

struct net {
	struct loop loop;
	int64_t start_ns;
	bool running;			/* It is set up, and carries bytes. */
	uint64_t seed;

	struct node *nodes[NETCTL_NODES_MAX + 1];	/* The first is "?". */
	size_t nodes_cnt;		/* This includes "?". */
	struct link *links[NETCTL_NODES_MAX + 1][NETCTL_NODES_MAX + 1];

	/* Verbs are numbered from 1, in the order in which they run. */
	uint64_t verbs;			/* The number of the last verb. */
	const char *verb;		/* The name of the last verb. */
	uint64_t changes;		/* How many verbs changed a fault. */
	uint64_t changed;		/* The last verb that changed one. */
	const char *changed_by;		/* The name of that verb, or NULL. */

	/* The evidence for "assert bit", indexed by fault_counted_as(). */
	bool fault_ever[FAULT_KINDS];
	uint64_t fault_effects[FAULT_KINDS];

	size_t clients_cnt;		/* Open control connections. */
	size_t conns_cnt;		/* Open connections between nodes. */
	size_t cut_short;		/* Streams reset by the net's end. */
	bool warned_direct;		/* The user was warned of a bypass. */
	uint64_t buffered;		/* Bytes of memory in all links. */
	uint64_t link_buffer;		/* The most bytes in one link. */
	uint64_t net_buffer;		/* The most bytes in all links. */

	/* The state of the traffic is either proxy, or the other two. */
	const struct traffic *traffic;
	struct proxy *proxy;
	struct hosts *hosts;
	struct packets *packets;

	struct servers *servers;	/* See verb/supervised_servers.h. */
	struct control *ctl;		/* See verb/verb.h. */
	struct log *log;		/* See record/record.h. */
	struct trace *trace;
};

/* links.c */
struct node *node_find(struct net *net, const char *name);
/* Return the link, and create it if needed.  NULL means no memory. */
struct link *link_ensure(struct net *net, unsigned int from, unsigned int to);
/*
 * Is the link blocked for all traffic?  A fault that resets the opposite
 * direction blocks this one too.
 */
bool	link_is_blocked(const struct net *net, const struct link *link);
/* Do the faults let every connection and packet through? */
bool	link_is_unblocked(const struct net *net, const struct link *link);
/*
 * Does a fault of at least min_mode block some of the link's traffic, or with
 * entirely all of it?  link may be NULL.
 */
bool	link_has_block(const struct link *link, enum netctl_mode min_mode,
	    bool entirely);

/* owned_files.c */
/*
 * Record a file that was just created, check whether the path still names that
 * file, and remove it only if so.
 */
void	owned_file_record(struct owned_file *file, const char *path);
bool	owned_file_is_at(const struct owned_file *file, const char *path);
void	owned_file_remove(const struct owned_file *file, const char *path);

/* signal_process.c */
/* This fails with ESRCH if the process has exited. */
int	process_open(pid_t pid, struct process *process);

bool	process_is_alive(const struct process *process);
int	process_signal(const struct process *process, int sig);
/* Close the pidfd, and resume the process if it is paused. */
void	process_close(struct process *process);

#endif /* CMD_PARTSIM_MODEL_MODEL_H */

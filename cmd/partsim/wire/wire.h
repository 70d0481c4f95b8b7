/*
 * wire: links between nodes, the bytes on them, and faults.  It knows nothing
 * of the words that users type; net/ tells it what to do.
 *
 * loop.c     events, timers, and what is left for later
 * links.c    nodes, links, and who is on them
 * address.c, made.c, port.c   listening sockets
 * who.c      which node a caller of a shared listener is
 * conn.c     callers are accepted; dial.c calls their destination; end.c reads
 *            and writes a socket; close.c ends a connection
 * pump.c     bytes through a connection; queue.c what waits in the net;
 *            message.c what is held, dropped, or cut into messages that have
 *            faults of their own; frame.c where messages end
 * rate.c     whose bytes a slow link carries next
 * decide.c   which fault hits which connection; rand.c its dice
 * fault.c    faults are set and lifted
 * log.c      what was done and decided; trace.c what was seen on the wire
 *
 * A byte from n1 to n2.  n1 calls the port DIR/n1/to/n2; conn_accept() finds
 * the link and which of its faults hit, conn_dial() calls n2 if nothing blocks.
 * A connection has two flows, one for each direction, and flow_pump() turns the
 * caller's: flow_in() reads, and writes straight on if no fault hits; else
 * flow_ingest() queues the byte in a chunk, and flow_out() delivers it when its
 * time has come.
 *
 * A fault is set on a link.  By fault_set() each flow on the link gets a bit in
 * `hit`.  One that blocks stops flow_out(), and flow_in() fills the queue up to
 * its bound; fault_lift() takes the bit away and has flow_pump() turn again.
 *
 * Errors:  0, or -1 with errno.
 * Calls go one way, too: a file calls none of those that call it.  What must
 * call upwards (an event, a timer) was given a function.
 */
#ifndef CMD_PARTSIM_WIRE_WIRE_H
#define CMD_PARTSIM_WIRE_WIRE_H

#include <sys/queue.h>
#include <sys/socket.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "cmd/partsim/control/netctl.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "frame.h"
#include "rand.h"

#define FLOW_MIN	4096U		/* bytes a flow may always hold */
#define FLOW_LITTLE	(FLOW_MIN / 2)	/* with no more, it is no holder */
#define LINK_READ_MAX	65536U		/* bytes of one read */
#define LINK_PASS_MAX	262144U		/* the same, if they are not copied */
#define BULK_MIN	4096		/* a read this large leaves nothing */
#define LINK_TURN_MAX	524288U		/* bytes of one direction in a turn */
#define LINK_EVENTS_MAX	32		/* epoll events in a turn */
#define LINK_PIDS_MAX	16U		/* processes of a node */
#define LINK_PORTS_MAX	16384U
#define LINK_CONNS_MAX	65536U
#define CONN_TIMERS	5		/* of one connection */
#define LINK_TIMERS	2		/* of one link */
#define SOCKET_NAME_LEN	(NETCTL_NAME_MAX + 1)	/* in unmade and served */
#define LINK_LOG_LINES	65536U		/* kept for the log verb */
#define LINK_LOG_BYTES	(16U << 20)	/* of text in them */
#define LINK_DECISIONS	131072U		/* kept for log -d */
#define LINK_SEEN_MAX	4096U		/* events kept for the diagram */
#define LINK_UNKNOWN	0U		/* index of the node "?" */

struct chunk;
struct conn;
struct link;
struct link_net;
struct node;
struct port;

/* --- the loop -------------------------------------------------------- */

/* What epoll watches; event is called with its events. */
struct watch {
	void (*event)(struct link_net *n, struct watch *w, uint32_t events);
	void *owner;
	unsigned int side;
};

/* Something to go on with at the end of the turn, or in the next one. */
struct later {
	void (*run)(struct link_net *n, void *arg);
	void *arg;
	bool queued;
	struct later *prev, *next;
};

struct timer {
	int64_t at_ns;
	uint64_t order;			/* ties go by age */
	size_t index;			/* in the heap, from 1; 0: not armed */
	void (*fire)(struct link_net *n, void *arg);
	void *arg;
};

/* --- faults ---------------------------------------------------------- */

enum fault_kind {
	FAULT_PARTITION, FAULT_CUT,
	FAULT_ISOLATE_FROM, FAULT_ISOLATE_TO,	/* by the end that is isolated */
	FAULT_ONEWAY, FAULT_HOLD, FAULT_FLAP,
	FAULT_CHAOS,			/* those of chaos are its own */
	FAULT_CONNECT,			/* the last that blocks */
	FAULT_DELAY, FAULT_CHAOS_DELAY, FAULT_RATE, FAULT_CHAOS_RATE,
	FAULT_SLICE, FAULT_LIMIT,
	FAULT_LOSS, FAULT_DUP, FAULT_REORDER, FAULT_CORRUPT,
	FAULT_RESET, FAULT_CHAOS_RESET,	/* events: only evidence */
	FAULT_HALFCLOSE,
	FAULT_KINDS
};

#define FAULT_BIT(k)	(1U << (k))
#define FAULT_BLOCKS	(FAULT_BIT(FAULT_CONNECT + 1) - 1)
#define FAULT_SHAPES	((FAULT_BIT(FAULT_RESET) - 1) & ~FAULT_BLOCKS)
#define FAULT_DELAYS	(FAULT_BIT(FAULT_DELAY) | FAULT_BIT(FAULT_CHAOS_DELAY))
#define FAULT_RATES	(FAULT_BIT(FAULT_RATE) | FAULT_BIT(FAULT_CHAOS_RATE))
#define FAULT_OF_CHAOS	(FAULT_BIT(FAULT_CHAOS) | \
			    FAULT_BIT(FAULT_CHAOS_DELAY) | \
			    FAULT_BIT(FAULT_CHAOS_RATE) | \
			    FAULT_BIT(FAULT_CHAOS_RESET))
#define FAULT_FRAMED	(FAULT_BIT(FAULT_LOSS) | FAULT_BIT(FAULT_DUP) | \
			    FAULT_BIT(FAULT_REORDER) | \
			    FAULT_BIT(FAULT_CORRUPT))

struct fault {
	bool on;
	enum netctl_mode mode;
	enum netctl_dist dist;
	double p;
	uint64_t seed;			/* that p was drawn with */
	uint64_t count, used;		/* count 0: no limit */
	int64_t time_ns, time2_ns;
	uint64_t number;
	uint64_t events;		/* reset, half-close: so many */
	uint64_t effects;		/* since it was set */
	uint64_t ended;			/* by the verb of this number */
	int64_t first_ns;		/* of the first */
};

/* --- nodes, links, listening sockets --------------------------------- */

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

struct address {
	bool tcp;
	struct sockaddr_storage sa;
	socklen_t sa_len;
	char *path;			/* unix */
};

struct port {
	struct watch watch;
	int fd;				/* -1: it could not be bound again */
	struct made made;		/* unix */
	struct link *link;		/* NULL: shared by all that call node */
	struct node *node;		/* the one that is called */
	struct address listen, to;
	char name[NETCTL_NAME_MAX + 1];	/* "" for the default socket */
	bool paired;			/* DIR/A/to/B.name, not of a verb link */
	bool refusing;
	bool deaf;			/* it should listen again, and cannot */
	bool polled;
	uint64_t *ordinals;		/* connections so far, by caller */
	struct port *next;		/* of the net */
	struct port *link_next;
	int caller;			/* accepted, not taken in yet; or -1 */
	int short_of;			/* errno that they wait for */
	int down;			/* errno of the last call, 0: it got
					   through */
	struct timer again;
};

struct flow;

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
	bool bitten;			/* by any fault, ever */
	struct timer flap;
	int64_t flap_up_ns, flap_down_ns;
	enum netctl_mode flap_mode;
	double flap_p;
	uint64_t flap_count;
	uint64_t flap_line_no;		/* of the scenario, until it was down */
	bool flap_is_down, flap_leads;	/* one of a pair leads the other */
};

/* --- connections ----------------------------------------------------- */

#define CHUNK_END	1U		/* the stream ends here */
#define CHUNK_RESET	2U

struct chunk {
	struct chunk *next;
	int64_t at_ns;			/* not to be delivered before */
	int64_t sent_ns;
	uint32_t *clock;		/* of the sender, when tracing */
	size_t off, len, cap;
	unsigned int flags;
	unsigned char data[];
};

struct end {
	struct watch watch;
	int fd;				/* -1: not dialled, or closed */
	bool local;			/* a Unix socket */
	bool readable, writable, want_out;
	bool connected, hangup;
	bool urgent;			/* TCP: a read ends before its byte */
	bool dead;			/* nothing can be written to it */
	bool reset;			/* because it was reset */
	bool kept;			/* one byte read, left in the queue */
	bool bulk;
	bool passing;			/* a descriptor came with it */
	int unsent;			/* TCP: bytes the peer has not got */
	int64_t unsent_ns;		/* when they last grew fewer */
};

/* One direction of a connection. */
struct flow {
	struct conn *conn;
	unsigned int side;		/* the end that bytes come from */
	struct link *link;
	struct flow *prev, *next;	/* of the link, the newest first */
	struct later later;
	unsigned int hit;		/* faults of the link that hit us */
	bool blocked;
	enum netctl_mode mode;
	bool doomed;			/* bytes were thrown away */
	bool closed_in;			/* nothing more comes from the source */
	bool discard;			/* after half-close */
	bool end_sent;
	bool emptied;			/* at some time since the end began */
	bool unframed;
	bool reordered;			/* the last message was drawn */
	struct chunk *head, *tail;
	struct chunk *swap;		/* reorder: waits for the next */
	struct buf partial;		/* an incomplete message */
	struct link_frame *frame;
	uint64_t frames;		/* messages, or pieces, so far */
	uint64_t buffered;		/* memory */
	uint64_t queued;		/* bytes of the stream in it */
	uint64_t in, out, limit_from;
	uint64_t held_to;		/* `out` after the last held byte */
	uint64_t stuck_out;		/* `out` when no more was taken */
	int64_t stuck_ns;		/* until then it is waited for */
	int64_t not_before_ns;		/* slice */
	size_t piece;			/* rate: the bytes that go next */
	double paid;			/* those that the link's time has paid */
	bool in_line;			/* until all of them are paid */
	TAILQ_ENTRY(flow) line_entry;
	struct timer timer, swap_timer;
};

struct conn {
	struct link_net *net;
	struct port *port;
	struct link *link;		/* from the caller to the called */
	uint64_t ordinal;
	struct end end[2];		/* 0 the caller, 1 the called */
	struct flow flow[2];		/* 0 bytes of the caller */
	bool deferred;			/* a fault holds the call */
	bool lingers;			/* over, until its peers have closed */
	bool gone;
	uint64_t counted;		/* by the verb of this number */
	uint64_t missed;		/* likewise, as unframed */
	struct timer redial;
	unsigned int redials;		/* in vain so far, up to a limit */
	struct conn *prev, *next;
	struct conn *dead_next;
};

struct log_line {
	int64_t t_ns, wall_ns;
	uint64_t seq, seed;
	const char *ev;			/* static */
	bool comment;
	char *text, *result, *by;
};

struct decision {
	unsigned char from, to, kind, dialler;
	const struct port *port;
	uint64_t ordinal, frame;
};

/* Those before SEEN_VERB count bytes. */
enum seen_kind { SEEN_BYTES, SEEN_HELD, SEEN_DROPPED, SEEN_VERB, SEEN_OPEN,
	SEEN_DEFERRED, SEEN_RESET };

struct seen {
	int64_t sent_ns, at_ns;
	enum seen_kind kind;
	unsigned char from, to;
	uint64_t ordinal, bytes, times;
	uint64_t verbs;			/* begun by then */
	char text[48];
};

struct fault_hits {
	uint64_t links, conns, reset, closed, unframed;
	const struct port *deaf;	/* it cannot listen again */
	int error;			/* because of this */
};

struct link_net {
	struct control *ctl;		/* who gives orders: net/inside.h */
	int64_t start_ns, now_ns;
	bool running;			/* it is set up, and carries bytes */
	uint64_t seed;
	uint64_t verbs;			/* obeyed so far */
	const char *verb;		/* the last of them; static */
	uint64_t changes;		/* verbs that changed a fault */
	uint64_t changed;		/* the number of the last such verb */
	const char *changed_by;		/* and its name, or NULL */

	int epoll, wake;
	int controls;			/* epoll too: where verbs come in */
	struct watch controls_watch, control_watch, wake_watch;
	int64_t looked_ns;		/* for verbs */
	bool news;			/* for whoever turns the loop */
	bool stirred;			/* the last turn had events */
	int spin_skip, spin_rest, spin_won;
	struct timer **heap;		/* from 1 */
	size_t heap_cnt, heap_cap, heap_owed;
	uint64_t heap_order;
	struct later *later, *later_last;

	struct node *nodes[NETCTL_NODES_MAX + 1];	/* [0] is "?" */
	size_t nodes_cnt;		/* with "?" */
	struct link *links[NETCTL_NODES_MAX + 1][NETCTL_NODES_MAX + 1];
	struct port *ports;
	size_t ports_cnt, clients_cnt, files_max;
	struct conn *conns, *dead;
	size_t conns_cnt;
	unsigned char *buf;		/* LINK_READ_MAX */
	int pipe[2];			/* for large reads; -1: there is none */
	uint64_t buffered, holders;	/* of all links */
	uint64_t link_buffer, net_buffer;	/* the most it may be */

	bool fault_ever[FAULT_KINDS];	/* both by fault_counted_as() */
	uint64_t fault_effects[FAULT_KINDS];

	FILE *log_files[2], *trace_file;	/* or NULL */
	bool log_json;
	bool log_gap, trace_gap;	/* no memory for a line of the file */
	struct log_line *log;
	size_t log_cnt, log_bytes;
	uint64_t log_seq, log_lost;
	struct decision *decisions;
	size_t decisions_cnt, decisions_cap;
	uint64_t decisions_lost;
	struct seen *seen;
	uint64_t seen_cnt;
	uint32_t *clocks;		/* nodes x nodes, when tracing */
	uint64_t traced;
};

/* loop.c */
int	loop_open(struct link_net *n);
/* Wait for events until the deadline, and deal with them. */
int	loop_turn(struct link_net *n, struct mono deadline);
bool	timers_fire(struct link_net *n);	/* true: there were some */
void	later_add(struct link_net *n, struct later *l);	/* once is enough */
void	later_drop(struct link_net *n, struct later *l);
int	net_watch(int epoll, int fd, struct watch *w, uint32_t events);
int	net_rewatch(int epoll, int fd, struct watch *w, uint32_t events);
void	net_unwatch(int epoll, int fd);
/*
 * Whoever has timers makes room for them first, so that arming one cannot
 * fail.  -1: no memory.
 */
int	timers_reserve(struct link_net *n, size_t cnt);
void	timers_release(struct link_net *n, size_t cnt);
void	timer_arm(struct link_net *n, struct timer *t, int64_t at_ns);
/* Arm it step_ns after its last time; skip whole periods that are over. */
void	timer_repeat(struct link_net *n, struct timer *t, int64_t step_ns,
	    int64_t period_ns);
void	timer_disarm(struct link_net *n, struct timer *t);
int64_t	net_now(struct link_net *n);	/* read the clock */
/* No memory or descriptors just now: what failed is to be tried again. */
bool	link_scarce(int errnum);

/* links.c */
extern const char *const fault_names[FAULT_KINDS];
/* The kind as users see it: an isolation is shown and counted as a cut. */
enum fault_kind fault_shown_as(enum fault_kind k);
/* The same for "assert bit", to which all faults of chaos are one. */
enum fault_kind fault_counted_as(enum fault_kind k);
struct node *node_find(struct link_net *n, const char *name);
/* The link, which is made if it is missing; NULL: no memory. */
struct link *link_get(struct link_net *n, unsigned int from, unsigned int to);
/* For everybody?  Who resets the answers blocks the link as well. */
bool	link_blocked(const struct link_net *n, const struct link *l);
bool	link_open_to_all(const struct link_net *n, const struct link *l);
/* Its Unix sockets that were never made, are gone, or have been replaced. */
size_t	link_missing(const struct link *l);
struct flow *oldest_flow(struct link *l);	/* then ->prev */
/* The list of the link only: memory is booked by flow_account(). */
void	flow_link(struct flow *d, struct link *l);
void	flow_unlink(struct flow *d);

/* made.c */
/* Remember what has just been made at path; remove it if it is still that. */
void	made_at(struct made *m, const char *path);
bool	made_stands(const struct made *m, const char *path);
void	made_remove(const struct made *m, const char *path);

/* address.c */
int	address_parse(const char *text, struct address *a);
int	address_format(const struct address *a, char *buf, size_t len);
/* Does a call of `to` arrive at this listener?  Both are TCP. */
bool	address_reaches(const struct address *to, const struct address *listen);
/* An IPv4 address in the form of IPv6 gets its own form. */
void	address_unmap(struct sockaddr_storage *sa);
void	address_release(struct address *a);

/* port.c */
/*
 * A listener of link l, or of `shared`, whom all may call by it.  EDEADLK: its
 * calls would come back to it.
 */
int	port_make(struct link_net *n, struct link *l, struct node *shared,
	    struct address *listen, const struct address *to, const char *name,
	    struct port **pp);		/* addresses are taken on success */
void	port_stop(struct link_net *n, struct port *p);	/* for good */
/* The newest listener takes over from those of its link that had its path. */
void	port_replace(struct link_net *n, const struct port *p);
/* -1: it cannot listen again, which is tried until it can. */
int	port_refuse(struct link_net *n, struct port *p, bool refuse);
/* Make a Unix socket again, unless it is there or another server answers. */
int	port_restore(struct link_net *n, struct port *p);
/* Take callers in; true: there may be more. */
bool	port_event(struct link_net *n, struct port *p);
void	port_free(struct link_net *n, struct port *p);

/* who.c */
/*
 * -1: it could not be looked up for want of descriptors or memory.  Unless it
 * is NULL, *unreadable gets a process of a node that may not be examined, or 0.
 */
int	who_calls(struct link_net *n, int fd, bool local, pid_t *unreadable);
/* Has the caller sent bytes, and gone too soon to be looked up? */
bool	who_vanished(int fd, bool local);
/* Is a TCP peer on this machine, and has it not closed its socket? */
bool	who_is_there(int fd);
/* Has a peer on this machine ended its stream, and its kernel still sends it? */
bool	who_is_ending(int fd, bool local);
int	process_open(pid_t pid, struct process *pr);	/* ESRCH: it ended */
bool	process_lives(const struct process *pr);
int	process_signal(const struct process *pr, int sig);
void	process_close(struct process *pr);	/* and let it go on */

/* conn.c */
/* 0 the caller is dealt with; -1: ask again later, fd stays open. */
int	conn_accept(struct link_net *n, struct port *p, int fd);
void	conn_join(struct conn *c, struct link *l);	/* another caller */

/* dial.c */
/* Call the destination, or take back the call if something is in the way. */
void	conn_dial(struct conn *c);
int	conn_barred(const struct conn *c);	/* -1 by nothing, or the mode */
void	conn_turn_away(struct conn *c);
void	conn_pump(struct conn *c);
void	conn_event(struct link_net *n, struct watch *w, uint32_t events);

/* end.c */
int	end_open(struct link_net *n, struct conn *c, unsigned int side, int fd,
	    bool local);
void	end_out(struct conn *c, unsigned int side, bool want);
/*
 * recv(2), which leaves a small message in the queue of its Unix socket.  *data
 * points at the first byte that is new.  If *peeked is not 0, end_take() takes
 * the message when it has been passed on.
 */
ssize_t	end_read(struct end *e, unsigned char *buf, size_t cap,
	    unsigned char **data, size_t *peeked);
int	end_take(struct end *e, unsigned char *buf, size_t cap, size_t peeked);
/*
 * Has the peer still to get bytes that we have written?  A reset would take
 * them away.  Not for ever: it may never read them.
 */
bool	end_unsent(struct end *e, int64_t now_ns);
int	end_owed(const struct end *e);	/* those bytes, however long it takes */
/* Are there bytes or an end to read, even if their event has not come yet? */
bool	end_unread(const struct end *e);
/* Closed now, it gives its peer an end of file: nothing may be left unread. */
void	end_finish(struct link_net *n, const struct end *e);
/* Closed now, it resets its peer; false: it is a Unix one that will not see. */
bool	end_reset(const struct end *e);

/* close.c */
void	conn_close(struct conn *c);
/* Give it up: a stream that has not come to its end is reset. */
void	conn_leave(struct conn *c);
/* Reset both ends; true if every local peer sees it. */
bool	conn_reset(struct conn *c);
/* Both peers have got an end that one of them has not sent: wait for it. */
void	conn_linger(struct conn *c);
void	conn_reap(struct link_net *n);	/* free what has ended */
void	conn_free_all(struct link_net *n);

/* pump.c */
void	flow_pump(struct flow *d);
void	flow_due(struct link_net *n, void *flow);	/* by itself */

/* queue.c */
struct chunk *chunk_new(struct flow *d, const void *data, size_t len,
	    size_t cap, unsigned int flags);
void	chunk_append(struct flow *d, struct chunk *ck);	/* taken */
void	chunk_pop(struct flow *d);	/* free the first */
int	flow_queue(struct flow *d, const void *data, size_t len,
	    unsigned int flags);
/* Bytes that may be read, at most so many. */
size_t	flow_room(const struct flow *d, size_t most);
void	flow_account(struct flow *d, int64_t memory);
/* Does a fault keep its bytes, or the call that brings them? */
bool	flow_waits(const struct flow *d);
bool	flow_loses(const struct flow *d);	/* the bytes that come now */
uint64_t flow_len(const struct flow *d);	/* all bytes that are in it */
void	flow_count_held(struct flow *d);	/* each of them once */
void	flow_hold(struct flow *d);	/* blocked from here on */
void	flow_run_later(struct flow *d);
void	flow_wake_at(struct flow *d, int64_t at_ns);
void	flow_drop(struct flow *d);	/* all that waits in it */
void	flow_release(struct flow *d);

/* rate.c */
/*
 * Bytes that it may write now.  0: it stands in line with a piece of at most so
 * many, and is run when they are paid for.
 */
size_t	rate_allows(struct flow *d, uint64_t most);
void	rate_settle(struct link_net *n, struct link *l);	/* before faults change */
void	rate_refresh(struct flow *d);	/* after its hits have changed */
void	rate_leave(struct flow *d);	/* its piece will not be written */

/* message.c */
void	flow_count_lost(struct flow *d, size_t len);
int	flow_ingest(struct flow *d, const unsigned char *data, size_t len);
int	flow_unpart(struct flow *d);	/* half a message goes on as bytes */
/* Its link has another framing now, which nobody can pick up in mid-stream. */
int	flow_reframe(struct flow *d);
int	flow_end(struct flow *d, unsigned int flag);	/* behind all of it */

/* decide.c */
void	conn_decide(struct conn *c);	/* a new connection */
bool	flow_decide(struct flow *d, enum fault_kind k);
void	flow_set_blocked(struct flow *d);	/* its hits have changed */
/* Is this message drawn for the fault?  If that changes it, it is a hit. */
bool	fault_draw_frame(struct link_net *n, struct flow *d, enum fault_kind k);
void	fault_hit_frame(struct link_net *n, struct flow *d, enum fault_kind k);
struct link_rand flow_key(struct link_net *n, const struct flow *d,
	    const char *purpose);
/* The fault has done something: that is what "assert bit" asks for. */
void	fault_effect(struct link_net *n, struct link *l, enum fault_kind k);

/* fault.c */
/* The verb at work has begun, changed or ended a fault, or caused an event. */
void	fault_changed(struct link_net *n);
/*
 * A new fault: what it touches from now on is its evidence.  One that flaps is
 * set again and again, and begins once.
 */
void	fault_begin(struct link_net *n, struct link *l, enum fault_kind k);
/* A new fault that has picked no link is the newest one of them all. */
void	fault_begin_nowhere(struct link_net *n);
/* Is it in force just as c says?  Then c sets no new fault. */
bool	fault_is(const struct link_net *n, const struct fault *f,
	    const struct netctl *c);
void	fault_set(struct link_net *n, struct link *l, enum fault_kind k,
	    const struct netctl *c, struct fault_hits *h);
void	fault_lift(struct link_net *n, struct link *l, unsigned int kinds,
	    struct fault_hits *h);
/* What faults that have ended touched is no evidence of a new one. */
void	fault_recount(struct link_net *n, enum fault_kind k);
/* A reset or half-close begins, and has ended when the verb has. */
void	fault_event(struct link_net *n, struct link *l, enum fault_kind k);
/*
 * How often the faults of a link bit, without those that ended before the
 * newest fault was set, by the verb of this number.
 */
uint64_t fault_evidence(const struct link *l, uint64_t newest);

/* log.c */
/* A line that replays: what was done, how it went, and who asked for it. */
void	log_verb(struct link_net *n, const char *ev, const char *text,
	    const char *result, const char *by);
/* The same for what another run cannot repeat: a comment. */
void	log_aside(struct link_net *n, const char *ev, const char *text,
	    const char *result, const char *by);
void	log_note(struct link_net *n, const char *ev, const char *fmt, ...)
	    __attribute__((format(printf, 3, 4)));
void	log_decision(struct link_net *n, const struct flow *d,
	    enum fault_kind k, uint64_t frame);
int	log_put(struct buf *b, const struct log_line *ll, bool json);
int	json_text(struct buf *b, const char *text);	/* with its quotes */
void	log_free(struct link_net *n);

/* trace.c */
int	trace_open(struct link_net *n);
void	trace_node(struct link_net *n);
void	trace_seen(struct link_net *n, enum seen_kind kind,
	    const struct flow *d, int64_t sent_ns, uint64_t bytes);
void	trace_verb(struct link_net *n, const char *text);
/* The clock of the sender, to go with the bytes; NULL: none is kept. */
uint32_t *trace_sent(struct link_net *n, const struct flow *d, uint64_t bytes);
uint32_t *trace_copy(const uint32_t *clock);	/* likewise; NULL is allowed */
void	trace_delivered(struct link_net *n, const struct flow *d,
	    const uint32_t *clock, uint64_t bytes);
void	trace_free(struct link_net *n);

#endif /* CMD_PARTSIM_WIRE_WIRE_H */

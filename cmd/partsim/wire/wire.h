/*
 * wire: the proxy, which carries streams over the links of the model.
 *
 * listener.c         listens; address.c parses its addresses
 * link_flows.c       keeps the listeners and flows of a link
 * identify_caller.c  finds the node that has connected
 * detect_bypass.c    finds connections that go past the proxy
 * accept.c           sets up a connection; close.c ends it
 * dial.c             connects to the target
 * pump.c             moves bytes, with socket_io.c and flow_queue.c
 * message_faults.c   holds, drops and damages messages; frame.c finds their
 *                    ends
 * rate.c             shares a limited bandwidth among flows
 * select_faults.c    decides which fault hits which connection
 * apply_faults.c     applies a change of faults to open connections
 *
 * A byte travels from n1 to n2 as follows.  n1 connects to DIR/n1/to/n2.
 * conn_accept() finds the link and the faults that hit the connection, and
 * conn_dial() connects to n2 unless one of them blocks it.  A connection has
 * two flows, one for each direction, which flow_pump() runs.  If no fault hits
 * the flow, read_from_sender() writes the byte straight on.  Otherwise
 * flow_queue_or_drop() queues it in a chunk, and deliver_due_chunks() writes it
 * when it is due.
 *
 * fault_set() sets a bit in `hit` of each flow that the fault selects.  A
 * blocking fault stops the delivery, while reading goes on until the queue is
 * full.  fault_lift() clears the bit, and runs the flow again.
 *
 * Errors:  0, or -1 with errno.
 */
#ifndef CMD_PARTSIM_WIRE_WIRE_H
#define CMD_PARTSIM_WIRE_WIRE_H

#include "find_peer_socket.h"
#include "frame.h"
#include "listener.h"
#include "cmd/partsim/record/record.h"

/* A flow may always buffer this many bytes. */
#define FLOW_MIN	4096U
/*
 * A flow that buffers more than this counts among the holders, which share a
 * link's buffer and rate.
 */
#define FLOW_LITTLE	(FLOW_MIN / 2)
#define FLOW_READ_MAX	65536U		/* The most bytes in one read. */
#define FLOW_SPLICE_MAX	262144U		/* The most bytes in one splice(2). */
/* A read of this size marks a bulk transfer. */
#define BULK_MIN	4096
/* The most bytes that a flow reads in one turn. */
#define FLOW_TURN_MAX	524288U
#define PROXY_CONNS_MAX	65536U
/* The timers that one connection needs. */
#define CONN_TIMERS	5
/* The size of an entry in the lists unmade and served. */
#define SOCKET_NAME_LEN	(NETCTL_NAME_MAX + 1)

#define CHUNK_END	1U		/* The stream ends at this chunk. */
#define CHUNK_RESET	2U

struct chunk {
	struct chunk *next;
	int64_t at_ns;			/* The earliest time of delivery. */
	int64_t sent_ns;
	/* The sender's vector clock, when tracing. */
	uint32_t *clock;
	size_t off, len, cap;
	unsigned int flags;
	unsigned char data[];
};

/* The proxy's socket at one end of a connection. */
struct end {
	struct watch watch;
	/* It is -1 before dialling and after closing. */
	int fd;
	bool local;			/* It is a Unix socket. */
	bool readable, writable, want_out;
	bool connected, hangup;
	/* Urgent data has arrived, before which a read stops short. */
	bool urgent;
	bool dead;			/* Nothing can be written to it. */
	bool reset;			/* Its peer has reset it. */
	/* The last byte that was forwarded is still in the socket's queue. */
	bool kept;
	/* The last read had at least BULK_MIN bytes. */
	bool bulk;
	/* The last read came with a passed descriptor. */
	bool passing;
	/* The TCP bytes that the peer has not acknowledged. */
	int unsent;
	int64_t unsent_ns;		/* The time when unsent last changed. */
};

/* One direction of a connection. */
struct flow {
	struct conn *conn;
	unsigned int side;		/* The index of the sender's end. */
	struct link *link;
	struct flow *prev, *next;	/* The link's flows, newest first. */
	struct loop_task task;
	/* The faults that hit this flow, as FAULT_BIT. */
	unsigned int hit;
	bool blocked;
	enum netctl_mode mode;
	/* A cut has dropped bytes, so healing must reset the connection. */
	bool lost_bytes;
	/* Nothing more is read from the sender. */
	bool closed_in;
	/* Input is dropped, after half-close or limit-bytes. */
	bool discard;
	bool end_sent;
	/* The flow has been empty at some time during shutdown. */
	bool emptied;
	bool unframed;
	/* The last message was chosen for reordering. */
	bool reordered;
	struct chunk *head, *tail;
	/* A reordered message, which will follow the next one. */
	struct chunk *swap;
	struct buf partial;		/* An incomplete message. */
	struct frame_scan *frame;
	/* The messages so far, or the reads if there is no framing. */
	uint64_t frames;
	uint64_t buffered;		/* The bytes of memory that it uses. */
	uint64_t queued;		/* The bytes of data in its chunks. */
	uint64_t in, out, limit_from;
	/* The offset up to which bytes have been counted as held. */
	uint64_t held_to;
	/* The value of `out` when the receiver stopped taking bytes. */
	uint64_t stuck_out;
	int64_t stuck_ns;		/* Reading pauses until this time. */
	/* The earliest time of the next slice. */
	int64_t not_before_ns;
	/* Under a rate limit, the size of the next write. */
	size_t piece;
	/* The part of piece that the rate has allowed so far. */
	double paid;
	/* The flow waits in its link's rate queue. */
	bool awaits_rate;
	TAILQ_ENTRY(flow) rate_entry;
	struct timer timer, swap_timer;
};

struct conn {
	struct net *net;
	struct listener *listener;
	/* The link from the caller to the target. */
	struct link *link;
	uint64_t ordinal;
	struct end end[2];		/* 0 is the caller's, 1 the target's. */
	struct flow flow[2];		/* Flow 0 carries the caller's bytes. */
	/* A fault holds the connection attempt. */
	bool deferred;
	/* It has ended, and waits for its peers to close. */
	bool lingers;
	/* The connection is closed, and will be freed after this turn. */
	bool gone;
	/* The last verb that counted it as hit. */
	uint64_t counted;
	/* The last verb that counted it as unframed. */
	uint64_t missed;
	struct timer redial;
	/* The failed attempts so far, for the backoff. */
	unsigned int redials;
	struct conn *prev, *next;
	struct conn *dead_next;
};

/* link_flows.c */
struct route flow_route(const struct flow *flow);
bool	link_is_fully_open(const struct net *net, const struct link *link);
/*
 * Count the link's Unix sockets that were never created, or were removed or
 * replaced.
 */
size_t	link_count_missing_sockets(const struct link *link);
/* Return the link's oldest flow; prev leads to the newer ones. */
struct flow *find_oldest_flow(struct link *link);
/*
 * These change only the link's list; the caller must move the flow's memory
 * count.
 */
void	flow_attach(struct flow *flow, struct link *link);
void	flow_detach(struct flow *flow);

/* accept.c */
/*
 * Set up a connection for an accepted socket.  If resources are short, return
 * -1 and leave fd open, so that the caller can try again.
 */
int	conn_accept(struct net *net, struct listener *listener, int fd);
/* Move a connection to the link of the node that it turned out to come from. */
void	conn_move_to_link(struct conn *conn, struct link *link);

/* dial.c */
/* Connect to the target, or cancel the attempt if a fault blocks it. */
void	conn_dial(struct conn *conn);
/* Return the mode of the strongest fault that blocks the connection, or -1. */
int	conn_find_block_mode(const struct conn *conn);

void	conn_refuse(struct conn *conn);
void	conn_pump(struct conn *conn);
void	conn_handle_event(struct net *net, struct watch *watch,
	    uint32_t events);

/* socket_io.c */
int	end_attach_socket(struct net *net, struct conn *conn, unsigned int side,
	    int fd, bool local);
void	end_watch_writable(struct conn *conn, unsigned int side, bool want);
/*
 * Read as recv(2) does, but only peek at small messages on a Unix socket.
 * *data points to the first new byte.  If *peeked is not 0, call
 * end_consume_peeked() once the bytes have been forwarded.
 */
ssize_t	end_read(struct end *end, unsigned char *buf, size_t cap,
	    unsigned char **data, size_t *peeked);
int	end_consume_peeked(struct end *end, unsigned char *buf, size_t cap,
	    size_t peeked);
/*
 * Are written bytes still on their way to the peer?  A reset would discard
 * them.  The result becomes false if the peer makes no progress for five
 * seconds.
 */
bool	end_is_still_sending(struct end *end, int64_t now_ns);
/* Count the written TCP bytes that the peer has not acknowledged. */
int	end_count_unacked(const struct end *end);
/*
 * Is there data or an end of file to read, even if epoll has not reported it?
 */
bool	end_has_input(const struct end *end);
/*
 * Discard unread input, so that close(2) gives the peer an end of file, not a
 * reset.
 */
void	end_discard_input(struct net *net, const struct end *end);
/*
 * Make close(2) reset the peer.  Return false for a Unix socket without unread
 * bytes, whose peer will see an end of file instead.
 */
bool	end_prepare_reset(const struct end *end);

/* close.c */
void	conn_close(struct conn *conn);
/* Close a connection now, and reset each stream that is unfinished. */
void	conn_abort(struct conn *conn);
/* Reset both ends.  Return false if a Unix peer sees only an end of file. */
bool	conn_reset(struct conn *conn);
/*
 * Keep the sockets open after a forced end of file, while a peer may still
 * send.
 */
void	conn_linger(struct conn *conn);
/* Free the connections that were closed. */
void	conn_free_closed(struct net *net);

void	conn_free_all(struct net *net);

/* pump.c */
void	flow_pump(struct flow *flow);
/* This is flow_pump() as a callback for timers and deferred tasks. */
void	flow_pump_callback(struct net *net, void *flow);

/* flow_queue.c */
struct chunk *chunk_new(struct flow *flow, const void *data, size_t len,
	    size_t cap, unsigned int flags);
/* The flow takes over the chunk. */
void	chunk_append(struct flow *flow, struct chunk *chunk);
/* Remove and free the first chunk. */
void	chunk_pop(struct flow *flow);
int	flow_enqueue(struct flow *flow, const void *data, size_t len,
	    unsigned int flags);
/* Return how many bytes the flow may read now, up to `most`. */
size_t	flow_measure_room(const struct flow *flow, size_t most);
void	flow_adjust_memory(struct flow *flow, int64_t memory);
/* Does a fault hold the flow's bytes, or its connection attempt? */
bool	flow_is_held(const struct flow *flow);
/* Does a fault drop the bytes that arrive now? */
bool	flow_drops_input(const struct flow *flow);
/* Count the flow's undelivered bytes, including incomplete messages. */
uint64_t flow_pending_bytes(const struct flow *flow);
/* Add the flow's bytes to the link's held_ever, each byte only once. */
void	flow_count_held(struct flow *flow);
/* Call this when the flow becomes blocked. */
void	flow_count_block_effects(struct flow *flow);

void	flow_run_later(struct flow *flow);
void	flow_wake_at(struct flow *flow, int64_t at_ns);
/* Discard all undelivered bytes. */
void	flow_discard_queue(struct flow *flow);

void	flow_release(struct flow *flow);

/* rate.c */
/*
 * Return how many bytes the rate lets the flow write now.  If that is 0, the
 * flow queues for up to `most` bytes, and is run again when it may write them.
 */
size_t	rate_request_bytes(struct flow *flow, uint64_t most);
/*
 * Credit the time so far to the waiting flows.  Call this before a rate of the
 * link, or the faults that hit its flows, change.
 */
void	rate_credit_elapsed_time(struct net *net, struct link *link);
/* Call this after the flow's faults have changed. */
void	rate_resize_request(struct flow *flow);
/* Cancel the flow's request for bandwidth. */
void	rate_cancel_request(struct flow *flow);

/* message_faults.c */
void	flow_count_lost(struct flow *flow, size_t len);
int	flow_queue_or_drop(struct flow *flow, const unsigned char *data,
	    size_t len);
/* Queue an incomplete message as plain bytes. */
int	flow_flush_partial(struct flow *flow);
/*
 * Apply a change of the link's framing.  A stream that has begun becomes
 * unframed, because its message boundaries are unknown.
 */
int	flow_reset_framing(struct flow *flow);
/* Queue CHUNK_END or CHUNK_RESET after all bytes of the flow. */
int	flow_enqueue_end(struct flow *flow, unsigned int flag);

/* select_faults.c */
void	flow_log_hit(const struct flow *flow, enum fault_kind kind,
	    uint64_t frame);
/* Decide which faults hit a new connection. */
void	conn_select_faults(struct conn *conn);

bool	flow_roll_for_fault(struct flow *flow, enum fault_kind kind);
/* Recompute blocked and mode after `hit` has changed. */
void	flow_update_blocked(struct flow *flow);
/*
 * Draw whether a fault selects the current message.  If the message is then
 * really affected, call fault_count_message().
 */
bool	fault_selects_message(struct net *net, struct flow *flow,
	    enum fault_kind kind);
void	fault_count_message(struct flow *flow, enum fault_kind kind);
struct rand_key flow_make_rand_key(struct net *net, const struct flow *flow,
	    const char *purpose);

/* apply_faults.c */
void	wire_set_fault(struct net *net, struct link *link, enum fault_kind kind,
	    const struct netctl *command, struct fault_hits *hits);
void	wire_lift_faults(struct net *net, struct link *link, unsigned int kinds,
	    struct fault_hits *hits);
#endif /* CMD_PARTSIM_WIRE_WIRE_H */

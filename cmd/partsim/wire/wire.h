/*
 * wire: the proxy, which carries streams over the links of the model.
 *
 * address.c, listener.c   listening sockets; links.c those of a link
 * identify_caller.c   which node a caller of a shared listener is
 * detect_bypass.c     connections between nodes that go past the proxy
 * accept.c     callers are accepted; dial.c calls their destination; socket_io.c reads
 *            and writes a socket; close.c ends a connection
 * pump.c     bytes through a connection; queue.c what waits in the net;
 *            message_faults.c what is held, dropped, or cut into messages that have
 *            faults of their own; frame.c where messages end
 * rate.c     whose bytes a slow link carries next
 * select_faults.c   which fault hits which connection
 * fault.c    faults are set and lifted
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

#include "frame.h"
#include "listener.h"
#include "peer.h"
#include "cmd/partsim/record/record.h"

#define FLOW_MIN	4096U		/* bytes a flow may always hold */
#define FLOW_LITTLE	(FLOW_MIN / 2)	/* with no more, it is no holder */
#define FLOW_READ_MAX	65536U		/* bytes of one read */
#define FLOW_SPLICE_MAX	262144U		/* the same, if they are not copied */
#define BULK_MIN	4096		/* a read this large leaves nothing */
#define FLOW_TURN_MAX	524288U		/* bytes of one direction in a turn */
#define PROXY_CONNS_MAX	65536U
#define CONN_TIMERS	5		/* of one connection */
#define SOCKET_NAME_LEN	(NETCTL_NAME_MAX + 1)	/* in unmade and served */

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
	struct loop_task task;
	unsigned int hit;		/* faults of the link that hit us */
	bool blocked;
	enum netctl_mode mode;
	bool lost_bytes;			/* bytes were thrown away */
	bool closed_in;			/* nothing more comes from the source */
	bool discard;			/* after half-close */
	bool end_sent;
	bool emptied;			/* at some time since the end began */
	bool unframed;
	bool reordered;			/* the last message was drawn */
	struct chunk *head, *tail;
	struct chunk *swap;		/* reorder: waits for the next */
	struct buf partial;		/* an incomplete message */
	struct frame_scan *frame;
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
	bool awaits_rate;			/* until all of them are paid */
	TAILQ_ENTRY(flow) rate_entry;
	struct timer timer, swap_timer;
};

struct conn {
	struct net *net;
	struct listener *listener;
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

/* links.c */
struct route flow_route(const struct flow *d);
bool	link_is_open_to_all(const struct net *n, const struct link *l);
/* Its Unix sockets that were never made, are gone, or have been replaced. */
size_t	link_count_missing_sockets(const struct link *l);
struct flow *find_oldest_flow(struct link *l);	/* then ->prev */
/* The list of the link only: memory is booked by flow_count_memory(). */
void	flow_attach(struct flow *d, struct link *l);
void	flow_detach(struct flow *d);

/* accept.c */
/* 0 the caller is dealt with; -1: ask again later, fd stays open. */
int	conn_accept(struct net *n, struct listener *p, int fd);
/* another caller */
void	conn_move_to_link(struct conn *c, struct link *l);

/* dial.c */
/* Call the destination, or take back the call if something is in the way. */
void	conn_dial(struct conn *c);
/* -1 by nothing, or the mode */
int	conn_find_block_mode(const struct conn *c);

void	conn_refuse(struct conn *c);
void	conn_pump(struct conn *c);
void	conn_handle_event(struct net *n, struct watch *w, uint32_t events);

/* socket_io.c */
int	end_open(struct net *n, struct conn *c, unsigned int side, int fd,
	    bool local);
void	end_watch_writable(struct conn *c, unsigned int side, bool want);
/*
 * recv(2), which leaves a small message in the queue of its Unix socket.  *data
 * points at the first byte that is new.  If *peeked is not 0,
 * end_consume_peeked() takes the message when it has been passed on.
 */
ssize_t	end_read(struct end *e, unsigned char *buf, size_t cap,
	    unsigned char **data, size_t *peeked);
int	end_consume_peeked(struct end *e, unsigned char *buf, size_t cap,
	    size_t peeked);
/*
 * Has the peer still to get bytes that we have written?  A reset would take
 * them away.  Not for ever: it may never read them.
 */
bool	end_is_still_sending(struct end *e, int64_t now_ns);
/* those bytes, however long it takes */
int	end_count_unacked(const struct end *e);
/* Are there bytes or an end to read, even if their event has not come yet? */
bool	end_has_input(const struct end *e);
/* Closed now, it gives its peer an end of file: nothing may be left unread. */
void	end_discard_input(struct net *n, const struct end *e);
/* Closed now, it resets its peer; false: it is a Unix one that will not see. */
bool	end_prepare_reset(const struct end *e);

/* close.c */
void	conn_close(struct conn *c);
/* Give it up: a stream that has not come to its end is reset. */
void	conn_abandon(struct conn *c);
/* Reset both ends; true if every local peer sees it. */
bool	conn_reset(struct conn *c);
/* Both peers have got an end that one of them has not sent: wait for it. */
void	conn_linger(struct conn *c);
void	conn_free_closed(struct net *n);	/* free what has ended */
void	conn_free_all(struct net *n);

/* pump.c */
void	flow_pump(struct flow *d);
void	flow_pump_callback(struct net *n, void *flow);	/* by itself */

/* queue.c */
struct chunk *chunk_new(struct flow *d, const void *data, size_t len,
	    size_t cap, unsigned int flags);
void	chunk_append(struct flow *d, struct chunk *ck);	/* taken */
void	chunk_pop(struct flow *d);	/* free the first */
int	flow_enqueue(struct flow *d, const void *data, size_t len,
	    unsigned int flags);
/* Bytes that may be read, at most so many. */
size_t	flow_measure_room(const struct flow *d, size_t most);
void	flow_count_memory(struct flow *d, int64_t memory);
/* Does a fault keep its bytes, or the call that brings them? */
bool	flow_is_held(const struct flow *d);
bool	flow_drops_input(const struct flow *d);	/* the bytes that come now */
uint64_t flow_len(const struct flow *d);	/* all bytes that are in it */
void	flow_count_held(struct flow *d);	/* each of them once */
void	flow_hold(struct flow *d);	/* blocked from here on */
void	flow_run_later(struct flow *d);
void	flow_wake_at(struct flow *d, int64_t at_ns);
void	flow_discard_queue(struct flow *d);	/* all that waits in it */
void	flow_release(struct flow *d);

/* rate.c */
/*
 * Bytes that it may write now.  0: it stands in line with a piece of at most so
 * many, and is run when they are paid for.
 */
size_t	rate_request_bytes(struct flow *d, uint64_t most);
/* Call this before the faults of the link change. */
void	rate_catch_up(struct net *n, struct link *l);
void	rate_refresh(struct flow *d);	/* after its hits have changed */
/* its piece will not be written */
void	rate_cancel_request(struct flow *d);

/* message_faults.c */
void	flow_count_lost(struct flow *d, size_t len);
int	flow_ingest(struct flow *d, const unsigned char *data, size_t len);
/* half a message goes on as bytes */
int	flow_flush_partial(struct flow *d);
/* Its link has another framing now, which nobody can pick up in mid-stream. */
int	flow_reframe(struct flow *d);
/* behind all of it */
int	flow_enqueue_end(struct flow *d, unsigned int flag);

/* select_faults.c */
void	flow_log_hit(const struct flow *d, enum fault_kind k, uint64_t frame);
void	conn_select_faults(struct conn *c);	/* a new connection */
bool	flow_select_fault(struct flow *d, enum fault_kind k);
void	flow_update_blocked(struct flow *d);	/* its hits have changed */
/* Is this message drawn for the fault?  If that changes it, it is a hit. */
bool	fault_selects_message(struct net *n, struct flow *d, enum fault_kind k);
void	fault_count_message(struct flow *d, enum fault_kind k);
struct rand_key flow_make_rand_key(struct net *n, const struct flow *d,
	    const char *purpose);

/* fault.c */
void	wire_set_fault(struct net *n, struct link *l, enum fault_kind k,
	    const struct netctl *c, struct fault_hits *h);
void	wire_lift_faults(struct net *n, struct link *l, unsigned int kinds,
	    struct fault_hits *h);
#endif /* CMD_PARTSIM_WIRE_WIRE_H */

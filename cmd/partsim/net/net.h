/*
 * net: nodes joined by links that can be broken.
 *
 * Source:  partsim(1), partsim-control(5); one epoll loop, no threads.
 * Layout:  DIR/control, DIR/NODE/to/NODE[.NAME]; sockets 0600, directories
 *          0700.  What was made is removed by net_close(), nothing else.  The
 *          directory is locked (flock) while a net is up; what a killed net
 *          left behind is swept by the next net_open().
 * Memory:  bytes in the net are bounded for each directed link and in all;
 *          beyond that senders wait.  Each connection may always hold
 *          4096 bytes, and one whole message where messages are framed, so
 *          that none starves another for ever.
 * Errors:  0, or -1 with errno; never print, never exit.  EBUSY: another net
 *          is up in DIR.  What a line answers is text, see net_run_command().
 * Signals: SIGPIPE has to be ignored.
 * Threads: one thread a net.
 */
#ifndef CMD_PARTSIM_NET_NET_H
#define CMD_PARTSIM_NET_NET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "cmd/partsim/verb/hosts/hosts.h"
#include "cmd/partsim/verb/net_state.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"

#define LINK_BUFFER	(UINT64_C(4) << 20)	/* bytes of a directed link */
#define LINK_TOTAL	(UINT64_C(32) << 20)	/* bytes the net holds */

struct net;

struct net_options {
	bool hosts;			/* hosts_attach() must follow */
	uint64_t seed;
	bool has_seed;			/* which no scenario may change */
	uint64_t buffer;		/* a directed link; 0: LINK_BUFFER */
	FILE *logs[2];			/* each line as it happens, or NULL */
	bool log_json;
	FILE *trace;			/* ShiViz events, or NULL */
	/*
	 * Called once the directory is locked, to set the files: before, it
	 * could empty those of a net that is up.  0, or -1 with errno; or NULL.
	 */
	int (*open_files)(struct net_options *o);
};

/* Bring up an empty net in dir, which is made if it is missing. */
int	net_open(struct net **np, const char *dir,
	    const struct net_options *o);
void	net_close(struct net *n);		/* NULL is allowed */

/*
 * Before net_close(): lift all faults, take no new callers, and deliver what
 * is under way, for at most until the deadline.
 */
void	net_drain(struct net *n, struct mono deadline);

/*
 * Do what there is to do, for at most until the deadline.  Returns earlier
 * when the net has something to tell: a scenario ended, quit was asked for,
 * or net_wake() was called.
 */
int	net_step(struct net *n, struct mono deadline);
void	net_wake(struct net *n);		/* safe in signal handlers */
/* Let net_step() also return when fd is readable: 0, or -1 with errno. */
int	net_wake_on(struct net *n, int fd);
/* Has the net been woken in either way since this was last asked? */
bool	net_was_woken(struct net *n);

/* Stop the paused processes again: somebody else may have continued them. */
void	net_pause_again(struct net *n);

/*
 * Obey one line and append the answer to reply, as on the control socket.
 * 1 when there is an answer, 0 when the line asked for nothing; a wait is
 * refused here, it belongs to sources.
 */
int	net_run_command(struct net *n, const char *line, struct buf *reply);

/*
 * Take lines from fd (which becomes the net's) until its end: a scenario.  All
 * of it is read and checked first; -1 with EBADMSG and a message with the
 * line's number in err.  name goes into messages.  EINTR: a signal or
 * net_wake() has ended the wait for it, and no line was obeyed.
 */
int	net_scenario(struct net *n, int fd, const char *name,
	    char *err, size_t err_len);

enum net_state	net_state(const struct net *n);
/* Does the scenario wait for the address of a host name? */
bool	net_is_resolving(const struct net *n);
/* The first line of the scenario that is still to come, or is waited at; 0. */
uint64_t net_find_unfinished_line(const struct net *n);
uint64_t net_seed(const struct net *n);	/* as it is now */
uint64_t net_count_trace_events(const struct net *n);	/* events so far */
/* Has memory run out for a line of logs[0], or of the trace? */
bool	net_log_has_gap(const struct net *n);
bool	net_trace_has_gap(const struct net *n);
/* Why a line of the scenario failed; *status is 0 if none has. */
const char *net_failure(const struct net *n, int *status);

#endif /* CMD_PARTSIM_NET_NET_H */

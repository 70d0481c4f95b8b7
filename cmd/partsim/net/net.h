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
 * Errors:  0, or -1 with errno; may warn, but never exit.  EBUSY: another net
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

/* The default limit on the bytes in one directed link. */
#define LINK_BUFFER	(UINT64_C(4) << 20)
/* The default limit on the bytes in all links. */
#define LINK_TOTAL	(UINT64_C(32) << 20)

struct net;

struct net_options {
	/* The caller will call hosts_attach(). */
	bool hosts;
	uint64_t seed;
	/* A scenario may not change the seed. */
	bool has_seed;
	/* The bytes that a link may hold; 0 means LINK_BUFFER. */
	uint64_t buffer;
	/* Each gets the log as it happens, unless it is NULL. */
	FILE *logs[2];
	bool log_json;
	/* The file for ShiViz events, or NULL. */
	FILE *trace;
	/*
	 * Unless it is NULL, this sets the files above, and returns 0 or -1
	 * with errno.  It is called once the directory is locked, so that it
	 * cannot truncate the files of a running net.
	 */
	int (*open_files)(struct net_options *options);
};

/* Bring up an empty net in dir, which is made if it is missing. */
int	net_open(struct net **np, const char *dir,
	    const struct net_options *options);
void	net_close(struct net *net);	/* NULL is allowed */

/*
 * Lift all faults, stop listening, and deliver the bytes in flight until the
 * deadline.  Call this before net_close().
 */
void	net_drain(struct net *net, struct mono deadline);

/*
 * Run one turn of the event loop.  It waits until the deadline at most, and
 * net_wake() ends the wait.
 */
int	net_step(struct net *net, struct mono deadline);
/* A signal handler may call this. */
void	net_wake(struct net *net);
/* Let net_step() also return when fd is readable: 0, or -1 with errno. */
int	net_wake_on_fd(struct net *net, int fd);
/* Has net_wake() or such a descriptor woken the net since the last call? */
bool	net_was_woken(struct net *net);

/* Stop the paused processes again: somebody else may have continued them. */
void	net_reapply_pauses(struct net *net);

/*
 * Run one line, and append its answer to reply as on the control socket.
 * Return 1 if there is an answer, or 0 for a blank line or a comment.  The verb
 * wait is refused.
 */
int	net_run_command(struct net *net, const char *line, struct buf *reply);

/*
 * Read a scenario from fd, close fd, check the syntax, and start the scenario.
 * name is used in messages.
 *
 * EBADMSG: a line is invalid, and err has a message with its number.
 * EINTR: a signal or net_wake() interrupted the reading; no line has run.
 */
int	net_start_scenario(struct net *net, int fd, const char *name,
	    char *err, size_t err_len);

enum net_state	net_state(const struct net *net);
/* Does the scenario wait for the address of a host name? */
bool	net_is_resolving(const struct net *net);
/* Return the number of the scenario's first unfinished line, or 0. */
uint64_t net_find_unfinished_line(const struct net *net);
uint64_t net_seed(const struct net *net);
uint64_t net_count_trace_events(const struct net *net);
/* Has memory run out for a line of logs[0], or of the trace? */
bool	net_log_has_gap(const struct net *net);
bool	net_trace_has_gap(const struct net *net);
/* Return why the scenario failed.  *status is 0 if it has not failed. */
const char *net_scenario_failure(const struct net *net, int *status);

#endif /* CMD_PARTSIM_NET_NET_H */

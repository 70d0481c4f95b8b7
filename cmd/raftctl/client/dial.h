/* dial: resolve tcp:HOST:PORT and connect to it, without blocking. */
#ifndef CMD_RAFTCTL_CLIENT_DIAL_H
#define CMD_RAFTCTL_CLIENT_DIAL_H

#include <poll.h>

#include "lib/base/clock.h"
#include "lib/raft/dns_cache.h"

enum dial_state { DIAL_RESOLVING, DIAL_CONNECTING, DIAL_DONE, DIAL_FAILED };

struct dial {
	enum dial_state state;
	/* Call dial_advance() when this event occurs, or at the time due. */
	struct pollfd event;
	struct mono due;
	struct dns_answer name;	/* The result of the DNS lookup. */

	char address[SOCK_ADDRESS_MAX];
	size_t first_ip;
	struct mono deadline;
};

/*
 * Start connecting.  The IP addresses are tried in turn, beginning at the index
 * first_ip and wrapping around.
 */
void	dial_begin(struct dial *dial, const char *address, size_t first_ip,
	    int64_t timeout_ns);

/*
 * Make progress without blocking.  After DIAL_DONE, the caller owns event.fd.
 */
enum dial_state	dial_advance(struct dial *dial);

/* Close the socket of a dial that is not done. */
void	dial_cancel(struct dial *dial);

/* Wait for a DNS lookup, but only briefly if an earlier result is cached. */
void	dial_await_dns(const char *address, int64_t timeout_ns);

#endif /* CMD_RAFTCTL_CLIENT_DIAL_H */
